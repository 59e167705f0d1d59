using System.Diagnostics;
using System.Text.Json.Nodes;

namespace Orchestrator.Tests.Benchmarks.Raft;

/// <summary>Three daemons, with the defaults for heartbeat and election, and clients of their API.</summary>
[Explicit, Category("Benchmark"), NonParallelizable]
internal sealed class RaftGroupLeaderLoss
{
    private static readonly int Kills = BenchmarkSize.Of(20, smoke: 1);

    [TestCase("KILL", "loss"), TestCase("TERM", "stop")]
    public async Task Signal_to_the_next_accepted_write(string signal, string name)
    {
        await using var managers = new ThreeManagers();
        await managers.StartAsync();
        var seconds = new List<double>();
        for (var kill = 0; kill < Kills; kill++)
        {
            var leader = await managers.LeaderAsync();
            var others = managers.All.Where(manager => manager != leader).ToArray();
            var start = Stopwatch.GetTimestamp();
            Programs.Kill(leader.Pid, signal);
            await WriteUnderNewLeaderAsync(others[kill % 2], leader.Hostname, $"s{kill}");
            seconds.Add(Stopwatch.GetElapsedTime(start).TotalSeconds);
            await leader.ExitCodeAsync();
            await leader.StartAgainAsync();
            await managers.WaitCompleteAsync();
        }
        await TestContext.Out.WriteLineAsync(string.Join(' ', seconds.Select(each => $"{each:0.00}")));
        Figures.Report($"raft.leader_{name}_to_write_s.median", Figures.Median(seconds), "s");
        Figures.Report($"raft.leader_{name}_to_write_s.max", seconds.Max(), "s");
    }

    /// <summary>The host of a frozen leader still acknowledges packets. Both have an election timeout of 1 s.</summary>
    [Test]
    public async Task Freeze_to_the_next_accepted_write()
    {
        await using var managers = new ThreeManagers();
        await managers.StartAsync();
        await using var etcd = RaftGroupCommits.WithPeers && EtcdGroup.IsInstalled ? await EtcdGroup.StartAsync() : null;
        List<double> ours = [], theirs = [];
        for (var round = 0; round < (Kills + 1) / 2; round++)
        {
            var leader = await managers.LeaderAsync();
            var start = Stopwatch.GetTimestamp();
            Programs.Kill(leader.Pid, "STOP");
            await WriteUnderNewLeaderAsync(managers.All.First(manager => manager != leader), leader.Hostname, $"s{round}");
            ours.Add(Stopwatch.GetElapsedTime(start).TotalSeconds);
            Programs.Kill(leader.Pid, "CONT");
            if (etcd is not null)
            {
                start = Stopwatch.GetTimestamp();
                await etcd.ReplaceFrozenLeaderAsync();
                theirs.Add(Stopwatch.GetElapsedTime(start).TotalSeconds);
            }
            await managers.WaitCompleteAsync();
        }
        Figures.Report("raft.leader_freeze_to_write_s.median", Figures.Median(ours), "s");
        Figures.Report("raft.leader_freeze_to_write_s.max", ours.Max(), "s");
        if (etcd is not null)
            Figures.Report("raft.etcd_leader_freeze_to_write_s.median", Figures.Median(theirs), "s");
    }

    /// <summary>A stopping leader still accepts writes until it has transferred its leadership.</summary>
    private static async Task WriteUnderNewLeaderAsync(DaemonProcess manager, string oldLeader, string name)
    {
        using var pause = new PeriodicTimer(TimeSpan.FromMilliseconds(20));
        for (var attempt = 0; ; attempt++)
        {
            var leader = GroupReadings.Leader(await manager.Api.ReadAsync("/nodes?consistency=stale"));
            if (leader is not null && leader != oldLeader
                && (await manager.Api.PostAsync("/services/create", Service($"{name}-{attempt}"))).Status == 201)
                return;
            await pause.WaitForNextTickAsync();
        }
    }

    private static JsonObject Service(string name) => ServiceSpecs.Service(name, 0, "busybox");
}
