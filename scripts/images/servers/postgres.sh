#!/bin/sh
# Creates a database on an empty volume, and runs the init scripts on a temporary server that has only its socket.
set -eu
[ "$1" = postgres ] || exec "$@"
export PGDATA=/var/lib/postgresql/data
if [ "$(id -u)" = 0 ]; then
  install -d -o postgres -g postgres -m 700 "$PGDATA" /run/postgresql
  exec setpriv --reuid postgres --regid postgres --clear-groups "$0" "$@"
fi
if [ ! -s "$PGDATA/PG_VERSION" ]; then
  shift
  initdb --no-sync --auth-local trust --auth-host trust --pwfile "$POSTGRES_PASSWORD_FILE" -c 'listen_addresses=*'
  echo 'host all all all scram-sha-256' >>"$PGDATA/pg_hba.conf"
  pg_ctl start -t 300 -o "$* -c listen_addresses="
  for script in /docker-entrypoint-initdb.d/*.sql; do
    [ ! -e "$script" ] || PGHOST='' PGHOSTADDR='' psql -v ON_ERROR_STOP=1 -f "$script"
  done
  pg_ctl stop -t 300
  set -- postgres "$@"
fi
exec "$@"
