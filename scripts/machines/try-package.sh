#!/usr/bin/env bash
# Tries an installation as a user would, in a clean Debian that is made for it: installs, starts the unit's command (there
# is no systemd), runs a service until it answers, installs once more while the task goes on, and removes everything.
# Needs root, debootstrap, curl, and the network for Debian's own packages; ends with 3 when there is no clean Debian.
#
#   scripts/machines/try-package.sh artifacts/packages/swarmnet_*_amd64.deb    a package, without .NET
#   scripts/machines/try-package.sh ADDRESS        git clone ADDRESS swarmnet && swarmnet/scripts/install.sh, with this machine's SDK
set -euo pipefail
fail() { echo "try-package.sh: $1" >&2; exit 1; }
[ $# = 1 ] || { echo "usage: try-package.sh PACKAGE.deb|GIT-ADDRESS" >&2; exit 2; }
[ "$(id -u)" = 0 ] || fail "must run as root"

if [ "${TRY_PACKAGE_ROOT:-}" = "" ]; then
  root=$(mktemp -d)
  trap 'rm -rf --one-file-system "$root" "$root.log"' EXIT
  if [ -f "$1" ]; then
    # Only what the package names itself, so that what it fails to name is missed here.
    with=$(dpkg-deb -f "$1" Depends | sed 's/ *([^)]*)//g; s/ *|[^,]*//g; s/ //g')
  else
    with=gcc,libc6-dev,libicu72,libssl3,ca-certificates
  fi
  mirror=$("$(dirname "$0")/../lab-cache" mirror)
  debootstrap --variant=minbase --include=$with bookworm "$root" "$mirror" >"$root.log" 2>&1 ||
    { tail "$root.log" >&2; echo "try-package.sh: no clean Debian could be made" >&2; exit 3; }
  if [ -f "$1" ]; then cp "$1" "$root/swarmnet.deb"; else git clone -q "$1" "$root/root/swarmnet"; fi
  # All that it starts ends with this process, and nothing of this host's network is touched.
  TRY_PACKAGE_ROOT=$root unshare --net --mount --pid --fork --kill-child bash "$0" "$1"
  exit
fi

root=$TRY_PACKAGE_ROOT
mount -t proc proc "$root/proc"
mount -t sysfs sysfs "$root/sys"
mount -t tmpfs run "$root/run"
mount --rbind /dev "$root/dev"
ip link set lo up
path=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
clean=(chroot "$root" /usr/bin/env -i HOME=/root)
inside() { "${clean[@]}" PATH=$path "$@"; }

if [ -f "$1" ]; then
  unit=/lib/systemd/system/swarmnet.service
  bring() { inside dpkg -i /swarmnet.deb; }
  remove() { inside dpkg -r swarmnet; }
  purge() { inside dpkg -P swarmnet; }
  ! inside sh -c 'command -v dotnet' || fail "there is a .NET in the clean root"
else
  unit=/etc/systemd/system/swarmnet.service
  sdk=$(dirname "$(readlink -f "$(command -v dotnet)")")
  for shared in "$sdk" "${NUGET_PACKAGES:-$HOME/.nuget/packages}"; do
    mkdir -p "$root$shared"
    mount --bind "$shared" "$root$shared"
  done
  bring() { inside PATH="$path:$sdk" NUGET_PACKAGES="${NUGET_PACKAGES:-$HOME/.nuget/packages}" /root/swarmnet/scripts/install.sh; }
  remove() { inside /root/swarmnet/scripts/install.sh --uninstall; }
  purge() { inside /root/swarmnet/scripts/install.sh --uninstall --purge; }
fi

start() { # the unit's command
  local command
  command=$(sed -n 's/^ExecStart=//p' "$root$unit")
  # shellcheck disable=SC2086 # a command with its arguments
  "${clean[@]}" PATH=$path $command 2>>"$root/daemon.log" &
  daemon=$!
  for _ in $(seq 300); do
    inside swarmnet info >/dev/null 2>&1 && return
    kill -0 $daemon 2>/dev/null || { cat "$root/daemon.log" >&2; fail "the daemon has ended"; }
    sleep 0.1
  done
  fail "the daemon does not answer"
}
stop() { kill $daemon; wait $daemon || true; }
answer() { curl -fsS --max-time 5 --retry 20 --retry-connrefused --retry-delay 1 http://127.0.0.1:8080/; }

bring
start
inside swarmnet init --advertise-addr 127.0.0.1
inside swarmnet service create --name web --publish mode=host,published=8080,target=8080 swarmnet sample web
first=$(answer)

echo "once more over it, while the task goes on"
bring
stop
[ "$(answer)" = "$first" ] || fail "the task did not go on"
start
[ "$(answer)" = "$first" ] || fail "the task was replaced"
inside swarmnet service ls

stop
remove
[ -d "$root/var/lib/swarmnet" ] || fail "the removal took the data"
purge
[ ! -e "$root/var/lib/swarmnet" ] || fail "the purge left data"
[ -z "$(find "$root/usr" "$root/etc" "$root/lib" -name '*swarmnet*' -print -quit)" ] || fail "something is left of it"
echo "it works: $first"
