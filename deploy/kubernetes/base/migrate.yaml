# Creates or updates the tables, once for each version. A job cannot be changed, so ../production appends the version to
# its name. For the same reason, the job does not use the settings file, which changes more often. It needs only the
# database.
#
# The older version keeps working while the job runs. Processes of the new version start when it has finished: until
# then they are restarted, and the older ones stay.
apiVersion: batch/v1
kind: Job
metadata:
  name: postrider-migrate
spec:
  # The database may not be running yet.
  backoffLimit: 10
  ttlSecondsAfterFinished: 86400
  template:
    metadata:
      labels:
        app.kubernetes.io/component: migrate
    spec:
      restartPolicy: OnFailure
      serviceAccountName: postrider
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: migrate
          image: postrider
          args: [migrate]
          env:
            - name: POSTRIDER_DATABASE__URL_FILE
              value: /run/secrets/postrider/database-url
            # Without the role `dispatch`, no providers are needed.
            - name: POSTRIDER_PROCESS__ROLES
              value: maintain
          # A namespace with a quota of memory refuses a pod without these. Creating all tables takes about 26 MB.
          resources:
            requests:
              memory: 64Mi
            limits:
              memory: 256Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - name: secrets
              mountPath: /run/secrets/postrider
      volumes:
        - name: secrets
          secret:
            secretName: postrider
            defaultMode: 0440
