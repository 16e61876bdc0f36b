#!/bin/bash
umask 077
mkdir -p state

settle() {
  for ((batch = 1; batch <= batches; batch++)); do
    echo "$run batch $batch"
    sleep 1
    echo "$((100 * batch / batches))e-2" >"state/$run.progress"
  done
}

work() {
  # A retry waits for the attempt before it. setsid makes a process group, so that a stop ends all commands.
  export -f settle
  export run batches
  setsid flock "state/$run.lock" bash -ec "[ -e state/$run.done ] || settle; touch state/$run.done" &
  local job=$! progress
  while kill -0 $job 2>/dev/null; do
    progress=$(cat "state/$run.progress" 2>/dev/null)
    report running "\"progress\": ${progress:-0}" || kill -- -$job
    sleep 1
  done
  if wait $job; then report ok '"message": "settled"'; else report failed "\"message\": \"exit code $?\""; fi
}

# Tries until a node has judged the report. Fails if the work must stop.
report() {
  while true; do
    for node in ${XCRON_NODES:-http://localhost:8000}; do
      # Only the body tells xcron's verdict from the error page of a proxy.
      case $(curl -s -m 5 "$node/xcron/reportRun" \
        -d @- <<<"{\"token\": \"$token\", \"status\": \"$1\", $2}") in
        *'"stop":false'*) return 0 ;;
        *'"stop":true'* | *'"code":1000,'* | *'"code":1030,'* | *'"code":1040,'*) return 1 ;;
      esac
    done
    sleep 1
  done
}

read -r _ target _
batches=${target##*=}
while IFS=$': \r' read -r name value && [ -n "$name" ]; do
  case ${name,,} in
    x-xcron-run-id) run=$value ;;
    x-xcron-report-token) token=$value ;;
    content-length) length=$value ;;
  esac
done
head -c "${length:-0}" >/dev/null

status='400 Bad Request'
if [[ $run =~ ^[0-9-]+$ && $token =~ ^[A-Za-z0-9._-]+$ && $batches =~ ^[0-9]+$ ]]; then
  status='202 Accepted'
  if mkdir "state/$token.seen" 2>/dev/null; then work </dev/null >&2 & fi
fi
printf 'HTTP/1.1 %s\r\nContent-Length: 0\r\nConnection: close\r\n\r\n' "$status"
