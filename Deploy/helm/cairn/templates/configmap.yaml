apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ .Release.Name }}
  labels: {{- include "cairn.labels" . | nindent 4 }}
data:
  cairn.json: | {{- include "cairn.settings" . | nindent 4 }}
