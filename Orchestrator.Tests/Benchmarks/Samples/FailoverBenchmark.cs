using Orchestrator.Tests.Integration.Operations;

namespace Orchestrator.Tests.Benchmarks.Samples;

/// <summary>Pauses in the writes to the postgres-ha sample: the worst client in the worst round.</summary>
[Explicit, Category("Benchmark"), NonParallelizable]
internal sealed class FailoverBenchmark
{
    private static readonly int Rounds = BenchmarkSize.Of(3, smoke: 1);

    [Test]
    public async Task Pauses_in_writes()
    {
        await using var lab = await FailoverLab.CreateAsync("failover");
        await lab.StartAsync();
        var database = lab.Database;
        List<Interruption> losses = [], updates = [];
        List<TimeSpan> rejoins = [];
        for (var round = 1; round <= Rounds; round++)
        {
            var leader = await lab.Site.LeaderAsync();
            var host = round == 2 ? Site.ManagerOtherThan(leader) : leader;
            await database.MakePrimaryAsync(member => member.Host == host);
            losses.Add(await lab.DisconnectAsync(host));
            var reconnected = TimeProvider.System.GetTimestamp();
            await lab.ReconnectAsync();
            rejoins.Add(TimeProvider.System.GetElapsedTime(reconnected));

            await database.MakePrimaryAsync(member => member.Slot == round);
            updates.Add(await lab.UpdateAsync());
        }
        var drain = await lab.DrainPrimaryAsync();
        // Losing the leader too takes longer, so the standby's host must not vary between runs.
        var leaderHost = await lab.Site.LeaderAsync();
        await database.MakePrimaryAsync(member => member.Host == leaderHost);
        var standby = await lab.DisconnectAsync((await database.SynchronousStandbyAsync()).Host);
        await lab.ReconnectAsync();

        Figures.Report("failover.acknowledged_rows", database.Ledger.All.Length, "rows");
        Assert.Multiple(() =>
        {
            Report("lost_primary_pause_s", losses.Max(loss => loss.Pause.TotalSeconds), "s", limit: 30);
            Report("lost_standby_pause_s", standby.Pause.TotalSeconds, "s", limit: 30);
            Report("rejoin_s", rejoins.Max().TotalSeconds, "s", limit: 60);
            Report("update_pause_s", updates.Max(update => update.Pause.TotalSeconds), "s", limit: 10);
            Report("update_failovers", updates.Max(update => update.Failovers), "failovers", limit: 1);
            Report("drain_pause_s", drain.Pause.TotalSeconds, "s", limit: 15);
        });
    }

    private static void Report(string name, double value, string unit, double limit)
    {
        Figures.Report($"failover.{name}", value, unit);
        if (!BenchmarkSize.IsSmoke)
            Assert.That(value, Is.AtMost(limit), name);
    }
}
