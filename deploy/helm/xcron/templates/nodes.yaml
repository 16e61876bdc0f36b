{{- $name := .Release.Name }}
{{- $secret := .Values.keys.secret | default $name }}
{{- $nodes := int .Values.nodes }}
{{- $peers := list }}
{{- range until $nodes }}
{{- $peers = append $peers (printf "%s-%d.%s-peers:8899" $name . $name) }}
{{- end }}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
{{- if not (contains (join "," $peers | quote) (toJson .spec)) }}
{{- fail (printf "nodes is %d, but this cluster was made with another number. See values.yaml." $nodes) }}
{{- end }}
{{- end }}
{{- if and (hasPrefix "/" .Values.backup.to) (not .Values.backup.claim) }}
{{- fail "backup.to is a directory, which needs backup.claim." }}
{{- end }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
spec:
  serviceName: {{ $name }}-peers
  replicas: {{ $nodes }}
  # Start all pods at the same time: a node is ready only when there is a leader, which needs a majority.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {app: {{ $name }}}
  template:
    metadata:
      labels: {app: {{ $name }}}
    spec:
      # Longer than the longest callback, so that callbacks can finish before the node stops.
      terminationGracePeriodSeconds: 90
      securityContext:
        runAsNonRoot: true
        runAsUser: 1654
        runAsGroup: 1654
        fsGroup: 1654
        seccompProfile: {type: RuntimeDefault}
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {app: {{ $name }}}
      {{- with .Values.imagePullSecrets }}
      imagePullSecrets: {{ toJson . }}
      {{- end }}
      containers:
        - name: xcron
          image: {{ .Values.image | quote }}
          imagePullPolicy: {{ .Values.imagePullPolicy }}
          ports:
            - {name: http, containerPort: 8000}
            - {name: peer, containerPort: 8899}
            - {name: monitor, containerPort: 9910}
          env:
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: XCRON_RAFT_DIR
              value: /var/lib/xcron/data
            - name: XCRON_PEER__SELF
              value: $(POD_NAME).{{ $name }}-peers:8899
            - name: XCRON_PEER__PEER_HOSTS
              value: {{ join "," $peers }}
            - name: XCRON_PEER__SHARED_SECRET
              valueFrom: {secretKeyRef: {name: {{ $secret }}, key: shared-secret}}
            - name: XCRON_CONF
              value: /etc/xcron/xcron.toml
            {{- if .Values.tls.httpSecret }}
            - {name: XCRON_TLS__HTTP_CERT, value: /etc/xcron-tls/http/tls.crt}
            - {name: XCRON_TLS__HTTP_KEY, value: /etc/xcron-tls/http/tls.key}
            {{- end }}
            {{- if .Values.tls.peerSecret }}
            - {name: XCRON_TLS__PEER_CERT, value: /etc/xcron-tls/peer/tls.crt}
            - {name: XCRON_TLS__PEER_KEY, value: /etc/xcron-tls/peer/tls.key}
            - {name: XCRON_TLS__PEER_CA, value: /etc/xcron-tls/peer/ca.crt}
            {{- end }}
            {{- if .Values.backup.to }}
            - {name: XCRON_BACKUP__TO, value: {{ .Values.backup.to | quote }}}
            - {name: XCRON_BACKUP__EVERY, value: {{ int .Values.backup.every | quote }}}
            - {name: XCRON_BACKUP__KEEP, value: {{ int .Values.backup.keep | quote }}}
            {{- end }}
            {{- with .Values.backup.s3Endpoint }}
            - {name: XCRON_BACKUP__S3_ENDPOINT, value: {{ quote . }}}
            {{- end }}
            {{- /* quote alone would write a large number with an exponent. */}}
            {{- range $variable, $value := .Values.settings }}
            - name: {{ quote $variable }}
              value: {{ kindIs "string" $value | ternary $value (toJson $value) | quote }}
            {{- end }}
          {{- with .Values.backup.s3Secret }}
          envFrom:
            - secretRef: {name: {{ . }}}
          {{- end }}
          livenessProbe:
            httpGet: {path: /livez, port: monitor}
            periodSeconds: 10
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /readyz, port: monitor}
            periodSeconds: 2
          resources:
            {{- toYaml .Values.resources | nindent 12 }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /var/lib/xcron}
            # The whole folder: Kubernetes never updates a file that is mounted with subPath.
            - {name: configuration, mountPath: /etc/xcron, readOnly: true}
            {{- if .Values.tls.httpSecret }}
            - {name: http-tls, mountPath: /etc/xcron-tls/http, readOnly: true}
            {{- end }}
            {{- if .Values.tls.peerSecret }}
            - {name: peer-tls, mountPath: /etc/xcron-tls/peer, readOnly: true}
            {{- end }}
            {{- if .Values.backup.claim }}
            - {name: backups, mountPath: /backups}
            {{- end }}
      volumes:
        # All keys of the secret. XCRON_CONF names xcron.toml, so a pod without it stops and does not open its API.
        - name: configuration
          secret:
            secretName: {{ $secret }}
            defaultMode: 0440
        {{- with .Values.tls.httpSecret }}
        - name: http-tls
          secret: {secretName: {{ . }}, defaultMode: 0440}
        {{- end }}
        {{- with .Values.tls.peerSecret }}
        - name: peer-tls
          secret: {secretName: {{ . }}, defaultMode: 0440}
        {{- end }}
        {{- with .Values.backup.claim }}
        - name: backups
          persistentVolumeClaim: {claimName: {{ . }}}
        {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ . }}
        {{- end }}
        resources:
          requests:
            storage: {{ .Values.storage.size }}
