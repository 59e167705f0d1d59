#!/usr/bin/env bash
# Installs those of the given Debian packages that are missing, without starting their services.
# Without root or apt it installs nothing, and the caller skips whatever needs them.
set -euo pipefail
command -v apt-get >/dev/null || exit 0
missing=()
for package; do
  [[ $(dpkg-query -W -f '${Status}' "$package" 2>/dev/null) == *'ok installed'* ]] || missing+=("$package")
done
((${#missing[@]})) || exit 0
((EUID == 0)) || { echo "not root, so not installing ${missing[*]}" >&2; exit 0; }

echo "installing ${missing[*]}" >&2
policy=/usr/sbin/policy-rc.d
if [[ ! -e $policy ]]; then
  trap 'rm -f $policy' EXIT
  printf '#!/bin/sh\nexit 101\n' >$policy
  chmod +x $policy
fi
apt-get update -qq >&2
DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends "${missing[@]}" >/dev/null
