{{- define "cairn.selector" -}}
app.kubernetes.io/name: {{ .Chart.Name }}
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{- define "cairn.labels" -}}
{{ include "cairn.selector" . }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
{{- end }}

{{/* The file for `cairn serve --config`. What the chart sets takes precedence over `settings`. */}}
{{- define "cairn.settings" -}}
{{- if eq (empty .Values.found) (empty .Values.invitationSecret) }}
{{- fail "set exactly one of found and invitationSecret" }}
{{- end }}
{{- if and .Values.found (not .Values.etcd.endpoints) }}
{{- fail "found needs etcd.endpoints, a list of etcd's client URLs" }}
{{- end }}
{{- $settings := dict
  "member" (required "member is missing; expected the member's name" .Values.member)
  "listen" "0.0.0.0:8080"
  "peerListen" "0.0.0.0:9443"
  "peerURL" (required "peerURL is missing; expected https://HOST:PORT" .Values.peerURL)
  "etcdCA" "/etc/cairn/etcd/ca.crt"
  "etcdCert" "/etc/cairn/etcd/tls.crt"
  "etcdKey" "/etc/cairn/etcd/tls.key" }}
{{- with .Values.etcd.endpoints }}{{ $_ := set $settings "etcd" . }}{{ end }}
{{- with .Values.publicURL }}{{ $_ := set $settings "publicURL" . }}{{ end }}
{{- merge $settings .Values.settings | toPrettyJson }}
{{- end }}
