#!/bin/sh
# Inserts a row twice a second, and records its id once the database has acknowledged the commit.
PGPASSWORD=$(cat /run/secrets/password)
export PGPASSWORD
while sleep 0.5; do
  id=$(cat /proc/sys/kernel/random/uuid)
  timeout 5 psql -q -h db -U postgres -c "INSERT INTO writes VALUES ('$id')" && echo "$id" >>/ledger/acknowledged
done
