{{- /* The spec of a pod. With .Recovers, the name of a node's pod, it has that node's disk and runs no node. */}}
{{- define "xcron.pod" -}}
{{- $name := include "xcron.name" . }}
{{- $secret := .Values.keys.secret | default $name }}
{{- $peers := list }}
{{- range until (int .Values.nodes) }}
{{- $peers = append $peers (printf "%s-%d.%s-peers:8899" $name . $name) }}
{{- end }}
{{- if and (hasPrefix "/" .Values.backup.to) (not .Values.backup.claim) }}
{{- fail "backup.to is a directory, which needs backup.claim." }}
{{- end -}}
terminationGracePeriodSeconds: {{ include "xcron.gracePeriod" . }}
{{- $user := dict "runAsNonRoot" true "runAsUser" 1654 "runAsGroup" 1654 "fsGroup" 1654 }}
{{- $_ := set $user "seccompProfile" (dict "type" "RuntimeDefault") }}
securityContext: {{- include "xcron.overridden" (list $user .Values.podSecurityContext) | nindent 2 }}
{{- with .Values.affinity }}
affinity: {{ toJson . }}
{{- else }}
affinity:
  podAntiAffinity:
    preferredDuringSchedulingIgnoredDuringExecution:
      - weight: 100
        podAffinityTerm:
          topologyKey: kubernetes.io/hostname
          labelSelector:
            matchLabels: {app: {{ $name }}}
{{- end }}
{{- with include "xcron.serviceAccount" . }}
serviceAccountName: {{ quote . }}
{{- end }}
{{- range $field := list "imagePullSecrets" "nodeSelector" "tolerations" "priorityClassName" }}
{{- with get $.Values $field }}
{{ $field }}: {{ toJson . }}
{{- end }}
{{- end }}
{{- with .Values.topologySpreadConstraints }}
topologySpreadConstraints:
  {{- range . }}
  - {{ set (deepCopy .) "labelSelector" (.labelSelector | default (dict "matchLabels" (dict "app" $name))) | toJson }}
  {{- end }}
{{- end }}
containers:
  - name: xcron
    {{- if kindIs "string" .Values.image }}
    image: {{ quote .Values.image }}
    imagePullPolicy: {{ .Values.imagePullPolicy }}
    {{- else }}
    {{- $image := .Values.image | default dict }}
    image: "{{ $image.repository | default "xcron" }}:{{ $image.tag | default "local" | toJson | trimAll "\"" }}"
    imagePullPolicy: {{ $image.pullPolicy | default .Values.imagePullPolicy }}
    {{- end }}
    ports:
      - {name: http, containerPort: 8000}
      - {name: peer, containerPort: 8899}
      - {name: monitor, containerPort: 9910}
    env:
      - name: POD_NAME
        {{- with .Recovers }}
        value: {{ . }}
        {{- else }}
        valueFrom: {fieldRef: {fieldPath: metadata.name}}
        {{- end }}
      - name: XCRON_RAFT_DIR
        value: /var/lib/xcron/data
      - name: XCRON_PEER__SELF
        value: $(POD_NAME).{{ $name }}-peers:8899
      - name: XCRON_PEER__PEER_HOSTS
        value: {{ join "," $peers }}
      - name: XCRON_PEER__SHARED_SECRET_FILE
        value: /etc/xcron/shared-secret
      # For "kubectl exec POD -- xcron COMMAND".
      - {name: XCRON_AUTH__LOCAL_KEY_FILE, value: /tmp/xcron-key}
      - {name: XCRON_API_KEY_FILE, value: /tmp/xcron-key}
      - name: XCRON_CONF
        value: /etc/xcron/xcron.toml
      {{- if not (contains "XCRON_AUTH__REQUIRED" (list .Values.settings .Values.extraEnv | toJson)) }}
      - {name: XCRON_AUTH__REQUIRED, value: {{ empty .Recovers | quote }}}
      {{- end }}
      {{- if not (contains "XCRON_SHUTDOWN_DELAY" (list .Values.settings .Values.extraEnv | toJson)) }}
      - {name: XCRON_SHUTDOWN_DELAY, value: "5"}
      {{- end }}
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
      {{- if .Values.backup.s3CredentialChain }}
      - {name: XCRON_BACKUP__S3_CREDENTIAL_CHAIN, value: "true"}
      {{- end }}
      {{- with include "xcron.pathPrefix" . }}
      - {name: XCRON_PATH_PREFIX, value: {{ quote . }}}
      {{- end }}
      {{- /* quote alone would write a large number with an exponent. */}}
      {{- range $variable, $value := .Values.settings }}
      - name: {{ quote $variable }}
        value: {{ kindIs "string" $value | ternary $value (toJson $value) | quote }}
      {{- end }}
      {{- range .Values.extraEnv }}
      - {{ toJson . }}
      {{- end }}
    {{- if or .Values.backup.s3Secret .Values.extraEnvFrom }}
    envFrom:
      {{- with .Values.backup.s3Secret }}
      - secretRef: {name: {{ . }}}
      {{- end }}
      {{- range .Values.extraEnvFrom }}
      - {{ toJson . }}
      {{- end }}
    {{- end }}
    {{- if .Recovers }}
    args: [recover, --wait]
    {{- else }}
    livenessProbe:
      httpGet: {path: /livez, port: monitor}
      periodSeconds: 10
      failureThreshold: 6
    readinessProbe:
      httpGet: {path: /readyz, port: monitor}
      periodSeconds: 2
    {{- end }}
    resources:
      {{- toYaml .Values.resources | nindent 6 }}
    {{- $rights := dict "allowPrivilegeEscalation" false "readOnlyRootFilesystem" true }}
    {{- $_ := set $rights "capabilities" (dict "drop" (list "ALL")) }}
    securityContext: {{- include "xcron.overridden" (list $rights .Values.securityContext) | nindent 6 }}
    volumeMounts:
      - {name: data, mountPath: /var/lib/xcron}
      - {name: temporary, mountPath: /tmp}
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
      {{- range .Values.extraVolumeMounts }}
      - {{ toJson . }}
      {{- end }}
