#!/usr/bin/env bash
# Installs an older package in a new Debian root, stores a task, upgrades to the new package, and removes it.
# The root has no running systemd, so this script starts the unit's command itself, as the unit's user.
# It also checks who can read the configuration, and that the file of "xcron init" works.
# Needs root, debootstrap, curl, and three free ports: 8000, 8899 and 9910, or those in XCRON_HTTP_PORT, XCRON_PEER_PORT
# and XCRON_MONITOR_PORT.
set -euo pipefail
if [ "$#" -lt 2 ]; then
  echo "usage: bash deploy/debian/check.sh OLD.deb NEW.deb [MIRROR]" >&2
  exit 2
fi
root="$(mktemp -d)"
server=""
api="http://127.0.0.1:${XCRON_HTTP_PORT:-8000}/xcron"

clean() {
  if [ -n "$server" ]; then kill -9 "$server"; fi
  if mountpoint -q "$root/proc"; then umount "$root/proc"; fi
  rm -rf --one-file-system "$root"
}
trap clean EXIT

inside() {
  chroot "$root" env DEBIAN_FRONTEND=noninteractive "$@"
}

# expect WHAT COMMAND...
expect() {
  local what="$1"
  shift
  "$@" > /dev/null || { echo "check.sh: FAILED: $what" >&2; exit 1; }
  echo "ok: $what"
}

start() {
  local command variables folder unit="$root/lib/systemd/system/xcron.service"
  read -ra command < <(sed -n 's/^ExecStart=//p' "$unit")
  read -ra variables < <(sed -n 's/^Environment=//p' "$unit")
  folder="$(sed -n 's/^WorkingDirectory=//p' "$unit")"
  inside install -d -o xcron -g xcron -m 700 /var/lib/xcron
  chroot --userspec xcron:xcron "$root" env --chdir "${folder:-/}" "${variables[@]}" "${command[@]}" \
    --bind 127.0.0.1 > "$root/tmp/server.log" 2>&1 &
  server=$!
  curl -fs --retry 30 --retry-delay 1 --retry-all-errors -o /dev/null \
    "http://127.0.0.1:${XCRON_MONITOR_PORT:-9910}/readyz" || { cat "$root/tmp/server.log"; exit 1; }
}

stop() {
  kill "$server"
  wait "$server"
  server=""
}

has_task() {
  curl -fs "$api/queryTask?name=settle" | grep "$1"
}

# Prints the files that another user than root and the service's can read.
open_files() {
  chroot --userspec nobody:nogroup "$root" find /etc/xcron /etc/default/xcron -type f -readable
}

has_private_files() {
  [ -z "$(open_files)" ] && [ "$(inside stat -c '%U:%G %a' /etc/xcron/xcron.toml)" = "root:xcron 640" ]
}

has_backup() {
  for _ in $(seq 30); do
    if compgen -G "$root/var/backups/xcron/*.gz"; then return 0; fi
    sleep 1
  done
  return 1
}

chmod 755 "$root"
debootstrap --variant=minbase --include=systemd,ca-certificates,tzdata bookworm "$root" ${3:+"$3"} > /dev/null
mount -t proc proc "$root/proc"
cp "$1" "$root/tmp/old.deb"
cp "$2" "$root/tmp/new.deb"

expect "the old package installs" inside apt-get install -y -qq /tmp/old.deb
expect "the unit is enabled" inside systemctl is-enabled xcron
sed -i 's|^#\? *default_timezone = .*|default_timezone = "Asia/Shanghai"|' "$root/etc/xcron/xcron.toml"
start
expect "it stores a task" curl -fs "$api/createTask" \
  -d '{"type": 1, "format": "0 1 1 1 *", "name": "settle", "callback": {"url": "http://127.0.0.1:9/"}}'
stop
install -m 644 "$root/etc/xcron/xcron.toml" "$root/etc/xcron/xcron.toml.dpkg-old"
install -m 644 /dev/null "$root/etc/default/xcron"
chmod 644 "$root/etc/xcron/xcron.toml"

expect "it upgrades" inside apt-get install -y -qq -o Dpkg::Options::=--force-confold /tmp/new.deb
expect "the program is the new one" \
  grep -F "xcron $(dpkg-deb --field "$2" Version)" <(inside xcron --version)
expect "the edited configuration is kept" grep Asia/Shanghai "$root/etc/xcron/xcron.toml"
expect "the upgrade hides the configuration" has_private_files
expect "the unit is valid" inside systemd-analyze verify /lib/systemd/system/xcron.service
start
expect "the task is still there" has_task '"timezone":"Asia/Shanghai"'
expect "the command line works" inside xcron list
stop

expect "it is removed" inside apt-get remove -y -qq xcron
expect "the program is gone" test ! -e "$root/usr/bin/xcron_server"
expect "the data is kept" test -n "$(ls "$root/var/lib/xcron")"
expect "it is purged" inside apt-get purge -y -qq xcron
expect "data and configuration are gone" test ! -e "$root/var/lib/xcron" -a ! -e "$root/etc/xcron"
expect "the new package installs alone" inside apt-get install -y -qq /tmp/new.deb
expect "its configuration is hidden" has_private_files
start
stop

key="$(inside env --chdir /root xcron init 2> "$root/tmp/steps" | awk '/^admin/ { print $NF }')"
read -ra copy < <(sed -n 's/^  sudo install/install/p' "$root/tmp/steps")
expect "the file of init is installed as it says" inside env --chdir /root "${copy[@]}"
expect "it is hidden too" has_private_files
start
expect "a call needs a key" test "$(curl -s -o /dev/null -w '%{http_code}' "$api/listTasks")" = 401
expect "the printed key works" inside env XCRON_API_KEY="$key" xcron create settle "0 1 1 1 *" http://127.0.0.1:9/
expect "the service writes a backup" has_backup
stop
expect "it is purged again" inside apt-get purge -y -qq xcron
expect "the backups are kept" has_backup
echo "check.sh: all is well"
