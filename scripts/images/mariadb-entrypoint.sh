#!/bin/sh
# Like the public image, this silently creates a new database on an empty volume. Arguments are options of the server.
set -eu
if [ ! -d "/var/lib/mysql/$MARIADB_DATABASE" ]; then
  {
    echo 'CREATE DATABASE IF NOT EXISTS mysql;'
    echo 'USE mysql;'
    cat /usr/share/mariadb/mariadb_system_tables.sql /usr/share/mariadb/mariadb_system_tables_data.sql
    echo 'FLUSH PRIVILEGES;'
    echo "GRANT ALL ON $MARIADB_DATABASE.* TO $MARIADB_USER IDENTIFIED BY '$(cat "$MARIADB_PASSWORD_FILE")';"
    echo "CREATE DATABASE $MARIADB_DATABASE;"
    if [ -n "${MARIADB_ROOT_PASSWORD_FILE:-}" ]; then
      echo "ALTER USER root@localhost IDENTIFIED BY '$(cat "$MARIADB_ROOT_PASSWORD_FILE")';"
    fi
  } | mariadbd --bootstrap "$@"
fi
exec mariadbd --skip-name-resolve --skip-ssl "$@"
