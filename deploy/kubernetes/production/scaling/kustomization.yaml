# Adjusts the number of processes to the traffic, with at least two. Needs KEDA, and a Prometheus that scrapes
# Postrider.
#
# More processes help only if there are too few of them, and not if the limit of a provider is reached: whatever the
# number of processes, a chain sends at most twice as many messages at a time as the `concurrency` of its first
# provider. If `dispatch.concurrency` is 128, that `concurrency` has to be more than 102 for a third process to start,
# and more than 256 for a sixth. With the default of 32, there are never more than two processes. For a provider that
# answers in less than 50 ms, up to twice as many messages are claimed, and half of these numbers can be enough.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component

resources:
  - scaled-object.yaml

# The autoscaler sets the number of processes. A number in the deployment would replace it at each change.
patches:
  - target:
      kind: Deployment
    patch: |
      - op: remove
        path: /spec/replicas
