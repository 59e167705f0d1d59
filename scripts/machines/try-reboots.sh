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

start_load_balancer() { # without retries, which would hide a failed request
  cat >"$home/haproxy.cfg" <<CONFIG
global
  log stdout format raw daemon notice
defaults
  mode http
  log global
  retries 0
  timeout connect 20s
  timeout check 20s
  timeout client 60s
  timeout server 60s
listen shop
  bind 10.90.0.254:80
  stats uri /stats
  option httpchk GET /.well-known/swarmnet-health
  server vm1 10.90.0.1:80 check
  server vm2 10.90.0.2:80 check
  server vm3 10.90.0.3:80 check
CONFIG
  scripts/vm client haproxy -db -f "$home/haproxy.cfg" >"$home/haproxy.log" 2>&1 &
}

servers_up() { get '254/stats;csv' | grep -cE '^shop,vm[1-3],([^,]*,){15}UP,'; }
request() { scripts/vm client curl -fsS -m 60 --noproxy '*' http://10.90.0.254/; }

sql() {
  PGPASSWORD=secret PGCONNECT_TIMEOUT=10 timeout 60 scripts/vm client \
    psql -XqAt -h 10.90.0.1,10.90.0.2,10.90.0.3 -U postgres -c "$1"
}

send_requests() {
  while [[ -e $home/loading ]]; do
    echo "$SECONDS s: $(request 2>&1)"
    sleep 0.1
  done >"$home/responses"
}

write_rows() {
  local row=0
  while [[ -e $home/loading ]]; do
    row=$((row + 1))
    if sql "insert into orders values ($row)" 2>/dev/null; then echo $row; fi
    sleep 0.5
  done >"$home/acknowledged"
}

has_recovered() {
  [[ $(swarmnet node ls 2>&1) == *'3 managers, 3 reachable'* ]] || return
  [[ $(swarmnet service ls --format '{{.Replicas}}') == $'1/1\n2/2' && $(servers_up) == 3 ]] || return
  request && sql 'select 1'
}

has_new_rows() { (($(wc -l <"$home/acknowledged") > $1)); }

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
printf secret | swarmnet secret create password -
swarmnet stack deploy --quiet --resolve-image never -c scripts/machines/reboots.yaml shop
start_load_balancer
eventually has_recovered
sql 'create table orders (id int primary key)'

touch "$home/loading" "$home/acknowledged"
send_requests &
clients=($!)
write_rows &
clients+=($!)
for i in 1 2 3; do
  step "reboot vm$i"
  scripts/vm reboot $i
  eventually has_recovered
  eventually has_new_rows "$(wc -l <"$home/acknowledged")"
done
rm "$home/loading"
wait "${clients[@]}"

step "$(wc -l <"$home/responses") requests, $(wc -l <"$home/acknowledged") acknowledged rows"
! grep -v 'Welcome to nginx' "$home/responses" || fail "these requests failed"
sql 'select id from orders' >"$home/stored"
! grep -vxFf "$home/stored" "$home/acknowledged" || fail "these rows were lost"
log=$(swarmnet service logs shop_db 2>&1)
[[ $log == *'fast shutdown request'* && $log != *'not properly shut down'* ]] || fail "the database was killed: $log"
step "passed"
