#!/usr/bin/env bash
# Runs a command in a network namespace of its own, with loopback and one interface that leads nowhere.
# Without the permission to create one, runs the command as it is.
#
#   scripts/isolated.sh COMMAND...
#
# Daemons that run as root add a router and firewall rules to their namespace. They would otherwise change this
# machine's network, and conflict with the daemons of concurrent test lanes. The router is a named network namespace
# that outlives its daemon, so it is deleted when the command ends.
set -euo pipefail
{ command -v ip && unshare --net true; } >/dev/null 2>&1 || exec "$@"
# Duplicate address detection would change addresses seconds after a daemon has added them, and Chromium aborts its
# requests at every change.
# shellcheck disable=SC2016 # the inner shell expands the variables
exec unshare --net sh -ec '
  for scope in all default; do
    [ ! -d /proc/sys/net/ipv6 ] || echo 0 >/proc/sys/net/ipv6/conf/$scope/accept_dad
  done
  ip link add eth0 type veth peer name nowhere
  ip address add 198.51.100.2/24 dev eth0
  for device in lo nowhere eth0; do ip link set $device up; done
  router=swarmnet-$(readlink /proc/self/ns/net | tr -dc 0-9)
  trap "[ ! -e /run/netns/$router ] || ip netns delete $router" EXIT
  trap "exit 130" HUP INT TERM
  "$@"' sh "$@"
