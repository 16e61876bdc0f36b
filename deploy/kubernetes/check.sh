#!/usr/bin/env bash
# Takes the manifest and the chart through the life of a cluster: install, upgrade from 0.12, upgrade with a pod down,
# growth, a new shared secret, recovery and a total loss. The control plane is real. kubelet.mjs runs the pods as
# processes. Everything runs in a network of its own.
#   sudo bash deploy/kubernetes/check.sh [SERVER]
# SERVER is a native binary, by default ./xcron_server, or XCron.Daemon.dll with .NET in /usr/share or /usr/lib.
# Needs etcd, kube-apiserver, kube-controller-manager, kubectl, helm, openssl, curl, node, bwrap, ip, and the history
# of git.
set -euo pipefail
here="$(realpath "$(dirname "${BASH_SOURCE[0]}")")"
root="$(realpath "$here/../..")"
if [ "$$" -ne 1 ]; then
  exec unshare --net --pid --mount-proc --fork --kill-child bash "$here/check.sh" \
    "$(realpath "${1:-$root/xcron_server}")" "$(bash "$root/.ci/released-server" 0.12)"
fi

# shellcheck source=deploy/kubernetes/control-plane.sh
source "$here/control-plane.sh"
chart="$root/deploy/helm/xcron"
work="$(mktemp -d)"
trap '{ kill -9 -1; wait; } 2> /dev/null; rm -rf "$work"' EXIT
chmod 755 "$work"
cd "$work"

say() { echo "check.sh: $* ($SECONDS s)"; }

fail() {
  echo "check.sh: $*" >&2
  exit 1
}

# add_image NAME SERVER
add_image() {
  mkdir -p "images/$1"
  if [[ "$2" == *.dll ]]; then
    cp -r "$(dirname "$2")/." "images/$1"
    mv "images/$1/XCron.Daemon" "images/$1/xcron_server"
  else
    cp "$2" "images/$1/xcron_server"
  fi
  ln -s xcron_server "images/$1/xcron"
  chmod -R a+rX "images/$1"
}

# in_pod POD ARGUMENT...: kubectl exec POD -- xcron ARGUMENT...
in_pod() { node "$here/kubelet.mjs" "$1" xcron "${@:2}"; }

# prints TEXT COMMAND...
prints() {
  local output
  output="$("${@:2}" 2>&1)" || true
  grep -qF -- "$1" <<< "$output" || { echo "no \"$1\" in: $output" >&2; return 1; }
}

upgrade() { helm upgrade "$release" "$chart" --reuse-values "$@" > /dev/null; }

# refuses TEXT OPTION...: an upgrade with these options fails with this text.
refuses() { prints "$1" upgrade "${@:2}"; }

# Prints for each pod its name, its id, and whether it is being deleted.
pods() {
  kubectl get pods --selector "app=$name" --no-headers \
    --output custom-columns=:metadata.name,:metadata.uid,:metadata.deletionTimestamp
}

# has_rolled NUMBER: so many pods exist, and all are ready and have the newest definition.
has_rolled() {
  local seen
  seen="$(kubectl get statefulset "$name" --output jsonpath='{.metadata.generation}')"
  prints "$seen $1 $1 $1." kubectl get statefulset "$name" \
    --output 'jsonpath={.status.observedGeneration} {.status.replicas} {.status.readyReplicas} {.status.updatedReplicas}.'
}

has_voters() { [ "$(in_pod "$name-0" node list | grep -cE '(leader|follower) +up')" -eq "$1" ]; }

# is_well NUMBER: a cluster of so many nodes has no problem, and still has its task.
is_well() {
  eventually "$1 new pods" has_rolled "$1"
  eventually "$1 voters" has_voters "$1"
  eventually "a good status" prints "Everything is all right" in_pod "$name-0" status
  prints "0 1 * * *" in_pod "$name-$(($1 - 1))" get pay/night
}

# stays COMMAND...: neither the command nor Kubernetes deletes a pod.
stays() {
  local before
  before="$(pods)"
  "$@" > /dev/null
  sleep 5
  [ "$(pods)" = "$before" ] || fail "a pod was deleted after: $*"
}

turn_off() {
  touch "down/$1"
  eventually "$1 to be down" kubectl wait "pod/$1" --for condition=Ready=false --timeout 0
}

