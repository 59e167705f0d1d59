#!/usr/bin/env bash
# Runs the tutorial as written on a laptop and three hosts, all fresh Debian machines without .NET (lab-boot). Then the
# tool package deploys the same application, and the installer sets up a node. Needs root on Debian, and micromamba.
#
#   try-tutorial.sh RELEASE    the folder that scripts/release.sh wrote. KEEP=1 leaves the lab running.
#
# The lab serves the release and an S3 bucket. A local repository replaces Debian's, and loaded images Docker Hub.
# The host of the tutorial's domain has ufw.
set -euo pipefail
release=$(realpath -e "${1:?usage: try-tutorial.sh RELEASE}")
cd "$(dirname "$0")/../.."
export LAB_ID=${LAB_ID:-tut} LAB_NET=10.99.0
export LAB=/tmp/lab-$LAB_ID
server=192.0.2.10 # the lab's client
url=http://$server:8000 laptop=$LAB/4/root max_commands=10
home=$laptop/home/me

fail() { echo "try-tutorial.sh: $*" >&2; exit 1; }
step() { echo "== $SECONDS s: $*"; }
on() { scripts/machines/lab-boot run "$@"; }

follow() { # the page on standard input, as the laptop's user
  cat >"$home/page.md"
  on 4 timeout 1800 runuser -l me -c 'bash follow-tutorial.sh page.md'
}

serve() {
  mkdir "$LAB/s3"
  echo '{"identities": [{"name": "lab", "actions": ["Admin", "Read", "Write", "List"],
    "credentials": [{"accessKey": "ACCESS_KEY", "secretKey": "SECRET_KEY"}]}]}' >"$LAB/s3/users.json"
  scripts/lab client python3 -m http.server --bind $server --directory "$release" 8000 >"$LAB/release.log" 2>&1 &
  scripts/lab client env -C "$LAB/s3" "$tools/weed" server -dir="$LAB/s3" -ip=$server -master.telemetry=false \
    -master.peers=none -master.volumeSizeLimitMB=64 -volume.max=40 -volume.minFreeSpace=1MiB -s3 -s3.config=users.json \
    -s3.port.iceberg=0 -s3.localSocket="$LAB/s3/s3.sock" -filer.localSocket="$LAB/s3/filer.sock" >"$LAB/s3.log" 2>&1 &
  disown -a # `lab down` ends them
}

prepare_host() { # Docker gets the database's image as soon as it is installed.
  local root=$LAB/$1/root
  scripts/machines/lab-boot create "$1"
  install -D -m 644 "$home/.ssh/id_ed25519.pub" "$root/root/.ssh/authorized_keys"
  echo "host$1 $(<"$root/etc/ssh/ssh_host_ed25519_key.pub")" >>"$home/.ssh/known_hosts"
  echo "$LAB_NET.$1 host$1" >>"$laptop/etc/hosts"
  cp "$images" "$root/srv/images.tar"
  mkdir "$root/etc/systemd/system/docker.service.d"
  printf '[Service]\nExecStartPost=docker load -qi /srv/images.tar\n' \
    >"$root/etc/systemd/system/docker.service.d/images.conf"
  scripts/machines/lab-boot start "$1"
  ! on "$1" sh -c 'command -v docker || command -v dotnet' || fail "host$1 is not fresh"
}

enable_ufw() { # with the tutorial's open ports
  on "$1" sh -ec "apt-get update; apt-get install -y --no-install-recommends ufw
    for port in 22/tcp 80/tcp 443/tcp; do ufw allow \$port; done
    ufw allow from $LAB_NET.0/24 to any port 2377 proto tcp
    ufw allow from $LAB_NET.0/24 to any port 4789 proto udp
    ufw --force enable" >"$LAB/ufw.log" 2>&1 || fail "$(tail "$LAB/ufw.log")"
}

prepare_laptop() {
  scripts/machines/lab-boot create 4
  scripts/machines/lab-boot start 4
  on 4 sh -ec 'apt-get update; apt-get install -y --no-install-recommends docker.io curl' >"$LAB/apt.log" 2>&1 ||
    fail "$(tail "$LAB/apt.log")"
  scripts/testing/python-image.sh | on 4 docker import - "$(sed -n 's/^FROM //p' samples/guestbook/Dockerfile)"
  on 4 useradd -m -G docker -s /bin/bash me
  on 4 runuser -l me -c "mkdir .ssh && ssh-keygen -q -t ed25519 -N '' -f .ssh/id_ed25519"
  echo 'me ALL=NOPASSWD: ALL' >"$laptop/etc/sudoers.d/me"
  echo no-progress-meter >"$home/.curlrc"
  printf '%s\n' "$LAB_NET.1 guestbook.test" "$LAB_NET.3 tool.test" >>"$laptop/etc/hosts"
  cp scripts/testing/follow-tutorial.sh "$home"
}

finish() {
  local status=$? i
  ((status == 0)) || for i in 1 2 3; do on $i journalctl -u swarmnet -n 10 --no-pager || true; done
  [[ -n ${KEEP:-} ]] || scripts/lab down
}

((EUID == 0)) || fail "must run as root"
[[ ! -e $LAB ]] || fail "$LAB exists; run: LAB_ID=$LAB_ID scripts/lab down"
(cd "$release" && sha256sum --check --quiet SHA256SUMS)
scripts/testing/need-packages.sh openssh-client busybox-static iproute2 nftables dnsmasq-base python3-psycopg2
images=$(scripts/lab-cache images)
tools=$(scripts/lab-cache tools)

step boot
trap finish EXIT
scripts/lab hosts 4
serve
prepare_laptop
for i in 1 2 3; do prepare_host $i; done
enable_ufw 1

step "the tutorial"
sed "s|RELEASE_URL|$url|; s|BUCKET_URL|http://$server:8333/backups|" docs/start/tutorial.md | follow | tee "$LAB/output"
read -r _ _ commands _ _ seconds _ < <(grep -m 1 '^verified after' "$LAB/output")
((commands <= max_commands)) || fail "HTTPS takes $commands commands"

step "the tool package"
cp -a "$(dirname "$(readlink -f "$(command -v dotnet)")")" "$laptop/usr/share/dotnet"
follow <<PAGE
\`\`\`console
$ sudo sh install.sh --uninstall
$ export PATH=\$PATH:/usr/share/dotnet:~/.dotnet/tools DOTNET_SYSTEM_GLOBALIZATION_INVARIANT=1
$ export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1
$ curl -fsSLO $url/$(basename "$release"/*.nupkg)
$ $(grep '^dotnet tool install' docs/start/install.md)
$ command -v swarmnet
/home/me/.dotnet/tools/swarmnet
$ cd guestbook
$ DOMAIN=tool.test swarmnet stack deploy --build tool
$ curl --cacert ca.pem --data Grace https://tool.test
Visitors: Grace
$ echo 'SELECT name FROM guests' | swarmnet exec -i tool_db psql -U postgres -At
Grace
$ swarmnet machine upgrade --release $url
\`\`\`
PAGE

step "the installer on a node"
on 4 sh /home/me/install.sh $url
on 4 swarmnet version
step "passed; HTTPS after $commands commands and $seconds s"
