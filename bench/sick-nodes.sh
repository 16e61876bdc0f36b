#!/usr/bin/env bash
# Tries nodes that are alive but unfit, with real processes. See docs/internals/testing.md.
#
#   bash bench/sick-nodes.sh PROGRAM [ROW...]
#
# Each row has its own namespaces, so it reaches no real network and leaves no process behind. Node N is at 10.0.0.N.
# Needs Linux with user namespaces, ip, nft, curl, jq, openssl, python3 and cc. A failed row keeps its logs.
set -euo pipefail

rows=(service_drop service_reject service_dns service_ca chat join timezone disk leader_drop leader_reject
  leader_one_follower leader_of_five followers star pieces large_packets two_addresses tls)
key=the-key-of-the-sick-nodes-script

# ---- Checks

now_ms() { date +%s%3N; }
not() { ! "$@"; }

# within SECONDS WHAT COMMAND...: repeats the command until it succeeds. Ends the row if it does not.
within() {
  local limit=$(($1 * 1000)) what=$2 start
  shift 2
  start=$(now_ms)
  until "$@" > check.out 2>&1; do
    if (($(now_ms) - start >= limit)); then
      echo "  FAILED: $what"
      cat check.out
      exit 1
    fi
    sleep 0.2
  done
  echo "  ok: $what ($(($(now_ms) - start)) ms)"
}

check() { within 0 "$@"; }

# stays SECONDS COMMAND...
stays() {
  for _ in $(seq "$1"); do
    "${@:2}" || return
    sleep 1
  done
}

# api NODE CALL [BODY]
api() { curl -sS -m 10 -H "X-Api-Key: $key" "http://10.0.0.$1:8000/xcron/$2" ${3:+-d "$3"}; }
value() { api "$1" "$2" | jq -r ".data | $3"; }
holds() { [[ $(value "$@") == true ]]; }
post() { api "$@" | tee -a calls.log | grep -q '"code":0,'; }
refuses() { api "$1" "$2" "$3" | grep -F "$4"; }
creates() { post "$1" createTask '{"type": 2, "format": "+1h", "callback": {"url": "http://service.test/"}}'; }
peer() { echo "10.0.0.$1:8899"; }
host() { echo "{\"host\": \"$(peer "$1")\"}"; }
shards() { holds "$1" cluster ".members[] | select(.host == \"$(peer "$2")\") | .shards $3"; }
ready() { curl -fsS -m 5 "http://10.0.0.$1:9910/readyz"; }
not_ready_for() { curl -sS -m 5 "http://10.0.0.$1:9910/readyz" | grep -F "$2"; }
logs() { grep -E "$2" "$1/log"; }
status() { XCRON_API_KEY=$key "$program" status --url "http://10.0.0.$1:8000"; }
status_says() { { status "$1" || true; } | tee status.out | grep -E "$2" | grep -F "$3"; }

# ---- Hosts

on() { ip netns exec "n$1" "${@:2}"; }
firewall() { on "$1" nft add rule inet sick "${@:2}"; }
heal() { on "$1" nft flush table inet sick; }
names() { printf '%s\n' '127.0.0.1 localhost' "${@:2}" > "$1/hosts"; }
all_names() { names "$1" '10.0.0.101 service.test two.test' '10.0.0.102 chat.test two.test'; }

make_hosts() {
  mount -t tmpfs none /run
  echo 'hosts: files' > nsswitch.conf
  mount --bind nsswitch.conf /etc/nsswitch.conf
  ip link set lo up
  ip link add name hub up type bridge
  ip address add 10.0.0.101/24 dev hub
  ip address add 10.0.0.102/24 dev hub
  for n in 1 2 3 4 5; do
    mkdir $n
    all_names $n
    ip netns add n$n
    ip link add name v$n master hub up type veth peer name eth0 netns n$n
    on $n sh -c "ip link set lo up && ip link set eth0 up && ip address add 10.0.0.$n/24 dev eth0"
    on $n nft 'add table inet sick; add chain inet sick incoming { type filter hook input priority 0; }'
    on $n nft 'add chain inet sick outgoing { type filter hook output priority 0; }'
  done
}

make_certificates() {
  local new=(openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 30)
  "${new[@]}" -subj /CN=ca -keyout ca.key -out ca.pem
  "${new[@]}" -subj /CN=other -keyout other.key -out other.pem
  "${new[@]}" -subj /CN=service.test -keyout leaf.key -out leaf.pem -CA ca.pem -CAkey ca.key \
    -addext subjectAltName=DNS:service.test -addext basicConstraints=CA:FALSE
}

