#!/usr/bin/env bash
# Tests `swarmnet machine` against two fresh Debian machines with systemd and sshd (lab-boot), whose packages
# come from a local repository. Needs root on Debian, x86-64.
#
#   try-machine-commands.sh NEW [RELEASED]   self-contained binaries; default: c17cfde from build-releases.sh
#
# CLIENT names another program for the commands, which then install NEW with --binary. KEEP=1 leaves the lab running.
set -euo pipefail
new=$(realpath -e "${1:?usage: try-machine-commands.sh NEW [RELEASED]}")
old=${2:+$(realpath -e "$2")}
cd "$(dirname "$0")/../.."
released=c17cfde client=${CLIENT:-$new} password='two words $"'
old=${old:-$PWD/artifacts/released/$released/swarmnet}
export LAB_ID=${LAB_ID:-mach} LAB_NET=10.99.0
export LAB=/tmp/lab-$LAB_ID
home=$LAB/laptop

fail() { echo "try-machine-commands.sh: $*" >&2; exit 1; }
step() { echo "== $SECONDS s: $*"; }
on() { scripts/machines/lab-boot run "$@"; }
get() { scripts/lab client curl -fsS -m 10 --noproxy '*' "http://$LAB_NET.$1:8080/start"; }

swarmnet() { # on a computer without a daemon; the first ssh in its PATH has the lab's configuration
  # shellcheck disable=SC2016 # for the inner shell
  scripts/lab client unshare --mount sh -c 'mount -t tmpfs run /run && exec "$@"' sh \
    env -i HOME="$home" PATH="$home:/usr/bin:/bin" DOTNET_ROOT="${DOTNET_ROOT:-}" \
    SWARMNET_SUDO_PASSWORD_FILE="${password_file-$home/password}" "$client" "$@"
}

machine() { # machine COMMAND ARG ...
  local binary=()
  [[ $client == "$new" || $1 == rm ]] || binary=(--binary "$new")
  password_file='' swarmnet machine "$1" --sudo-password-file - "${binary[@]}" "${@:2}" <<<"$password"
}

refused() { # refused TEXT COMMAND ...: it fails and says TEXT
  local output
  ! output=$("${@:2}" 2>&1) || fail "succeeded: ${*:2}: $output"
  echo "$output"
  [[ $output == *"$1"* ]] || fail "the output lacks: $1"
}

eventually() {
  local last=$((SECONDS + 120)) output
  until output=$("$@" 2>&1); do
    ((SECONDS < last)) || fail "still failing: $*: $output"
    sleep 1
  done
}

# host1 has a sudo password, a C shell and two banners. host2 is known only by an alias, with another port.
prepare() {
  local i root
  mkdir -p "$home/.config"
  ssh-keygen -q -t ed25519 -N '' -f "$home/key"
  printf '#!/bin/sh\nexec /usr/bin/ssh -F %s/config "$@"\n' "$home" >"$home/ssh"
  chmod +x "$home/ssh"
  echo "$password" >"$home/password"
  printf '%s\n' 'Host second' "HostName $LAB_NET.2" 'Port 2222' 'User root' 'Host *' "IdentityFile $home/key" \
    'IdentityAgent none' "UserKnownHostsFile $home/known" 'StrictHostKeyChecking accept-new' >"$home/config"
  for i in 1 2; do scripts/machines/lab-boot create $i; done
  root=$LAB/1/root
  chroot "$root" useradd -m -G sudo -s /usr/bin/tcsh admin
  chroot "$root" chpasswd <<<"admin:$password"
  install -D -m 644 "$home/key.pub" "$root/home/admin/.ssh/authorized_keys"
  echo 'echo -n Welcome' >"$root/home/admin/.tcshrc"
  echo 'Banner /etc/issue.net' >"$root/etc/ssh/sshd_config.d/lab.conf"
  root=$LAB/2/root
  install -D -m 644 "$home/key.pub" "$root/root/.ssh/authorized_keys"
  echo 'Port 2222' >"$root/etc/ssh/sshd_config.d/lab.conf"
  for i in 1 2; do scripts/machines/lab-boot start $i; done
}

