#!/usr/bin/env bash
# Functions for the tests on virtual machines (scripts/vm). Source it from the root of the repository.
# shellcheck disable=SC2154 # the caller sets binary and home
patience=300

fail() { echo "${0##*/}: $*" >&2; exit 1; }
step() { echo "== $SECONDS s: $*"; }
on() { timeout $((2 * patience)) scripts/vm ssh "$1" "$(printf '%q ' "${@:2}")"; }
get() { scripts/vm client curl -fsS -m 20 --noproxy '*' "http://10.90.0.$1"; } # get I:PORT/PATH

eventually() {
  local last=$((SECONDS + patience)) output
  until output=$("$@" 2>&1); do
    ((SECONDS < last)) || fail "still failing after $patience s: $*: $output"
    sleep 3
  done
}

prepare_host() {
  ((EUID == 0)) || fail "must run as root"
  ! scripts/vm client true 2>/dev/null || fail "machines are up already; run: scripts/vm down"
  scripts/testing/need-packages.sh mmdebstrap qemu-system-x86 e2fsprogs openssh-client iproute2 curl
}

swarmnet() { # on a computer without a daemon; the first ssh in its PATH has the machines' key
  # shellcheck disable=SC2016 # for the inner shell
  timeout $((2 * patience)) scripts/vm client unshare --mount sh -c 'mount -t tmpfs run /run && exec "$@"' sh \
    env -i HOME="$home" PATH="$home:/usr/bin:/bin" "$binary" "$@"
}

configure_ssh() {
  printf '#!/bin/sh\nexec /usr/bin/ssh -F %s/config "$@"\n' "$home" >"$home/ssh"
  chmod +x "$home/ssh"
  printf '%s\n' "IdentityFile $(scripts/vm key)" 'IdentityAgent none' "UserKnownHostsFile $home/known" \
    'StrictHostKeyChecking accept-new' >"$home/config"
}

import_busybox() { # import_busybox I
  on "$1" sh -ec 'mkdir -p image/bin; cp /bin/busybox image/bin; chroot image /bin/busybox --install /bin
    tar -C image -c . | docker import - busybox:local'
}
