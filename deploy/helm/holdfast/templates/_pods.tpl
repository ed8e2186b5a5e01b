{{/* What all pods of the chart have. */}}
{{- define "holdfast.pod" -}}
automountServiceAccountToken: false
enableServiceLinks: false # They would look like settings: HOLDFAST_PORT.
terminationGracePeriodSeconds: 60
securityContext:
  runAsNonRoot: true
  {{- if not .Values.userFromPlatform }}
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  {{- end }}
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile:
    type: RuntimeDefault
{{- range $field := list "imagePullSecrets" "nodeSelector" "tolerations" "affinity" "priorityClassName" }}
{{- with get $.Values $field }}
{{ toYaml (dict $field .) }}
{{- end }}
{{- end }}
{{- with include "holdfast.service-account" . }}
serviceAccountName: {{ . | quote }}
{{- end }}
{{- end }}

{{/* Empty for the default account. "helm upgrade --reuse-values" omits values that the installed chart lacks. */}}
{{- define "holdfast.service-account" -}}
{{- $account := .Values.serviceAccount | default dict }}
{{- if $account.name }}{{ $account.name }}{{ else if $account.create }}{{ .Release.Name }}{{ end }}
{{- end }}

{{/* Continues the labels of a node's pod with the user's labels and annotations. */}}
{{- define "holdfast.metadata" -}}
{{- range $key, $value := .Values.podLabels }}
{{- if hasKey (include "holdfast.standby-labels" $ | fromYaml) $key }}
{{- fail (printf "podLabels must not contain %s: the chart selects pods by this label" $key) }}
{{- end }}
  {{ $key | quote }}: {{ $value | quote }}
{{- end }}
{{- with .Values.podAnnotations }}
annotations: {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}

{{/* Of all containers. */}}
{{- define "holdfast.restrictions" -}}
securityContext:
  readOnlyRootFilesystem: true
  allowPrivilegeEscalation: false
  capabilities:
    drop: [ALL]
{{- end }}

{{/* The variables that voters and standbys share. */}}
{{- define "holdfast.settings" -}}
- name: HOLDFAST_NAME
  valueFrom:
    fieldRef:
      fieldPath: metadata.name
- name: HOLDFAST_AUTHORITY
  value: /etc/holdfast/authority.pem
# Clients do not tell a node the address that they use, and Java no name without a dot.
- name: HOLDFAST_TLS_NAMES
  value: {{ prepend (.Values.tlsNames | default list) .Release.Name | join "," | quote }}
{{- $urls := list }}
{{- range $i := until (int .Values.voters) }}
{{- $urls = append $urls (printf "http://%s-%d.%s-peers:7080" $.Release.Name $i $.Release.Name) }}
{{- end }}
- name: HOLDFAST_JOIN
  value: {{ join "," $urls | quote }}
{{- if .Values.ipv6 }}
- name: HOLDFAST_API_ADDRESS
  value: "[::]:7080"
- name: HOLDFAST_PEER_ADDRESS
  value: "[::]:7081"
{{- end }}
- name: HOLDFAST_METRICS_ADDRESS
  value: {{ if .Values.ipv6 }}"[::]:7082"{{ else }}0.0.0.0:7082{{ end }}
{{- if .Values.archiveKeySecret }}
- name: HOLDFAST_ARCHIVE_KEY_FILE
  value: /etc/holdfast-archive/archive.keys
{{- end }}
{{- if .Values.caConfigMap }}
- name: SSL_CERT_FILE
  value: /etc/holdfast-ca/ca.crt
{{- end }}
# Until services have noticed that the pod ends.
- name: HOLDFAST_SHUTDOWN_DELAY
  value: 5s
{{- end }}

{{/* The rest of what their containers share. */}}
{{- define "holdfast.node" -}}
{{ include "holdfast.restrictions" . }}
{{- with .Values.settingsSecret }}
envFrom:
  - secretRef:
      name: {{ . | quote }}
{{- end }}
ports:
  - name: api
    containerPort: 7080
  - name: peers
    containerPort: 7081
  - name: metrics
    containerPort: 7082
# A node checks its log before it listens, which may take long on a slow volume: up to an hour.
startupProbe:
  httpGet:
    path: /livez
    port: api
  periodSeconds: 2
  timeoutSeconds: 2
  failureThreshold: 1800
# An election must not leave the service without pods. A node that rejects connections on this port should get no new ones.
readinessProbe:
  httpGet:
    path: /readyz
    port: api
  periodSeconds: 3
  timeoutSeconds: 3
  failureThreshold: 5
# This port has its own thread and connections, so a node that is busy or full is not restarted.
livenessProbe:
  httpGet:
    path: /livez
    port: metrics
  periodSeconds: 10
  timeoutSeconds: 5
  failureThreshold: 12
volumeMounts:
  - name: data
    mountPath: /var/lib/holdfast
  - name: authority # As a directory: nodes see when the key is replaced.
    mountPath: /etc/holdfast
    readOnly: true
  {{- if .Values.archiveKeySecret }}
  - name: archive-keys
    mountPath: /etc/holdfast-archive
    readOnly: true
  {{- end }}
  {{- if .Values.caConfigMap }}
  - name: ca
    mountPath: /etc/holdfast-ca
    readOnly: true
  {{- end }}
{{- end }}

{{/* The volumes with the keys of the cluster and the archive, and with additional CAs. */}}
{{- define "holdfast.keys" -}}
- name: authority
  secret:
    secretName: {{ .Values.authoritySecret | quote }}
    defaultMode: 0440
{{- with .Values.archiveKeySecret }}
- name: archive-keys
  secret:
    secretName: {{ . | quote }}
    defaultMode: 0440
{{- end }}
{{- with .Values.caConfigMap }}
- name: ca
  configMap:
    name: {{ . | quote }}
{{- end }}
{{- end }}

{{/* Selects the voters. Standbys have their labels too, so that the services include them. */}}
{{- define "holdfast.voters" -}}
matchLabels: {{- include "holdfast.labels" . | nindent 2 }}
matchExpressions:
  - key: app.kubernetes.io/component
    operator: NotIn
    values: [standby]
{{- end }}
