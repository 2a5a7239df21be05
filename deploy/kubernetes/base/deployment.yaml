apiVersion: apps/v1
kind: Deployment
metadata:
  name: postrider
spec:
  # One process can be replaced while the other works.
  replicas: 2
  # An old process is stopped only when the new one has been ready for this long. Callers of `postrider-grpc` learn of
  # it from DNS, whose answers are cached for up to 30 s.
  minReadySeconds: 30
  selector:
    matchLabels:
      app.kubernetes.io/component: server
  strategy:
    rollingUpdate:
      # A new process is ready before an old one is stopped.
      maxSurge: 1
      maxUnavailable: 0
  template:
    metadata:
      labels:
        app.kubernetes.io/component: server
    spec:
      serviceAccountName: postrider
      enableServiceLinks: false
      # The sleep of `preStop` (5 s), twice `dispatch.drain_limit` (30 s), because writing the last outcomes takes as long
      # again if the database is down, and `telemetry.flush_limit` (5 s). If you raise one of these, raise this value too.
      terminationGracePeriodSeconds: 75
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        seccompProfile:
          type: RuntimeDefault
      # Distributes the processes over several nodes, if there are any.
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app.kubernetes.io/component: server
          # Only pods of the same rollout count. Otherwise the old ones, which are about to stop, can push both new ones
          # onto one node.
          matchLabelKeys: [pod-template-hash]
      containers:
        - name: postrider
          image: postrider
          # The variables of OpenTelemetry.
          envFrom:
            - configMapRef:
                name: postrider-telemetry
                optional: true
          ports:
            - name: grpc
              containerPort: 50051
            - name: smtp
              containerPort: 2525
            - name: events
              containerPort: 8080
            - name: web
              containerPort: 9464
          # The process keeps answering until its address is removed from all nodes, so that no caller is refused. This
          # needs Kubernetes 1.30 or later. The image has no shell and no program `sleep` for an `exec` hook.
          lifecycle:
            preStop:
              sleep:
                seconds: 5
          # The process has started when it answers. If the database is down, it answers and waits: with `[alerts]` until
          # the database is back, and otherwise for some seconds, after which it ends and is restarted.
          startupProbe:
            httpGet:
              path: /livez
              port: web
            periodSeconds: 2
            failureThreshold: 30
          # Does not depend on the database, because a restart would not repair it.
          livenessProbe:
            httpGet:
              path: /livez
              port: web
            periodSeconds: 10
            timeoutSeconds: 5
          # While the database accepts no writes, each process can still answer GetStatus. Without `exclude=writes`, all
          # processes would be taken out of service, and this would stop working too.
          readinessProbe:
            httpGet:
              path: /readyz?exclude=writes
              port: web
            periodSeconds: 5
            timeoutSeconds: 5
          resources:
            # The request covers an idle process (about 50 MB). The limit covers that and the most that the
            # default settings allow (docs/performance.md#memory). With a lower limit, the process can be killed under
            # load.
            #
            # The CPU that it needs depends on your traffic: look at the dashboard, and add a request for it.
            requests:
              memory: 64Mi
            limits:
              memory: 1536Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - name: settings
              mountPath: /etc/postrider
            - name: secrets
              mountPath: /run/secrets/postrider
            - name: tls
              mountPath: /run/secrets/tls
      volumes:
        - name: settings
          configMap:
            name: postrider
        - name: secrets
          secret:
            secretName: postrider
            defaultMode: 0440
        - name: tls
          secret:
            secretName: postrider-tls
            defaultMode: 0440