has_no_pods() { [ -z "$(pods)" ]; }

has_reloaded() { [ "$(cat pods/"$name"-?.log | grep -c 'Changed: \[peer\] shared_secret')" -eq "$1" ]; }

plain_manifest() {
  name=xcron
  bash "$here/render.sh" | diff "$here/xcron.yaml" - || fail "xcron.yaml is not what render.sh prints"
  kubectl create secret generic xcron --from-literal shared-secret=first \
    --from-literal xcron.toml="auth.api_keys = []" > /dev/null
  kubectl apply --validate=strict --warnings-as-errors --filename "$here/xcron.yaml" > /dev/null
  eventually "a pod without keys to refuse" grep -qs "neither api_keys nor" pods/xcron-0.log
  "${server[@]}" init --kubernetes > init.log 2>&1 || fail "$(cat init.log)"
  kubectl create secret generic xcron --from-file=xcron.toml --from-file=shared-secret --dry-run=client --output yaml \
    | kubectl replace --filename - > /dev/null
  eventually "three pods" has_rolled 3
  in_pod xcron-1 create pay/night "0 1 * * *" http://pay.invalid/night > /dev/null
  is_well 3
  kubectl delete --filename "$here/xcron.yaml" > /dev/null
  say "the plain manifest runs only with keys, and the command line works in a pod"
}

upgrade_from_012() {
  release=jobs name=jobs
  git -C "$root" archive 4053dd36be64 deploy/helm/xcron | tar -x
  helm install jobs deploy/helm/xcron --set image=xcron:0.12,keys.sharedSecret=first --set "keys.apiKeys={$api_key}" \
    > /dev/null
  eventually "three pods of 0.12" has_rolled 3
  curl --fail --silent --noproxy '*' --header "X-Api-Key: $key" --output /dev/null \
    "http://$(kubectl get pod jobs-0 --output 'jsonpath={.status.podIP}'):8000/xcron/createTask" \
    --json '{"type": 1, "name": "pay/night", "format": "0 1 * * *", "callback": {"url": "http://pay.invalid/night"}}'
  upgrade --set image=xcron:local
  is_well 3
  say "an installed 0.12 is upgraded"
}

upgrade_with_a_pod_down() {
  turn_off jobs-0
  stays refuses "jobs-0 is not ready, and this upgrade would stop jobs-2 too" --set settings.XCRON_ENV=second
  stays upgrade --set settings.XCRON_ENV=second,updateStrategy=OnDelete
  stays refuses "jobs-0 is not ready" --set updateStrategy=RollingUpdate
  rm down/jobs-0
  kubectl delete pod jobs-0 > /dev/null
  eventually "the repaired pod" kubectl wait pod/jobs-0 --for condition=Ready --timeout 0
  upgrade --set updateStrategy=RollingUpdate,guardRollouts=true
  is_well 3

  turn_off jobs-0
  stays kubectl rollout restart statefulset/jobs
  in_pod jobs-2 pause pay/night > /dev/null
  rm down/jobs-0
  is_well 3
  say "no upgrade stops a healthy pod while another is down"

  upgrade --set image=xcron:mistyped
  eventually "the wrong image" prints mistyped kubectl get pod jobs-2 --output 'jsonpath={.spec.containers[0].image}'
  upgrade --set image=xcron:local
  is_well 3
  say "an upgrade repairs a wrong image"
}

new_shared_secret() {
  stays upgrade --set 'keys.sharedSecret={first,second}'
  eventually "both secrets" has_reloaded 3
  stays upgrade --set keys.sharedSecret=second
  eventually "the new secret" has_reloaded 6
  kubectl delete pod jobs-1 > /dev/null
  is_well 3
  say "the shared secret is replaced without a restart, and a pod can restart afterwards"
}

grow_and_shrink() {
  upgrade --set nodes=5
  is_well 5
  refuses "jobs-3 is still a member" --set nodes=3
  for pod in jobs-4 jobs-3; do
    in_pod jobs-0 node remove "$pod.jobs-peers" --yes > /dev/null
    eventually "$pod to leave" kubectl wait "pod/$pod" --for condition=Ready=false --timeout 0
  done
  upgrade --set nodes=3
  is_well 3
  say "it grows to five nodes, and shrinks to three"
}

