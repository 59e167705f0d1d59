#!/usr/bin/env bash
# Patches three managers with systemd (lab-boot) by `swarmnet machine reboot`, under requests through HAProxy and writes
# to PostgreSQL (reboots.yaml). The user's command fails once, the client is killed once, and a host stays off once.
# Finally, `machine rm` removes a host. No request may fail, and no acknowledged row may be lost. Needs root on Debian.
#
#   try-machine-reboot.sh BINARY    a self-contained binary
#
# KEEP=1 leaves the lab running.
set -euo pipefail
binary=$(realpath -e "${1:?usage: try-machine-reboot.sh BINARY}")
cd "$(dirname "$0")/../.."
export LAB_ID=${LAB_ID:-boot} LAB_NET=10.99.0
export LAB=/tmp/lab-$LAB_ID
home=$LAB/laptop net=$LAB_NET balancer=192.0.2.10
# shellcheck source=scripts/machines/shop-load.sh
source scripts/machines/shop-load.sh

# A host that has the file "broken" fails the command. Otherwise the command records itself, and the running containers.
# shellcheck disable=SC2016 # for the host's shell
patch='! ls /root/broken && echo "patched beside $(docker ps -q | wc -l) containers" >>/root/patches'

fail() { echo "try-machine-reboot.sh: $*" >&2; exit 1; }
step() { echo "== $SECONDS s: $*"; }
on() { scripts/machines/lab-boot run "$@"; }
client() { scripts/lab client "$@"; }

swarmnet() { # on a computer without a daemon; the first ssh in its PATH has the lab's configuration
  # shellcheck disable=SC2016 # for the inner shell
  client unshare --mount sh -c 'mount -t tmpfs run /run && echo $$ >"$0" && exec "$@"' "${pid_file:-/dev/null}" \
    env -i HOME="$home" PATH="$home:/usr/bin:/bin" TMPDIR="$home" "$binary" "$@"
}

eventually() {
  local last=$((SECONDS + 300)) output
  until output=$("$@" 2>&1); do
    ((SECONDS < last)) || fail "still failing: $*: $output"
    sleep 1
  done
}

reboot_hosts() { swarmnet machine reboot "$@" 2>&1 | tee "$home/output"; }
said() { grep -qF -- "$1" "$home/output" || fail "the output lacks: $1"; }
expect() { [[ $2 == "$3" ]] || fail "$1: expected '$3', but got '$2'"; }
availabilities() { swarmnet node ls --format '{{.Hostname}} {{.Availability}}' | sort | cut -d ' ' -f 2 | xargs; }
host_of() { swarmnet service ps --filter desired-state=running --format '{{.Node}}' "$1" | tr -dc 0-9; }
leader() { swarmnet node ls --format '{{.Hostname}} {{.ManagerStatus}}' | sed -n 's/^host\(.\) Leader/\1/p'; }
boots() { for i in 1 2 3; do wc -l <"$LAB/$i/boots"; done | xargs; }
patches() { for i in 1 2 3; do grep -c 'beside 0' "$LAB/$i/root/root/patches" || true; done | xargs; }

# Starts host I again whenever it has shut down, unless the file "off" holds it.
power() {
  while scripts/machines/lab-boot wait "$1" && [[ ! -e $LAB/ended ]]; do
    scripts/lab cut "$1"
    while [[ -e $LAB/$1/off && ! -e $LAB/ended ]]; do sleep 1; done
    [[ ! -e $LAB/ended ]] || return 0
    echo $SECONDS >>"$LAB/$1/boots"
    scripts/machines/lab-boot restart "$1"
  done
}

prepare() {
  local i
  mkdir -p "$home/.config"
  ssh-keygen -q -t ed25519 -N '' -f "$home/key"
  printf '#!/bin/sh\nexec /usr/bin/ssh -F %s/config "$@"\n' "$home" >"$home/ssh"
  chmod +x "$home/ssh"
  printf '%s\n' "IdentityFile $home/key" 'IdentityAgent none' "UserKnownHostsFile $home/known" \
    'StrictHostKeyChecking accept-new' >"$home/config"
  for i in 1 2 3; do
    scripts/machines/lab-boot create $i
    install -D -m 644 "$home/key.pub" "$LAB/$i/root/root/.ssh/authorized_keys"
    touch "$LAB/$i/boots" "$LAB/$i/root/root/patches"
    scripts/machines/lab-boot start $i
    power $i &
  done
}

