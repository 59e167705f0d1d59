#!/usr/bin/env bash
# Tests that the commands which `machine add` and `doctor` print make a cluster work behind Debian's ufw and firewalld,
# and that only the allowed ports answer, also after a reload and a reboot.
# The packages are not installed: only the lab's hosts see their files and get their rules. Needs root on Debian.
#
#   try-firewalls.sh BINARY [ufw|firewalld ...]   a self-contained binary
#
# CLIENT names another program to test; BINARY is then only the one that `machine add` plans to install.
set -euo pipefail
binary=$(realpath -e "${1:?usage: try-firewalls.sh BINARY [ufw|firewalld ...]}")
shift
(($# > 0)) || set -- ufw firewalld
lab=$(realpath "$(dirname "$0")/../lab") program=${CLIENT:-$binary} scratch=$(mktemp -d)
export LAB_ID=${LAB_ID:-fire} LAB_NET=10.99.0 LAB=$scratch/lab
SWARMNET_WIREGUARD=$(command -v wireguard-go || true) # for kernels without WireGuard
export SWARMNET_WIREGUARD
trap '"$lab" down >/dev/null; rm -rf "$scratch"' EXIT

fail() { echo "try-firewalls.sh: $*" >&2; exit 1; }
on() { "$lab" run "$@"; }
start() { on "$@" >>"$LAB/$1/programs.log" 2>&1 </dev/null & disown; }
swarmnet() { timeout 120 "$program" -H "unix://$LAB/$1/api.sock" "${@:2}"; }
get() { "$lab" client curl -fsS -m 3 --noproxy '*' "$@"; }
commands() { sed -nE 's/^ +((ufw|firewall-cmd) )/\1/p'; }
advice() { swarmnet "$1" doctor || true; }

eventually() {
  local last=$((SECONDS + 90)) output
  until output=$("$@" 2>&1); do
    ((SECONDS < last)) || fail "still failing: $*: $output"
    sleep 1
  done
}

unpack() {
  local package root=$scratch/root
  mkdir -p "$scratch/archives/partial"
  apt-get -qq -o "Dir::Cache::archives=$scratch/archives" install --download-only --reinstall --no-install-recommends \
    ufw firewalld
  for package in "$scratch"/archives/*.deb; do dpkg-deb -x "$package" "$root"; done
  [[ ! -d $root/lib ]] || cp -a "$root/lib" "$root/usr"
  # As the installation scripts of the packages do.
  cp -L "$root"/usr/share/ufw/{*.rules,ufw.conf} "$root/etc/ufw"
  cp "$root"/usr/share/polkit-1/actions/org.fedoraproject.FirewallD1.{server.policy.choice,policy}
  # shellcheck disable=SC2016 # for the inner shell
  printf '#!/bin/sh\nshift $(($# - 2))\nexec "%s" run "${1#host}" sh\n' "$lab" >"$scratch/ssh"
  chmod +x "$scratch/ssh"
}

activate() { # activate HOST FIREWALL
  local own=$LAB/$1
  mkdir -p "$own"/{etc,work}
  cp "$own"/{hosts,resolv.conf} "$own/etc"
  on "$1" mount -t overlay overlay -o "lowerdir=$scratch/root/usr:/usr" /usr
  on "$1" mount -t overlay overlay -o "lowerdir=$scratch/root/etc:/etc,upperdir=$own/etc,workdir=$own/work" /etc
  on "$1" mkdir -p /run/dbus /run/systemd/system
  if [[ $2 == ufw ]]; then
    on "$1" ufw --force enable
  else
    on "$1" dbus-daemon --system --fork
    start "$1" firewalld --nofork --log-target console
    eventually on "$1" firewall-cmd --state
  fi
}

join() { swarmnet "$1" join --token "$(swarmnet 1 join-token -q worker)" "$LAB_NET.1:2377"; }
is_reachable() { on 2 timeout 3 bash -c "</dev/tcp/$LAB_NET.1/2377" 2>/dev/null; }

start_daemon() {
  start "$1" "$program" daemon --data-dir "$LAB/$1/state" --socket "$LAB/$1/api.sock" --runtime docker \
    --docker-host "unix://$("$lab" sock "$1")"
  eventually swarmnet "$1" info
}

create() { swarmnet 1 service create -q --no-resolve-image --constraint node.hostname==host2 --name "$@" 2>&1; }
opening() { sed -n 's/.*run there as root: //p'; } # the commands in a deployment's warnings

answers() { # answers ADDRESS PORT/PROTOCOL
  [[ $2 == */udp ]] || { get "http://$1:${2%/*}/ok" >/dev/null 2>&1; return; }
  "$lab" client timeout 3 bash -c "exec 3<>/dev/udp/${1//[][]/}/${2%/*}; echo >&3; head -c 1 <&3" >/dev/null 2>&1
}

require_ports() { # require_ports HOST OPEN CLOSED: lists of PORT/PROTOCOL, over IPv4 and IPv6
  local address port probes=()
  for address in "$LAB_NET.$1" "[fd98::$1]"; do
    for port in $2; do eventually answers "$address" "$port"; done
    for port in $3; do
      { ! answers "$address" "$port" || fail "$address: $port is open"; } &
      probes+=($!)
    done
  done
  for port in "${probes[@]}"; do wait "$port"; done
}

# Of each pair, the first port is opened: the routing mesh, UDP, host mode, and a port that the engine binds.
allowed='8080/tcp 5300/udp 9000/tcp 9100/tcp' others='8081/tcp 5301/udp 9001/tcp 9101/tcp'

