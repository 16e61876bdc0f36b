#!/usr/bin/env bash
# Prints the plain manifest, which is the Helm chart with its default values. Needs helm.
#   bash deploy/kubernetes/render.sh > deploy/kubernetes/xcron.yaml
set -euo pipefail
cat << 'EOF'
# Written by render.sh. To change it, change the chart in deploy/helm/xcron.
# Creates a new cluster of three nodes. No public registry has the image, so first build it and give it to the cluster:
#   docker build -t xcron:local .
#   kind load docker-image xcron:local     # or: minikube image load xcron:local
# For other clusters, push the image to your registry, and put its name into "image" below. Then:
#   xcron init --kubernetes     # in an empty folder. It prints the API keys
#   kubectl create secret generic xcron --from-file=xcron.toml --from-file=shared-secret
#   kubectl apply -f xcron.yaml
#   kubectl port-forward svc/xcron 8000
# A pod does not start without these keys and that secret. docs/operate/kubernetes.md has more.
# xcron.toml can also have alert addresses and credentials. After you have edited it, change the secret:
#   kubectl patch secret xcron -p "{\"data\": {\"xcron.toml\": \"$(base64 < xcron.toml | tr -d '\n')\"}}"
# Kubernetes updates the file in the pods, usually within two minutes, and the nodes read it without a restart.
# Each further key of the secret becomes a file in /etc/xcron, for a client_secret_file or a certificate.
EOF
helm template xcron "$(dirname "${BASH_SOURCE[0]}")/../helm/xcron" \
  | sed -E '/^# Source: |^ *$|managed-by: Helm|helm.sh\/chart: |^  annotations:$|checksum\/pods: /d'