finish() {
  local status=$? i
  rm -f "$home/loading"
  if ((status)); then
    cat "$home/haproxy.log" || true
    for i in 1 2 3; do on $i journalctl -u swarmnet -n 30 --no-pager || true; done
  fi
  [[ -z ${KEEP:-} ]] || return 0
  touch "$LAB/ended"
  scripts/lab down
}

((EUID == 0)) || fail "must run as root"
[[ ! -e $LAB ]] || fail "$LAB exists; run: LAB_ID=$LAB_ID scripts/lab down"
scripts/testing/need-packages.sh openssh-client iproute2 nftables curl haproxy postgresql-client
scripts/lab-cache debian >/dev/null
images=$(scripts/lab-cache images)

step boot
trap finish EXIT
scripts/lab hosts 3
prepare

step "create the cluster, with autolock"
swarmnet machine add --manager "root@$net".{1,2,3}
for i in 1 2 3; do on $i docker load -q <"$images"; done
swarmnet update --autolock --dispatcher-heartbeat 5s >/dev/null # the hosts share their processors
deploy_shop
start_load

step "a dry run lists the database, and changes nothing"
reboot_hosts --dry-run --run "$patch"
said "$net.$(host_of shop_db): warning: service shop_db is down until the node is active again"
! grep shop_web "$home/output" || fail "the replicated site was listed"
expect "after the dry run" "$(boots), $(patches), $(availabilities)" '0 0 0, 0 0 0, Active Active Active'

step "the command fails on the database's host"
i=$(host_of shop_db)
on "$i" touch /root/broken
! reboot_hosts --run "$patch" "host$i" || fail "the failed command was ignored"
said "the command exited with code 1"
expect "after the failed command" "$(boots), $(availabilities)" '0 0 0, Active Active Active'
[[ $(swarmnet service ls --format '{{.Replicas}}') == $'1/1\n2/2' ]] || fail "the command did not wait for the services"
on "$i" rm /root/broken
eventually has_recovered

last=$(leader)
read -r first second < <(seq 3 | grep -vx "$last" | xargs)
step "the client is killed while host$second, the second host, shuts down"
pid_file=$home/pid reboot_hosts --run "$patch" &
run=$!
for line in "$first: rebooting" "$first: rebooted" "$second: waiting for the node"; do
  eventually grep -qF "$net.$line" "$home/output"
done
kill -KILL "$(cat "$home/pid")"
! wait $run || fail "the client was not killed"
eventually test -s "$LAB/$second/boots"
eventually on "$second" systemctl -q is-active swarmnet ssh
[[ $(availabilities) == *Drain* ]] || fail "host$second is not drained"

step "the repeated command resumes, and host$last does not return"
touch "$LAB/$last/off"
! reboot_hosts --run "$patch" --timeout 90s || fail "the missing host was ignored"
said "$net.$first: skipped"
said "$net.$second: unlocking the manager"
said "$net.$second: rebooted, and the services are ready"
said "$net.$last: handed the leadership over"
said "$net.$last: the host did not return"

step "no other manager reboots meanwhile"
! reboot_hosts --run "$patch" || fail "the missing host was ignored"
! reboot_hosts "host$first" || fail "a second manager was rebooted"
said "would lose the quorum"

step "host$last returns"
rm "$LAB/$last/off"
eventually on "$last" systemctl -q is-active swarmnet ssh
reboot_hosts --run "$patch"
expect "after the run" "$(boots), $(patches), $(availabilities)" '1 1 1, 1 1 1, Active Active Active'
sql 'select 1' >/dev/null || fail "the command did not wait for the database"
eventually has_recovered
await_new_rows

i=$(host_of shop_db)
step "a new run reboots host$i again, and moves its volume"
reboot_hosts --move-volumes "host$i"
said "service shop_db is down briefly"
[[ $(wc -l <"$LAB/$i/boots") == 2 && $(host_of shop_db) != "$i" ]] || fail "host$i has not rebooted, or has the database"
eventually has_recovered
await_new_rows

step "remove host$i"
swarmnet --host "ssh://root@$net.$(host_of shop_db)" machine rm "host$i"
await_new_rows
verify_load
step passed
