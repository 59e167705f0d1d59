using System.Globalization;

namespace Orchestrator.Tests.Integration.Backups;

/// <summary>"Restore PostgreSQL to any second", compared with what a client on another host was told.</summary>
[Category("Lab"), Category("Long"), Category("Quiet")]
[NonParallelizable]
internal sealed class PointInTimeTests : PostgresGuideTests
{
    private const string TimeInGuide = "2027-01-05 14:05:00+00";
    private const string Check = "swarmnet service run -q pg_check";

    /// <summary>Records each acknowledged row, with the Unix milliseconds of its request and response.</summary>
    private const string Writer = """
        for ((id = 1; ; id++)); do
          sent=$(date +%s%3N)
          timeout 5 psql -qh db -U postgres app -c "insert into orders values ($id)" &&
            echo $id $sent $(date +%s%3N) >>/ledger
          sleep 0.2
        done
        """;

    [Test]
    public async Task A_dropped_table_returns_to_the_second_before_and_then_to_other_times()
    {
        await StartWritingAsync();
        var early = await AwaitRowsAsync(20);
        await AwaitRowsAsync(40);
        var beforeDrop = long.Parse(
            await QueryAsync("drop table orders; select floor(extract(epoch from clock_timestamp()) - 1)"),
            CultureInfo.InvariantCulture);
        await RunAsync(Check);
        var ledger = await LedgerAsync();

        var rehearsal = BlocksOf(ArchiveGuide, "Rehearse a restore");
        var count = await FollowAsync(At(beforeDrop, rehearsal[0]));
        await FollowAsync(At(beforeDrop, rehearsal[1]));
        Assert.That(await QueryAsync($"select count(*) from orders where id <= {ledger[^1].Id}"), Is.EqualTo(count));
        var refused = await TryFollowAsync("""
            swarmnet exec --new pg_copy bash -c 'PGBACKREST_PG1_SOCKET_PATH=/tmp restore-database latest'
            """);
        Assert.That(refused.All, Does.Contain("Another server writes to this archive"));
        var archive = await RunAsync("swarmnet exec pg_db pgbackrest repo-ls --recurse archive");
        Assert.That(archive, Does.Contain("/00000001").And.Not.Contain("/00000002"), "timelines");

        await ReturnToAsync(early, ledger);
        var onSecondTimeline = await AwaitRowsAsync(20);
        await AwaitRowsAsync(20);
        var second = (await LedgerAsync()).Where(row => row.Id > ledger[^1].Id).Select(row => row.Id).ToArray();

        // This time is on the first timeline, after the point at which the second one branches off.
        var restored = await ReturnToAsync(beforeDrop, ledger);
        Assert.That(restored.Intersect(second), Is.Empty);

        var copy = await FollowAsync(At(onSecondTimeline, rehearsal[0].Replace("count(*)", "id")));
        var undone = ledger.Where(row => row.Sent > early * 1000).Select(row => row.Id);
        Assert.That(Numbers(copy).Intersect(second), Is.Not.Empty);
        Assert.That(Numbers(copy).Intersect(undone), Is.Empty);
        await RunAsync(Check);
    }

    [Test]
    public async Task A_lost_host_costs_at_most_a_minute_of_rows()
    {
        await StartWritingAsync();
        // The worst moment is just before the next WAL file is archived.
        await AwaitQueryAsync("select now() - last_archived_time between '26 s' and '30 s' from pg_stat_archiver");
        await Lab.Cut(2);
        await Cluster.Daemon(2).Kill9Async();
        await Cluster.WaitNodeAsync(2, "down");
        var ledger = await LedgerAsync();

        await RunAsync("swarmnet node update --availability active host1");
        await FollowAsync(BlocksOf(ArchiveGuide, "Replace a lost host")[0]);

        var present = Numbers(await QueryAsync("select id from orders"));
        var lost = ledger.Where(row => !present.Contains(row.Id)).ToArray();
        var loss = TimeSpan.FromMilliseconds(lost.Length == 0 ? 0 : ledger[^1].Acknowledged - lost[0].Acknowledged);
        await TestContext.Out.WriteLineAsync($"lost {lost.Length} of {ledger.Length} rows, from the last {loss}");
        Assert.That(lost, Has.Length.LessThan(ledger.Length));
        Assert.That(loss, Is.LessThanOrEqualTo(TimeSpan.FromMinutes(1)));
        await RunAsync(Check);
    }

