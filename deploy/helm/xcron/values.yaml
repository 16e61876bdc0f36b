# All objects are named after the release. "helm install xcron" gives the names of the plain manifest.

# No public registry has the image. Build it with "docker build -t xcron:local .", and give it to your cluster.
image: xcron:local
imagePullPolicy: IfNotPresent
imagePullSecrets: []

# 1, 3 or 5. An upgrade cannot change this: scaling does not add or remove members, and with fewer pods the cluster can
# lose its majority. For another size, install a second release, and move the tasks with a backup.
nodes: 3

resources:
  requests: {cpu: 250m, memory: 256Mi}
  limits: {memory: 1Gi}

# The disk of each node. Kubernetes does not let an upgrade change these.
storage:
  size: 10Gi
  className: ""

# Name a secret with the keys shared-secret and xcron.toml, or give the values, from which the chart makes one.
keys:
  # Default: the name of the release. Each further key of the secret becomes a file in /etc/xcron.
  secret: ""
  # For example from "openssl rand -hex 32".
  sharedSecret: ""
  # Entries for [auth] api_keys, from "xcron --hash-key". Required with sharedSecret.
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
  # A PersistentVolumeClaim with ReadWriteMany, which is mounted at /backups.
  claim: ""

# For the Prometheus operator.
monitoring:
  podMonitor: false
  # For a PrometheusRule: --set-file monitoring.rules=deploy/monitoring/alerts.yaml
  rules: ""
  # The labels by which your Prometheus selects both.
  labels: {}

# Any other setting, as a variable of the environment, such as XCRON_DEFAULT_TIMEZONE: Asia/Shanghai.
settings: {}
