# shellcheck shell=bash
# What .ci/run and .ci/release share. It counts the checks, and makes "N passed, N failed" the last line. The exit code
# is 0 only if nothing failed.
exec < /dev/null
export CI=true DOTNET_NOLOGO=1 DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_CLI_UI_LANGUAGE=en
export DOTNET_SKIP_FIRST_TIME_EXPERIENCE=1 MSBUILDDISABLENODEREUSE=1 MSBUILDTERMINALLOGGER=off
# NuGet's advisories are errors here, and only warnings in every other build.
export FailOnAdvisories=true
# The compilers are faster without profiling.
export DOTNET_TieredPGO=0
# Test servers compile their code when they start. They do that faster without the W^X protection of memory.
export DOTNET_EnableWriteXorExecute=0
# Debian puts nginx and haproxy there, and leaves it out of the path of an ordinary user.
PATH="$PATH:/usr/sbin"

# The limit ends tests that hang.
max_test_seconds=1500

passed=0
failed=0
work="$(mktemp -d)"
server=""

stop_server() {
  if [ -n "$server" ]; then
    kill "$server" 2> /dev/null || true
    for _ in $(seq 100); do kill -0 "$server" 2> /dev/null || break; sleep 0.1; done
    kill -9 "$server" 2> /dev/null || true
    wait "$server" 2> /dev/null || true
    server=""
  fi
}

finish() {
  local code=$?
  trap - EXIT
  stop_server
  # Some viewers keep only the end of a long output.
  if [ -s "$work/failures" ]; then
    echo "== the first failed tests, once more"
    head -n 120 "$work/failures"
  fi
  rm -rf "$work"
  # If the script ended early without a failed check, for example because of a signal, that is also a failure.
  if [ "$code" -ne 0 ] && [ "$failed" -eq 0 ]; then failed=1; fi
  echo "$passed passed, $failed failed"
  [ "$failed" -eq 0 ] || exit 1
  exit 0
}
trap finish EXIT
trap 'exit 130' INT
trap 'exit 143' TERM

# step NAME COMMAND...: runs a check. If it fails and has counted no failed tests itself, that is one failure.
step() {
  local name="$1" start=$SECONDS failed_before=$failed code=0
  shift
  echo "== $name"
  "$@" || code=$?
  if [ "$code" -eq 0 ] && [ "$failed" -eq "$failed_before" ]; then
    echo "== $name: ok, $((SECONDS - start)) s"
    return
  fi
  if [ "$failed" -eq "$failed_before" ]; then failed=$((failed + 1)); fi
  echo "== $name: FAILED, $((SECONDS - start)) s"
  return 1
}

# as_root COMMAND...: never asks for a password.
as_root() {
  if [ "$(id -u)" -eq 0 ]; then "$@"; else sudo -n "$@"; fi
}

# install_packages NAME...: installs those Debian packages that are missing, if it has the permission.
install_packages() {
  local package missing=()
  for package in "$@"; do
    dpkg -s "$package" > /dev/null 2>&1 || missing+=("$package")
  done
  if [ "${#missing[@]}" -eq 0 ]; then return; fi
  if ! command -v apt-get > /dev/null || ! as_root true 2> /dev/null; then
    echo "${missing[*]}: missing, and there is no apt-get or no right to use it."
    return
  fi
  as_root env DEBIAN_FRONTEND=noninteractive apt-get update -qq || true
  as_root env DEBIAN_FRONTEND=noninteractive \
    apt-get install -y -qq --no-install-recommends "${missing[@]}" > /dev/null \
    || echo "apt-get could not install ${missing[*]}."
}

# install_tools COMMAND...: installs the packages of those commands that are missing.
install_tools() {
  local tool missing=()
  for tool in "$@"; do
    if command -v "$tool" > /dev/null; then continue; fi
    case "$tool" in
      apache2) missing+=(apache2-bin) ;;
      bwrap) missing+=(bubblewrap) ;;
      cc) missing+=(gcc libc6-dev) ;;
      go) missing+=(golang-go) ;;
      ip) missing+=(iproute2) ;;
      javac) missing+=(default-jdk-headless) ;;
      ps) missing+=(procps) ;;
      varnishd) missing+=(varnish) ;;
      *) missing+=("$tool") ;;
    esac
  done
  if [ "${#missing[@]}" -gt 0 ]; then install_packages "${missing[@]}"; fi
}

# Installs what .ci/java needs.
install_java() {
  local packages
  read -r -a packages < <(bash .ci/java --packages)
  install_tools javac
  install_packages "${packages[@]}"
}

