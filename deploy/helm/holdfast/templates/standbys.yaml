{{- if (.Values.standbys).enabled }}
{{- $name := printf "%s-standby" .Release.Name }}
{{- $standbys := .Values.standbys }}
{{- $resources := mergeOverwrite (deepCopy .Values.resources) $standbys.resources }}
{{- if gt (int $standbys.min) (int $standbys.max) }}{{ fail "standbys.min must not be greater than standbys.max" }}{{ end }}
{{- if gt (add .Values.voters $standbys.max) 14 }}
{{- fail "voters plus standbys.max must not exceed 14: a cluster has at most 15 members, and an upgrade adds one" }}
{{- end }}
{{- if not (dig "requests" "cpu" "" $resources) }}
{{- fail "standbys.resources.requests.cpu is missing: the autoscaler needs it to calculate CPU utilization" }}
{{- end }}
{{- /* Installed standbys that request no disk stay that way: their machines may not have that much. */}}
{{- $requestsDisk := not (dig "limits" "ephemeral-storage" "" $resources) }}
{{- with lookup "apps/v1" "Deployment" .Release.Namespace $name }}
{{- $requestsDisk = and $requestsDisk (dig "resources" "requests" "ephemeral-storage" "" (first .spec.template.spec.containers)) }}
{{- end }}
{{- if and $requestsDisk (not (hasKey $resources.requests "ephemeral-storage")) }}
{{- $_ := set $resources.requests "ephemeral-storage" .Values.storage.size }}
{{- end }}
{{- $host := "$(POD_IP)" }}
{{- if .Values.ipv6 }}{{ $host = "[$(POD_IP)]" }}{{ end }}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}
  labels: {{- include "holdfast.standby-labels" . | nindent 4 }}
# The autoscaler sets replicas.
spec:
  strategy:
    rollingUpdate:
      maxSurge: 1
      maxUnavailable: 0
  progressDeadlineSeconds: 21600 # A new pod receives the whole state.
  selector:
    matchLabels: {{- include "holdfast.standby-labels" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "holdfast.standby-labels" . | nindent 8 }}
      {{- with include "holdfast.metadata" . }}{{ indent 6 . }}{{ end }}
    spec:
      {{- include "holdfast.pod" . | nindent 6 }}
      containers:
        - name: holdfast
          image: {{ .Values.image | quote }}
          env:
            {{- include "holdfast.settings" . | nindent 12 }}
            - name: HOLDFAST_TEMPORARY
              value: "true"
            - name: POD_IP
              valueFrom:
                fieldRef:
                  fieldPath: status.podIP
            - name: HOLDFAST_API_ADVERTISE
              value: "{{ $host }}:7080"
            - name: HOLDFAST_PEER_ADVERTISE
              value: "{{ $host }}:7081"
          resources: {{- toYaml $resources | nindent 12 }}
          {{- include "holdfast.node" . | nindent 10 }}
      volumes:
        - name: data
          emptyDir:
            sizeLimit: {{ .Values.storage.size }}
        {{- include "holdfast.keys" . | nindent 8 }}
---
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata:
  name: {{ $name }}
  labels: {{- include "holdfast.standby-labels" . | nindent 4 }}
spec:
  scaleTargetRef:
    apiVersion: apps/v1
    kind: Deployment
    name: {{ $name }}
  minReplicas: {{ $standbys.min }}
  maxReplicas: {{ $standbys.max }}
  metrics:
    - type: Resource
      resource:
        name: cpu
        target:
          type: Utilization
          averageUtilization: {{ $standbys.cpuPercent }}
  # Each new pod costs a transfer of the whole state.
  behavior:
    {{- range list "scaleUp" "scaleDown" }}
    {{ . }}:
      policies:
        - type: Pods
          value: 1
          periodSeconds: 300
    {{- end }}
{{- end }}
