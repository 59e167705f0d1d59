#!/bin/sh
# Creates a database on an empty volume, with root, the application's account and one for health checks. The last has
# a random password, which is kept in the volume.
set -eu
[ "$1" = mariadbd ] || exec "$@"
data=/var/lib/mysql
install -d -o mysql -g mysql /run/mysqld $data
set -- "$@" --user=mysql --datadir=$data --bind-address=0.0.0.0 --skip-name-resolve
if [ ! -e $data/.my-healthcheck.cnf ]; then
  find $data -mindepth 1 -delete # Debian's package has created a database in the image
  mariadb-install-db --user=mysql --datadir=$data --auth-root-authentication-method=normal --skip-test-db
  "$@" --skip-networking &
  sql() { mariadb -uroot -hlocalhost --protocol=socket --skip-ssl; }
  until sql </dev/null; do kill -0 $! && sleep 1 || exit 1; done
  root=$(cat "$MARIADB_ROOT_PASSWORD_FILE") check=$(cat /proc/sys/kernel/random/uuid)
  sql <<SQL
DELETE FROM mysql.global_priv WHERE user = 'root' AND host != 'localhost';
FLUSH PRIVILEGES;
ALTER USER root@localhost IDENTIFIED BY '$root';
GRANT ALL ON *.* TO root@'%' IDENTIFIED BY '$root' WITH GRANT OPTION;
CREATE USER healthcheck@localhost IDENTIFIED BY '$check', healthcheck@'127.0.0.1' IDENTIFIED BY '$check';
CREATE DATABASE $MARIADB_DATABASE;
GRANT ALL ON $MARIADB_DATABASE.* TO $MARIADB_USER IDENTIFIED BY '$(cat "$MARIADB_PASSWORD_FILE")';
SHUTDOWN;
SQL
  wait
  printf '[client]\nuser=healthcheck\npassword=%s\n' "$check" >$data/.my-healthcheck.cnf
fi
exec "$@"
