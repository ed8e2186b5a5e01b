# Keeps a prepared restore up to date (docs/kubernetes.md). Set the image, the archive's URL and the volume's size.
# If the archive is not encrypted, remove the three lines that contain "keys".
#
# The claim lacks the chart's labels, so that it is not deleted with the nodes' volumes.
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: holdfast-prepared}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 20Gi}}}
---
apiVersion: batch/v1
kind: CronJob
metadata: {name: holdfast-prepare}
spec:
  schedule: "*/5 * * * *"
  concurrencyPolicy: Forbid
  successfulJobsHistoryLimit: 1
  jobTemplate:
    spec:
      backoffLimit: 0
      template:
        spec:
          restartPolicy: Never
          automountServiceAccountToken: false
          enableServiceLinks: false
          securityContext:
            runAsNonRoot: true
            runAsUser: 65532
            runAsGroup: 65532
            fsGroup: 65532
            fsGroupChangePolicy: OnRootMismatch
            seccompProfile: {type: RuntimeDefault}
          volumes:
            - {name: data, persistentVolumeClaim: {claimName: holdfast-prepared}}
            - {name: keys, secret: {secretName: holdfast-archive, defaultMode: 0440}}
          containers:
            - name: prepare
              image: registry.example.com/holdfast:1
              command:
                - /usr/bin/holdfast
                - restore
                - "s3://backup/holdfast?region=eu-central-1"
                - --archive-key-file=/keys/archive.keys
                - --data-dir=/var/lib/holdfast
                - --prepare
                - --delay=1h
              envFrom: [{secretRef: {name: holdfast-settings}}]
              resources:
                requests: {cpu: 100m, memory: 512Mi}
              securityContext:
                readOnlyRootFilesystem: true
                allowPrivilegeEscalation: false
                capabilities: {drop: [ALL]}
              volumeMounts:
                - {name: data, mountPath: /var/lib/holdfast}
                - {name: keys, mountPath: /keys, readOnly: true}
