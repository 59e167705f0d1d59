#!/usr/bin/env bash
# Builds stand-ins for the public images that the samples name, from unpacked Debian packages. Each image has busybox,
# the application and its libraries, and follows the public image's conventions as far as the samples use them.
# WordPress and MariaDB are for the operations test. Called by scripts/lab-cache.
#
#   build.sh ROOT RESULT     ROOT holds the packages' files; the directory RESULT gets the archives for `docker load`
set -euo pipefail
shopt -s inherit_errexit
root=$1 result=$2 here=$(dirname "$0")
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
files=$work/files
declare -A layers # by image name
mkdir "$work/archive" "$result"
ln -sfn usr/lib "$root/lib"
ln -sfn usr/lib64 "$root/lib64"

begin_image() { # begin_image USER UID
  local applet
  rm -rf "$files"
  mkdir -p "$files"/{bin,etc,root,run,tmp,usr/local/bin,var}
  chmod 1777 "$files/tmp"
  ln -s ../run "$files/var/run"
  cp "$root/usr/bin/busybox" "$files/bin"
  for applet in $("$files/bin/busybox" --list); do [[ $applet == busybox ]] || ln -s busybox "$files/bin/$applet"; done
  printf '%s\n' root:x:0:0::/root:/bin/sh "$1:x:$2:$2::/:/bin/sh" >"$files/etc/passwd"
  printf '%s\n' root:x:0: "$1:x:$2:" >"$files/etc/group"
  echo 'hosts: files dns' >"$files/etc/nsswitch.conf"
}

add() { (cd "$root" && cp -rL --parents "${@#/}" "$files"); }

add_programs() { # with the libraries that they load
  local program libraries library
  for program; do
    add "$program"
    ln -s "$program" "$files/usr/local/bin"
    libraries=$(chroot "$root" /usr/bin/ld.so --list "$program" | grep -oP '/\S+(?= \(| =>)')
    for library in $libraries; do add "$library"; done
  done
}

end_image() { # end_image NAME CONFIG: CONFIG is the image's "config" object
  local sum
  tar -C "$files" -cf "$work/layer" .
  sum=$(sha256sum "$work/layer" | cut -d' ' -f1)
  mv "$work/layer" "$work/archive/$sum.tar"
  printf '{"architecture":"%s","os":"linux","rootfs":{"type":"layers","diff_ids":["sha256:%s"]},"config":%s}' \
    "$(dpkg --print-architecture)" "$sum" "$2" >"$work/archive/$sum.json"
  layers[$1]=$sum
}

write_archive() { # write_archive FILE IMAGE ...
  local image sum manifest=() members=()
  for image in "${@:2}"; do
    sum=${layers[$image]}
    manifest+=("{\"Config\":\"$sum.json\",\"RepoTags\":[\"$image\"],\"Layers\":[\"$sum.tar\"]}")
    members+=("$sum.json" "$sum.tar")
  done
  (IFS=,; echo "[${manifest[*]}]") >"$work/archive/manifest.json"
  tar -C "$work/archive" -cf "$result/$1" manifest.json "${members[@]}"
}

begin_image postgres 999
add_programs /usr/lib/postgresql/17/bin/{postgres,initdb,pg_ctl,pg_isready,psql,pg_dump,pg_dumpall,pg_restore}
add /usr/lib/postgresql/17/lib/{plpgsql,dict_snowball}.so /usr/share/zoneinfo/UTC
rm -rf "$root/usr/share/postgresql/17/man"
add /usr/share/postgresql/17
install "$here/postgres-entrypoint.sh" "$files/usr/local/bin/docker-entrypoint.sh"
install /dev/null "$files/bin/locale" # initdb asks it for the installed locales: none
install -d -o 999 -g 999 -m 700 "$files"/{var/lib/postgresql/data,run/postgresql}
end_image postgres:17 '{"Entrypoint":["docker-entrypoint.sh"],"Cmd":["postgres"],"StopSignal":"SIGINT",
  "Env":["PGDATA=/var/lib/postgresql/data"],"Volumes":{"/var/lib/postgresql/data":{}},"ExposedPorts":{"5432/tcp":{}}}'

begin_image nobody 65534
add_programs /usr/bin/{etcd,etcdctl}
rm -r "${files:?}/bin" # the public image has no shell
end_image quay.io/coreos/etcd:v3.5.16 '{"Cmd":["/usr/local/bin/etcd"],"ExposedPorts":{"2379/tcp":{},"2380/tcp":{}}}'

begin_image nginx 101
add_programs /usr/sbin/nginx
mkdir -p "$files"/{etc/nginx/conf.d,var/lib/nginx,var/log/nginx}
cat >"$files/etc/nginx/nginx.conf" <<'CONF'
user nginx;
error_log stderr notice;
events {}
http {
    access_log /dev/stdout;
    include /etc/nginx/conf.d/*.conf;
}
CONF
echo 'server { listen 80; return 200 "Welcome to nginx!"; }' >"$files/etc/nginx/conf.d/default.conf"
end_image nginx:1.26 '{"Cmd":["nginx","-g","daemon off;"],"StopSignal":"SIGQUIT","ExposedPorts":{"80/tcp":{}}}'

begin_image mysql 999
add_programs /usr/sbin/mariadbd /usr/bin/mariadb{,-admin,-dump}
add /usr/share/mariadb/{english,charsets,mariadb_system_tables.sql,mariadb_system_tables_data.sql}
install "$here/mariadb-entrypoint.sh" "$files/usr/local/bin/docker-entrypoint.sh"
install -d -o 999 -g 999 "$files"/{var/lib/mysql,var/lib/mysql-redo,run/mysqld}
printf '[server]\ndatadir=/var/lib/mysql\n' >"$files/etc/my.cnf"
end_image lab/mariadb:11 '{"Entrypoint":["docker-entrypoint.sh"],"User":"mysql","Volumes":{"/var/lib/mysql":{}},
  "ExposedPorts":{"3306/tcp":{}}}'

begin_image www-data 33
add_programs /usr/bin/php8.4 /usr/lib/php/20240924/{opcache,mysqlnd,mysqli,ctype}.so
add /usr/share/zoneinfo/UTC
mkdir -p "$files"/{etc/php/8.4/cli,var/www/html}
printf '%s\n' zend_extension=opcache extension={mysqlnd,mysqli,ctype} display_errors=0 log_errors=1 \
  error_log=/dev/stderr opcache.optimization_level=0 >"$files/etc/php/8.4/cli/php.ini"
# No test uses a browser, whose files are most of the package.
tar -C "$root/usr/share/wordpress" -c --exclude={'*.js','*.css',images} . | tar -C "$files/var/www/html" -x
cp "$here/wp-config.php" "$files/var/www/html"
end_image lab/wordpress:6 '{"Cmd":["php8.4","-q","-S","0.0.0.0:80"],"WorkingDir":"/var/www/html","StopSignal":"SIGINT",
  "ExposedPorts":{"80/tcp":{}}}'

write_archive images.tar postgres:17 quay.io/coreos/etcd:v3.5.16 nginx:1.26
write_archive blog.tar lab/wordpress:6 lab/mariadb:11 quay.io/coreos/etcd:v3.5.16 nginx:1.26