lose_the_majority() {
  turn_off jobs-0
  turn_off jobs-2
  rm -r claims/data-jobs-0 down/jobs-0 pods/jobs-0.log
  eventually "the empty node to find the old cluster" grep -q "not added this node yet" pods/jobs-0.log
  upgrade --set recovery=true
  eventually "the nodes to stop" has_no_pods
  eventually "the pods for recovery" kubectl wait pod/jobs-recovery-{0,1,2} --for condition=Ready --timeout 0
  prints "readable" in_pod jobs-recovery-1 recover --show
  in_pod jobs-recovery-1 recover --force-new-cluster --yes > /dev/null
  in_pod jobs-recovery-0 recover --rejoin --yes > /dev/null
  in_pod jobs-recovery-2 recover --rejoin --yes > /dev/null
  rm down/jobs-2
  upgrade --set recovery=false
  is_well 3
  prints "--force-new-cluster" in_pod jobs-0 changes
  helm uninstall jobs > /dev/null
  eventually "the pods to end" has_no_pods
  say "it is recovered from one disk"
}

every_value() {
  release=all name=cron
  openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=authority -keyout ca.key -out ca.crt 2> /dev/null
  openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=xcron.example.com -keyout tls.key -out tls.crt \
    -CA ca.crt -CAkey ca.key -addext basicConstraints=CA:false 2> /dev/null
  kubectl create secret generic tls --from-file ca.crt --from-file tls.crt --from-file tls.key > /dev/null
  kubectl create secret generic variables --from-literal XCRON_ENV=every-value > /dev/null
  helm install all "$chart" --values "$here/every-value.yaml" --set keys.sharedSecret=first \
    --set "keys.apiKeys={$api_key}" --set-file monitoring.rules="$root/deploy/monitoring/alerts.yaml" > /dev/null
  kubectl get {podmonitor,prometheusrule,ingress,networkpolicy,serviceaccount}/cron > /dev/null
  eventually "one pod" has_rolled 1
  prints /cron kubectl get pod cron-0 --output 'jsonpath={..env[?(@.name=="XCRON_PATH_PREFIX")].value}'
  prints "390." kubectl get pod cron-0 --output 'jsonpath={.spec.terminationGracePeriodSeconds}.'
  in_pod cron-0 create pay/night "0 1 * * *" http://pay.invalid/night > /dev/null
  prints Asia/Shanghai in_pod cron-0 get pay/night
  prints '"Env":"every-value"' cat pods/cron-0.log
  upgrade --set nodes=3
  is_well 3
  refuses "was installed as cron" --set fullnameOverride=other
  refuses "at least 15 more than drain_timeout" --set terminationGracePeriodSeconds=90
  refuses "not both" --set keys.secret=other
  refuses "needs backup.claim" --set backup.claim=
  refuses "replicas" --set replicas=3
  say "a release with every value runs with TLS, and grows from one node to three"
}

lose_everything() {
  local lost
  lost="$(in_pod cron-0 backups | awk 'NR == 2 { print $1 }')"
  kubectl scale statefulset cron --replicas 0 > /dev/null
  eventually "the nodes to stop" has_no_pods
  rm -r claims/data-cron-*
  kubectl scale statefulset cron --replicas 3 > /dev/null
  eventually "the loss to be noticed" prints "The tasks of cluster $lost may be lost" in_pod cron-0 status
  in_pod cron-0 create orders/1 +1h http://orders.invalid/ > /dev/null
  eventually "backups of the new cluster" prints "of 2 clusters" in_pod cron-0 restore /backups --dry-run
  in_pod cron-0 restore /backups --cluster "$lost" --yes > /dev/null
  in_pod cron-0 resume --paused-by restore --yes > /dev/null
  is_well 3
  say "after the loss of all disks, the backup of the lost cluster is restored"
}

server=("$1")
if [[ "$1" == *.dll ]]; then server=(dotnet "$1"); fi
add_image xcron:local "$1"
add_image xcron:0.12 "$2"
key="$(openssl rand -hex 32)"
api_key="admin:sha256:$(printf %s "$key" | sha256sum | cut -c 1-64)"
start_cluster "$here/kubelet.mjs"
plain_manifest
upgrade_from_012
upgrade_with_a_pod_down
new_shared_secret
grow_and_shrink
lose_the_majority
every_value
lose_everything
say "passed with $(kube-apiserver --version) and Helm $(helm version --short)"
