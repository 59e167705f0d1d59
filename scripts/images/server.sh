#!/usr/bin/env bash
# Adds an entrypoint from servers/ to an image with a database's programs. Like the official image, the result
# initializes an empty volume from its variables and /docker-entrypoint-initdb.d. Called by scripts/lab-cache.
#
#   server.sh NAME BASE ARCHIVE     ARCHIVE gets the image lab/NAME:server; both archives are for `docker load`
set -euo pipefail
name=$1 base=$2 archive=$3
case $name in
  postgres) image=postgres program=postgres port=5432 data=/var/lib/postgresql/data ;;
  mariadb) image=mariadb program=mariadbd port=3306 data=/var/lib/mysql ;;
  mysql) image=mysql program=mysqld port=3306 data=/var/lib/mysql ;;
  mongodb) image=mongo program=mongod port=27017 data=/data/db ;;
esac
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

tar -C "$work" -xf "$base" layer.tar
install -D "$(dirname "$0")/servers/$name.sh" "$work/files/usr/local/bin/docker-entrypoint.sh"
mkdir "$work/files/docker-entrypoint-initdb.d"
tar -C "$work/files" -cf "$work/entrypoint.tar" .

digest() { sha256sum "$work/$1" | cut -d' ' -f1; }
cat >"$work/config.json" <<JSON
{"architecture":"$(dpkg --print-architecture)","os":"linux",
 "rootfs":{"type":"layers","diff_ids":["sha256:$(digest layer.tar)","sha256:$(digest entrypoint.tar)"]},
 "history":[{"created":"2000-01-01T00:00:00Z"},{"created":"2000-01-01T00:00:00Z"}],
 "config":{"Entrypoint":["docker-entrypoint.sh"],"Cmd":["$program"],"Volumes":{"$data":{}},
  "ExposedPorts":{"$port/tcp":{}},"StopSignal":"$([[ $name == postgres ]] && echo SIGINT || echo SIGTERM)",
  "Env":["PATH=/usr/lib/postgresql/17/bin:/usr/local/bin:/usr/sbin:/usr/bin:/bin","LANG=C.UTF-8"]}}
JSON
printf '[{"Config":"config.json","RepoTags":["lab/%s:server"],"Layers":["layer.tar","entrypoint.tar"]}]' "$image" \
  >"$work/manifest.json"
tar -C "$work" -cf "$archive" manifest.json config.json layer.tar entrypoint.tar
