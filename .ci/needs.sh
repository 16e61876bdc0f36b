# shellcheck shell=bash
# What the steps of .ci/release need from the machine. Each function installs what it can, and says why if it fails.

# needs_tools COMMAND...: the tests also send signals with the kill of procps, so that is always among them.
needs_tools() {
  local tool
  install_tools ps "$@"
  for tool in ps "$@"; do
    command -v "$tool" > /dev/null || { echo "This step needs $tool."; return 1; }
  done
}

# needs_packages NAME...
needs_packages() {
  install_packages "$@"
  dpkg -s "$@" > /dev/null 2>&1 || { echo "This step needs the Debian packages $*."; return 1; }
}

needs_java() {
  local packages
  read -r -a packages < <(bash .ci/java --packages)
  needs_tools javac && needs_packages "${packages[@]}"
}

# Debian 12 has only Node.js 18, so this installs nothing.
needs_node() {
  local minimum=v20.19 version
  version="$(node --version 2> /dev/null)" || version=""
  if ! printf '%s\n' "$minimum" "$version" | sort --version-sort --check=quiet; then
    echo "This step needs Node.js $minimum or newer, but the machine has ${version:-none}."
    return 1
  fi
}

needs_micromamba() {
  command -v micromamba > /dev/null || { echo "This step needs micromamba, for programs from conda-forge."; return 1; }
}

# from_conda_forge FOLDER PACKAGE...: installs them into this folder of $work.
from_conda_forge() {
  needs_micromamba || return 1
  micromamba create --yes --quiet --prefix "${work:?}/$1" --channel conda-forge "${@:2}" > /dev/null
}

# The servers of earlier releases are built from git.
needs_history() {
  needs_tools git || return 1
  if [ "$(git rev-parse --is-shallow-repository)" != false ]; then
    echo "This step needs a clone with its whole history. Get that with: git fetch --unshallow"
    return 1
  fi
}

needs_namespaces() {
  if [ "$(id -u)" -ne 0 ] || ! unshare --mount --net --pid --fork --mount-proc true; then
    echo "This step needs root with the right to make namespaces. A container has that only with --privileged."
    return 1
  fi
  needs_tools
}

has_docker() {
  docker info > /dev/null 2>&1
}
