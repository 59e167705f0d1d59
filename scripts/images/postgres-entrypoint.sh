#!/bin/sh
# Like the public image, this silently creates a new database on an empty volume.
set -eu
[ "$1" = postgres ] || exec "$@"
if [ "$(id -u)" = 0 ]; then
  chown postgres: "$PGDATA"
  exec su -p postgres -- "$0" "$@"
fi
if [ ! -s "$PGDATA/PG_VERSION" ]; then
  initdb --encoding UTF8 --auth-local trust --auth-host trust --pwfile "$POSTGRES_PASSWORD_FILE" -c 'listen_addresses=*'
  echo 'host all all all scram-sha-256' >>"$PGDATA/pg_hba.conf"
  pg_ctl start -o '-c listen_addresses='
  for script in /docker-entrypoint-initdb.d/*.sql; do
    [ ! -e "$script" ] || psql -v ON_ERROR_STOP=1 -f "$script"
  done
  pg_ctl stop
fi
exec "$@"
