{{- define "holdfast.labels" -}}
app.kubernetes.io/name: holdfast
app.kubernetes.io/instance: {{ .Release.Name }}
{{- end }}

{{- define "holdfast.standby-labels" -}}
{{ include "holdfast.labels" . }}
app.kubernetes.io/component: standby
{{- end }}

{{- define "holdfast.endpoints" -}}
{{- range $i := until (int .Values.voters) -}}
{{ if $i }},{{ end }}https://{{ $.Release.Name }}-{{ $i }}.{{ $.Release.Name }}-peers.{{ $.Release.Namespace }}:7080
{{- end }}
{{- end }}

{{- define "holdfast.no-image" }}

"image" is missing: build the image in a clone of the Holdfast repository and push it to your registry.

    docker build -f deploy/Containerfile -t REGISTRY/holdfast:{{ .Chart.AppVersion }} .
    docker push REGISTRY/holdfast:{{ .Chart.AppVersion }}

Then add --set image=REGISTRY/holdfast:{{ .Chart.AppVersion }}
{{ end }}

{{- define "holdfast.no-authority" }}

"authoritySecret" is missing: the cluster needs a key to encrypt its connections. Create it once:

    (umask 077; set -C; docker run --rm --entrypoint /usr/bin/holdfast {{ .Values.image }} tls new - >authority.pem)
    kubectl create secret generic {{ .Release.Name }}-authority -n {{ .Release.Namespace }} --from-file authority.pem

Then add --set authoritySecret={{ .Release.Name }}-authority
{{ end }}
