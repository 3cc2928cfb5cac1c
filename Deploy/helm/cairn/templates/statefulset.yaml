apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ .Release.Name }}
  labels: {{- include "cairn.labels" . | nindent 4 }}
spec:
  # A second pod would found or join as another member.
  replicas: 1
  serviceName: {{ .Release.Name }}
  selector:
    matchLabels: {{- include "cairn.selector" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "cairn.labels" . | nindent 8 }}
      annotations:
        checksum/settings: {{ include "cairn.settings" . | sha256sum | quote }}
    spec:
      automountServiceAccountToken: false
      # A Service named cairn would set CAIRN_PORT, which the program reads.
      enableServiceLinks: false
      terminationGracePeriodSeconds: 120
      imagePullSecrets: {{ toJson .Values.imagePullSecrets }}
      nodeSelector: {{ toJson .Values.nodeSelector }}
      tolerations: {{ toJson .Values.tolerations }}
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        # The default makes every file group-readable at each start, and the node refuses such keys.
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: cairn
          image: {{ required "image is missing; expected NAME:TAG" .Values.image | quote }}
          args:
            - serve
            - --data=/var/lib/cairn/node
            - --config=/etc/cairn/settings/cairn.json
          {{- with .Values.invitationSecret }}
            - --join=$(INVITATION)
          env:
            - name: INVITATION
              valueFrom:
                secretKeyRef: {name: {{ quote . }}, key: link}
          {{- end }}
          ports:
            - {name: http, containerPort: 8080}
            - {name: peer, containerPort: 9443}
          # A joining node listens only once it is admitted, so allow a day.
          startupProbe:
            httpGet: {path: /livez, port: http}
            periodSeconds: 5
            failureThreshold: 17280
          # Not /readyz: a node that cannot write still serves reads and break-glass access.
          readinessProbe:
            httpGet: {path: /livez, port: http}
            timeoutSeconds: 5
          livenessProbe:
            httpGet: {path: /livez, port: http}
            timeoutSeconds: 5
            failureThreshold: 6
          resources: {{ toJson .Values.resources }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /var/lib/cairn}
            - {name: settings, mountPath: /etc/cairn/settings, readOnly: true}
            - {name: etcd, mountPath: /etc/cairn/etcd, readOnly: true}
            - {name: tmp, mountPath: /tmp}
      volumes:
        - name: settings
          configMap: {name: {{ .Release.Name }}}
        - name: etcd
          secret:
            secretName: {{ required "etcd.tlsSecret is missing; expected a Secret's name" .Values.etcd.tlsSecret | quote }}
            defaultMode: 0440
        - name: tmp
          emptyDir: {}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.persistence.storageClass }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: {storage: {{ quote .Values.persistence.size }}}