volumes:
  {{- with .Recovers }}
  - name: data
    persistentVolumeClaim: {claimName: data-{{ . }}}
  {{- end }}
  - name: temporary
    emptyDir: {}
  # All keys of the secret. A pod does not start until shared-secret has a secret, and xcron.toml has API keys.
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
  {{- range .Values.extraVolumes }}
  - {{ toJson . }}
  {{- end }}
{{- end }}

{{- /* Takes a list of the defaults and the user's fields. */}}
{{- define "xcron.overridden" -}}
{{- $fields := first . }}
{{- range $field, $value := last . }}
{{- $_ := set $fields $field $value }}
{{- if kindIs "invalid" $value }}{{ $_ := unset $fields $field }}{{ end }}
{{- end }}
{{- toYaml $fields }}
{{- end }}

{{- /* A node that is killed before its callbacks have ended makes the others send them again. */}}
{{- define "xcron.gracePeriod" -}}
{{- $drain := get (.Values.settings | default dict) "XCRON_DRAIN_TIMEOUT" | toString }}
{{- range .Values.extraEnv }}
{{- if eq .name "XCRON_DRAIN_TIMEOUT" }}{{ $drain = .value | default "a value from elsewhere" }}{{ end }}
{{- end }}
{{- $drain = regexReplaceAll "^([0-9.]+)$" ($drain | default "600") "${1}s" }}
{{- $grace := .Values.terminationGracePeriodSeconds }}
{{- if regexMatch "^([0-9.]+(ms|s|m|h))+$" $drain }}
{{- $start := toDate "2006" "2000" }}
{{- $seconds := sub (mustDateModify $drain $start | unixEpoch) (unixEpoch $start) }}
{{- $grace = $grace | default (add $seconds 90) }}
{{- if lt (int $grace) (add $seconds 15) }}
{{- fail (printf "terminationGracePeriodSeconds is %v; must be at least 15 more than drain_timeout (%s)." $grace $drain) }}
{{- end }}
{{- end }}
{{- required (printf "XCRON_DRAIN_TIMEOUT is %s; write it in seconds, or set terminationGracePeriodSeconds." $drain) $grace | int }}
{{- end }}

{{/* An Ingress leaves its path in each request, so the nodes must know it. Paths below /xcron are calls. */}}
{{- define "xcron.pathPrefix" }}
{{- $paths := list }}
{{- range (.Values.ingress).hosts }}
{{- range .paths }}
{{- $path := .path | default "/" | trimSuffix "/" }}
{{- if and (regexMatch "^(/[A-Za-z0-9._~-]+)+$" $path) (not (hasPrefix "/xcron/" $path)) }}
{{- $paths = append $paths $path | uniq }}
{{- end }}
{{- end }}
{{- end }}
{{- $isSet := contains "XCRON_PATH_PREFIX" (list .Values.settings .Values.extraEnv | toJson) }}
{{- if and (.Values.ingress).enabled (eq (len $paths) 1) (not $isSet) }}{{ first $paths }}{{ end }}
{{- end }}
