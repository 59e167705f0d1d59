namespace Orchestrator.Tests.Integration.Backups;

/// <summary>The presets of "Back up a database with dumps", with several users and databases, after a migration.</summary>
[Category("Lab"), Category("Long")]
[NonParallelizable]
internal sealed class DumpRecipeTests : ManualTests
{
    private const string Page = "database-dumps.md";
    private const string Psql = "swarmnet exec db psql -U postgres -v ON_ERROR_STOP=1 -At";

    private const string Postgres = "--mount src=data,dst=/var/lib/postgresql/data -e POSTGRES_PASSWORD_FILE=/run/secrets/pw "
        + "--health-cmd 'pg_isready -U postgres' --health-interval 1s --health-start-period 3m";

    private const string Schema = $"""
        {Psql} -c 'create role report login' -c 'create role owner' -c 'create database app owner owner'
        {Psql} app -c 'create table orders (id int primary key); insert into orders select generate_series(1, 100)'
        {Psql} app -c 'grant select on orders to report'
        {Psql} -c 'create table notes as select 1; grant select on notes to report'
        """;

    private const string Migration = $"""
        {Psql} app -c 'create table items (id int references orders); delete from orders where id > 1'
        {Psql} -c 'create database later owner report'
        """;

    private const string Orders = "swarmnet exec db psql -U report -At app -c 'select count(*) from orders'";

    [Test]
    public async Task PostgreSQL_is_restored()
    {
        await StartAsync("images", $"{Postgres} postgres:17");
        await AwaitAsync("swarmnet exec db pg_isready -h 127.0.0.1", "accepting");
        await ProveAsync(
            PolicyOf("postgres"), $"{Schema}\n{Psql} -c \"alter role report password 'old'\" -c 'create role gone; grant owner to gone'",
            $"{Migration}\n{Psql} -c \"alter role report password 'new'\" -c 'drop role gone'", Orders,
            $"""
            {Psql} later -c 'select 1'
            test $({Psql} -c "select pg_has_role('gone', 'owner', 'member')") = t
            swarmnet exec db sh -c 'PGPASSWORD=new psql -w -h $(hostname -i | cut -d" " -f1) -U report app -c "select 1"'
            """);

        // This dump fails in the middle, because its rows violate the constraint.
        await RunEachAsync($"""
            swarmnet volume backup --rm data; swarmnet volume backup --repository {Repository} --password-secret pw data-check
            {Psql} app -c 'create function valid(int) returns bool return true' -c 'alter table orders add check (valid(id))'
            {Psql} app -c 'create or replace function valid(int) returns bool return false'
            """);
        await RunAsync(PolicyOf("postgres").Replace(" data", " data-check") + "swarmnet volume backup data-check");
        Assert.That((await TryAsync("swarmnet volume restore data-check")).Errors, Does.Contain("failed").And.Contain("violates"));
        await AwaitAsync(Orders, "^100$");
    }

    [Test]
    public async Task A_table_in_a_tablespace_is_restored()
    {
        const string Location = "/var/lib/postgresql/data/fast";
        await StartAsync("images", $"{Postgres} postgres:17");
        await AwaitAsync("swarmnet exec db pg_isready -h 127.0.0.1", "accepting");
        await RunEachAsync($"""
            swarmnet exec -u postgres db mkdir {Location}
            {Psql} -c "create tablespace fast location '{Location}'" -c 'create table orders tablespace fast as select generate_series(1, 100)'
            swarmnet volume backup --dump postgres data; swarmnet volume backup data
            {Psql} -c 'delete from orders'
            swarmnet volume restore data
            """);
        await AwaitAsync($"{Psql} -c 'select count(*) from orders'", "^100$");
    }

    [Test]
    public async Task The_dump_of_the_cluster_sample_is_restored()
    {
        await StartAsync("images", $"{Postgres} -e PGUSER=postgres --mount type=bind,ro,dst=/dump-app,"
            + $"src={Programs.RepositoryRoot}/samples/postgres-ha/scripts/dump-app postgres:17");
        await AwaitAsync("swarmnet exec db pg_isready -h 127.0.0.1", "accepting");
        const string Policy = """
            swarmnet volume backup --command /dump-app --restore-command 'sh -c "psql -c \"create database app\" 2>/dev/null; psql -q app"' data
            """;
        await ProveAsync(Policy, Schema, Migration, Orders, $"{Psql} later -c 'select 1'");
    }