load_image() {
  mkdir -p "$LAB/image/bin"
  cp "$(command -v busybox)" "$LAB/image/bin"
  chroot "$LAB/image" /bin/busybox --install /bin
  for i in 1 2; do tar -C "$LAB/image" -c . | on $i docker import - busybox:local >/dev/null; done
}

create_service() { # create_service COMMAND ...: the client to use
  "$@" service create --quiet --timeout 120s --no-resolve-image --name web --mode global --publish 8080:80 busybox:local \
    sh -c 'trap "exit 0" TERM; cat /proc/sys/kernel/random/uuid >/start; httpd -f -h / & wait'
  for i in 1 2; do eventually get $i; done
}

containers() { # changes when a task is replaced or restarted
  for i in 1 2; do
    # shellcheck disable=SC2016 # for the host's shell
    on $i sh -c 'docker inspect -f "{{.Id}} {{.State.StartedAt}} {{.State.Running}}" $(docker ps -aq)'
  done
}

state() { # changes when a file, package or service changes
  for i in 1 2; do
    on $i find /etc /usr /var/lib/dpkg /var/lib/apt -type f -printf '%p %i %C@\n' | sort | sha256sum
    on $i systemctl show -p InvocationID swarmnet docker
  done
  find "$home/.config" -type f -printf '%p %i %C@\n' | sort
}

runs() { on "$1" cmp "/proc/$(on "$1" systemctl show --value -p MainPID swarmnet)/exe" - <"$2"; }

install_release() { # host1 from its Debian package, and host2 with its script
  local source=$LAB/2/root/root/release package=$LAB/package
  mkdir -p "$source" "$package"/{DEBIAN,lib/systemd/system}
  git archive $released scripts | tar -x -C "$source"
  cp "$old" "$source/swarmnet"
  on 2 /root/release/scripts/install.sh /root/release/swarmnet
  install -D "$old" "$package/usr/bin/swarmnet"
  # A comment does not count as an edit, and shows whether the upgrade replaces the unit.
  sed 's:/usr/local/bin/:/usr/bin/:; 1i # released unit' "$source/scripts/systemd/swarmnet.service" \
    >"$package/lib/systemd/system/swarmnet.service"
  install "$source"/scripts/packaging/debian/{pre,post}{inst,rm} "$package/DEBIAN"
  sed 's/@VERSION@/0.7.0/; s/@ARCH@/amd64/; s/@SIZE@/1/' "$source/scripts/packaging/debian/control" \
    >"$package/DEBIAN/control"
  dpkg-deb -Znone --build "$package" "$LAB/1/root/root/swarmnet.deb" >/dev/null
  on 1 dpkg -i /root/swarmnet.deb
}

send_requests() { # one line per request, each over a new connection, until the file "stop" exists
  scripts/lab client python3 - "$LAB/stop" "$LAB_NET".{1,2} <<'PYTHON'
import http.client, os, sys, time
while not os.path.exists(sys.argv[1]):
    for host in sys.argv[2:]:
        try:
            connection = http.client.HTTPConnection(host, 8080, timeout=10)
            connection.request("GET", "/start")
            response = connection.getresponse()
            print(response.status, response.read().decode().strip())
            connection.close()
        except (OSError, http.client.HTTPException) as error:
            print("failed", host, time.strftime("%T"), repr(error))
    time.sleep(0.02)
PYTHON
}

finish() {
  local status=$? i
  ((status == 0)) || for i in 1 2; do on $i journalctl -u swarmnet -n 20 --no-pager || true; done
  touch "$LAB/stop"
  [[ -n ${KEEP:-} ]] || scripts/lab down
}

((EUID == 0)) || fail "must run as root"
[[ -x $old ]] || fail "$old does not exist; run scripts/testing/build-releases.sh"
[[ ! -e $LAB ]] || fail "$LAB exists; run: LAB_ID=$LAB_ID scripts/lab down"
scripts/testing/need-packages.sh openssh-client busybox-static iproute2 nftables curl
scripts/lab-cache debian >/dev/null

