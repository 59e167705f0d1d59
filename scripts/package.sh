#!/usr/bin/env bash
# Makes what people install: a Debian package and an archive for other systems, with the service's unit, a manual page,
# completions for bash, zsh and fish, the licence and a list of what is inside (SPDX), and the checksums of all.
#
#   scripts/package.sh                for this machine's processor, into artifacts/packages
#   scripts/package.sh amd64 arm64    for these
#   scripts/package.sh --published    of programs that publish.sh has made before, for this machine's processor, or as above
#
# Takes the .NET SDK, python3 and dpkg-deb.
set -euo pipefail
cd "$(dirname "$0")/.."

for tool in python3 dpkg-deb; do
  command -v $tool >/dev/null || { echo "package.sh: $tool is missing; on Debian: apt-get install python3 dpkg" >&2; exit 1; }
done
published=
[ "${1:-}" != --published ] || { published=1; shift; }
own=$(uname -m | sed 's/x86_64/amd64/; s/aarch64/arm64/')
for arch in "$@"; do
  case $arch in
    amd64 | arm64) ;;
    *) echo "package.sh: unknown architecture '$arch'; there are amd64 and arm64" >&2; exit 2 ;;
  esac
done
[ $# -gt 0 ] || set -- "$own"

packages=$PWD/artifacts/packages
version=$(sed -n 's:.*<Version>\(.*\)</Version>.*:\1:p' Directory.Build.props)
# Same sources, same package: nothing in it tells when it was made.
SOURCE_DATE_EPOCH=$(git log -1 --format=%ct 2>/dev/null || date +%s)
export SOURCE_DATE_EPOCH
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
rm -rf "$packages"; mkdir -p "$packages"

[ -n "$published" ] || scripts/publish.sh
program=$PWD/artifacts/swarmnet/swarmnet

# Everything but the program and the list of its contents is the same for each processor, and this machine's makes it.
common=$work/common
mkdir -p "$common"
"$program" manual >"$common/swarmnet.1"
for shell in bash zsh fish; do "$program" completion $shell >"$common/completion.$shell"; done

# into_place PROGRAM CONTENTS TARGET: as Debian has it, below TARGET.
into_place() {
  local program=$1 contents=$2 target=$3
  install -D -m 755 "$program" "$target/usr/bin/swarmnet"
  install -d "$target/lib/systemd/system"
  sed 's:/usr/local/bin/:/usr/bin/:' scripts/systemd/swarmnet.service >"$target/lib/systemd/system/swarmnet.service"
  install -D -m 644 "$common/completion.bash" "$target/usr/share/bash-completion/completions/swarmnet"
  install -D -m 644 "$common/completion.zsh" "$target/usr/share/zsh/vendor-completions/_swarmnet"
  install -D -m 644 "$common/completion.fish" "$target/usr/share/fish/vendor_completions.d/swarmnet.fish"
  install -D -m 644 LICENSE "$target/usr/share/doc/swarmnet/copyright"
  install -m 644 Orchestrator/Executable/WebUi/Assets/vendor/LICENSE.txt \
    "$target/usr/share/doc/swarmnet/copyright.web-ui"
  install -D -m 644 "$contents" "$target/usr/share/doc/swarmnet/swarmnet.spdx.json"
  install -d "$target/usr/share/man/man1"
  gzip -9n <"$common/swarmnet.1" >"$target/usr/share/man/man1/swarmnet.1.gz"
}

make_deb() { # make_deb ARCH PROGRAM CONTENTS
  local root=$work/deb-$1 script
  into_place "$2" "$3" "$root"
  install -d "$root/DEBIAN"
  sed "s/@VERSION@/$version/; s/@ARCH@/$1/; s/@SIZE@/$(du -sk "$root" | cut -f1)/" scripts/packaging/debian/control >"$root/DEBIAN/control"
  for script in preinst postinst prerm postrm; do install -m 755 scripts/packaging/debian/$script "$root/DEBIAN/$script"; done
  (cd "$root" && find usr lib -type f -print0 | sort -z | xargs -0 md5sum) >"$root/DEBIAN/md5sums"
  dpkg-deb --root-owner-group -Zxz --build "$root" "$packages/swarmnet_${version}_$1.deb" >/dev/null
}

make_archive() { # make_archive ARCH PROGRAM CONTENTS
  local name=swarmnet-$version-linux-$1
  local root=$work/$name
  install -D -m 755 "$2" "$root/swarmnet"
  install -m 755 scripts/install.sh "$root/install.sh"
  install -D -m 644 scripts/systemd/swarmnet.service "$root/systemd/swarmnet.service"
  install -m 644 LICENSE "$common/swarmnet.1" "$common"/completion.* "$root/"
  install -m 644 "$3" "$root/swarmnet.spdx.json"
  tar --sort=name --owner=0 --group=0 --numeric-owner --mtime="@$SOURCE_DATE_EPOCH" -C "$work" -c "$name" |
    gzip -9n >"$packages/$name.tar.gz"
}

for arch in "$@"; do
  [ -n "$published" ] || scripts/publish.sh --arch "$arch"
  program=$PWD/artifacts/swarmnet-$arch/swarmnet
  [ "$arch" != "$own" ] || program=$PWD/artifacts/swarmnet/swarmnet
  scripts/packaging/sbom.py "$version" "$arch" "$program" >"$work/$arch.spdx.json"
  make_deb "$arch" "$program" "$work/$arch.spdx.json"
  make_archive "$arch" "$program" "$work/$arch.spdx.json"
done
(cd "$packages" && sha256sum ./*.deb ./*.tar.gz | sed 's: \./: :' >SHA256SUMS)
ls -l "$packages"
