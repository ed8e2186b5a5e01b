# For clients.
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}
  labels: {{- include "holdfast.labels" . | nindent 4 }}
  {{- with (.Values.service).annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  selector: {{- include "holdfast.labels" . | nindent 4 }}
  ports:
    - name: api
      port: 7080
---
# Gives each node a name, also before it is ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}-peers
  labels: {{- include "holdfast.labels" . | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "holdfast.labels" . | nindent 4 }}
  ports:
    - name: api
      port: 7080
    - name: peers
      port: 7081
    - name: metrics
      port: 7082
