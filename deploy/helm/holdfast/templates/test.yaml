{{- $name := .Release.Name }}
# For "helm test". It does not have the labels of the nodes, or the services would send requests to it.
apiVersion: v1
kind: Pod
metadata:
  name: {{ $name }}-test
  annotations:
    helm.sh/hook: test
    helm.sh/hook-delete-policy: before-hook-creation
spec:
  restartPolicy: Never
  {{- include "holdfast.pod" . | nindent 2 }}
  containers:
    - name: check
      image: {{ .Values.image | quote }}
      command: [/usr/bin/holdfast, check]
      args:
        - --endpoint=https://{{ $name }}:7080,{{ include "holdfast.endpoints" . }}
        - --namespace={{ .Values.testNamespace | default "default" }}
        - --token-file=/secret/{{ $name }}-test/token
        - --ca=/secret/{{ $name }}-test/ca.pem
      resources:
        requests:
          cpu: 50m
          memory: 64Mi
      {{- include "holdfast.restrictions" . | nindent 6 }}
      volumeMounts:
        - name: secret
          mountPath: /secret/{{ $name }}-test
          readOnly: true
  volumes:
    - name: secret
      secret:
        secretName: {{ $name }}-test
        defaultMode: 0440
        optional: true # If it is missing, the test fails at once and names it.
