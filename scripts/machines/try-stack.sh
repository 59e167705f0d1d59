#!/usr/bin/env bash
# Operates a stack (stack.yaml) on two virtual machines (scripts/vm) from another computer: `machine add`, a domain,
# pods, autoscaling, backups, a volume move and reboots. vm1 is the manager and runs Linux 5.10, the oldest supported
# kernel. Needs root on Debian, x86-64, and an otherwise idle machine.
#
#   scripts/machines/try-stack.sh BINARY    a native binary
#
# KEEP=1 leaves the machines running for `scripts/vm ssh`.
set -euo pipefail
binary=$(realpath -e "${1:?give a native binary}")
cd "$(dirname "$0")/../.."
# shellcheck source=scripts/machines/vm-steps.sh
source scripts/machines/vm-steps.sh

page() { # page I NAME
  scripts/vm client curl -fsS -m 30 --noproxy '*' --cacert "$home/root.pem" --resolve "shop.test:443:10.90.0.$1" \
    "https://shop.test/cgi-bin/$2"
}

save_root() { swarmnet certificate ca >"$home/root.pem"; }
write_orders() { swarmnet exec -i shop_store sh -c 'cat >/data/orders'; }
nodes_of() { swarmnet service ps --filter desired-state=running --format '{{.Node}}' "$1" | sort -u; }
has_replicas() { [[ $(swarmnet service ls --filter name=shop_web --format '{{.Replicas}}') == "$1/$1"* ]]; }
grows_under_load() { page 1 work && has_replicas 3; }

all_work() { # The orders fill many packets, and pass the gateway, the mesh, the routing mesh and the tunnel.
  local i
  for i in 1 2; do
    page $i orders | cmp - "$home/orders" || return
    get $i:8080/orders | cmp - "$home/orders" || return
    page $i sidecar | grep . || return
  done
  [[ $(swarmnet node ls --format '{{.Status}}') == $'Ready\nReady' ]]
}

assert_autoscaling() {
  eventually has_replicas 2
  eventually grows_under_load
  eventually has_replicas 2
}

assert_restore() {
  echo lost | write_orders
  [[ $(get 1:8080/orders) == lost ]] || fail "the orders were not overwritten"
  swarmnet volume restore shop_data
  eventually all_work
}

guest_is_refused() { [[ $(on 1 docker exec guest timeout 20 wget -qO- http://tasks.store/ 2>&1) == *refused* ]]; }
guest_has_socket() { [[ $(on 1 docker exec guest stat -c %i /socket) == "$(on 1 stat -c %i $socket)" ]]; }

finish() {
  local status=$? i
  if ((status)); then
    swarmnet stack ps --no-trunc shop || true
    for i in 1 2; do on $i journalctl -u swarmnet -n 40 --no-pager || true; done
  fi
  [[ -n ${KEEP:-} ]] || scripts/vm down
  rm -rf "$home"
}

prepare_host
step "build the disk image"
scripts/vm image

step "boot"
home=$(mktemp -d) socket=/run/swarmnet/swarmnet.sock
trap finish EXIT
scripts/vm up 2 1
[[ $(on 1 uname -r) == 5.10.* ]] || fail "vm1 does not run Linux 5.10"
for i in 1 2; do import_busybox $i; done

step "add the machines"
configure_ssh
swarmnet machine add root@10.90.0.1 root@10.90.0.2
swarmnet update --dispatcher-heartbeat 10s # an emulated machine stalls for seconds

step "deploy"
swarmnet stack deploy --quiet --resolve-image never -c scripts/machines/stack.yaml shop
[[ $(nodes_of shop_web) == $'vm1\nvm2' ]] || fail "the pods do not run on both kernels"
head -c 300000 /dev/urandom >"$home/orders"
write_orders <"$home/orders"
eventually save_root
eventually all_work
read -r _ received sent < <(on 1 wg show sn1 transfer)
((received + sent > 300000)) || fail "the orders did not pass the tunnel"

step "restart the daemon beside an attached container"
on 1 docker run -d --name guest --init --network shop_back -v $socket:/socket:ro busybox:local sleep 86400
on 1 systemctl restart swarmnet
eventually guest_has_socket
[[ $(on 1 docker exec guest touch /socket 2>&1) == *Read-only* ]] || fail "the socket's mount is writable"
eventually guest_is_refused
eventually all_work

step "scale with the load"
assert_autoscaling

step "back up and restore"
echo password | swarmnet secret create restic -
swarmnet volume backup --repository /var/backups/shop --password-secret restic shop_data
swarmnet volume backup shop_data
assert_restore

step "move the volume and back it up there"
if [[ $(nodes_of shop_store) == vm1 ]]; then target=vm2; else target=vm1; fi
swarmnet volume move shop_data $target
eventually all_work
eventually guest_is_refused
swarmnet volume backup shop_data

step "reboot both machines"
scripts/vm reboot 2 1
eventually all_work
[[ $(nodes_of shop_store) == "$target" ]] || fail "the volume is not on $target"

step "restore and scale after the reboot"
assert_restore
assert_autoscaling
step "passed"