    [Test]
    public async Task A_failing_archive_is_a_problem_until_it_is_complete_again()
    {
        await StartAsync(hosts: 1);
        await SetUpArchiveAsync("MAX_WAITING_WAL=48MiB");
        await QueryAsync("create table orders (id int)");
        await StopS3Async();

        await RunAsync("swarmnet service run -d pg_backup; swarmnet service update -d --schedule '* * * * *' pg_check");
        for (var id = 1; id <= 8; id++)
            await QueryAsync($"insert into orders values ({id}); select pg_switch_wal()");
        await AwaitAsync("swarmnet doctor", "pg_check.* failed");
        await AwaitAsync("swarmnet doctor", "pg_backup.* failed");
        await AwaitQueryAsync("select count(*) <= 4 from pg_ls_archive_statusdir() where name ~ 'ready'");

        await StartS3Async();
        await AwaitAsync("swarmnet service logs pg_check 2>&1", "The archive lacks");
        await RunAsync("swarmnet service update -d --schedule-suspended pg_check");
        await FollowAsync(BlocksOf(ArchiveGuide, "When the archive fails")[1]);
        Assert.That((await TryAsync("swarmnet doctor")).Output, Does.Not.Match("pg_check|pg_backup"));

        var rehearsal = BlocksOf(ArchiveGuide, "Rehearse a restore")[0].Replace(TimeInGuide, "latest");
        Assert.That(await FollowAsync(rehearsal), Is.EqualTo("8"));
    }

    [Test]
    public async Task A_new_stack_restores_the_archive_instead_of_creating_a_database()
    {
        await StartAsync(hosts: 1);
        await SetUpArchiveAsync();
        await QueryAsync("create table orders as select generate_series(1, 100)");
        await FollowAsync("swarmnet stack rm pg; swarmnet volume rm pg_data-17");

        var steps = BlocksOf(ArchiveGuide, "Replace a lost host")[1].Split("swarmnet service scale pg_db=0");
        await FollowAsync(steps[0]);
        await AwaitAsync("swarmnet service logs pg_db 2>&1", "The volume is empty, but the archive");
        await FollowAsync($"swarmnet service scale pg_db=0{steps[1]}");

        Assert.That(await QueryAsync("select count(*) from orders"), Is.EqualTo("100"));
        await RunAsync(Check);
    }

    private static string At(long second, string block) => block.Replace(
        TimeInGuide, DateTimeOffset.FromUnixTimeSeconds(second).ToOffset(TimeSpan.FromHours(1))
            .ToString("yyyy-MM-dd HH:mm:sszz", CultureInfo.InvariantCulture));

    private static long[] Numbers(string text) =>
    [
        .. text.Split([' ', '\n'], StringSplitOptions.RemoveEmptyEntries)
            .Select(word => long.Parse(word, CultureInfo.InvariantCulture)),
    ];

    private Task AwaitQueryAsync(string sql) => AwaitAsync($"swarmnet exec pg_db psql -Atc \"{sql}\"", "^t$");

    private async Task StartWritingAsync()
    {
        await StartAsync(hosts: 2);
        await SetUpArchiveAsync();
        await QueryAsync("create table orders (id int primary key)");
        await RunAsync($"""
            swarmnet update --down-after 15s
            swarmnet node update --availability active host1
            {Create} --name writer --init --network pg_default --constraint node.hostname==host1 --secret pg_password \
              postgres:17 bash -c 'export PGPASSWORD=$(</run/secrets/pg_password); touch /ledger; {Writer}'
            swarmnet node update --availability pause host1
            """);
        await AwaitRowsAsync(1);
        await RunAsync(Check);
    }

    /// <returns>the second in which the last of these further rows was acknowledged</returns>
    private async Task<long> AwaitRowsAsync(int count)
    {
        var total = (await LedgerAsync()).Length + count;
        var ledger = await Eventually.Get(
            $"{total} rows", LedgerAsync, rows => rows.Length >= total, TimeSpan.FromMinutes(3));
        return ledger[^1].Acknowledged / 1000;
    }

    private async Task<Row[]> LedgerAsync() =>
    [
        .. Numbers((await TryAsync("swarmnet exec writer cat /ledger")).Succeeded()).Chunk(3)
            .Select(fields => new Row(fields[0], fields[1], fields[2])),
    ];

    /// <summary>Of the ledger's rows, exactly those from before that second must return.</summary>
    private async Task<long[]> ReturnToAsync(long second, Row[] ledger)
    {
        await FollowAsync(At(second, BlocksOf(ArchiveGuide, "Return to 14:05")[0]));
        var present = Numbers(await QueryAsync("select id from orders"));
        var earlier = ledger.Where(row => row.Acknowledged < second * 1000).Select(row => row.Id);
        var later = ledger.Where(row => row.Sent > second * 1000).Select(row => row.Id);
        Assert.That(earlier, Is.Not.Empty.And.SubsetOf(present));
        Assert.That(present.Intersect(later), Is.Empty);
        return present;
    }

    private sealed record Row(long Id, long Sent, long Acknowledged);
}
