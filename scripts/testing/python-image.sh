#!/usr/bin/env bash
# Prints a stand-in for the base image of samples/guestbook, for `docker import`. Needs root, and Debian's packages
# python3-psycopg2 and busybox-static. The lab cannot reach PyPI, so the driver is included and pip does nothing.
set -euo pipefail
root=$(mktemp -d)
trap 'rm -rf "$root"' EXIT
python=$(readlink -f /usr/bin/python3)
modules=("/usr/lib/${python##*/}" /usr/lib/python3/dist-packages/psycopg2)
libraries=$(find "${modules[@]}" -name '_*.so' -exec ldd "$python" {} + | grep -oP '/\S+(?= \()' | sort -u)

chmod 755 "$root"
printf '%s\n' "$python" "${modules[@]}" "$libraries" | cut -c 2- |
  tar -C / -ch --exclude={'config-*',test,__pycache__} -T - | tar -C "$root" -x
install -D "$(command -v busybox)" "$root/bin/sh"
ln -s "$python" "$root/usr/bin/python"
echo '#!/bin/sh' | install /dev/stdin "$root/bin/pip"
mkdir "$root/etc"
printf '%s\n' root:x:0:0::/:/bin/sh nobody:x:65534:65534::/:/bin/sh >"$root/etc/passwd"
printf '%s\n' root:x:0: nobody:x:65534: >"$root/etc/group"
tar -C "$root" -c .
