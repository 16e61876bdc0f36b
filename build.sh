#!/usr/bin/env bash
# Builds ./xcron_server: a single file that runs without .NET on the machine.
# Uses NativeAOT if clang and a static SQLite are installed and that build succeeds, and otherwise ReadyToRun. --aot or
# --r2r selects one. STATIC_SQLITE can name a libsqlite3.a that clang does not find.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")"
export DOTNET_NOLOGO=1 DOTNET_CLI_TELEMETRY_OPTOUT=1 MSBUILDDISABLENODEREUSE=1

usage() {
  echo "usage: bash build.sh [--aot | --r2r]"
  echo "  --aot  NativeAOT: starts fastest and needs the least memory; requires clang and libsqlite3.a"
  echo "  --r2r  ReadyToRun: requires only the .NET SDK"
  echo "  default: NativeAOT if it can be built here, otherwise ReadyToRun"
}

way=auto
for argument in "$@"; do
  case "$argument" in
    --aot) way=aot ;;
    --r2r) way=r2r ;;
    -h | --help) usage; exit 0 ;;
    *) echo "build.sh: unknown argument $argument" >&2; usage >&2; exit 2 ;;
  esac
done

if ! command -v dotnet > /dev/null; then
  echo "build.sh: dotnet was not found. Install the .NET 10 SDK: https://dotnet.microsoft.com/download" >&2
  exit 1
fi

# Prints the path of libsqlite3.a, or nothing. The history needs it inside the one file.
static_sqlite() {
  local path
  for path in "${STATIC_SQLITE:-}" "$(clang -print-file-name=libsqlite3.a 2> /dev/null)" \
    /opt/homebrew/opt/sqlite/lib/libsqlite3.a /usr/local/opt/sqlite/lib/libsqlite3.a; do
    if [ -f "$path" ]; then echo "$(cd "$(dirname "$path")" && pwd)/$(basename "$path")"; return; fi
  done
}

# Prints what NativeAOT needs in addition to the SDK but is missing; empty if nothing.
missing_for_aot() {
  if ! command -v clang > /dev/null; then
    echo "clang"
  elif [ -z "$(static_sqlite)" ]; then
    echo "a static SQLite (libsqlite3.a)"
  fi
}

how_to_get() {
  local own_sqlite="and name your own libsqlite3.a in STATIC_SQLITE"
  case "$(uname -s)" in
    Darwin) echo "xcode-select --install; brew install sqlite" ;;
    *)
      if command -v apt-get > /dev/null; then echo "sudo apt-get install clang libsqlite3-dev"
      elif command -v dnf > /dev/null; then echo "sudo dnf install clang, $own_sqlite"
      elif command -v pacman > /dev/null; then echo "sudo pacman -S clang, $own_sqlite"
      elif command -v zypper > /dev/null; then echo "sudo zypper install clang, $own_sqlite"
      else echo "install clang, $own_sqlite"
      fi ;;
  esac
}

runtime_identifier() {
  local os machine
  case "$(uname -s)" in
    Linux)
      # With musl, ldd prints the name and fails.
      case "$(ldd --version 2>&1 || true)" in *musl*) os=linux-musl ;; *) os=linux ;; esac ;;
    Darwin) os=osx ;;
    *) echo "build.sh: for $(uname -s) there is build.ps1 or dotnet publish" >&2; return 1 ;;
  esac
  case "$(uname -m)" in
    x86_64 | amd64) machine=x64 ;;
    aarch64 | arm64) machine=arm64 ;;
    *) echo "build.sh: no .NET for $(uname -m)" >&2; return 1 ;;
  esac
  echo "$os-$machine"
}

# Grpc.Tools brings a protoc and a plugin that need glibc. With musl, the build must use those of the system.
use_protoc_of_system() {
  PROTOBUF_PROTOC="${PROTOBUF_PROTOC:-$(command -v protoc || true)}"
  GRPC_PROTOC_PLUGIN="${GRPC_PROTOC_PLUGIN:-$(command -v grpc_csharp_plugin || true)}"
  if [ -z "$PROTOBUF_PROTOC" ] || [ -z "$GRPC_PROTOC_PLUGIN" ]; then
    echo "build.sh: with musl, the build needs protoc and grpc_csharp_plugin of the system." >&2
    echo "On Alpine: apk add grpc-plugins. We have not tried that. The Dockerfile needs neither." >&2
    exit 1
  fi
  export PROTOBUF_PROTOC GRPC_PROTOC_PLUGIN
}

# publish WAY OPTION...
publish() {
  way="$1"
  output="artifacts/server/$rid-$way"
  rm -rf "$output"
  dotnet publish XCron.Daemon -r "$rid" -c Release "${@:2}" -o "$output" < /dev/null
}

publish_native() {
  local missing
  missing="$(missing_for_aot)"
  if [ -n "$missing" ]; then
    echo "build.sh: NativeAOT needs $missing. To get that: $(how_to_get)" >&2
    return 1
  fi
  echo "build.sh: NativeAOT for $rid"
  if ! publish aot -p:PublishAot=true "-p:StaticSqlite=$(static_sqlite)"; then
    echo "build.sh: the NativeAOT build has failed. The errors above say why." >&2
    return 1
  fi
}

publish_ready_to_run() {
  echo "build.sh: ReadyToRun for $rid"
  publish r2r --self-contained -p:PublishReadyToRun=true -p:PublishSingleFile=true -p:PublishTrimmed=true
}

rid="$(runtime_identifier)"
if [[ "$rid" == linux-musl-* ]]; then use_protoc_of_system; fi
case "$way" in
  aot) publish_native ;;
  r2r) publish_ready_to_run ;;
  auto)
    if ! publish_native; then
      echo "build.sh: so this builds ReadyToRun, which works the same but needs more memory"
      publish_ready_to_run
    fi
    ;;
esac

# Rename the new file, so that a server that runs from the old file continues.
cp "$output/XCron.Daemon" xcron_server.new
chmod +x xcron_server.new
mv -f xcron_server.new xcron_server
echo "build.sh: ./xcron_server ($way, $(du -h xcron_server | cut -f 1))"
