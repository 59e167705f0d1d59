namespace Orchestrator.Core.Options;

/// <summary>The shell scripts of the dump presets <c>mariadb</c> and <c>mysql</c>.</summary>
/// <remarks>Both name the socket, because the tools would otherwise obey <c>MYSQL_HOST</c>.</remarks>
internal static class MySqlScripts
{
    /// <summary>Clients since 11.4 demand TLS even on the socket, where a server may not offer it.</summary>
    public const string MariaDbLogin = """
        password=$(setting MARIADB_ROOT_PASSWORD)
        password=${password:-$(setting MYSQL_ROOT_PASSWORD)}
        export MYSQL_PWD="${password:-$MYSQL_PWD}"
        client=mariadb drop= login='-uroot -hlocalhost --protocol=socket --skip-ssl --max-allowed-packet=1G'

        """;

    /// <summary>The restore adds the statements that drop the databases. In the dump, they would include the schema
    /// <c>mysql</c>, so that no client could load it unchanged.</summary>
    public const string MySqlLogin = """
        password=$(setting MYSQL_ROOT_PASSWORD)
        export MYSQL_PWD="${password:-$MYSQL_PWD}"
        client=mysql login='-uroot -hlocalhost --protocol=socket --max-allowed-packet=1G'
        drop='s|^CREATE DATABASE /\*!32312 IF NOT EXISTS\*/ (`[^`]*`)|DROP DATABASE IF EXISTS \1; &|'

        """;

    public const string MariaDbDump =
        "exec mariadb-dump $login --all-databases --add-drop-database --single-transaction --routines --events";

    /// <summary>A server with its own transaction history refuses a dump that sets one.</summary>
    public const string MySqlDump = "exec mysqldump $login --all-databases --single-transaction --routines --events "
        + "--hex-blob --set-gtid-purged=OFF";

    /// <summary>The system tables differ between versions, so the dump's are loaded into another schema. They are
    /// merged before the next database, because a view needs the accounts of those that it reads. Escaping can double
    /// a row beyond the server's packet limit. A new server with a binary log refuses functions that the old one was
    /// told to trust. A failure of sed must not look like the end of the dump.</summary>
    public const string Restore = Merge + """
        sql() { $client $login --comments -N "$@"; }
        limits=$(sql -e "SELECT CONCAT('SET GLOBAL max_allowed_packet = ', @@GLOBAL.max_allowed_packet,
            ', GLOBAL log_bin_trust_function_creators = ', @@GLOBAL.log_bin_trust_function_creators);
          SET GLOBAL max_allowed_packet = 1073741824, GLOBAL log_bin_trust_function_creators = 1") || exit
        {
          merge
          LC_ALL=C sed -E -e '/^\/\*!40000 DROP DATABASE IF EXISTS `mysql`/d; /^CREATE DATABASE [^`]*`mysql` /d
            /^USE `mysql`;$/,/^-- Current Database: /{
              s/^USE `mysql`/USE swarmnet_load/
              /^\) /s| /\*!50100 TABLESPACE `mysql` \*/||
              s/^DROP TABLE IF EXISTS (`time_zone[a-z_]*`);/& TRUNCATE mysql.\1;/
              s/^(LOCK TABLES|INSERT INTO|.{8} ALTER TABLE) `time_zone/\1 mysql.`time_zone/
              s/^-- Current Database: .*/CALL swarmnet_load.merge_tables();/
            }' -e "$drop" || echo 'the dump could not be read;'
          echo 'CALL swarmnet_load.merge_tables();'
        } | sql >/dev/null
        status=$?
        sql -e "$limits; DROP DATABASE IF EXISTS swarmnet_load" && exit $status
        """;

    /// <summary>Adds the missing rows, with the columns that both versions have. Present accounts thus keep their
    /// passwords and grants, which the clients use now. Time zones are replaced instead, because their numbers
    /// differ between servers. The dump creates routines and events with their databases, and may fill the tables of
    /// InnoDB's statistics without creating them.</summary>
    private const string Merge = """
        merge() {
          cat <<'SQL'
        DROP DATABASE IF EXISTS swarmnet_load;
        CREATE DATABASE swarmnet_load;
        CREATE TABLE swarmnet_load.innodb_index_stats AS SELECT * FROM mysql.innodb_index_stats LIMIT 0;
        CREATE TABLE swarmnet_load.innodb_table_stats AS SELECT * FROM mysql.innodb_table_stats LIMIT 0;
        SET SESSION sql_mode = '', SESSION group_concat_max_len = 65536;
        DELIMITER //
        CREATE PROCEDURE swarmnet_load.merge_tables() BEGIN
          DECLARE name, shared TEXT;
          DECLARE loaded CURSOR FOR SELECT CONCAT('`', t.table_name, '`'), (
              SELECT GROUP_CONCAT('`', a.column_name, '`') FROM information_schema.columns a
              JOIN information_schema.columns b ON b.column_name = a.column_name
              WHERE a.table_schema = 'swarmnet_load' AND a.table_name = t.table_name
                AND b.table_schema = 'mysql' AND b.table_name = t.table_name)
            FROM information_schema.tables t WHERE t.table_schema = 'swarmnet_load' AND t.table_type = 'BASE TABLE'
              AND t.table_name NOT REGEXP '^(proc|event|transaction_registry|.*_(log|stats|cost))$'
              AND t.table_name NOT REGEXP '^(help|time|gtid|slave|replication|wsrep|ndb)_';
          DECLARE EXIT HANDLER FOR NOT FOUND FLUSH PRIVILEGES;
          OPEN loaded;
          LOOP
            FETCH loaded INTO name, shared;
            SET @step = IF(shared IS NULL, CONCAT('RENAME TABLE swarmnet_load.', name, ' TO mysql.', name),
              CONCAT('INSERT IGNORE mysql.', name, ' (', shared, ') SELECT ', shared, ' FROM swarmnet_load.', name));
            PREPARE step FROM @step;
            EXECUTE step;
          END LOOP;
        END//
        DELIMITER ;
        SQL
        }

        """;
}
