#!/usr/bin/env bash
# Builds what lab-boot needs; `lab-cache debian` keeps the result. Needs root.
#
#   debian-root.sh MIRROR TARGET
#
# TARGET/root is a minimal Debian 12 with systemd, sshd and sudo, and without Docker or any network tool.
# TARGET/repository has the packages for `swarmnet machine add` and the tutorial, and is the root's only apt source.
set -euo pipefail
mirror=$1 root=$2/root repository=$2/repository
"$(dirname "$0")/../testing/need-packages.sh" debootstrap dpkg-dev

mkdir -p "$repository/partial"
unshare --mount debootstrap --variant=minbase --include=systemd,systemd-sysv,dbus,openssh-server,sudo,tcsh \
  bookworm "$root" "$mirror"

apt=(apt-get -qq -o "Dir::Etc::sourcelist=$root/etc/apt/sources.list" -o Dir::Etc::sourceparts=-
  -o "Dir::State=$root/var/lib/apt" -o "Dir::State::status=$root/var/lib/dpkg/status"
  -o "Dir::Cache=$root/var/cache/apt" -o "Dir::Cache::archives=$repository")
"${apt[@]}" update --error-on=any
"${apt[@]}" install --download-only --no-install-recommends -y \
  docker.io nftables iproute2 conntrack wireguard-tools ca-certificates apparmor curl restic ufw
(cd "$repository" && dpkg-scanpackages . >Packages)

echo 'deb [trusted=yes] file:/srv/repository ./' >"$root/etc/apt/sources.list"
echo force-unsafe-io >"$root/etc/dpkg/dpkg.cfg.d/lab"
rm -rf "$root"/var/lib/apt/lists/* "$root"/var/cache/apt/{archives/*.deb,*.bin} "$root"/etc/ssh/ssh_host_*
: >"$root/etc/machine-id"
: >"$root/etc/resolv.conf"
# These would change the kernel, which the hosts share with this machine.
chroot "$root" systemctl mask systemd-{sysctl,modules-load,binfmt,pstore,random-seed}.service getty.target \
  console-getty.service proc-sys-fs-binfmt_misc.automount sys-kernel-{debug,tracing,config}.mount \
  sys-fs-fuse-connections.mount dev-hugepages.mount apparmor.service fstrim.timer apt-daily{,-upgrade}.timer
