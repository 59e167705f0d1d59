#!/bin/bash
# Shared by the other scripts, which source it.
# shellcheck disable=SC2034 # they use the variables
set -euo pipefail
shopt -s inherit_errexit

archive_timeout=30 # seconds until a partly filled WAL file is archived; a lost host loses no older commit
time_limit=(timeout --foreground 60) # pgBackRest would retry an unreachable server for many minutes
archiving=(-c archive_mode=on -c "archive_timeout=$archive_timeout"
  -c "archive_command=${time_limit[*]} pgbackrest archive-push %p"
  -c "unix_socket_directories=/var/run/postgresql,$PGBACKREST_PG1_SOCKET_PATH")

die() { echo "$*" >&2; exit 1; }

sql() { psql -XAtqw -h "$PGBACKREST_PG1_SOCKET_PATH" -d postgres -c "$1"; }

# `pgbackrest info` exits with 0 even if it cannot read the repository, which its status 99 reports.
archive_info() { # archive_info FILTER: for jq
  "${time_limit[@]}" pgbackrest info --output=json |
    jq -r ".[0] | if .status.code == 99 then error(.repo[0].status.message) end | $1" ||
    die "The archive cannot be read. Check the S3 server, its keys and the secret \"archive\"."
}

start_private_server() { # start_private_server OPTION ...: only the socket reaches it
  postgres "${archiving[@]}" -c listen_addresses= -c max_logical_replication_workers=0 "$@" >&2 </dev/null &
  server=$!
  until grep -qs '^ready' "$PGDATA/postmaster.pid"; do # pg_isready would log an error for each attempt
    kill -0 "$server" 2>/dev/null || die "PostgreSQL has failed: see its log above."
    sleep 1
  done
}

stop_private_server() { kill -INT "$server" && wait "$server"; }

recover() { # recover TIME|latest: into $PGDATA. The server then runs on a new timeline, and archives nothing.
  local target=()
  if [[ $1 != latest ]]; then
    [[ $1 =~ ^[0-9-]{10}\ [0-9:.]{8,}[+-][0-9:]+$ ]] ||
      die "Give \"latest\", or a time with its offset from UTC, such as \"2027-01-05 14:05:00+01\"."
    target=(--type=time "--target=$1" --target-action=promote)
  fi
  rm -rf "$PGDATA"
  (umask 077 && mkdir -p "$PGDATA")
  # Each timeline begins with a base backup, so the last backup before a time has the timeline that was in use then.
  pgbackrest restore --log-level-console=info --target-timeline=current "${target[@]}" >&2
  # PostgreSQL takes any exit code below 126 for the end of the archive. An S3 error must fail the recovery instead.
  # shellcheck disable=SC2016 # PostgreSQL's shell expands it
  start_private_server -c hot_standby=off -c archive_command= \
    -c 'restore_command=pgbackrest archive-get %f "%p" || exit $(($? == 1 ? 1 : 255))'
  sql "select 'The last restored commit is from ' || coalesce(pg_last_xact_replay_timestamp()::text, 'the backup')" >&2
}
