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
{{- if and .Release.IsInstall (not .Values.keysSecret) }}
{{- fail "keysSecret is missing; expected the name of a Secret with the key passphrase" }}
{{- end }}
{{- $settings := dict
  "member" (required "member is missing; expected the member's name" .Values.member)
  "listen" "0.0.0.0:8080"
  "publicURL" (required "publicURL is missing; expected https://HOST" .Values.publicURL)
  "peerListen" "0.0.0.0:9443"
  "peerURL" (required "peerURL is missing; expected https://HOST:PORT" .Values.peerURL)
  "etcdCA" "/etc/cairn/etcd/ca.crt"
  "etcdCert" "/etc/cairn/etcd/tls.crt"
  "etcdKey" "/etc/cairn/etcd/tls.key" }}
{{- with .Values.etcd.endpoints }}{{ $_ := set $settings "etcd" . }}{{ end }}
{{- with .Values.trustedProxies }}{{ $_ := set $settings "trustedProxies" . }}{{ end }}
{{- if .Values.tlsSecret }}
{{- $_ := set $settings "tlsCertificate" "/etc/cairn/tls/tls.crt" }}
{{- $_ := set $settings "tlsKey" "/etc/cairn/tls/tls.key" }}
{{- end }}
{{- if ne (empty .Values.etcd.user) (empty .Values.etcd.passwordSecret) }}
{{- fail "set both etcd.user and etcd.passwordSecret, or neither" }}
{{- end }}
{{- with .Values.etcd.user }}
{{- $_ := set $settings "etcdUser" . }}
{{- $_ := set $settings "etcdPassword" "/etc/cairn/account/password" }}
{{- end }}
{{- with .Values.backup }}
{{- if and .claim .s3 }}{{ fail "set only one of backup.claim and backup.s3" }}{{ end }}
{{- if ne (empty (or .claim .s3)) (empty .keySecret) }}
{{- fail "set backup.keySecret together with backup.claim or backup.s3" }}
{{- end }}
{{- if .keySecret }}
{{- $_ := set $settings "backupTo" (.s3 | default "/var/lib/backup/node") }}
{{- $_ := set $settings "backupKey" "/etc/cairn/backup/offline.pub" }}
{{- $_ := set $settings "backupWait" .wait }}
{{- if not (kindIs "invalid" .keepDays) }}{{ $_ := set $settings "backupKeep" .keepDays }}{{ end }}
{{- end }}
{{- end }}
{{- merge $settings .Values.settings | toPrettyJson }}
{{- end }}