# A provider of OpenID Connect and a mail server, for the tests in XCron.Daemon.Tests/Peers.
install_peers() {
  npm install --silent --no-audit --no-fund --prefix artifacts/peers \
    oidc-provider@9.16.1 smtp-server@3.21.7 mailparser@3.15.2 || return 1
}

# Without a browser, the tests of the web console are skipped.
has_browser() {
  command -v chromium || { echo "chromium is missing"; return 1; }
}

# run_tests OPTION...: runs dotnet test, and counts its tests.
run_tests() {
  local code=0
  timeout --kill-after 10 "$max_test_seconds" dotnet test "$@" 2>&1 | tee "$work/tests.log" || code=$?
  count_tests "$work/tests.log" "$code"
}

# count_tests LOG EXIT_CODE: reads the numbers of tests from the summary of each test project:
# "Passed!  - Failed:     0, Passed:    12, Skipped:     0, Total:    12, Duration: 1 s - X.Tests.dll (net10.0)"
count_tests() {
  local log="$1" code="$2" expected ended failures
  expected="$(find . -path ./artifacts -prune -o -name '*.Tests.csproj' -print | wc -l)"
  ended="$(grep -oE '! +- Failed: +[0-9]+,|No test matches the given testcase filter' "$log" | wc -l || true)"
  passed=$((passed + $(sum_of Passed "$log")))
  failures="$(sum_of Failed "$log")"
  failed=$((failed + failures))
  grep -A 30 '^  Failed ' "$log" >> "$work/failures" || true
  if [ "$ended" -ne "$expected" ]; then
    echo "$ended of $expected test projects came to an end (dotnet test: exit code $code)."
    return 1
  fi
  return "$code"
}

# Projects run side by side, so two summaries can share a line.
sum_of() {
  grep -oE '! +- Failed: +[0-9]+, Passed: +[0-9]+,' "$2" | sed -E "s/.*$1: +([0-9]+),.*/\1/" \
    | awk '{ sum += $1 } END { print sum + 0 }' || true
}

# run_java_tests OPTION...: runs .ci/java, and counts its tests. A skip fails: it means that a server or Spring is
# missing.
run_java_tests() {
  local code=0 ok bad skipped
  XCRON_TEST_SERVER="${XCRON_TEST_SERVER:-$PWD/artifacts/bin/XCron.Daemon/debug/XCron.Daemon.dll}" \
    timeout --kill-after 10 "$max_test_seconds" bash .ci/java "$@" 2>&1 | tee "$work/java.log" || code=1
  read -r ok bad skipped < <(tail -n 1 "$work/java.log" \
    | sed -nE 's/^(.*[^0-9])?([0-9]+) passed, ([0-9]+) failed, ([0-9]+) skipped$/\2 \3 \4/p') || return 1
  passed=$((passed + ok))
  failed=$((failed + bad))
  return "$((code == 0 && ok > 0 && skipped == 0 ? 0 : 1))"
}

# Prints an unused port below the range for outgoing connections.
free_port() {
  local port
  for _ in $(seq 100); do
    port=$((10000 + RANDOM % 20000))
    if ! (exec 3<> "/dev/tcp/127.0.0.1/$port") 2> /dev/null; then echo "$port"; return; fi
  done
  return 1
}

# until_answered URL: waits up to 15 s for status 200. Fails if the process ends.
until_answered() {
  for _ in $(seq 150); do
    if curl -fsS -m 2 -o /dev/null "$1" 2> /dev/null; then return; fi
    kill -0 "$server" 2> /dev/null || break
    sleep 0.1
  done
  echo "no answer from $1; the server said:"
  cat "$work/server.log"
  return 1
}

# serves BINARY: the server answers, also to its own command line.
serves() {
  local http monitor peer data
  http="$(free_port)"
  monitor="$(free_port)"
  peer="$(free_port)"
  data="$(mktemp -d "$work/data.XXXXXX")"
  (
    # Do not test with the configuration of the user who runs this script.
    for variable in $(compgen -e XCRON_); do unset "$variable"; done
    exec "$1" --conf xcron.toml --bind 127.0.0.1 --http_port "$http" --monitor_port "$monitor" \
      --peer_port "$peer" --raft_dir "$data"
  ) > "$work/server.log" 2>&1 &
  server=$!
  local code=0
  until_answered "http://127.0.0.1:$monitor/livez" \
    && until_answered "http://127.0.0.1:$monitor/readyz" \
    && until_answered "http://127.0.0.1:$monitor/metrics" \
    && until_answered "http://127.0.0.1:$http/xcron/cluster" \
    && "$1" list --url "127.0.0.1:$http" > /dev/null || code=1
  stop_server
  return "$code"
}
