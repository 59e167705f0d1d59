#!/bin/sh
# Creates a database on an empty volume, with root and the application's account.
set -eu
[ "$1" = mysqld ] || exec "$@"
set -- "$@" --user=root --datadir=/var/lib/mysql --skip-name-resolve --mysqlx=off
if [ ! -d /var/lib/mysql/mysql ]; then
  "$@" --initialize-insecure
  "$@" --skip-networking &
  sql() { mysql -uroot -hlocalhost --protocol=socket; }
  until sql </dev/null; do kill -0 $! && sleep 1 || exit 1; done
  root=$(cat "$MYSQL_ROOT_PASSWORD_FILE")
  sql <<SQL
SET SESSION sql_log_bin = 0;
ALTER USER root@localhost IDENTIFIED BY '$root';
CREATE USER root@'%' IDENTIFIED BY '$root', $MYSQL_USER IDENTIFIED BY '$(cat "$MYSQL_PASSWORD_FILE")';
GRANT ALL ON *.* TO root@'%' WITH GRANT OPTION;
CREATE DATABASE $MYSQL_DATABASE;
GRANT ALL ON $MYSQL_DATABASE.* TO $MYSQL_USER;
SHUTDOWN;
SQL
  wait
fi
exec "$@"