# The service and the chat. Writes "CALLER ADDRESS PATH BODY" to requests.log. /fail/ADDRESS gets 503 at that address.
serve() {
  python3 -u - > requests.log 2> service.log << 'END' &
import http.server, os, ssl, threading

class Handler(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0))).decode()
        address = self.connection.getsockname()[0]
        os.write(1, f"{self.client_address[0]} {address} {self.path} {body}\n".encode())
        self.send_response(503 if self.path == f"/fail/{address}" else 200)
        self.send_header("Content-Length", "0")
        self.send_header("Connection", "close")
        self.end_headers()

    do_GET = do_POST

class Server(http.server.ThreadingHTTPServer):
    request_queue_size = 256

tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
tls.load_cert_chain("leaf.pem", "leaf.key")
tls.num_tickets = 0
secure = Server(("", 443), Handler)
secure.socket = tls.wrap_socket(secure.socket, server_side=True, do_handshake_on_connect=False)
threading.Thread(target=secure.serve_forever).start()
Server(("", 80), Handler).serve_forever()
END
}

last_caller() { grep " $1 " requests.log | tail -n 1 | cut -d ' ' -f 1 | cut -d . -f 4; }
last_caller_is() { [[ $(last_caller "$1") == "$2" ]]; }

# ---- Nodes

# start NODE [FLAG...]
start() {
  cp ca.pem "$1/ca.pem"
  env -C "$1" ip netns exec "n$1" sh -c 'mount --bind hosts /etc/hosts && exec "$@"' sh "$program" \
    --peer.self "$(peer "$1")" --callback.ca ca.pem --alerts.to http://chat.test/chat "${@:2}" >> "$1/log" 2>&1 &
  pids[$1]=$!
}

stop() {
  kill "${pids[$1]}"
  wait "${pids[$1]}"
}

# cluster SIZE [FLAG...]: starts a cluster that node 1 leads.
cluster() {
  nodes=$(seq "$1")
  peers=$(seq -s , -f '10.0.0.%g:8899' "$1")
  for n in $nodes; do start "$n" --peer.peer_hosts "$peers" "${@:2}"; done
  for n in $nodes; do within 90 "node $n is ready" ready "$n"; done
  within 20 'node 1 leads' post 1 transferLeader "$(host 1)"
}

# task FORMAT URL [FIELDS]
task() {
  local type=1
  [[ $1 != +* ]] || type=2
  post 1 createTask "{\"type\": $type, \"format\": \"$1\", \"callback\": {\"url\": \"$2\"}${3:+, $3}}"
}

# ---- Rows

# lose_service COMMAND [ARGUMENT...]: the command gets the node that sends the queue, and cuts it off from the service.
lose_service() {
  cluster 3
  post 1 setQueue '{"name": "q", "max_concurrent": 4}'
  for _ in $(seq 9); do task '@every 2s' https://service.test/task; done
  while sleep 0.5; do
    task +1s https://service.test/queue '"queue": "q"' || true
    task +1s https://service.test/task || true
  done &
  within 20 'the queue delivers' last_caller /queue
  local sick well failed
  sick=$(last_caller /queue)
  well=$((sick % 3 + 1))

  "$1" "$sick" "${@:2}"
  within 120 'a run is in trouble' holds $well listRuns 'any(.runs[]; .error // "" | length > 0)'
  failed=$(now_ms)
  within 30 "node $sick has no shards" shards $well "$sick" '== 0'
  check 'that took at most 5 s' test $(($(now_ms) - failed)) -le 5000
  within 30 'another node sends the queue' not last_caller_is /queue "$sick"
  within 30 'node_cannot_reach names the node and the service' holds $well listAlerts \
    "any(.incidents[] | tostring; test(\"node_cannot_reach\") and test(\"$(peer "$sick")\") and test(\"service.test\"))"
  check 'status fails' not status $well
  # Longer than the default retries last.
  check 'the shards stay away for 20 s' stays 20 shards $well "$sick" '== 0'

  heal "$sick"
  all_names "$sick"
  cp ca.pem "$sick/ca.pem"
  within 120 'the shards come back' shards $well "$sick" '> 0'
  within 60 'status succeeds' status $well
  check 'no run has failed' holds $well stats '.runs.failed == 0'
}

forget_ca() { cp other.pem "$1/ca.pem"; }

row_service_drop() { lose_service firewall outgoing tcp dport 443 drop; }
row_service_reject() { lose_service firewall outgoing tcp dport 443 reject with tcp reset; }
row_service_dns() { lose_service names '10.0.0.102 chat.test'; }
row_service_ca() { lose_service forget_ca; }

