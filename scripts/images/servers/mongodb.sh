#!/bin/sh
# Creates the root user on an empty volume. The temporary server listens only locally, and is in no replica set.
set -eu
[ "$1" = mongod ] || exec "$@"
if [ -n "${MONGO_INITDB_ROOT_USERNAME:-}" ]; then
  set -- "$@" --auth
  if [ ! -e /data/db/WiredTiger ]; then
    mongod --bind_ip 127.0.0.1 --wiredTigerCacheSizeGB 0.25 &
    until mongo --quiet --eval 1; do kill -0 $! && sleep 1 || exit 1; done
    mongo --quiet admin --eval "db.createUser({
      user: '$MONGO_INITDB_ROOT_USERNAME', pwd: '$(cat "$MONGO_INITDB_ROOT_PASSWORD_FILE")', roles: ['root'] })"
    kill $!
    wait
  fi
fi
exec "$@" --bind_ip_all
