# Your part of the deployment: the image, the settings, who may call, and the host for events. Copy this folder
# together with `base` beside it, and change only this one.
#
#   postrider key > billing.key    # the API key of a caller; put its hash into postrider.toml
#   kubectl create namespace postrider
#   kubectl --namespace postrider create secret generic postrider --from-literal database-url=postgres://… \
#     --from-literal gateway-token=… --from-literal gateway-events-secret=whsec_… --from-literal relay-password=…
#   kubectl --namespace postrider create secret tls postrider-tls --cert tls.crt --key tls.key    # or use cert-manager
#   kubectl apply --kustomize .    # in this folder
#   kubectl label namespace shop postrider/may-call=true    # each namespace that calls it
#   kubectl label namespace ingress postrider/may-post-events=true    # the namespace of your ingress controller
#
# To run operators' commands from another machine, use the key of the client `operator`, and name the host that is in
# the certificate:
#
#   kubectl --namespace postrider port-forward service/postrider 50051
#   postrider providers --address https://127.0.0.1:50051 --server-name postrider.example.com \
#     --api-key-file operator.key
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization

namespace: postrider

resources:
  - ../base
  - ingress.yaml

# `monitoring` is for the Prometheus Operator. With `scaling`, the number of processes depends on the traffic; without
# it, there are two. See the files in those folders.
#components:
#  - monitoring
#  - scaling

# The version is the tag of the image, and a part of the name of the migration job. If you pin the image with `digest`,
# change the version whenever the digest changes.
labels:
  - pairs:
      app.kubernetes.io/version: &version "0.19.0"

images:
  - name: postrider
    newName: registry.example.com/postrider
    newTag: *version

# If the settings change, the name of the config map changes, so that the processes are replaced one after another.
configMapGenerator:
  - name: postrider
    files: [postrider.toml]
  - name: postrider-telemetry
    literals:
      # To export traces and metrics, set this to your collector, such as http://collector.monitoring:4317.
      - OTEL_EXPORTER_OTLP_ENDPOINT=
      # If the collector writes to the Prometheus that scrapes Postrider, set this too, or emails are counted twice.
      #- OTEL_METRICS_EXPORTER=none

# Appends the version to the name of the migration job, so that each version gets its own job.
replacements:
  - source:
      kind: Deployment
      name: postrider
      fieldPath: metadata.labels.[app.kubernetes.io/version]
    targets:
      - select:
          kind: Job
        fieldPaths: [metadata.name]
        options:
          delimiter: "-"
          index: 2
