#!/usr/bin/env bash
# Compiles the single file for publish.sh, unless a build with the same inputs is in ~/.cache/swarmnet/published.
# The cache keeps the five most recently used builds. The binary contains no commit hash, so commits can share it.
#
#   cached-publish.sh BINARY ASSETS COMPILERS ARG...
#
# Writes the file BINARY, and NuGet's list of its packages to ASSETS. COMPILERS names the C compilers that may link it.
# ARG... goes to `dotnet publish`. The symbol table of a native binary goes to BINARY.dbg.
set -euo pipefail
shopt -s inherit_errexit
cd "$(dirname "$0")/../.."
binary=$1 assets=$2 compilers=$3 arguments=("${@:4}")
project=Orchestrator/Executable cache=${XDG_CACHE_HOME:-$HOME/.cache}/swarmnet/published kept=5

list_inputs() {
  local compiler
  find Orchestrator Directory.* global.json scripts/{systemd,publish.sh,packaging/*publish*,testing/build.sh} \
    \( -name bin -o -name obj \) -prune -o -type f -exec sha256sum {} + | LC_ALL=C sort
  echo "${arguments[*]}"
  dotnet --version
  for compiler in $compilers; do
    command -v "$compiler" || continue
    "$compiler" --version
    sha256sum "$("$compiler" -print-file-name=libc.so.6)" 2>&1 || true # a managed build needs no C library to link
  done
}

input_hash() { list_inputs | sha256sum | cut -c -32; }

deliver() {
  rm -f "$binary.dbg"
  install -D "$1/swarmnet" "$binary" && cp "$1/project.assets.json" "$assets" || return
  [[ ! -e $1/swarmnet.dbg ]] || install -m 644 "$1/swarmnet.dbg" "$binary.dbg"
}

# The SDK writes a symbol file only together with line numbers, which slow the compiler down.
split_symbols() {
  local objcopy=objcopy
  [[ $compilers != *-gcc ]] || objcopy=${compilers%gcc}objcopy
  "$objcopy" --only-keep-debug "$work/swarmnet" "$work/swarmnet.dbg"
  "$objcopy" --strip-unneeded "$work/swarmnet"
  products+=("$work/swarmnet.dbg")
}

store() { # The rename hides a partial entry from other clones.
  install -D -t "$cache/$key.$$" "${products[@]}" || return
  mv -T "$cache/$key.$$" "$cache/$key" || rm -rf "${cache:?}/$key.$$"
  find "$cache" -mindepth 1 -maxdepth 1 -printf '%T@ %p\n' | sort -rn | sed "1,${kept}d; s/^[^ ]* //" |
    xargs -r -d '\n' rm -rf
}

key=$(input_hash)
if [[ -d $cache/$key ]] && touch "$cache/$key" && deliver "$cache/$key"; then
  echo "reusing $cache/$key"
  exit
fi

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
# The libraries do not depend on the platform, so those of the ordinary build are used.
scripts/testing/build.sh $project
rm -rf $project/{bin,obj}/Release/*/linux-* # MSBuild would not notice another C library or linker
# The native compiler keeps gigabytes alive. Nurseries of up to an eighth of the memory make collections rare.
# Each of its threads has a table of signatures whose cost is quadratic, so more threads than cores save time.
cores=$(nproc)
nursery_mib=$(awk -v cores="$cores" '/^MemAvailable:/ { print int($2 / 1024 / 8 / cores) }' /proc/meminfo)
((nursery_mib < 1024)) || nursery_mib=1024
DOTNET_GCDynamicAdaptationMode=0 DOTNET_GCgen0size=$(printf %x $((nursery_mib << 20))) DOTNET_gcConcurrent=0 \
  DOTNET_PROCESSOR_COUNT=$((cores < 12 ? 12 : cores)) DOTNET_GCHeapCount=$(printf %x "$cores") \
  dotnet publish $project -c Release -o "$work" -v q -m:1 -p:BuildProjectReferences=false \
  "-p:CustomAfterDirectoryBuildProps=$PWD/scripts/packaging/publish.props" "${arguments[@]}"
cp $project/obj/publish/project.assets.json "$work"
products=("$work"/{swarmnet,project.assets.json})
[[ ${arguments[*]} == *PublishAot=false* ]] || split_symbols
deliver "$work"
if [[ $(input_hash) == "$key" ]]; then # otherwise a source changed during the build
  store || echo "publish.sh: cannot write to $cache; the next run will compile again" >&2
fi
