#!/usr/bin/env bash
# Tests the Debian package on two virtual machines with systemd (scripts/vm). vm1 is the manager and runs containers;
# vm2 is a worker and runs processes. Installs the last release, upgrades to this working tree, restarts the unit and
# reboots. Needs root on Debian, x86-64, and an otherwise idle machine.
#
#   scripts/machines/try-machines.sh [NEW [RELEASED]]    native binaries to package; those not given are built
#
# KEEP=1 leaves the machines running for `scripts/vm ssh`.
set -euo pipefail
new=${1:+$(realpath -e "$1")}
old=${2:+$(realpath -e "$2")}
cd "$(dirname "$0")/../.."
released=c17cfde
# shellcheck source=scripts/machines/vm-steps.sh
source scripts/machines/vm-steps.sh

swarmnet() { on 1 swarmnet "$@"; }

package() ( # package NAME BINARY: sources come as a tar stream, so each version has its own unit and package scripts
  mkdir -p "$work/$1"
  tar x -C "$work/$1"
  cp global.json "$work/$1" # a release names an older SDK
  cd "$work/$1"
  if [[ -n $2 ]]; then
    install -D "$2" artifacts/swarmnet/swarmnet
    dotnet restore Orchestrator/Executable -p:RuntimeIdentifier=linux-x64 -p:PublishAot=false -v q
    cp Orchestrator/Executable/obj/project.assets.json artifacts/assets-amd64.json
  fi
  scripts/package.sh ${2:+--published}
)

install_package() { # install_package I NAME
  on "$1" sh -c 'cat >/tmp/swarmnet.deb && dpkg -i /tmp/swarmnet.deb' <"$(echo "$work/$2"/artifacts/packages/*.deb)"
  local running
  running=$(on "$1" systemctl show --value -p MainPID swarmnet)
  on "$1" cmp "/proc/$running/exe" - <"$work/$2/artifacts/swarmnet/swarmnet" || fail "vm$1 does not run the $2 binary"
}

create() { # create I NAME ARG ...
  swarmnet service create --quiet --timeout ${patience}s --no-resolve-image --network net \
    --restart-condition on-failure --constraint "node.hostname==vm$1" --name "${@:2}"
}

all_work() {
  [[ $(swarmnet node ls --format '{{.Status}}') == $'Ready\nReady' ]] &&
    [[ $(swarmnet service ls --format '{{.Replicas}}') == $'1/1\n1/1' ]] &&
    get 1:8080/starts && get 2:8080/starts && get 1:8081 && get 2:8081
}

attached_works() { on 1 docker exec attached timeout 20 wget -qO- http://container/starts http://process:8081/; }

# Changes when a task is replaced or restarted.
fingerprint() {
  swarmnet service ps --filter desired-state=running -q container process | sort
  get 1:8080/starts
  on 2 pgrep -f 'swarmnet sample we[b]'
}

assert_tasks_kept() {
  eventually all_work
  [[ $(fingerprint) == "$before" ]] || fail "$1 replaced a task"
}

finish() {
  local status=$? i
  if ((status)); then
    swarmnet service ps --no-trunc container process || true
    for i in 1 2; do on $i journalctl -u swarmnet -n 40 --no-pager || true; done
  fi
  [[ -n ${KEEP:-} ]] || scripts/vm down
  rm -rf "$work"
}

prepare_host
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

step "build the packages and the disk image"
[[ -n $old ]] || old=$(scripts/testing/build-releases.sh --native)
git archive $released | package released "$old"
git ls-files -z --cached --others --exclude-standard | tar c --null --ignore-failed-read -T - | package new "$new"
scripts/vm image

step "boot"
trap finish EXIT
scripts/vm up 2
on 2 systemctl disable --now docker.socket docker containerd
import_busybox 1

step "install $released and run a service on each runtime"
for i in 1 2; do install_package $i released; done
# An emulated machine misses heartbeats while it unpacks a package.
swarmnet init --advertise-addr 10.90.0.1 --dispatcher-heartbeat 20s >/dev/null
on 2 swarmnet join --token "$(swarmnet join-token -q worker)" 10.90.0.1:2377
swarmnet network create -d overlay --attachable --opt encrypted net
# It exits with 0 on SIGTERM, as databases do: a shutdown must not count as completion.
create 1 container --publish 8080:80 --mount source=data,target=/data busybox:local \
  sh -c 'trap "exit 0" TERM; cat /proc/sys/kernel/random/uuid >>/data/starts; httpd -f -h /data & wait'
create 2 process --publish 8081:8081 swarmnet sample web --port 8081
eventually all_work
before=$(fingerprint)

for i in 1 2; do
  step "upgrade vm$i"
  install_package $i new
  assert_tasks_kept "the upgrade of vm$i"
done
swarmnet update --dispatcher-heartbeat 1s # the default
on 1 docker run -d --name attached --init --restart always --network net busybox:local sleep 86400
eventually attached_works

for i in 1 2; do
  step "reload systemd and restart the unit on vm$i"
  on $i systemctl daemon-reload
  on $i systemctl restart swarmnet
  assert_tasks_kept "the restart on vm$i"
done
eventually attached_works

# One at a time, so that the manager sees the worker's shutdown.
starts=$(get 1:8080/starts)
for i in 2 1; do
  step "reboot vm$i"
  scripts/vm reboot $i
  eventually all_work
done
[[ $(get 1:8080/starts) == "$starts"$'\n'?* ]] || fail "the volume does not hold the starts before and after the reboot"
eventually attached_works
step "passed"
