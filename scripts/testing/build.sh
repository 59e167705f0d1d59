#!/usr/bin/env bash
# Builds a project and its references. Packages are restored only after a project file has changed.
#
#   scripts/testing/build.sh PROJECT    a folder such as Orchestrator.Tests/Unit
set -euo pipefail
cd "$(dirname "$0")/../.."
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1
# The compiler runs too briefly to repay the JIT's profiling or a background collector.
# With a nursery of 256 MB (hexadecimal), it rarely collects.
export DOTNET_TieredPGO=0 DOTNET_gcConcurrent=0 DOTNET_gcServer=0 DOTNET_GCgen0size=10000000
export DOTNET_EnableWriteXorExecute=0 # slows the JIT

project=${1:?usage: build.sh PROJECT}
stamp=Orchestrator/Executable/obj/restored-${project##*/} # cleaning the build output removes it too
inputs=$({ echo "$PWD $EUID"; cat global.json Directory.* Orchestrator*/*/*.csproj; find Orchestrator* \
  -maxdepth 1 -type f -exec cat {} +; } | sha256sum)
options=()
[[ ! -f $stamp || $(<"$stamp") != "$inputs" ]] || options+=(--no-restore)
rm -f "$stamp" # a failed build may lack a package, so the next one restores

# Concurrent builds would write the same files. The compiler server outlives the build and must not inherit the lock.
mkdir -p artifacts
flock --close artifacts/build.lock dotnet build "$project" -c Release -v q "${options[@]}"
mkdir -p "${stamp%/*}"
echo "$inputs" >"$stamp"