    [Test]
    public async Task MariaDB_is_restored()
    {
        const string Sql = "swarmnet exec db mariadb --skip-ssl -uroot -plong-password -Ne";
        await StartAsync("blog", "--mount src=data,dst=/var/lib/mysql -e MARIADB_DATABASE=app -e MARIADB_USER=app "
            + "-e MARIADB_PASSWORD_FILE=/run/secrets/pw -e MARIADB_ROOT_PASSWORD_FILE=/run/secrets/pw "
            + "--health-cmd 'mariadb-admin --skip-ssl ping' --health-interval 1s --health-start-period 3m lab/mariadb:11");
        await ProveAsync(
            PolicyOf("mariadb"),
            $"""
            {Sql} 'create database shop; create table shop.orders (id int primary key); insert shop.orders select seq from shop.seq_1_to_100'
            {Sql} 'grant select on shop.* to report@localhost identified by "report"'
            {Sql} 'create user healthcheck@localhost identified by "old"'
            """,
            $"{Sql} 'create table shop.items (id int references shop.orders (id)); delete from shop.orders where id > 1; create database later'\n"
            + $"{Sql} 'alter user healthcheck@localhost identified by \"new\"'",
            "swarmnet exec db mariadb --skip-ssl -ureport -preport -Ne 'select count(*) from shop.orders'",
            $"{Sql} 'use later'; swarmnet exec db mariadb --skip-ssl -uhealthcheck -pnew -e 'select 1'");
    }

    [Test]
    public async Task MongoDB_is_restored()
    {
        const string Login = "-u root -p long-password --authenticationDatabase admin --quiet";
        await StartAsync("mongo", "--mount src=data,dst=/data/db -e MONGO_INITDB_ROOT_PASSWORD_FILE=/run/secrets/pw "
            + "--health-cmd 'netstat -ltn | grep 0.0.0.0:27017' --health-interval 1s --health-start-period 3m lab/mongo:8");
        await ProveAsync(
            PolicyOf("mongodb"),
            $"seq 100 | swarmnet exec -i db mongoimport {Login} --type csv -f n -d shop -c orders",
            $"""
            seq 1 | swarmnet exec -i db mongoimport {Login} --type csv -f n -d shop -c orders --drop
            seq 1 | swarmnet exec -i db mongoimport {Login} --type csv -f n -d later -c items
            """,
            $"swarmnet exec db mongoexport {Login} -d shop -c orders | wc -l",
            $"swarmnet exec db mongoexport {Login} -d later -c items | grep -q _id");
    }

    private string PolicyOf(string preset) => BlocksOf(Page, "Back up a database with dumps")[0].Replace("postgres", preset);

    private async Task StartAsync(string archive, string service)
    {
        await StartClusterAsync(hosts: 1);
        await LoadImagesAsync(archive);
        await RunEachAsync($"""
            printf long-password | swarmnet secret create pw -
            {Create} --name db --init --pull missing --secret pw {service}
            swarmnet volume backup --repository {Repository} --password-secret pw data
            """);
    }

    /// <summary>Restores over the migrated data, and then switches to the spare volume, which started empty.</summary>
    private async Task ProveAsync(string policy, string schema, string migration, string count, string readLater)
    {
        await RunEachAsync(schema);
        await RunAsync(policy);
        await RunEachAsync(BlocksOf(Page, "Back up a database with dumps")[1]);
        await RunEachAsync(migration);

        Assert.That(await RunAsync("swarmnet volume restore data 2>&1"), Does.Not.Match("(?i)error|fail"));
        Assert.That(await RunAsync(count), Is.EqualTo("100"));
        await RunAsync(readLater);

        var target = await RunAsync(
            """swarmnet service inspect -f '{{range .Spec.TaskTemplate.ContainerSpec.Mounts}}{{if eq .Source "data"}}{{.Target}}{{end}}{{end}}' db""");
        await RunAsync($"swarmnet service update -q --mount-rm {target} --mount-add src=data-check,dst={target} db");
        Assert.That(await RunAsync(count), Is.EqualTo("100"));
        Assert.That(await RunAsync("swarmnet service ls --format '{{.Name}}'"), Is.EqualTo("db"));
    }
}
