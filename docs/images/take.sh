#!/usr/bin/env bash
# Takes new screenshots of the console, light and dark, while the demo shop of docs/examples/demo runs.
# Needs the .NET SDK, the default ports, and: apt-get install chromium fonts-inter fonts-noto-cjk
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
work="$(mktemp -d)"
trap 'for job in $(jobs -p | tac); do kill "$job"; wait "$job" || true; done; rm -rf "$work"' EXIT

dotnet build -v q -nologo
programs=artifacts/bin
dotnet $programs/XCron.Daemon/debug/XCron.Daemon.dll --raft_dir "$work/data" > "$work/server.log" &
until curl -fs -o /dev/null http://127.0.0.1:9910/readyz; do sleep 0.2; done
dotnet $programs/XCron.Demo/debug/XCron.Demo.dll > "$work/demo.log" &
sleep 20

# The demo has four problems. An ordinary day has at most one, so the others are repaired.
xcron() { dotnet $programs/XCron.Daemon/debug/XCron.Daemon.dll "$@"; }
for task in settlement/paypal stock/sync-rotterdam reports/revenue-by-hour mail/abandoned-carts; do
  xcron update "$task" --callback-url http://127.0.0.1:9101/repaired --yes
  xcron retry "$task" --all --yes || true
  xcron run "$task" --wait --yes || true
done
sleep 120 # until the chart has some minutes of runs

# The console uses the system font. Use a fixed one, so that the screenshots look the same on every machine.
mkdir "$work/fontconfig"
cat > "$work/fontconfig/fonts.conf" << 'END'
<fontconfig>
  <alias binding="strong"><family>system-ui</family><prefer><family>Inter</family></prefer></alias>
  <alias binding="strong"><family>sans-serif</family><prefer><family>Inter</family></prefer></alias>
</fontconfig>
END
XDG_CONFIG_HOME="$work" dotnet $programs/XCron.Tools/debug/XCron.Tools.dll screenshots http://localhost:8000 docs/images