fail_run() { task +1s http://service.test/fail/10.0.0.101 "\"name\": \"$1\", \"retry\": {\"max_attempts\": 1}"; }

row_chat() {
  cluster 3
  fail_run first-failure
  within 40 'an alert arrives' grep '/chat .*first-failure' requests.log
  firewall "$(last_caller /chat)" outgoing ip daddr 10.0.0.102 tcp dport 80 reject with tcp reset
  fail_run second-failure
  within 60 'another node sends the next alert' grep '/chat .*second-failure' requests.log
  for n in $nodes; do firewall "$n" outgoing ip daddr 10.0.0.102 tcp dport 80 reject with tcp reset; done
  fail_run third-failure
  within 120 'status says that no node reaches the chat' status_says 1 '[Aa]lert' chat.test
}

row_join() {
  printf '[auth]\napi_keys = ["admin:ops:sha256:%s"]\n[callback]\nsigning_secrets = ["whsec_%s"]\n' \
    "$(printf %s $key | sha256sum | cut -d ' ' -f 1)" "$(openssl rand -base64 24)" > protected.toml
  cluster 3 --conf ../protected.toml
  task +1h http://service.test/private-task
  start 4 --peer.join "$(peer 1)"
  within 30 'the new node logs what it lacks' logs 4 'has no .auth. api_keys and no .callback. signing_secrets'
  check '/readyz says it too' not_ready_for 4 api_keys
  check 'addPeer is refused' refuses 2 addPeer "$(host 4)" api_keys
  check 'the new node has no data' not grep -r private-task 4/data
  stop 4

  stop 3
  start 3 --peer.peer_hosts "$peers"
  within 60 'a member that restarts without keys stays one' ready 3
  stop 3
  rm -r 3/data
  start 3 --peer.peer_hosts "$peers"
  within 30 'without its data, it is refused' not_ready_for 3 api_keys
  check 'it has no data' not grep -r private-task 3/data
  cp protected.toml 3/xcron.toml
  within 60 'it joins when its file has the settings' ready 3
  check 'now it has the data' grep -r private-task 3/data
}

row_timezone() {
  cluster 3 --default_timezone Europe/Berlin
  stop 3
  start 3 --default_timezone Asia/Shanghai
  within 60 'status names the setting and the node' status_says 1 default_timezone "$(peer 3)"
  check 'it does not show the value' not grep Shanghai status.out
  within 360 'settings_differ follows' grep '/chat .*settings_differ' requests.log
  check 'status fails' not status 1
}

row_disk() {
  cc -shared -fPIC -x c -o hang.so - << 'END'
#include <sys/syscall.h>
#include <unistd.h>
static int flush(long call, int fd) { while (access("hang", F_OK) == 0) usleep(100000); return syscall(call, fd); }
int fsync(int fd) { return flush(SYS_fsync, fd); }
int fdatasync(int fd) { return flush(SYS_fdatasync, fd); }
END
  LD_PRELOAD=$PWD/hang.so cluster 3
  for _ in $(seq 18); do task '@every 1s' http://service.test/task; done
  touch 1/hang
  within 30 'the others take creates' creates 2
  within 60 'status fails' not status 2
  sleep 100
  check 'no alert is about a healthy node' not grep -E '/chat .*"name":"10\.0\.0\.[23]:' requests.log
  check 'an alert names the sick node' grep "/chat .*$(peer 1)" requests.log
  rm 1/hang
  within 90 'status succeeds' status 2
}

# close_leader SIZE RULE...
close_leader() {
  cluster "$1"
  local term
  term=$(value 1 cluster .term)
  firewall 1 incoming tcp dport 8899 "${@:2}"
  for n in $(seq 2 "$1"); do within 15 "node $n takes creates" creates "$n"; done
  check 'one election, and no other for 15 s' stays 15 holds 2 stats ".term == $term + 1"
  check 'the old leader logs the cause' logs 1 "cannot connect to $(peer 1)"
  within 20 'status fails' not status 2
  heal 1
  within 30 'the old leader is ready' ready 1
  check 'its return causes no election' holds 2 stats ".term == $term + 1"
}

row_leader_drop() { close_leader 3 drop; }
row_leader_reject() { close_leader 3 reject with tcp reset; }
row_leader_one_follower() { close_leader 3 ip saddr 10.0.0.2 drop; }
row_leader_of_five() { close_leader 5 reject; }

row_followers() {
  cluster 3
  firewall 2 incoming ip saddr 10.0.0.3 drop
  firewall 3 incoming ip saddr 10.0.0.2 drop
  within 20 'the leader logs the link' logs 1 "$(peer 2) cannot connect to $(peer 3)"
  check 'transferLeader is refused' refuses 1 transferLeader "$(host 2)" broken
  check 'so is the removal of the leader' refuses 2 removePeer "$(host 1)" 'reach each other'
  stop 1
  check 'its stop logs the cause' logs 1 'keeps the leadership, because'
  start 1
  for n in $nodes; do within 40 "after its start, node $n takes creates" creates "$n"; done
  within 30 'can_lose is 0' holds 1 cluster '.can_lose == 0'
  within 30 'status names the link' status_says 1 "$(peer 2)" "$(peer 3)"
  check 'status fails' not status 1
  heal 2
  heal 3
  within 30 'can_lose is 1' holds 1 cluster '.can_lose == 1'
}

row_star() {
  cluster 5
  within 20 'can_lose is 2' holds 2 cluster '.can_lose == 2'
  for n in 2 3 4 5; do firewall $n incoming ip saddr 10.0.0.2-10.0.0.5 ip saddr != "10.0.0.$n" drop; done
  for n in $nodes; do within 20 "node $n says can_lose 0" holds "$n" cluster '.can_lose == 0'; done
  check 'no node is down' stays 5 holds 2 cluster 'all(.members[]; .up)'
}

row_pieces() {
  cluster 3
  for _ in $(seq 5); do
    firewall 3 incoming ip saddr 10.0.0.1-10.0.0.2 drop
    firewall 3 outgoing ip daddr 10.0.0.1-10.0.0.2 drop
    sleep 17
    heal 3
    sleep 4
  done
  check 'an alert names the node' grep -E "member_gone.*$(peer 3)" requests.log
  check 'and is the only one' test "$(grep -c /chat requests.log)" = 1
  within 100 'the node is back' grep 'is back' requests.log
}

row_large_packets() {
  cluster 3
  task '@every 2s' http://service.test/task
  for n in $nodes; do firewall "$n" incoming ip saddr 10.0.0.1-10.0.0.3 meta length gt 1400 drop; done
  local end=$((SECONDS + 80)) text
  text=$(printf 'x%.0s' $(seq 2000))
  for n in $nodes; do
    while ((SECONDS < end)); do
      api "$n" createTask "{\"type\": 2, \"format\": \"+1h\",
        \"callback\": {\"url\": \"http://service.test/\", \"body\": {\"text\": \"$text\"}}}" >> calls.log || true
      sleep 1
    done &
  done
  for n in $nodes; do
    within 40 "node $n says that writes fail" holds "$n" status 'any(.problems[]; .kind == "writes_failing")'
  done
  sleep $((end - SECONDS))
  for n in $nodes; do heal "$n"; done
  within 60 'status is all right again' status 1
  within 60 'an alert reports the outage' grep '"outage"' requests.log
  check 'there is one outage' stays 30 holds 1 status '[.notices[] | select(.kind == "outage")] | length == 1'
}

row_two_addresses() {
  cluster 3
  # Whichever address comes first, it fails for one of the two.
  for address in 10.0.0.101 10.0.0.102; do task +1s http://two.test/fail/$address; done
  within 30 'both runs succeed' holds 1 stats '.runs.ok == 2'
  check 'neither needs a third attempt' holds 1 listRuns 'all(.runs[]; .attempt | . == 1 or . == 2)'
}

row_tls() {
  local tls=(--tls.peer_cert ../leaf.pem --tls.peer_key ../leaf.key --tls.peer_ca ../ca.pem)
  start 1 --peer.peer_hosts "$(peer 1),$(peer 2)" "${tls[@]}"
  start 2 --peer.peer_hosts "$(peer 1),$(peer 2)"
  start 3 --peer.join "$(peer 2)" "${tls[@]}"
  start 4 --peer.join "$(peer 1)"
  for n in 1 3; do within 60 "node $n says that the other lacks TLS" logs $n 'it does not use TLS, and this node'; done
  for n in 2 4; do within 60 "node $n says that it lacks TLS" logs $n 'it uses TLS, and this node does not'; done
  check 'no log has an error of HTTP/2' stays 5 not grep HTTP/2 ./*/log
}

# ---- Main

if [[ ${1:-} == --inside ]]; then
  program=$2
  export no_proxy='*'
  make_hosts
  make_certificates 2> openssl.log
  serve
  "row_$3"
  exit
fi

usage() {
  echo "Usage: $0 PROGRAM [ROW...]. PROGRAM is the path of the server. The rows are: ${rows[*]}" >&2
  exit 2
}

[[ -f ${1:-} && -x $1 ]] || usage
program=$(realpath "$1")
shift
(($# > 0)) || set -- "${rows[@]}"
for row; do [[ $(type -t "row_$row") == function ]] || usage; done
failures=0
for row; do
  echo "$row"
  folder=$(mktemp -d)
  if unshare -rnmpf --mount-proc --kill-child --wd "$folder" bash "$(realpath "$0")" --inside "$program" "$row"; then
    rm -r "$folder"
  else
    echo "  $row has failed. Its logs are in $folder."
    failures=$((failures + 1))
  fi
done
((failures == 0))
