#!/bin/bash
# A worker for long jobs. It needs WEBHOOK_SECRET, and XCRON_NODES unless xcron is on this machine.
export LC_ALL=C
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

# Prints the key for HMAC (RFC 2104): 64 bytes, each combined with $1.
pad() {
  local index escape
  for ((index = 0; index < 64; index++)); do
    printf -v escape '\\x%02x' $((${key[index]:-0} ^ $1))
    printf %b "$escape"
  done
}

# "openssl dgst -hmac" would show the key to all users of this machine, on its command line.
sign() {
  { pad 0x5c; { pad 0x36; cat; } | openssl dgst -sha256 -binary; } | openssl dgst -sha256 -binary | base64
}

# Reads the body.
is_genuine() {
  local sent=${headers[webhook-timestamp]} length=${headers[content-length]:-0} name expected signatures given
  [[ $length =~ ^[0-9]{1,7}$ ]] || return 1
  expected=v1,$({
    # Behind a proxy, put the host and the path of the task's URL here.
    printf '%s\n' xcron-v1 "$method" "${headers[host]}" "$target" "${headers[webhook-id]}" "$sent"
    printf '%s\n' "${!headers[@]}" | grep '^x-xcron-' | grep -vx x-xcron-signature | sort |
      while read -r name; do printf '%s:%s\n' "$name" "${headers[$name]}"; done
    echo
    head -c "$length"
  } | sign)
  [[ ${#key[@]} -ge 24 && $sent =~ ^[1-9][0-9]{0,11}$ ]] || return 1
  ((EPOCHSECONDS - sent <= 300 && sent - EPOCHSECONDS <= 300)) || return 1

  # Both sides are signed again, so that the time of the comparison tells nothing.
  read -ra signatures <<<"${headers[x-xcron-signature]}"
  for given in "${signatures[@]:0:8}"; do
    [ "$(sign <<<"$given")" = "$(sign <<<"$expected")" ] && return 0
  done
  return 1
}

read -ra key < <(base64 -d <<<"${WEBHOOK_SECRET#whsec_}" | od -An -v -tu1 -w64)
read -r method target _
declare -A headers
while IFS=$': \r' read -r name value && [ -n "$name" ]; do
  if [[ $name =~ ^[A-Za-z0-9-]+$ ]]; then headers[${name,,}]=${value%$'\r'}; fi
done
run=${headers[webhook-id]} token=${headers[x-xcron-report-token]} batches=${target##*=}

if ! is_genuine; then
  status='401 Unauthorized'
elif [ "${headers[x-xcron-test]}" = true ]; then
  status='200 OK'
elif [[ $run =~ ^[0-9-]+$ && $token =~ ^[A-Za-z0-9._-]+$ && $batches =~ ^[0-9]+$ ]]; then
  status='202 Accepted'
  if mkdir "state/$token.seen" 2>/dev/null; then work </dev/null >&2 & fi
else
  status='400 Bad Request'
fi
printf 'HTTP/1.1 %s\r\nContent-Length: 0\r\nConnection: close\r\n\r\n' "$status"
