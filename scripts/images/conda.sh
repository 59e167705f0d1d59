#!/usr/bin/env bash
# Builds a stand-in for a public image from conda-forge's packages, busybox and this machine's C library. It follows
# the public image's conventions as far as the Compose files of the tests use them. Called by scripts/lab-cache.
#
#   conda.sh NAME ARCHIVE     NAME is mongodb, mysql, minio, rabbitmq, gitea or django; ARCHIVE is for
#                             `docker load`
set -euo pipefail
name=$1 archive=$2
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
files=$work/files

add_base() {
  local applet libc
  mkdir -p "$files"/{bin,etc,root,tmp,usr/bin}
  chmod 1777 "$files/tmp"
  cp "$(command -v busybox)" "$files/bin"
  for applet in $(busybox --list); do [[ $applet == busybox ]] || ln -s busybox "$files/bin/$applet"; done
  ln -s /bin/busybox "$files/usr/bin/env"
  libc=$(ldd /bin/bash | grep -oP '=> \K/\S+(?=/libc\.so)')
  cp -L --parents "$libc"/lib{c,m,dl,pthread,resolv,rt,util}.so.? "$(ldd /bin/bash | grep -oP '^\s*\K/\S*/ld-\S+')" \
    "$files"
  printf '%s\n' root:x:0:0::/root:/bin/sh git:x:1000:1000::/var/lib/gitea/git:/bin/sh >"$files/etc/passwd"
  printf '%s\n' root:x:0: git:x:1000: >"$files/etc/group"
  echo 'hosts: files dns' >"$files/etc/nsswitch.conf"
}

add_packages() {
  local root=$files/usr/local
  micromamba create -qy -p "$root" --relocate-prefix /usr/local --override-channels -c conda-forge "$@"
  # Each lab host loads a copy, so large files that no test uses are left out.
  rm -rf "${root:?}"/{conda-meta,include,man,share/{doc,info,locale,man},lib/{perl5,*.a}}
  rm -f "$root"/bin/{mongos,mongo{stat,top,files,import},bsondump}
}

add_mongo_shell() { # conda-forge has no mongosh. Its predecessor needs older libraries than the server.
  local library target=$files/opt/shell
  micromamba create -qy -p "$work/shell" --override-channels -c conda-forge mongodb=5.0.3
  install -D "$work/shell/bin/mongo" "$target/bin/mongo"
  for library in $(ldd "$work/shell/bin/mongo" | grep -oP "=> \K$work/\S+"); do
    install -D "$library" "$target/lib/${library##*/}"
  done
  ln -s /opt/shell/bin/mongo "$files/usr/local/bin"
}

write_archive() { # write_archive IMAGE CONFIG: CONFIG is the image's "config" object
  local sum
  tar -C "$files" -cf "$work/layer.tar" .
  sum=$(sha256sum "$work/layer.tar" | cut -d' ' -f1)
  printf '{"architecture":"%s","os":"linux","rootfs":{"type":"layers","diff_ids":["sha256:%s"]},%s,"config":%s}' \
    "$(dpkg --print-architecture)" "$sum" '"history":[{"created":"2000-01-01T00:00:00Z"}]' "$2" >"$work/config.json"
  printf '[{"Config":"config.json","RepoTags":["%s"],"Layers":["layer.tar"]}]' "$1" >"$work/manifest.json"
  tar -C "$work" -cf "$archive" manifest.json config.json layer.tar
}

add_base
case $name in
  mongodb) # health checks use PyMongo
    add_packages mongodb=8.0.23 mongo-tools=100.13.0 python=3.13 pymongo=4.17.0
    add_mongo_shell
    write_archive lab/mongodb:8 '{"Cmd":["mongod","--bind_ip_all"],"Volumes":{"/data/db":{}},
      "ExposedPorts":{"27017/tcp":{}}}' ;;
  mysql) # the official image has bash as its sh, and GNU sed
    add_packages mysql-server=8.4.2 mysql-client=8.4.2 bash=5.2.37 sed=4.9
    ln -sf /usr/local/bin/bash "$files/bin/sh"
    write_archive lab/mysql:8 '{"Cmd":["mysqld"]}' ;;
  minio)
    add_packages minio-server=2025.01.20.14.49.07 minio-client=2025.08.13.08.35.41
    write_archive lab/minio:2025 '{"Entrypoint":["minio"],"Env":["MINIO_UPDATE=off"],"ExposedPorts":{"9000/tcp":{}}}' ;;
  rabbitmq)
    add_packages rabbitmq-server=4.2.5 erlang=27.3.4
    write_archive lab/rabbitmq:4 '{"Cmd":["rabbitmq-server"],"Volumes":{"/var/lib/rabbitmq":{}},
      "Env":["HOME=/var/lib/rabbitmq","RABBITMQ_MNESIA_BASE=/var/lib/rabbitmq/mnesia","RABBITMQ_LOGS=-",
        "ELIXIR_ERL_OPTIONS=+fnu","PATH=/usr/local/lib/rabbitmq/sbin:/usr/local/bin:/bin"],
      "ExposedPorts":{"5672/tcp":{}}}' ;;
  gitea)
    add_packages gitea=1.25.5 git=2.56.0 bash=5.2.37
    install -d -o 1000 -g 1000 "$files"/{var/lib/gitea,etc/gitea}
    install "$(dirname "$0")/gitea-start.sh" "$files/usr/local/bin/docker-entrypoint.sh"
    write_archive lab/gitea:1-rootless '{"Cmd":["docker-entrypoint.sh"],"User":"1000:1000",
      "Env":["GITEA_WORK_DIR=/var/lib/gitea"],"Volumes":{"/var/lib/gitea":{},"/etc/gitea":{}},
      "ExposedPorts":{"3000/tcp":{}}}' ;;
  django)
    add_packages python=3.13 django=6.0.3 celery=5.6.3 redis-py=7.4.0 psycopg2=2.9.11 gunicorn=25.3.0
    write_archive lab/django:6 '{"Cmd":["python"]}' ;;
  *) echo "conda.sh: unknown image '$name'" >&2; exit 2 ;;
esac
