#!/usr/bin/env bash
# Functions that put the stack reboots.yaml under load, on the hosts $net.1 to $net.3: requests through HAProxy at
# $balancer, and writes to PostgreSQL. The caller defines client, swarmnet, eventually, step and fail.
# shellcheck disable=SC2154 # the caller sets net, balancer and home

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
  bind $balancer:80
  stats uri /stats
  option httpchk GET /.well-known/swarmnet-health
  server host1 $net.1:80 check
  server host2 $net.2:80 check
  server host3 $net.3:80 check
CONFIG
  client haproxy -db -f "$home/haproxy.cfg" >"$home/haproxy.log" 2>&1 &
}

request() { client curl -fsS -m 60 --noproxy '*' "http://$balancer/${1:-}"; }
servers_up() { request 'stats;csv' | grep -cE '^shop,host[1-3],([^,]*,){15}UP,'; }

sql() {
  PGPASSWORD=secret PGCONNECT_TIMEOUT=10 client timeout 60 psql -XqAt -h "$net.1,$net.2,$net.3" -U postgres -c "$1"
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
await_new_rows() { eventually has_new_rows "$(wc -l <"$home/acknowledged")"; }

deploy_shop() {
  printf secret | swarmnet secret create password -
  swarmnet stack deploy --quiet --resolve-image never -c scripts/machines/reboots.yaml shop
  start_load_balancer
  eventually has_recovered
  sql 'create table orders (id int primary key)'
}

start_load() {
  touch "$home/loading" "$home/acknowledged"
  send_requests &
  clients=($!)
  write_rows &
  clients+=($!)
}

verify_load() { # ends the load
  local log
  rm "$home/loading"
  wait "${clients[@]}"
  step "$(wc -l <"$home/responses") requests, $(wc -l <"$home/acknowledged") acknowledged rows"
  ! grep -v 'Welcome to nginx' "$home/responses" || fail "these requests failed"
  sql 'select id from orders' >"$home/stored"
  ! grep -vxFf "$home/stored" "$home/acknowledged" || fail "these rows were lost"
  log=$(swarmnet service logs shop_db 2>&1)
  [[ $log == *'fast shutdown request'* && $log != *'not properly shut down'* ]] || fail "the database was killed: $log"
}
