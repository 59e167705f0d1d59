#!/usr/bin/env bash
# Reboots three managers (scripts/vm) in turn with plain `reboot`, under requests through HAProxy and writes to
# PostgreSQL (reboots.yaml). No request may fail, and no acknowledged row may be lost. Needs root on Debian, x86-64, and
# an otherwise idle machine.
#
#   scripts/machines/try-reboots.sh BINARY    a native binary
#
# KEEP=1 leaves the machines running for `scripts/vm ssh`.
set -euo pipefail
binary=$(realpath -e "${1:?give a native binary}")
cd "$(dirname "$0")/../.."
# shellcheck source=scripts/machines/vm-steps.sh
source scripts/machines/vm-steps.sh
# shellcheck source=scripts/machines/shop-load.sh
source scripts/machines/shop-load.sh
net=10.90.0 balancer=10.90.0.254

client() { scripts/vm client "$@"; }

finish() {
  local status=$? i
  rm -f "$home/loading"
  if ((status)); then
    cat "$home/haproxy.log" || true
    swarmnet stack ps --no-trunc shop || true
    for i in 1 2 3; do on $i journalctl -u swarmnet -n 60 --no-pager || true; done
  fi
  [[ -n ${KEEP:-} ]] || scripts/vm down
  rm -rf "$home"
}

prepare_host
scripts/testing/need-packages.sh haproxy postgresql-client
step "build the disk image"
scripts/vm image
images=$(scripts/lab-cache images)

step "boot"
home=$(mktemp -d)
trap finish EXIT
scripts/vm up 3
for i in 1 2 3; do on $i docker load -q <"$images"; done

step "add the machines"
configure_ssh
swarmnet machine add --manager root@10.90.0.{1,2,3}
swarmnet update --dispatcher-heartbeat 10s # an emulated machine stalls for seconds

step "deploy"
deploy_shop

start_load
for i in 1 2 3; do
  step "reboot vm$i"
  scripts/vm reboot $i
  eventually has_recovered
  await_new_rows
done
verify_load
step "passed"
