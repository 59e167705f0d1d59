#!/usr/bin/env bash
# Makes artifacts/swarmnet/swarmnet, the one file that hosts run. Here it takes the .NET SDK and a C compiler, whose
# linker puts the file together: as root on Debian it is installed when it is missing.
#
#   scripts/publish.sh               native code, for hosts whose C library is as new as this machine's, or newer
#   scripts/publish.sh --managed     with the .NET runtime in it, for older hosts too (glibc 2.27): starts slower, and
#                                    takes twice the memory; no C compiler is needed
#   scripts/publish.sh --arch arm64  for hosts with other processors (amd64, arm64): artifacts/swarmnet-arm64/swarmnet
set -euo pipefail
cd "$(dirname "$0")/.."
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1 DOTNET_TieredPGO=0

case $(uname -m) in
  x86_64) own=amd64 ;;
  aarch64) own=arm64 ;;
  *) echo "publish.sh: there is no .NET for $(uname -m), only for x86_64 and aarch64" >&2; exit 1 ;;
esac
managed='' arch=$own
while [ $# -gt 0 ]; do
  case "$1 ${2:-}" in
    --managed\ *) managed=-p:PublishAot=false ;;
    '--arch amd64' | '--arch arm64') arch=$2; shift ;;
    *) echo "publish.sh: unknown arguments '$*'; there are --managed, --arch amd64 and --arch arm64" >&2; exit 2 ;;
  esac
  shift
done

# The compiler that links, and the Debian packages that bring it.
case $arch in
  "$own") compilers='clang gcc' packages='gcc libc6-dev' ;;
  arm64) compilers=aarch64-linux-gnu-gcc packages='gcc-aarch64-linux-gnu libc6-dev-arm64-cross' ;;
  amd64) compilers=x86_64-linux-gnu-gcc packages='gcc-x86-64-linux-gnu libc6-dev-amd64-cross' ;;
esac
can_link() {
  local compiler draft status=1
  draft=$(mktemp)
  for compiler in $compilers; do
    if command -v "$compiler" >/dev/null; then
      echo 'int main(void) { return 0; }' | "$compiler" -x c - -o "$draft" 2>/dev/null && status=0
      break # the one that is found first is the one that is used
    fi
  done
  rm -f "$draft"
  return $status
}
if [ -z "$managed" ] && ! can_link; then
  if [ "$(id -u)" = 0 ] && command -v apt-get >/dev/null; then
    echo "installing $packages, to link the native file" >&2
    # shellcheck disable=SC2086 # several packages
    { apt-get update -qq && DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends $packages; } >&2
  fi
  can_link || {
    echo "publish.sh: there is no C compiler that links a program; on Debian: apt-get install $packages" >&2
    exit 1
  }
fi

output=artifacts/swarmnet other=()
if [ "$arch" != "$own" ]; then
  output+=-$arch
  # A compiler for one kind of processor knows no --target, which the SDK passes for clang.
  linker=$PWD/artifacts/link-$arch
  mkdir -p artifacts
  printf '#!/bin/bash\nexec %s "${@/#--target=*/-pipe}"\n' "$compilers" >"$linker"
  chmod +x "$linker"
  other=("-p:CppCompilerAndLinker=$linker")
fi
scripts/packaging/cached-publish.sh $output/swarmnet "artifacts/assets-$arch.json" "$compilers" \
  -r "linux-${arch/amd64/x64}" $managed "${other[@]}"