publish_pairs() {
  local said
  said=$(create others --network back -p 8081:80 -p mode=host,published=9001,target=80 nginx)
  [[ $said == *'host1, host3 closes port 8081/tcp'* && $said == *'host2 closes ports 8081/tcp, 9001/tcp'* ]] ||
    fail "the deployment does not name the closed ports: $said"
  create engine -p mode=host,published=9101,target=80 nginx
  create udp-others -p 5301:5353/udp nginx
  {
    create udp -p 5300:5353/udp nginx
    create host --network back -p mode=host,published=9000,target=80 nginx
    create engine-allowed -p mode=host,published=9100,target=80 nginx
  } | opening | on 2 sh -ex
  [[ $(advice 1) == *'host2 closes port 9101/tcp'* ]] || fail "doctor does not name the closed port"
}

serve_udp() { # the image has no UDP server, so one runs in the network of each UDP task
  local service pid
  for service in udp udp-others; do
    eventually on 2 sh -c "'$lab' docker 2 ps -qf label=com.docker.swarm.service.name=$service | grep ."
    pid=$("$lab" docker 2 inspect -f '{{.State.Pid}}' \
      "$("$lab" docker 2 ps -qf label=com.docker.swarm.service.name=$service)")
    "$lab" task "$pid" python3 -c 'import socket
server = socket.socket(socket.AF_INET6, socket.SOCK_DGRAM)
server.bind(("::", 5353))
while True: server.sendto(*server.recvfrom(100))' & disown
  done
}

require_https() { # as in the tutorial: a stack with a private domain
  printf 'services: {web: {image: nginx, deploy: {labels: {swarmnet.domain: shop.test}}}}\n' >"$LAB/compose.yaml"
  swarmnet 1 stack deploy --resolve-image never -c "$LAB/compose.yaml" shop 2>&1 | opening | on 1 sh -ex
  swarmnet 1 certificate ca >"$LAB/ca.pem"
  eventually get --cacert "$LAB/ca.pem" --resolve "shop.test:443:$LAB_NET.1" https://shop.test/ok
}

require_open() {
  local i report
  for i; do
    report=$(advice "$i")
    grep -q '^OK  *firewall' <<<"$report" || fail "host$i: $report"
    eventually get "http://$LAB_NET.$i:8080/ok"
    eventually get -H 'Host: web.lab.test' "http://$LAB_NET.$i/ok"
  done
}

try() { # try FIREWALL: hosts 1 and 2 follow `machine add`; then host 3 joins, and all follow `doctor`
  local i plan task
  "$lab" hosts 3
  for i in 1 2 3; do activate $i "$1"; done
  "$lab" up 3
  "$lab" image
  plan=$(HOME=$scratch PATH=$scratch:$PATH "$program" machine add --dry-run --new-cluster lab --binary "$binary" \
    host1 host2 2>&1) || fail "$plan"
  echo "$plan"
  for i in 1 2 3; do start_daemon $i; done
  swarmnet 1 init --advertise-addr "$LAB_NET.1" >/dev/null
  ! is_reachable || fail "the firewall does not block the cluster port"
  [[ $(advice 1 | commands) == *2377/tcp* ]] || fail "doctor does not open the cluster port"
  for i in 1 2; do awk -v host="host$i:" '/^[^ ]/ { own = $1 == host } own' <<<"$plan" | commands | on $i sh -ex; done
  eventually join 2
  swarmnet 1 network create -d overlay back
  create web --network back -p 8080:80 --domain web.lab.test --domain-tls off nginx | tee "$LAB/deployment"
  eventually on 2 curl -fsS -m 3 --noproxy '*' "http://$LAB_NET.2:8080/ok"
  require_ports 2 '' '80/tcp 8080/tcp'
  for i in 1 2; do opening <"$LAB/deployment" | on $i sh -ex; done
  require_open 1 2

  eventually join 3
  eventually on 3 nft list table ip swarmnet_input
  for i in 3 2 1; do advice $i | commands | tee "$LAB/$i/commands" | on $i sh -ex; done
  grep -q "$LAB_NET.3" "$LAB/2/commands" || fail "doctor does not open host2 for the new node"
  require_open 1 2 3
  require_https
  publish_pairs
  serve_udp
  require_ports 2 "$allowed" "$others"

  for i in 1 2 3; do on $i sh -c 'firewall-cmd --reload 2>/dev/null || ufw reload'; done
  for i in 1 2 3; do on $i conntrack -F; done
  require_open 1 2 3
  require_ports 2 "$allowed" "$others"
  task=$("$lab" docker 2 ps -qf label=com.docker.swarm.service.name=web)
  "$lab" client busybox httpd -p 8000 -h "$LAB/www"
  eventually "$lab" docker 2 exec "$task" timeout 5 wget -qO- http://web/ok http://client.lab.test:8000/ok \
    "http://$LAB_NET.1:8081/ok" "http://$LAB_NET.2:9001/ok"

  "$lab" reboot 2
  "$lab" stop 2 # systemd starts the engine after the firewall
  activate 2 "$1"
  "$lab" start 2
  start_daemon 2
  for i in 8081 9001 9101; do eventually on 2 curl -fsS -m 3 --noproxy '*' "http://$LAB_NET.2:$i/ok"; done
  serve_udp
  require_ports 2 "$allowed" "$others"
  if [[ $1 == ufw ]]; then
    on 2 ufw route allow proto tcp to any port 8081
    require_ports 2 8081/tcp 9001/tcp
  fi
  swarmnet 1 update --open-ports 5301/udp,9001
  eventually answers "$LAB_NET.2" 5301/udp
  eventually answers "$LAB_NET.2" 9001/tcp
  [[ $(advice 1) == *'--open-ports none'* ]] || fail "no problem names the open ports"
  "$lab" down
  echo "$1: passed"
}

unpack
for firewall; do try "$firewall"; done
