#!/usr/bin/env bash
# Builds a release in artifacts/packages: the packages and archives of package.sh, their bills of materials and symbol
# files, the client as a .NET tool, the installer, the tutorial's application, and the checksums of all of them.
#
#   scripts/release.sh                        for amd64 and arm64
#   scripts/release.sh ARCH...                for these architectures
#   scripts/release.sh --published [ARCH...]  from the last results of publish.sh; default: this machine's architecture
#
# Needs the .NET SDK, python3, dpkg-deb and a C compiler for each architecture, which publish.sh installs as root.
set -euo pipefail
cd "$(dirname "$0")/.."
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1
umask 022
release=artifacts/packages
own=$(uname -m | sed 's/x86_64/amd64/; s/aarch64/arm64/')

(($#)) || set -- amd64 arm64
scripts/package.sh "$@"
rm $release/SHA256SUMS # written last, so that an incomplete release cannot be installed

for archive in "$release"/swarmnet-*.tar.gz; do
  name=$(basename "$archive" .tar.gz)
  published=artifacts/swarmnet-${name##*-}
  tar -xOf "$archive" "$name/swarmnet.spdx.json" >"$release/$name.spdx.json"
  gzip -n <"${published%-"$own"}/swarmnet.dbg" >"$release/$name.dbg.gz"
done

scripts/testing/build.sh Orchestrator/Tool
dotnet pack Orchestrator/Tool -c Release --no-build -v q -o $release
install scripts/install.sh $release
tar -C samples --owner=0 --group=0 --numeric-owner --mode=644 --mtime="@$(git log -1 --format=%ct || date +%s)" \
  -c guestbook/{Dockerfile,.dockerignore,app.py,compose.yaml} | gzip -n >$release/guestbook.tar.gz

checksums=$(cd $release && sha256sum -- *)
echo "$checksums" | tee $release/SHA256SUMS
echo "the release is in $release"