step boot
trap finish EXIT
scripts/lab hosts 2
prepare
hosts=("admin@$LAB_NET.1" second)
for i in 1 2; do ! on $i sh -c 'command -v docker || command -v nft' || fail "host$i is not fresh"; done

step "a dry run changes nothing"
before=$(state)
machine add --dry-run --advertise-addr $LAB_NET.0/24 "${hosts[@]}"
[[ $(state) == "$before" ]] || fail "the dry run changed something"

step "one command creates the cluster"
machine add "${hosts[@]}"
swarmnet machine ls
[[ $(swarmnet machine ls --format '{{.SSH}} {{.Role}} {{.Status}}') == "${hosts[0]} manager Ready"$'\nsecond worker Ready' ]] ||
  fail "the list is wrong"
load_image
create_service swarmnet

step "the account has no more than its sudo rights"
refused "permission denied" on 1 runuser -u admin -- swarmnet node ls
password_file='' refused "sudo needs a password" swarmnet node ls
on 1 sh -c 'echo "admin ALL=NOPASSWD: ALL" >/etc/sudoers.d/admin'
password_file='' swarmnet node ls
on 1 rm /etc/sudoers.d/admin

step "a second run changes nothing, and a host that refuses connections fails alone"
before=$(state && containers)
machine add "${hosts[@]}"
refused "1 of 3 hosts failed" machine add "${hosts[@]}" "root@$LAB_NET.2:22"
refused "another cluster" machine add --new-cluster other second
machine upgrade
[[ $(state && containers) == "$before" ]] || fail "the second run changed something"
for i in 1 2; do ! on $i journalctl --no-pager | grep -F -e SWMTKN -e "$password" || fail "host$i logged a secret"; done

step "promote and remove"
machine add --manager second
machine rm host2
refused "deletes the cluster" machine rm host1
machine rm --force host1
swarmnet context rm --force host1
for i in 1 2; do on $i sh -s -- --uninstall --purge <scripts/install.sh; done

step "install $released by hand"
install_release
on 1 swarmnet init --advertise-addr $LAB_NET.1 >/dev/null 2>&1
on 2 swarmnet join --token "$(on 1 swarmnet join-token -q worker)" $LAB_NET.1:2377
create_service on 1 swarmnet
before=$(containers)

step "a host that does not come back stops the upgrade"
on 2 sh -c 'mkdir -p /run/systemd/system/swarmnet.service.d && cat >/run/systemd/system/swarmnet.service.d/fault.conf' \
  <<<$'[Service]\nExecStartPre=/usr/bin/cmp /usr/local/bin/swarmnet /root/release/swarmnet'
on 2 systemctl daemon-reload
output=$(refused "has stopped before these hosts: ${hosts[0]}" machine upgrade "${hosts[@]}")
echo "$output"
on 2 sh -c "$(sed -n 's/.*To go back, run on the host: //p' <<<"$output")"
for i in 1 2; do runs $i "$old" || fail "host$i does not run $released"; done
on 2 sh -c 'rm -r /run/systemd/system/swarmnet.service.d && systemctl daemon-reload'
eventually machine upgrade --dry-run "${hosts[@]}"

step "upgrade under load"
for i in 1 2; do eventually get $i; done
send_requests >"$LAB/requests" &
load=$!
machine upgrade "${hosts[@]}"
sleep 20 # the nodes replace their helpers
touch "$LAB/stop"
wait $load
sort "$LAB/requests" | uniq -c
! grep -qv '^200 ' "$LAB/requests" || fail "requests failed"
[[ $(sort -u "$LAB/requests" | wc -l) == 2 && $(containers) == "$before" ]] || fail "a task was restarted"
for i in 1 2; do runs $i "$new" || fail "host$i does not run the new binary"; done
on 1 sh -c "! grep -q 'released unit' /lib/systemd/system/swarmnet.service" || fail "the package's unit was not updated"
refused "newer than the binary's" swarmnet machine upgrade --sudo-password-file - --binary "$old" "${hosts[@]}" <<<"$password"
step passed
