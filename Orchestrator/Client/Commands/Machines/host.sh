#!/bin/sh
# The remote side of "swarmnet machine": read from standard input by a root shell, which then calls these functions in
# subshells with "set -e". Secrets are passed only to shell builtins, so that no process has them as arguments.
export PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin LC_ALL=C
unset SWARMNET_HOST SWARMNET_CONTEXT SWARMNET_NAMESPACE SWARMNET_TOKEN SWARMNET_TOKEN_FILE SWARMNET_CA_CERT
umask 022
cd / || exit 1

has() { command -v "$1" >/dev/null 2>&1; }
property() { systemctl show --value -p "$1" swarmnet.service 2>/dev/null || true; }
digest() { sha256sum 2>/dev/null <"$1" | cut -d ' ' -f 1; }
# The limit covers a leave, which waits for the gateway's requests.
client() { timeout 230 "$binary" --host "unix://$socket" "$@"; }

socket=${socket:-/run/swarmnet/swarmnet.sock}
binary=$(property ExecStart | sed -n '1s/^{ path=\([^ ]*\) .*/\1/p')
binary=${binary:-/usr/local/bin/swarmnet}
staged=${binary%/*}/.swarmnet.new # on the same file system, so that a rename installs it
unit=$(property FragmentPath)
unit=${unit:-/etc/systemd/system/swarmnet.service}
access=/etc/systemd/system/swarmnet.service.d/50-machine-access.conf # only earlier releases wrote it
reboot_record=/var/lib/swarmnet/reboot

# Runs in the session's own shell, which holds the lock until it ends.
lock() {
    exec 9>>/run/swarmnet-machine.lock
    flock -w 2 9 || return
    trap 'rm -f "$staged"' EXIT
    trap 'exit 1' HUP PIPE TERM
}

free_kib() { df -Pk "$1" | awk 'NR == 2 { print $4 }'; }

dpkg_state() {
    if grep -q ":$(stat -c %i /var/lib/dpkg/lock-frontend) " /proc/locks; then
        echo locked
    elif [ -n "$(ls -A /var/lib/dpkg/updates)" ]; then
        echo interrupted
    fi
}

addresses() {
    if has ip; then
        ip -o address show up scope global | awk '{ sub("/.*", "", $4); print "address=" $4 " " $2 }'
    else
        for address in $(hostname -I); do echo "address=$address"; done
    fi
}

# The file alone proves nothing: it stays when Docker is uninstalled.
listens() { # listens SOCKET
    path=$(readlink -f "$1")
    [ -S "$path" ] && grep -q " 00010000 .* \(/var\)\?$path\$" /proc/net/unix
}

# In the file, the unit's environment or its command line. Deleting the zero bytes turns UTF-16 into ASCII.
settings() {
    { cat "${configuration:-/etc/swarmnet/swarmnet.json}"; property Environment; property ExecStart; } |
        tr -d '\000' | tr '[:upper:]_' '[:lower:]-' | grep -aoE '(advertise|listen)-addr' | sed 's/^/has=/'
}

facts() {
    set +e
    exec 2>/dev/null
    echo "hostname=$(uname -n)"
    echo "os=$(uname -s)"
    echo "kernel=$(uname -r)"
    echo "architecture=$(uname -m)"
    echo "distribution=$(sed -n 's/^PRETTY_NAME=//p' /etc/os-release | tr -d '"')"
    echo "libc=$(getconf GNU_LIBC_VERSION)"
    for program in apt-get dockerd nft ip conntrack wg apparmor_parser update-ca-certificates restic ufw firewall-cmd; do
        has $program && echo "has=$program"
    done
    [ -d /run/systemd/system ] && echo has=systemd
    listens /var/run/docker.sock && echo has=docker-socket
    systemctl -q is-active docker.service && systemctl -q is-enabled docker.service && echo has=docker-service
    grep -qx Y /sys/module/apparmor/parameters/enabled && echo has=apparmor
    grep -q '^ *[0-9]*: [0-9A-F]*:0949 [0-9A-F:]* 0A ' /proc/net/tcp /proc/net/tcp6 && echo has=cluster-port # 2377
    [ -e /var/lib/swarmnet/node.json ] && echo has=membership
    [ -e $access ] && echo "access=$(sed -n 's/^ExecStartPost=[^ ]* \([0-9]*\) .*/\1/p' $access)"
    echo "dpkg=$(dpkg_state)"
    echo "restic=$(restic version | cut -d ' ' -f 2)"
    echo "restic-package=$(has apt-cache && apt-cache policy restic | sed -n 's/^ *Candidate: //p')"
    echo "free-binary=$(free_kib "${binary%/*}")"
    echo "free-data=$(free_kib /var/lib)"
    addresses
    settings
    echo "binary=$binary"
    echo "binary-digest=$(digest "$binary")"
    echo "running-digest=$(digest "/proc/$(property MainPID)/exe")"
    echo "unit=$unit"
    echo "unit-state=$(property LoadState)"
    echo "unit-text=$(base64 -w 0 <"$unit")"
    systemctl -q is-enabled swarmnet.service && echo has=enabled
    [ "$(systemctl is-system-running)" = stopping ] && echo has=stopping
    echo "boot=$(cat /proc/sys/kernel/random/boot_id)"
    echo "reboot=$(cat $reboot_record)"
    echo "time=$(date +%s)"
}

invocation() { [ "$(property ActiveState)" != active ] || property InvocationID; }

receive() { # receive BYTES DIGEST: from standard input
    head -c "$1" >"$staged"
    [ "$(digest "$staged")" = "$2" ] || { echo "the checksum of the copy is wrong"; exit 1; }
    chmod 755 "$staged"
    sync "$staged"
}

version_of() { "$1" --host unix:///dev/null version 2>&1 || true; } # no daemon is needed
staged_version() { version_of "$staged"; }
installed_version() { version_of "$binary"; }

# Output goes to a file, so that a lost connection cannot interrupt dpkg.
install_packages() {
    export DEBIAN_FRONTEND=noninteractive NEEDRESTART_SUSPEND=1
    log=$(mktemp)
    trap 'rm -f "$log"' EXIT
    # "update" does not wait for its lock. Its other failures may concern only a repository that is not needed.
    for _ in $(seq 60); do
        apt-get -q update >"$log" 2>&1 && break
        grep -q 'Could not get lock' "$log" || break
        sleep 5
    done
    case " $* " in
        *' docker.io '*) # Debian 13 has the client in a package of its own
            ! apt-cache show docker-cli 2>/dev/null | grep -q '^Source: docker.io' || set -- "$@" docker-cli ;;
    esac
    apt-get -q -y -o DPkg::Lock::Timeout=300 -o Dpkg::Options::=--force-confold --no-remove --no-install-recommends \
        install "$@" >>"$log" 2>&1 || { tail -n 12 "$log"; exit 1; }
}

start_docker() {
    systemctl -q enable --now docker.service || { journalctl -q -u docker -n 10 -o cat --no-pager; exit 1; }
}

write_file() { # write_file PATH TEXT
    printf %s "$2" >"$1.new"
    sync "$1.new"
    mv -f "$1.new" "$1"
}

write_unit() {
    write_file "$unit" "$1"
    systemctl daemon-reload
}

describe() { # describe FILE COMMAND...
    target=/usr/local/share/$1
    shift
    mkdir -p "${target%/*}" && text=$("$binary" "$@") && printf '%s\n' "$text" >"$target"
}

# A rename, because the daemon and the supervisors of tasks keep running the old file.
replace_binary() {
    [ ! -e "$binary" ] || ln -f "$binary" "$binary.previous"
    mv -f "$staged" "$binary"
    sync "${binary%/*}"
    [ "$binary" = /usr/local/bin/swarmnet ] || return 0
    # The same optional files as install.sh writes and removes.
    describe man/man1/swarmnet.1 manual || true
    describe bash-completion/completions/swarmnet completion bash || true
    describe zsh/site-functions/_swarmnet completion zsh || true
    describe fish/vendor_completions.d/swarmnet.fish completion fish || true
}

enable_service() { systemctl -q enable swarmnet.service; }

restart_service() {
    timeout 180 systemctl restart swarmnet.service || { journalctl -q -u swarmnet -n 10 -o cat --no-pager; exit 1; }
}

disable_service() {
    systemctl -q disable --now swarmnet.service
    rm -f $access
    rmdir "${access%/*}" 2>/dev/null || true
    systemctl daemon-reload
}

record_reboot() { # record_reboot LINE
    umask 077
    mkdir -p "${reboot_record%/*}"
    write_file $reboot_record "$1"
    sync "${reboot_record%/*}"
}

forget_reboot() { rm -f $reboot_record; }

# Output goes to a file, so that a lost connection cannot interrupt the command. This subshell holds the host's lock
# until the command ends; a daemon that the command starts must not inherit it.
run_logged() { # run_logged FILE COMMAND
    (umask 077 && : >"$1")
    DEBIAN_FRONTEND=noninteractive sh -c -- "$2" >>"$1" 2>&1 9>&- && return
    status=$?
    tail -n 11 "$1" | sed 's/^/> /'
    printf '\nthe command exited with code %s\n' $status
    exit 1
}

reboot_host() { systemctl reboot; }

request() { # request TEXT: one HTTP exchange with the daemon
    # dial-stdio ends with its input, so the input is a pipe that stays open.
    folder=$(mktemp -d -p "${temporary:-/run}")
    mkfifo "$folder/input"
    # shellcheck disable=SC2094 # the two ends of a pipe
    exec 3<>"$folder/input" 4>"$folder/input"
    rm -r "$folder"
    { exec 3<&-; printf %s "$1" >&4; } &
    client system dial-stdio <&3
}
