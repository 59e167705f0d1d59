#!/bin/bash
# Like the public images, this silently creates a new database on an empty volume. From version 18 on, it refuses if
# the volume has an older database, or is mounted at the older path.
set -eu
[[ $1 == postgres ]] || exec "$@"
mkdir -p "$PGDATA"
chmod 700 "$PGDATA"
if ((EUID == 0)); then
  chown postgres: "$PGDATA"
  exec setpriv --reuid postgres --regid postgres --init-groups "$0" "$@"
fi
[[ ! -s $PGDATA/PG_VERSION ]] || exec "$@"

if [[ $PGDATA == /var/lib/postgresql/$PG_MAJOR/docker ]]; then
  if find /var/lib/postgresql -name PG_VERSION | grep -q . ||
    { ((PG_MAJOR >= 18)) && mountpoint -q /var/lib/postgresql/data; }; then
    echo "version $PG_MAJOR needs an empty volume at /var/lib/postgresql" >&2
    exit 1
  fi
fi
initdb --auth trust --pwfile "$POSTGRES_PASSWORD_FILE" -c 'listen_addresses=*' -c "unix_socket_directories=$PGHOST"
echo 'host all all all scram-sha-256' >>"$PGDATA/pg_hba.conf"
pg_ctl start -o "$(printf '%q ' "${@:2}" -c listen_addresses=)"
[[ ${POSTGRES_DB:-postgres} == postgres ]] || createdb "$POSTGRES_DB"
pg_ctl stop
exec "$@"
