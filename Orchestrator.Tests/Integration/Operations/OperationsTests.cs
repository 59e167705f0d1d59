using System.Collections.Concurrent;

namespace Orchestrator.Tests.Integration.Operations;

/// <summary>Seeded everyday operations and faults, against WordPress with MariaDB and three etcd members.</summary>
[Category("Lab"), Category("Long"), Category("Quiet")]
[NonParallelizable]
internal sealed class OperationsTests
{
    [Test]
    public Task A_short_run_loses_no_write_and_keeps_the_budgets() => RunAsync(seeds: [0], count: 4,
        [OperationKind.BackUpEtcd, OperationKind.DrainWithVolumes, OperationKind.RedeployBlog, OperationKind.Prune],
        [FaultKind.KillLeader]);

    [Test]
    public Task Long_runs_lose_no_write_and_keep_the_budgets()
    {
        var seeds = (Environment.GetEnvironmentVariable("SWARMNET_OPERATIONS_SEEDS") ?? "1,2,3,4,5")
            .Split(',').Select(seed => int.Parse(seed, null));
        return RunAsync(seeds, count: 40, Enum.GetValues<OperationKind>(), Enum.GetValues<FaultKind>());
    }

    [Test]
    public Task A_replaced_host_that_comes_back_is_no_second_writer() => RunAsync(seeds: [100], count: 4,
        [OperationKind.Drain, OperationKind.Rebalance, OperationKind.RedeployBlog, OperationKind.Prune],
        [FaultKind.Reboot], replacesHost: true);

    /// <summary>Seeds run side by side, because each spends much of its time waiting.</summary>
    private static async Task RunAsync(
        IEnumerable<int> seeds, int count, OperationKind[] operations, FaultKind[] faults, bool replacesHost = false)
    {
        if (Programs.Find("restic") is null)
            Assert.Ignore("needs restic");
        var failures = new ConcurrentQueue<string>();
        var options = new ParallelOptions { MaxDegreeOfParallelism = Environment.ProcessorCount + 1 };
        await Parallel.ForEachAsync(seeds, options, async (seed, _) =>
        {
            var rounds = OperationPlan.Draw(seed, count, operations, faults);
            if (await FindFailureAsync(seed, rounds, replacesHost) is { } failure)
                failures.Enqueue(failure);
        });
        if (!failures.IsEmpty)
            Assert.Fail(string.Join('\n', failures));
    }

    private static async Task<string?> FindFailureAsync(int seed, IEnumerable<Round> rounds, bool replacesHost)
    {
        await using var lab = await Lab.UpAsync(Site.Hosts.Length);
        var transcript = new Transcript($"operations-{seed}");
        await using var site = new Site(lab, transcript);
        using var blog = new Blog(site);
        using var etcd = new Etcd(site);
        try
        {
            await new OperationsRun(site, blog, etcd, replacesHost ? new PostgresHa(site) : null).RunAsync(rounds);
            transcript.Add("--- passed");
            return null;
        }
        catch (Exception failure) when (failure is not OutOfMemoryException)
        {
            transcript.Add($"--- failed: {failure}");
            await site.SaveStateAsync();
            return $"seed {seed}: {failure.Message}\nLogs: {transcript.Folder}\n{transcript.Read()}";
        }
    }
}
