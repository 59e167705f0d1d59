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
usage: install.sh [--no-start] [SOURCE]   Install or upgrade swarmnet as a service.
       install.sh --client [SOURCE]       Install only the command, to manage other hosts.
       install.sh --uninstall [--purge]   Remove the service and the binary. --purge also deletes this node's data.

SOURCE is the URL or folder of a release, whose checksum is verified, or a published "swarmnet" executable.
Default: the release or binary next to this script, or else a build from source.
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
    [ "$(id -u)" -eq 0 ] || fail "must run as root (try: sudo sh $0 $given)"
}

# Renamed into place: the running daemon and the supervisors of running tasks keep the old file until they end.
# Writing into it instead would fail ("text file busy") or break them.
place() {
    source_file=$1
    target_file=$2
    mode=$3
    draft=$(mktemp "$target_file.XXXXXX") || fail "cannot write to $(dirname "$target_file")"
    { cp "$source_file" "$draft" && chmod "$mode" "$draft"; } || fail "cannot write $target_file"
    # The copy is tried, because /tmp may forbid execution. Not with --version, which needs a daemon.
    [ "$mode" != 0755 ] || "$draft" --help >/dev/null || fail "the binary does not run on this host: it may be built
for another architecture or a newer C library. For older hosts, use scripts/publish.sh --managed"
    mv -f "$draft" "$target_file" || fail "cannot write $target_file"
}

fetch() { # fetch FILE: from the release into the scratch folder
    case $release in
        https://* | http://*)
            if command -v curl >/dev/null; then
                # The shell opens the file, because curl from a snap has its own /tmp.
                curl -fsSL --proto-redir "=https,${release%%:*}" --connect-timeout 30 --speed-time 60 \
                    "$release/$1" >"$scratch/$1"
            elif command -v wget >/dev/null; then
                wget -nv -T 60 -t 2 -O "$scratch/$1" "$release/$1"
            else
                fail "a download needs curl or wget: install one, or name a folder with a copy of the release"
            fi
            ;;
        file://*%[0-9A-Fa-f][0-9A-Fa-f]*) curl -fsS "$release/$1" >"$scratch/$1" ;; # decodes the path
        *) cp "${release#file://}/$1" "$scratch/$1" ;;
    esac || fail "cannot get $1 from the release; nothing was changed"
}

unpack_release() { # unpack_release URL|FOLDER: sets binary_path and unit
    release=${1%/}
    case $(uname -sm) in
        'Linux x86_64') arch=amd64 ;;
        'Linux aarch64') arch=arm64 ;;
        *) fail "there is no binary for $(uname -sm); on macOS, install the release's .NET tool package" ;;
    esac
    case $release in
        http://*) echo "install.sh: warning: over http://, checksums detect damage but not tampering" >&2 ;;
    esac
    scratch=$(mktemp -d)
    fetch SHA256SUMS
    entry=$(grep -Ex "[0-9a-f]{64}  swarmnet-[0-9A-Za-z.-]+-linux-$arch\\.tar\\.gz" "$scratch/SHA256SUMS") ||
        fail "SHA256SUMS lists no archive for $arch; nothing was changed"
    [ "$(echo "$entry" | wc -l)" = 1 ] || fail "SHA256SUMS lists several archives for $arch; nothing was changed"
    archive=${entry##* }
    fetch "$archive"
    [ "$(cd "$scratch" && sha256sum "$archive")" = "$entry" ] ||
        fail "the checksum of $archive differs from the one in SHA256SUMS; nothing was changed"
    tar -xzf "$scratch/$archive" -C "$scratch" --strip-components 1 || fail "cannot unpack $archive"
    binary_path=$scratch/swarmnet
    unit=$scratch/systemd/$unit_name
}

# The default source: an unpacked archive, a release, or a build of the clone.
find_binary() {
    if [ -f "$here/swarmnet" ]; then
        binary_path=$here/swarmnet
        return 0
    fi
    if [ -f "$here/SHA256SUMS" ]; then
        binary_path=$here
        return 0
    fi
    [ -x "$here/publish.sh" ] || { usage >&2; fail "specify the URL or folder of a release"; }
    command -v dotnet >/dev/null 2>&1 || fail "building requires the .NET 11 SDK, but dotnet was not found: install the SDK
(https://dotnet.microsoft.com/download), or specify the URL or folder of a release"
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

install_binary() {
    [ -f "$binary_path" ] || fail "$binary_path does not exist; specify a release, or a binary from scripts/publish.sh"
    mkdir -p "$bin_dir"
    place "$binary_path" "$bin_dir/swarmnet" 0755
    describe
}

install_client() {
    if grep -qsF "ExecStart=$bin_dir/swarmnet " "$unit_dir/$unit_name"; then
        fail "this host runs $bin_dir/swarmnet as a service; omit --client to upgrade it"
    fi
    install_binary
    echo "installed $bin_dir/swarmnet"
    if ! found=$(command -v swarmnet); then
        echo "install.sh: warning: $bin_dir is not in PATH; add it to run swarmnet by name" >&2
    elif [ "$(readlink -f "$found")" != "$(readlink -f "$bin_dir/swarmnet")" ]; then
        echo "install.sh: warning: PATH selects $found instead; remove it, or put $bin_dir first" >&2
    fi
}

install_all() {
    [ -r "$unit" ] || fail "cannot read the unit file $unit; specify the URL or folder of a release"
    install_binary
    mkdir -p "$unit_dir"
    place "$unit" "$unit_dir/$unit_name" 0644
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
client=no
binary_path=
unit=$here/systemd/$unit_name
scratch=
draft=
trap 'rm -rf "$scratch" "$draft"' EXIT
trap 'exit 1' HUP INT TERM
given=$*
while [ $# -gt 0 ]; do
    case $1 in
        --uninstall) action=uninstall ;;
        --purge) purge=yes ;;
        --client) client=yes ;;
        --no-start) start=no ;;
        -h | --help)
            usage
            exit 0
            ;;
        -*) usage >&2; fail "unknown option $1" ;;
        *)
            [ -z "$binary_path" ] || fail "only one source can be specified; unexpected argument: $1"
            binary_path=$1
            ;;
    esac
    shift
done

if [ "$action" = uninstall ]; then
    [ -z "$binary_path" ] || fail "--uninstall does not accept a source"
    [ "$client" = no ] || fail "--uninstall removes the service too, so it does not accept --client"
    require_root
    uninstall_all
else
    [ "$purge" = no ] || fail "--purge requires --uninstall"
    { [ "$client" = yes ] && mkdir -p "$bin_dir" 2>/dev/null && [ -w "$bin_dir" ]; } || require_root
    [ -n "$binary_path" ] || find_binary
    case $binary_path in
        *://*) unpack_release "$binary_path" ;;
        *) [ ! -d "$binary_path" ] || unpack_release "$binary_path" ;;
    esac
    if [ "$client" = yes ]; then install_client; else install_all; fi
fi
