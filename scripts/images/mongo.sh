#!/usr/bin/env bash
# Builds the image lab/mongo:8 from conda-forge's programs. Its user root has the password "secret". Called by
# scripts/lab-cache.
#
#   mongo.sh ENVIRONMENT ARCHIVE     ENVIRONMENT has mongodb and mongo-tools; ARCHIVE is for `docker load`
set -euo pipefail
environment=$1 archive=$2
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
files=$work/files
mkdir -p "$files"/{bin,tmp,data/db,usr/lib}

cp "$(command -v busybox)" "$files/bin"
for applet in $(busybox --list); do [[ $applet == busybox ]] || ln -s busybox "$files/bin/$applet"; done
for program in "$environment"/bin/mongo{d,dump,restore,import,export}; do
  cp "$program" "$files/bin"
  for library in $(ldd "$program" | grep -oP '=> \K/\S+' || true); do cp -Lu "$library" "$files/usr/lib"; done
done
cp -L --parents "$(ldd "$environment/bin/mongod" | grep -oP '^\s*\K/\S*/ld-\S+')" "$files"

# The packages have no shell, so the command that creates the user is a prepared OP_MSG.
python3 - >"$files/create-user" <<'PYTHON'
import struct, sys
def text(name, value): return b"\x02" + name + b"\0" + struct.pack("<i", len(value) + 1) + value + b"\0"
def document(fields): return struct.pack("<i", len(fields) + 5) + fields + b"\0"
body = b"\0" * 5 + document(text(b"createUser", b"root") + text(b"pwd", b"secret")
    + b"\x04roles\0" + document(text(b"0", b"root")) + text(b"$db", b"admin"))
sys.stdout.buffer.write(struct.pack("<iiii", 16 + len(body), 1, 0, 2013) + body)
PYTHON
cat >"$files/bin/docker-entrypoint.sh" <<'SH'
#!/bin/sh
# Like the public image, this initializes an empty volume with a temporary server that listens only locally.
set -eu
if [ ! -e /data/db/WiredTiger ]; then
  mongod --bind_ip 127.0.0.1 &
  until nc 127.0.0.1 27017 </dev/null; do sleep 1; done
  { cat /create-user; sleep 3; } | nc 127.0.0.1 27017 >/dev/null
  kill $!
  wait
fi
exec mongod --auth --bind_ip_all
SH
chmod +x "$files/bin/docker-entrypoint.sh"

tar -C "$files" -cf "$work/layer.tar" .
sum=$(sha256sum "$work/layer.tar" | cut -d' ' -f1)
printf '{"architecture":"%s","os":"linux","rootfs":{"type":"layers","diff_ids":["sha256:%s"]},"config":%s}' \
  "$(dpkg --print-architecture)" "$sum" \
  '{"Cmd":["docker-entrypoint.sh"],"Env":["LD_LIBRARY_PATH=/usr/lib"],"ExposedPorts":{"27017/tcp":{}}}' >"$work/config.json"
echo '[{"Config":"config.json","RepoTags":["lab/mongo:8"],"Layers":["layer.tar"]}]' >"$work/manifest.json"
tar -C "$work" -cf "$archive" manifest.json config.json layer.tar
