{{- $name := .Release.Name }}
{{- if not .Values.image }}{{ fail (include "holdfast.no-image" .) }}{{ end }}
{{- if not .Values.authoritySecret }}{{ fail (include "holdfast.no-authority" .) }}{{ end }}
{{- $peers := list }}
{{- $urls := list }}
{{- range $i := until (int .Values.voters) }}
{{- $host := printf "%s-%d.%s-peers" $name $i $name }}
{{- $peers = append $peers (printf "%s-%d=%s:7081" $name $i $host) }}
{{- $urls = append $urls (printf "http://%s:7080" $host) }}
{{- end }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels: {{- include "holdfast.labels" . | nindent 4 }}
# In an installed cluster, Kubernetes lets replicas and the template change, and nothing else.
spec:
  replicas: {{ .Values.voters }}
  serviceName: {{ $name }}-peers
  # None of them is ready before a majority runs.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{- include "holdfast.labels" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "holdfast.labels" . | nindent 8 }}
    spec:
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
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: DoNotSchedule
          nodeTaintsPolicy: Honor # Voters may not run on the machines of the control plane.
          labelSelector:
            matchLabels: {{- include "holdfast.labels" . | nindent 14 }}
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {{- include "holdfast.labels" . | nindent 14 }}
      containers:
        - name: holdfast
          image: {{ .Values.image | quote }}
          env:
            - name: HOLDFAST_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: HOLDFAST_AUTHORITY
              value: /etc/holdfast/authority.pem
            # Clients do not tell a node the address that they use, and Java no name without a dot.
            - name: HOLDFAST_TLS_NAMES
              value: {{ prepend (.Values.tlsNames | default list) $name | join "," | quote }}
            - name: HOLDFAST_INITIAL_CLUSTER
              value: {{ join "," $peers | quote }}
            - name: HOLDFAST_TARGET_VOTERS
              value: {{ .Values.voters | quote }}
            # A node whose volume was lost gets its data from the others.
            - name: HOLDFAST_JOIN
              value: {{ join "," $urls | quote }}
            - name: HOLDFAST_REPLACE_LOST
              value: "true"
            - name: HOLDFAST_METRICS_ADDRESS
              value: 0.0.0.0:7082
            # Until services have noticed that the pod ends.
            - name: HOLDFAST_SHUTDOWN_DELAY
              value: 5s
            # For a day after an upgrade, you can go back.
            - name: HOLDFAST_FEATURE_DELAY
              value: 1d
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
          # An election must not leave the service without pods.
          readinessProbe:
            httpGet:
              path: /readyz
              port: api
            periodSeconds: 3
            failureThreshold: 5
          livenessProbe:
            httpGet:
              path: /livez
              port: api
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 12
          resources: {{- toYaml .Values.resources | nindent 12 }}
          securityContext:
            readOnlyRootFilesystem: true
            allowPrivilegeEscalation: false
            capabilities:
              drop: [ALL]
          volumeMounts:
            - name: data
              mountPath: /var/lib/holdfast
            - name: authority # As a directory: nodes see when the key is replaced.
              mountPath: /etc/holdfast
              readOnly: true
      volumes:
        - name: authority
          secret:
            secretName: {{ .Values.authoritySecret | quote }}
            defaultMode: 0440
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.class }}
        storageClassName: {{ . | quote }}
        {{- end }}
        resources:
          requests:
            storage: {{ .Values.storage.size }}
