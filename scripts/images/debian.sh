#!/usr/bin/env bash
# Builds an image of Debian 13 with installed packages. It has no package sources, so `apt-get install` succeeds
# without a network for these packages, and fails for others. Called by scripts/lab-cache; needs root.
#
#   debian.sh MIRROR IMAGE PACKAGES ARCHIVE     ARCHIVE is for `docker load`
set -euo pipefail
mirror=$1 image=$2 packages=$3 archive=$4
"$(dirname "$0")/../testing/need-packages.sh" mmdebstrap
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# Each lab host loads a copy, so large files that no test uses are left out.
unused=('/usr/share/'{doc,info,locale,i18n}'/*' '/usr/lib/*/'{libLLVM,libz3,llvmjit,bitcode/,gconv/}'*')
# shellcheck disable=SC2016 # mmdebstrap passes the root to its hooks
unshare --mount mmdebstrap --variant=apt --include="passwd $packages" --dpkgopt=force-unsafe-io \
  "${unused[@]/#/--dpkgopt=path-exclude=}" \
  --customize-hook='cd "$1" && rm -rf etc/apt/sources.list* var/lib/postgresql/* usr/share/man usr/share/perl' \
  trixie "$work/layer.tar" "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $mirror trixie main"

sum=$(sha256sum "$work/layer.tar" | cut -d' ' -f1)
printf '{"architecture":"%s","os":"linux","rootfs":{"type":"layers","diff_ids":["sha256:%s"]},%s}' \
  "$(dpkg --print-architecture)" "$sum" \
  '"history":[{"created":"2000-01-01T00:00:00Z"}],"config":{"Cmd":["bash"]}' >"$work/config.json"
printf '[{"Config":"config.json","RepoTags":["%s"],"Layers":["layer.tar"]}]' "$image" >"$work/manifest.json"
tar -C "$work" -cf "$archive" manifest.json config.json layer.tar
