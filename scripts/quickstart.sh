#!/usr/bin/env bash
# Builds swarmnet, starts a one-host cluster on embedded defaults (no Docker needed), runs a service with three
# tasks, shows them, asks them for an answer over HTTP, and removes everything again.
#
# As root, with nft, ip and conntrack, the tasks have networks of their own, and one published port leads to all three.
# The whole then runs in a network apart from this host's, of which nothing is changed. Else each task has a port of the
# host.
set -euo pipefail
cd "$(dirname "$0")/.."
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1
swarmnet=$PWD/Orchestrator/Executable/bin/Release/net11.0/swarmnet

say() { printf '\n$ %s\n' "$*"; }
can_have_networks() {
  local tool
  for tool in nft ip conntrack; do command -v $tool >/dev/null || return; done
  [ "$(id -u)" = 0 ] && unshare --net --mount true 2>/dev/null
}
if [ "${1:-}" != apart ]; then
  say dotnet build Orchestrator/Executable -c Release
  # A single compiler run is too short to repay the JIT's profiling or a background collector.
  DOTNET_TieredPGO=0 DOTNET_gcConcurrent=0 dotnet build Orchestrator/Executable -c Release -v q
  if can_have_networks; then exec unshare --net --mount --propagation slave bash scripts/quickstart.sh apart; fi
  publish=mode=host,target=8080
else
  mount -t tmpfs -o mode=755 run /run
  ip link set lo up
  publish=8080:8080
fi

home=$(mktemp -d)
socket=$home/swarmnet.sock
export SWARMNET_HOST=unix://$socket
cleanup() {
  [ -S "$socket" ] && "$swarmnet" leave --force >/dev/null 2>&1 || true
  [ -z "${daemon:-}" ] || { kill "$daemon" 2>/dev/null || true; wait "$daemon" 2>/dev/null || true; }
  rm -rf "$home"
}
trap cleanup EXIT

say swarmnet daemon
"$swarmnet" daemon --data-dir "$home/data" --socket "$socket" --listen-addr 127.0.0.1:0 --runtime process \
  2>"$home/daemon.log" &
daemon=$!
for _ in $(seq 200); do
  [ -S "$socket" ] && break
  kill -0 "$daemon" 2>/dev/null || { cat "$home/daemon.log" >&2; exit 1; }
  sleep 0.1
done

say swarmnet init
"$swarmnet" init --advertise-addr 127.0.0.1
say "swarmnet service create --name web --replicas 3 --publish $publish swarmnet sample web"
"$swarmnet" service create --name web --replicas 3 --publish "$publish" swarmnet sample web
say swarmnet service ps web
"$swarmnet" service ps web

ask() { # ask PORT
  say "curl http://localhost:$1/"
  if command -v curl >/dev/null; then
    curl -fsS --max-time 5 "http://localhost:$1/"
  else
    exec 3<>"/dev/tcp/127.0.0.1/$1"; printf 'GET / HTTP/1.0\r\nHost: localhost\r\n\r\n' >&3; cat <&3; exec 3>&-
  fi
}
if [ "$publish" = 8080:8080 ]; then
  for _ in 1 2 3; do ask 8080; done
else
  ask "$("$swarmnet" service ps web --format '{{.Ports}}' | grep -oE '[0-9]+->8080' | head -1 | cut -d- -f1)"
fi
say swarmnet leave --force
"$swarmnet" leave --force
