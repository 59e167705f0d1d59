#!/usr/bin/env bash
# Builds the released versions from the history into artifacts/released, for the upgrade and compatibility tests.
# All clones of a user share the builds, in ~/.cache/swarmnet/released.
# With --native, builds the last release as it was published, for benchmarks, and prints the path of that binary.
set -euo pipefail
cd "$(dirname "$0")/../.."
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1
cache=${XDG_CACHE_HOME:-$HOME/.cache}/swarmnet/released

[[ $(uname -m) == x86_64 ]] || { echo "no released version for $(uname -m): upgrades are not tested"; exit 0; }
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

previous=c17cfde outdated=dab402b

# A release keeps its own runtime and language version, and today's SDK builds it.
extract() { # extract COMMIT FOLDER
  mkdir -p "$2"
  git archive "$1" | tar x -C "$2"
  cp global.json "$2"
  [[ $1 != "$outdated" ]] || echo -p:LangVersion=14 -p:RunAnalyzers=false >"$2/Directory.Build.rsp"
}

if [[ ${1:-} == --native ]]; then
  binary=$cache/$previous-native
  if [[ ! -x $binary ]]; then
    extract $previous "$work"
    "$work/scripts/publish.sh" >&2
    install -D "$work/artifacts/swarmnet/swarmnet" "$binary.$$"
    mv "$binary.$$" "$binary"
  fi
  echo "$binary"
  exit
fi
releases=("$previous")
# Only a long test runs the outdated release, whose cluster is stopped for the upgrade.
[[ ${SWARMNET_TEST_SCALE:-} == all ]] || releases+=("$outdated")
for commit in "${releases[@]}"; do
  if [[ ! -x $cache/$commit ]]; then
    git cat-file -e "$commit^{commit}" 2>/dev/null || { echo "no commit $commit: its upgrade is not tested"; continue; }
    echo "building the released version $commit"
    extract "$commit" "$work/$commit"
    # A native or trimmed build would take longer than the tests that run it. ReadyToRun shortens each start of a
    # daemon or client. The compiler's settings are those of build.sh.
    DOTNET_TieredPGO=0 DOTNET_gcConcurrent=0 DOTNET_gcServer=0 DOTNET_GCgen0size=10000000 \
      DOTNET_EnableWriteXorExecute=0 \
      dotnet publish "$work/$commit/Orchestrator/Executable" -c Release -r linux-x64 -o "$work/$commit/out" -v q \
      -p:DebugType=none -p:PublishAot=false -p:PublishTrimmed=false -p:PublishReadyToRun=true \
      -p:PublishReadyToRunComposite=false
    # The rename keeps a partial copy from other clones.
    install -D "$work/$commit/out/swarmnet" "$cache/$commit.$$"
    mv "$cache/$commit.$$" "$cache/$commit"
  fi
  install -D --compare "$cache/$commit" "artifacts/released/$commit/swarmnet"
done
