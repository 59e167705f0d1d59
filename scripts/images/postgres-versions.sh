#!/usr/bin/env bash
# Builds stand-ins for postgres:17 and postgres:18 that a Dockerfile can extend. They have the public images' paths,
# variables and volumes, which differ between these versions. Called by scripts/lab-cache.
#
#   postgres-versions.sh BASE ARCHIVE     BASE is from debian.sh and has PostgreSQL 17; ARCHIVE is for `docker load`
set -euo pipefail
shopt -s inherit_errexit
base=$1 archive=$2 here=$(dirname "$0")
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
tar -C "$work" -xf "$base" layer.tar
read -r uid gid < <(tar -xOf "$work/layer.tar" ./etc/passwd | awk -F: '$1 == "postgres" { print $3, $4 }')

digest() { echo "sha256:$(sha256sum "$work/$1" | cut -d' ' -f1)"; }

write_image() { # write_image VERSION PGDATA VOLUME: adds to the files in $work/VERSION, and prints the manifest's entry
  install -D "$here/postgres-debian-start.sh" "$work/$1/usr/local/bin/docker-entrypoint.sh"
  install -d -o "$uid" -g "$gid" "$work/$1"{/run/postgresql,/var/lib/postgresql,"$3"}
  tar -C "$work/$1" --numeric-owner -cf "$work/$1.tar" run usr var
  cat >"$work/$1.json" <<JSON
{"architecture":"$(dpkg --print-architecture)","os":"linux",
 "history":[{"created":"2000-01-01T00:00:00Z"},{"created":"2000-01-01T00:00:00Z"}],
 "rootfs":{"type":"layers","diff_ids":["$(digest layer.tar)","$(digest "$1.tar")"]},
 "config":{"Entrypoint":["docker-entrypoint.sh"],"Cmd":["postgres"],"StopSignal":"SIGINT","Volumes":{"$3":{}},
  "ExposedPorts":{"5432/tcp":{}},"Env":["PG_MAJOR=$1","PGDATA=$2","LANG=C.UTF-8","PGHOST=/var/run/postgresql",
   "PATH=/usr/local/bin:/usr/lib/postgresql/$1/bin:/usr/sbin:/usr/bin"]}}
JSON
  echo "{\"Config\":\"$1.json\",\"RepoTags\":[\"postgres:$1\"],\"Layers\":[\"layer.tar\",\"$1.tar\"]}"
}

prefix=/usr/lib/postgresql/18
micromamba create -qy -p "$work/18$prefix" --relocate-prefix $prefix --override-channels -c conda-forge postgresql=18.6
# Each lab host loads a copy, so large files that no test uses are left out.
rm -rf "$work/18$prefix"/{conda-meta,include,man,share/{doc,info,locale,man},lib/*.a}

old=$(write_image 17 /var/lib/postgresql/data /var/lib/postgresql/data)
new=$(write_image 18 /var/lib/postgresql/18/docker /var/lib/postgresql)
echo "[$old,$new]" >"$work/manifest.json"
tar -C "$work" -cf "$archive" manifest.json layer.tar {17,18}.{json,tar}
