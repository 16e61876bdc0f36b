# docs/operate/kubernetes.md explains upgrades, growth and recovery.

# All objects are named after the release. "helm install xcron" gives the names of the plain manifest.
# Another name can be chosen only at the install, because the disks have it too.
fullnameOverride: ""
# Only for the label app.kubernetes.io/name.
nameOverride: ""

# No public registry has the image. Build it with "docker build -t xcron:local .", and give it to your cluster.
# Write one text, or repository and tag. The default is:
# image: {repository: xcron, tag: local}
imagePullPolicy: IfNotPresent
imagePullSecrets: []

# 1, 3 or 5. Raise it to grow the cluster. Before you lower it, remove the last nodes with "xcron node remove".
nodes: 3

# With OnDelete, an upgrade replaces no pod. A pod then gets the new definition when you delete it.
updateStrategy: RollingUpdate
# Lets Kubernetes itself hold back a rolling update while a pod is down. Without it, only "helm upgrade" checks that,
# and only at its start. Turn it on for Argo CD. It needs Kubernetes 1.30, and the right to create admission policies.
guardRollouts: false
# Stops all nodes, and gives each disk a pod in which you can run "xcron recover".
recovery: false

# Tasks may use 30% of the memory limit, and less below 375Mi. So 1Gi holds about 400,000 orders, and a million need
# 2.5Gi. See docs/operate/production.md.
resources:
  requests: {cpu: 250m, memory: 256Mi}
  limits: {memory: 1Gi}

# The disk of each node. Kubernetes does not let an upgrade change these.
storage:
  size: 10Gi
  className: ""

# Name a secret with the keys shared-secret and xcron.toml, or give the values, from which the chart makes one.
# "xcron init --kubernetes" writes both files. A pod does not start without a shared secret, and API keys or a sign-in.
keys:
  # Default: the name of the other objects. Each further key of the secret becomes a file in /etc/xcron.
  secret: ""
  # For example from "openssl rand -hex 32". To replace it without a restart, set [OLD, NEW] and upgrade. When every
  # pod has logged "Changed: [peer] shared_secret", set only the new one.
  sharedSecret: ""
  # Entries for [auth] api_keys, from "xcron --hash-key". Required with sharedSecret, unless settings has an issuer.
  apiKeys: []
  signingSecrets: []

# Names of secrets with tls.crt and tls.key, such as those of cert-manager. New certificates need no restart.
tls:
  httpSecret: ""
  # Also with ca.crt. Nodes with and without TLS cannot connect, so a rolling upgrade cannot switch this.
  peerSecret: ""

backup:
  # s3://bucket/folder/, or /backups with a claim. Empty: no automatic backups.
  to: ""
  every: 3600
  keep: 48
  s3Endpoint: ""
  # A secret with AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and AWS_REGION.
  s3Secret: ""
  # Use the role of the service account or the machine in place of keys.
  s3CredentialChain: false
  # A PersistentVolumeClaim with ReadWriteMany, which is mounted at /backups.
  claim: ""

# For the Prometheus operator.
monitoring:
  podMonitor: false
  # For a PrometheusRule: --set-file monitoring.rules=deploy/monitoring/alerts.yaml
  rules: ""
  # The labels by which your Prometheus selects both.
  labels: {}

# The API and the console.
service:
  type: ClusterIP
  port: 8000
  annotations: {}

ingress:
  enabled: false
  className: ""
  annotations: {}
  # Such as [{host: xcron.example.com}]. Each can have paths, such as [{path: /cron, pathType: Prefix}].
  # One such path becomes the path_prefix of the nodes. With several, the Ingress must send X-Forwarded-Prefix.
  hosts: []
  tls: []

# Only the nodes reach the peer port. Each list has the "from" of a NetworkPolicy, and an empty one allows everybody.
networkPolicy:
  enabled: false
  clients: []
  monitoring: []

serviceAccount:
  create: false
  # Default: the name of the other objects if it is created, and otherwise "default".
  name: ""
  annotations: {}

# Any other setting, as a variable of the environment, such as XCRON_DEFAULT_TIMEZONE: Asia/Shanghai.
# Pods whose first address is IPv6 need XCRON_BIND: "::".
# The chart sets XCRON_SHUTDOWN_DELAY to 5, unless you set it here. Raise it for a slow load balancer.
settings: {}

# Default: 90 s more than XCRON_DRAIN_TIMEOUT in settings, so 690. For a shorter time, lower that setting.
# Set this value if your xcron.toml raises drain_timeout.
# terminationGracePeriodSeconds: 690

# These have the forms that they have in a pod.
commonLabels: {}
podLabels: {}
podAnnotations: {}
nodeSelector: {}
tolerations: []
# Default: the pods prefer different machines.
affinity: {}
# One without a labelSelector gets that of the nodes.
topologySpreadConstraints: []
priorityClassName: ""
extraEnv: []
extraEnvFrom: []
extraVolumes: []
extraVolumeMounts: []
# These two are added to defaults that meet the restricted pod security standard. null removes a default.
podSecurityContext: {}
securityContext: {}
