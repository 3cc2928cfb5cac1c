# For your ingress: plain HTTP, or HTTPS with tlsSecret.
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}
  labels: {{- include "cairn.labels" . | nindent 4 }}
spec:
  clusterIP: None
  selector: {{- include "cairn.selector" . | nindent 4 }}
  ports:
    - {name: http, port: 8080, targetPort: http}
---
# Mutual TLS, for other members' nodes.
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}-peer
  labels: {{- include "cairn.labels" . | nindent 4 }}
  annotations: {{ toJson .Values.peerService.annotations }}
spec:
  type: {{ .Values.peerService.type }}
  selector: {{- include "cairn.selector" . | nindent 4 }}
  ports:
    - {name: peer, port: {{ .Values.peerService.port }}, targetPort: peer}
