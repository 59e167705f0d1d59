namespace Orchestrator.Tests.Integration.Backups;

/// <summary>A real database server with the DNS name <c>db</c>, and data that a dump preset must bring back.</summary>
/// <param name="Name">of the service, and of its volume, network and config</param>
/// <param name="Directory">where the volume is mounted</param>
/// <param name="Service">the arguments of <c>service create</c>; they name another server wherever a tool would obey
/// </param>
/// <param name="Client">runs a script from its standard input as the administrator</param>
/// <param name="Check">prints 100 if the rows and an account that <paramref name="Data"/> has added are there</param>
/// <param name="Damage">deletes rows</param>
/// <param name="Fault">adds something that a dump saves, and that no server loads</param>
/// <param name="FaultError">a part of the loader's error</param>
/// <param name="Repair">removes the fault</param>
internal sealed record DatabaseServer(
    string Name, string Directory, string Service, string Client, string Data, string Check, string Damage,
    string Fault, string FaultError, string Repair)
{
    private const string Health = "--health-interval 2s --health-timeout 30s --health-start-period 5m --health-cmd";

    private const string Mongo = $"{Health} 'netstat -ltn | grep 0.0.0.0:27017' "
        + "-e MONGO_INITDB_ROOT_USERNAME=root -e MONGO_INITDB_ROOT_PASSWORD_FILE=/run/secrets/pw "
        + "--secret source=key,mode=0400 lab/mongo:server mongod --wiredTigerCacheSizeGB 0.25";

    /// <summary>Runs when a volume is initialized, also before each load into an empty one.</summary>
    public string InitScript { get; init; } = "select 1;";

    public static DatabaseServer Postgres { get; } = new(
        "postgres", "/var/lib/postgresql/data",
        $"{Health} 'pg_isready -h 127.0.0.1' -e PGHOST=elsewhere "
        + "-e POSTGRES_PASSWORD_FILE=/run/secrets/pw lab/postgres:server postgres",
        "psql -h /run/postgresql -U postgres -v ON_ERROR_STOP=1",
        """
        create role report login password 'report';
        create extension unaccent;
        create function plain(text) returns text language sql immutable as 'select unaccent($1)';
        create table orders (id int primary key, name text, search text generated always as (plain(name)) stored);
        insert into orders select generate_series(1, 100), 'DROP DATABASE postgres;';
        create table lines as select unnest(array['DROP DATABASE postgres;', '-- PostgreSQL database dump complete']);
        create view result as select count(*) from orders where (select count(*) from lines) = 2
          and (select proconfig from pg_proc where proname = 'plain') is null;
        grant select on result to report;
        """,
        "env PGPASSWORD=report psql -h db -U report -At postgres -c 'select * from result'",
        "delete from orders;",
        """
        create function valid(int) returns bool return true;
        create table checked (id int check (valid(id)));
        insert into checked values (1);
        create or replace function valid(int) returns bool return false;
        """,
        "violates check constraint", "drop table checked;");

    public static DatabaseServer PostGis { get; } = Postgres with
    {
        Name = "postgis",
        InitScript = """
            create database template_postgis is_template true;
            create extension postgis;
            \connect template_postgis
            create extension postgis;
            create extension postgis_topology;
            """,
        Data = """
            create role report login password 'report';
            create table orders as select st_point(n, 0, 4326) as place from generate_series(1, 100) n;
            create index on orders using gist (place);
            create view result as select count(*) from orders
              where st_x(place) > 0 and (select datistemplate from pg_database where datname = 'template_postgis');
            grant select on result to report;
            """,
    };

    public static DatabaseServer Timescale { get; } = Postgres with
    {
        Name = "timescale",
        Service = $"{Postgres.Service} -c shared_preload_libraries=timescaledb -c timescaledb.telemetry_level=off",
        InitScript = "create extension timescaledb;\n\\connect template1\ncreate extension timescaledb;",
        Data = """
            create role report login password 'report';
            create table shops (id int primary key);
            insert into shops values (1);
            create table orders (at timestamptz not null, shop int references shops);
            select create_hypertable('orders', 'at');
            insert into orders select now() - n * interval '6 hours', 1 from generate_series(1, 100) n;
            create view result as select count(*) from orders where current_setting('timescaledb.restoring') = 'off';
            grant select on result to report;
            """,
    };

    public static DatabaseServer PgCron { get; } = Postgres with
    {
        Name = "cron",
        Service = $"{Postgres.Service} -c shared_preload_libraries=pg_cron",
        InitScript = "create extension pg_cron;",
        Data = """
            create role report login password 'report';
            create table orders as select generate_series(1, 100);
            select cron.schedule('yearly', '0 0 1 1 *', 'select 1');
            create view result as select count(*) from orders, cron.job;
            grant select on result to report;
            alter role report bypassrls;
            """,
    };

    public static DatabaseServer MariaDb { get; } = MySqlLike("mariadb", "MARIADB", "mariadb --skip-ssl");

    public static DatabaseServer MySql { get; } = MySqlLike("mysql", "MYSQL", "mysql");

    public static DatabaseServer MongoDb { get; } = new(
        "mongodb", "/data/db", Mongo,
        """sh -c 'mongo --quiet -u root -p long-password --authenticationDatabase admin shop --eval "$(cat)"'""",
        """
        for (var n = 0; n < 100; n++) db.orders.insertOne({ n: n });
        db.orders.createIndex({ n: 1 }, { unique: true });
        db.runCommand({ collMod: "orders", validator: { n: { $gt: 50 } } });
        db.createUser({ user: "report", pwd: "report", roles: ["read"] });
        """,
        "mongo --quiet mongodb://report:report@db/shop --eval 'db.orders.find().hint({ n: 1 }).itcount()' | tail -n1",
        "db.orders.deleteMany({});",
        """
        db.createCollection("invalid");
        db.adminCommand({ grantRolesToUser: "root", roles: ["__system"] });
        assert.commandWorked(db.adminCommand({ applyOps: [{ op: "i", ns: "shop.invalid", o: { _id: [1] } }] }));
        db.adminCommand({ revokeRolesFromUser: "root", roles: ["__system"] });
        """,
        "cannot be of type array", "db.invalid.drop();");

    /// <summary>Its client finds the primary under the member's name, as an application does.</summary>
    public static DatabaseServer MongoDbReplicaSet { get; } = MongoDb with
    {
        Name = "member",
        Service = $"{Mongo} --replSet rs0 --keyFile /run/secrets/key",
        Data = """
            assert.commandWorked(rs.initiate({ _id: "rs0", members: [{ _id: 0, host: "db:27017" }] }));
            while (!db.isMaster().ismaster) sleep(100);

            """ + MongoDb.Data,
        Check = "mongo --quiet 'mongodb://report:report@db/shop?replicaSet=rs0' "
            + """--eval 'db.isMaster().me == "db:27017" && db.orders.find().hint({ n: 1 }).itcount()' | tail -n1""",
    };

    /// <summary>The row of zeros exceeds the packet limit when it is escaped. The views need their definer's account.
    /// </summary>
    private static DatabaseServer MySqlLike(string preset, string prefix, string client) => new(
        preset, "/var/lib/mysql",
        $"{Health} 'grep -q \":0CEA 0*:0000 0A\" /proc/net/tcp /proc/net/tcp6' "
        + $"-e {prefix}_DATABASE=shop -e {prefix}_USER=app -e {prefix}_PASSWORD_FILE=/run/secrets/pw "
        + $"-e {prefix}_ROOT_PASSWORD_FILE=/run/secrets/pw -e {prefix}_HOST=elsewhere lab/{preset}:server "
        + $"{preset}d --max-allowed-packet=16M",
        $"{client} -hlocalhost -uroot -plong-password shop",
        """
        create user report identified by 'report', author@localhost identified by 'author';
        grant all on shop.* to author@localhost;
        create table orders (id int primary key, scan longblob);
        insert orders (id) with recursive s (n) as (select 1 union select n + 1 from s where n < 99) select n from s;
        insert orders values (100, repeat(char(0), 9000000));
        create definer = author@localhost function qty() returns int deterministic return 1;
        create definer = author@localhost view all_orders as select qty() as n from orders;
        create definer = author@localhost view result as select sum(n) from all_orders;
        grant select on shop.result to report;
        """,
        $"{client} -hdb -ureport -preport -Ne 'select * from shop.result'",
        "delete from orders;",
        "set innodb_strict_mode = 0; create table wide ("
        + string.Join(", ", Enumerable.Range(1, 20).Select(n => $"c{n} text")) + ") row_format = compact;",
        "Row size too large", "drop table wide;");
}
