#!/bin/sh
# Installs swarmnet on this host as a systemd service, or removes it again. Running it twice does no harm; running it with a newer
# binary is the upgrade. Tasks go on while the daemon is replaced.
set -eu
umask 022 # everybody may run the program and read its manual, whatever root's own files are like

bin_dir=${SWARMNET_BIN_DIR:-/usr/local/bin}
unit_dir=${SWARMNET_UNIT_DIR:-/etc/systemd/system}
share_dir=${SWARMNET_SHARE_DIR:-/usr/local/share}
unit_name=swarmnet.service

usage() {
    cat <<TEXT
usage: install.sh [--no-start] [BINARY]   Install or upgrade swarmnet. BINARY is a published "swarmnet" executable.
                                          Default: the binary next to this script, or else a build from source.
       install.sh --uninstall [--purge]   Remove the service and the binary. --purge also deletes this node's data.
TEXT
}

fail() {
    echo "install.sh: $1" >&2
    exit 1
}

here=$(CDPATH='' cd -- "$(dirname -- "$0")" && pwd)

has_systemd() {
    [ -d /run/systemd/system ]
}

reload() {
    if has_systemd; then
        systemctl daemon-reload
    fi
}

require_root() {
    [ "$(id -u)" -eq 0 ] || fail "must run as root (try: sudo $0 $*)"
}

# Renamed into place: the running daemon and the supervisors of running tasks keep the old file until they end.
# Writing into it instead would fail ("text file busy") or break them.
place() {
    source_file=$1
    target_file=$2
    mode=$3
    draft=$(mktemp "$target_file.XXXXXX") || fail "cannot write to $(dirname "$target_file")"
    if cp "$source_file" "$draft" && chmod "$mode" "$draft" && mv -f "$draft" "$target_file"; then
        return 0
    fi
    rm -f "$draft"
    fail "cannot write $target_file"
}

# The one of an unpacked archive; in a clone it is built.
find_binary() {
    if [ -f "$here/swarmnet" ]; then
        binary_path=$here/swarmnet
        return 0
    fi
    [ -x "$here/publish.sh" ] || { usage >&2; fail "no binary found: specify BINARY"; }
    command -v dotnet >/dev/null 2>&1 || fail "building requires the .NET 10 SDK, but dotnet was not found: install the SDK
(https://dotnet.microsoft.com/download), or specify a binary that was built elsewhere"
    # The build cache stays in the clone, so that it is removed with it.
    status=0
    XDG_CACHE_HOME=$here/../artifacts/cache "$here/publish.sh" || status=$?
    # After sudo, root's output would block the next build of the clone's owner.
    chown -R --from=0 --reference="$here" "$here/../artifacts" "$here/../Orchestrator" 2>/dev/null || true
    [ $status = 0 ] || fail "the build failed"
    binary_path=$here/../artifacts/swarmnet/swarmnet
}

manual=man/man1/swarmnet.1
completions='bash:bash-completion/completions/swarmnet zsh:zsh/site-functions/_swarmnet fish:fish/vendor_completions.d/swarmnet.fish'

# The manual page and the completions come out of the program itself. An older one has no manual, and a host may keep
# /usr/local/share from being written: the daemon is installed all the same.
describe() {
    keep_output "$manual" manual
    for completion in $completions; do
        keep_output "${completion#*:}" completion "${completion%%:*}"
    done
}

keep_output() { # keep_output FILE COMMAND...: what the command prints
    target=$share_dir/$1
    shift
    if text=$("$bin_dir/swarmnet" "$@" 2>/dev/null) && mkdir -p "$(dirname "$target")" 2>/dev/null; then
        printf '%s\n' "$text" 2>/dev/null >"$target" && return 0
    fi
    echo "install.sh: warning: could not install $target" >&2
}

install_all() {
    binary=$1
    unit=$here/systemd/$unit_name
    [ -f "$binary" ] || fail "$binary does not exist; build it with scripts/publish.sh"
    [ -r "$unit" ] || fail "cannot read the unit file $unit"
    chmod +x "$binary" 2>/dev/null || true
    # Not --version: that asks the daemon too, which a new host does not have.
    "$binary" --help >/dev/null 2>&1 || fail "$binary does not run on this host: it may be built for another architecture or a newer C library. For older hosts, use scripts/publish.sh --managed"

    mkdir -p "$bin_dir" "$unit_dir"
    place "$binary" "$bin_dir/swarmnet" 0755
    place "$unit" "$unit_dir/$unit_name" 0644
    describe
    echo "installed $bin_dir/swarmnet and $unit_dir/$unit_name"
    reload
    if ! has_systemd; then
        echo "systemd is not running on this host; start the daemon manually: $bin_dir/swarmnet daemon"
        return 0
    fi
    systemctl enable --quiet "$unit_name"
    if [ "$start" = no ]; then
        return 0
    fi
    systemctl restart "$unit_name" || fail "the service did not start; see: journalctl -u $unit_name -n 50"
    echo "swarmnet is running; see: systemctl status swarmnet"
    state=$(timeout 10 "$bin_dir/swarmnet" --host unix:///run/swarmnet/swarmnet.sock info --format '{{.Swarm.LocalNodeState}}' 2>/dev/null) || state=
    if [ "$state" = locked ]; then
        echo "this manager is locked; unlock it before you upgrade the next one: swarmnet unlock"
    fi
}

uninstall_all() {
    if has_systemd && [ -f "$unit_dir/$unit_name" ]; then
        systemctl disable --quiet --now "$unit_name" || fail "the service could not be stopped; see: systemctl status $unit_name"
    fi
    rm -f "$unit_dir/$unit_name" "$bin_dir/swarmnet" "$share_dir/$manual"
    rm -f "$bin_dir/swarmnet.previous" "$unit_dir/$unit_name.d/50-machine-access.conf" # of "swarmnet machine"
    for completion in $completions; do
        rm -f "$share_dir/${completion#*:}"
    done
    reload
    echo "removed $bin_dir/swarmnet and $unit_dir/$unit_name"
    if [ "$purge" = yes ]; then
        rm -rf /var/lib/swarmnet /run/swarmnet
        echo "removed /var/lib/swarmnet"
    else
        echo "kept /var/lib/swarmnet and running tasks; --purge removes the data"
    fi
}

action=install
start=yes
purge=no
binary_path=
while [ $# -gt 0 ]; do
    case $1 in
        --uninstall) action=uninstall ;;
        --purge) purge=yes ;;
        --no-start) start=no ;;
        -h | --help)
            usage
            exit 0
            ;;
        -*) usage >&2; fail "unknown option $1" ;;
        *)
            [ -z "$binary_path" ] || fail "only one binary can be specified; unexpected argument: $1"
            binary_path=$1
            ;;
    esac
    shift
done

if [ "$action" = uninstall ]; then
    [ -z "$binary_path" ] || fail "--uninstall does not accept a binary"
    require_root --uninstall
    uninstall_all
else
    [ "$purge" = no ] || fail "--purge requires --uninstall"
    require_root "$binary_path"
    [ -n "$binary_path" ] || find_binary
    install_all "$binary_path"
fi
