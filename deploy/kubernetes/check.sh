#!/usr/bin/env bash
# Starts a Kubernetes control plane on loopback, and checks that it accepts xcron.yaml with strict validation and creates
# its three pods in a namespace that enforces the restricted pod security standard. Then it installs and upgrades the
# Helm chart there. There is no kubelet, so no pod runs.
# Needs etcd, kube-apiserver, kube-controller-manager, kubectl, helm and openssl, and the ports 23790 to 23792.
set -euo pipefail
deploy="$(realpath "$(dirname "${BASH_SOURCE[0]}")/..")"
manifest="$(realpath "${1:-$deploy/kubernetes/xcron.yaml}")"
bash "$deploy/kubernetes/render.sh" | diff "$deploy/kubernetes/xcron.yaml" - \
  || { echo "check.sh: xcron.yaml is not what render.sh prints" >&2; exit 1; }
work="$(mktemp -d)"
trap '{ jobs -p | xargs -r kill -9; wait; } 2> /dev/null; rm -rf "$work"' EXIT
cd "$work"

# eventually WHAT COMMAND...: waits up to a minute for the command to succeed.
eventually() {
  local what="$1"
  shift
  for _ in $(seq 120); do
    if "$@" > /dev/null 2>&1; then return; fi
    sleep 0.5
  done
  echo "check.sh: waited in vain for $what" >&2
  kubectl get events --all-namespaces >&2 || tail ./*.log >&2
  return 1
}

# has_pods RELEASE NUMBER [TEXT]: so many pods of the release exist, or have the text in their definition.
has_pods() {
  [ "$(kubectl get pods --namespace xcron --selector "app=$1" --output jsonpath='{range .items[*]}{.spec}{"\n"}{end}' \
    | grep -cF "${3:-}")" -eq "$2" ]
}

chart() {
  helm "$1" jobs "$deploy/helm/xcron" --namespace xcron "${@:2}"
}

# refuses TEXT OPTION...: an upgrade with these options fails with this text.
refuses() {
  if chart upgrade --reuse-values "${@:2}" > refusal.log 2>&1 || ! grep -qF "$1" refusal.log; then
    echo "check.sh: the chart did not refuse ${*:2}" >&2
    cat refusal.log >&2
    return 1
  fi
}

# stand_in KIND: a kind of the Prometheus operator that takes any fields.
stand_in() {
  kubectl apply --filename - << EOF
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: ${1,,}s.monitoring.coreos.com}
spec:
  group: monitoring.coreos.com
  scope: Namespaced
  names: {kind: $1, plural: ${1,,}s}
  versions:
    - name: v1
      served: true
      storage: true
      schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}
EOF
  eventually "$1" kubectl get "${1,,}s"
}

token="$(openssl rand -hex 16)"
echo "$token,admin,admin,system:masters" > tokens.csv
openssl genrsa -out accounts.key 2048 2> /dev/null
etcd --data-dir etcd --listen-client-urls http://127.0.0.1:23790 --advertise-client-urls http://127.0.0.1:23790 \
  --listen-peer-urls http://127.0.0.1:23791 > etcd.log 2>&1 &
kube-apiserver --etcd-servers http://127.0.0.1:23790 --bind-address 127.0.0.1 --secure-port 23792 --cert-dir certs \
  --advertise-address 127.0.0.1 --endpoint-reconciler-type none --service-cluster-ip-range 10.96.0.0/24 \
  --token-auth-file tokens.csv --authorization-mode RBAC --service-account-issuer https://127.0.0.1:23792 \
  --service-account-key-file accounts.key --service-account-signing-key-file accounts.key > api.log 2>&1 &

export KUBECONFIG="$work/kubeconfig" KUBECACHEDIR="$work/cache" HELM_CACHE_HOME="$work/helm"
{
  kubectl config set-cluster check --server https://127.0.0.1:23792 --certificate-authority "$work/certs/apiserver.crt"
  kubectl config set-credentials check --token "$token"
  kubectl config set-context check --cluster check --user check
  kubectl config use-context check
} > /dev/null
eventually "the API server" kubectl get --raw /readyz
kube-controller-manager --kubeconfig "$KUBECONFIG" --secure-port 0 --leader-elect=false \
  --controllers statefulset,serviceaccount > controllers.log 2>&1 &

kubectl create namespace xcron
kubectl label namespace xcron pod-security.kubernetes.io/{enforce,warn}=restricted
kubectl apply --namespace xcron --validate=strict --warnings-as-errors --filename "$manifest"
eventually "three pods" has_pods xcron 3

chart install --set nodes=5 --set storage.size=1Gi,storage.className=fast \
  --set keys.sharedSecret="$token" --set "keys.apiKeys={admin:sha256:$token$token}"
eventually "five pods" has_pods jobs 5 jobs-4.jobs-peers:8899

stand_in PodMonitor
stand_in PrometheusRule
chart upgrade --reuse-values --set image=xcron:next --set tls.httpSecret=http,tls.peerSecret=peer \
  --set backup.to=/backups,backup.claim=backups,backup.s3Secret=s3,backup.s3Endpoint=https://s3.example.com \
  --set monitoring.podMonitor=true --set-file monitoring.rules="$deploy/monitoring/alerts.yaml" \
  --set settings.XCRON_MAX_TASK_MEMORY_BYTES=500000000
kubectl get --namespace xcron podmonitor/jobs prometheusrule/jobs secret/jobs

# No pod becomes ready, so Kubernetes would not replace them by itself.
kubectl delete pods --namespace xcron --selector app=jobs
eventually "the pods of the upgrade" has_pods jobs 5 '"value":"500000000"'
refuses "another number" --set nodes=3
refuses "not both" --set keys.secret=other
refuses "needs backup.claim" --set backup.claim=
refuses "replicas" --set replicas=3
echo "check.sh: $(kube-apiserver --version) has accepted the manifest and the chart, and created their pods"
