namespace Orchestrator.Tests.Integration.Backups;

/// <summary>"Upgrade PostgreSQL", from 17 to 18 and back.</summary>
[Category("Lab"), Category("Long"), Category("Quiet")]
[NonParallelizable]
internal sealed class PostgresUpgradeTests : PostgresGuideTests
{
    private const string Page = "postgres-upgrade.md";
    private const string Psql = "swarmnet exec shop_db psql -U postgres shop -Atqc";
    private const string VersionAndRows =
        "select current_setting('server_version_num')::int / 10000, count(*) from orders";

    /// <summary>Writes as a role of its own, whose password must survive.</summary>
    private const string Web = """
        services:
          web:
            image: postgres:17
            init: true
            environment: {PGHOST: db, PGUSER: clerk, PGPASSWORD: clerk}
            command: [sh, -c, "while sleep 0.2; do psql -q shop -c 'insert into orders default values'; done"]
        """;

    private const string Secrets = "secrets: {password: {file: ./password}, restic: {file: ./password}}";

    [Test]
    public async Task A_stack_is_upgraded_with_all_rows_and_goes_back()
    {
        await StartAsync(hosts: 1);
        await WriteComposeFileAsync(without: '+');
        await FollowAsync($"""
            echo a-long-password >password
            swarmnet stack deploy shop
            {Psql} "create role clerk login password 'clerk'; create table orders (id serial primary key)"
            {Psql} 'grant all on orders, orders_id_seq to clerk'
            """);
        await AwaitRowsBeyondAsync("20");

        Assert.That(await FollowAsync(BlocksOf(Page, "Upgrade PostgreSQL")[0]), Does.Match("(?m)^0$"));
        var rows = await RunAsync($"{Psql} 'select count(*) from orders'");
        await WriteComposeFileAsync(without: '-');
        await FollowAsync(BlocksOf(Page, "Load it into the new version")[0]);
        Assert.That(await RunAsync($"{Psql} \"{VersionAndRows}\""), Is.EqualTo($"18|{rows}"));

        await FollowAsync(BlocksOf(Page, "Start the writers")[0]);
        await AwaitRowsBeyondAsync(rows);
        await RunAsync($"{Psql} 'delete from orders'");

        await WriteComposeFileAsync(without: '+');
        await FollowAsync(BlocksOf(Page, "Go back")[0]);
        Assert.That(await RunAsync($"{Psql} \"{VersionAndRows} where id <= {rows}\""), Is.EqualTo($"17|{rows}"));
        await AwaitRowsBeyondAsync(rows);
    }

    [Test]
    public async Task The_archiving_sample_is_upgraded_and_goes_back()
    {
        const string Copy = $"swarmnet exec --new pg_copy with-copy latest psql app -Atc \"{VersionAndRows}\"";
        await StartAsync(hosts: 1);
        await SetUpArchiveAsync();
        await QueryAsync("create table orders as select generate_series(1, 100)");
        await QueryAsync("create role clerk; grant all on orders to clerk");

        await FollowAsync(BlocksOf(Page, "With continuous archiving")[0]);
        Assert.That(await FollowAsync(Copy), Is.EqualTo("18|100"));

        await FollowAsync("sed -i /POSTGRES_VERSION/d .env; swarmnet stack deploy --build pg");
        await FollowAsync("swarmnet service run pg_check");
        Assert.That(await FollowAsync(Copy), Is.EqualTo("17|100"));
    }

    private Task AwaitRowsBeyondAsync(string rows) =>
        AwaitAsync($"{Psql} 'select max(id) > {rows} from orders'", "^t$");

    /// <summary>One side of the guide's diff, with the writer and the secrets.</summary>
    private Task WriteComposeFileAsync(char without)
    {
        var page = File.ReadAllText($"{Programs.RepositoryRoot}/docs/data/{Page}").Replace("/mnt/backups", Repository);
        var lines = page.Split("```diff\n")[1].Split("\n```")[0].Split('\n');
        var file = string.Join('\n', lines.Where(line => line[0] != without).Select(line => line[1..]));
        return File.WriteAllTextAsync(
            $"{Lab.ProjectOf(1)}/compose.yaml", $"{file.Replace("services:", Web)}\n{Secrets}\n");
    }
}
