using System.Diagnostics;
using System.Text.Json.Nodes;

namespace Orchestrator.Tests.Benchmarks.Raft;

/// <summary>Three daemons, with the defaults for heartbeat and election, and clients of their API.</summary>
[Explicit, Category("Benchmark"), NonParallelizable]
internal sealed class RaftGroupLeaderLoss
{
    private static readonly int Kills = BenchmarkSize.Of(20, smoke: 1);

    [Test]
    public async Task Kill_to_the_next_accepted_write()
    {
        await using var managers = new ThreeManagers();
        await managers.StartAsync();
        var seconds = new List<double>();
        for (var kill = 0; kill < Kills; kill++)
        {
            var leader = await managers.LeaderAsync();
            var others = managers.All.Where(manager => manager != leader).ToArray();
            var start = Stopwatch.GetTimestamp();
            Programs.Kill(leader.Pid);
            await Task.WhenAny(others.Select((manager, at) => WriteAsync(manager, $"s{kill}-{at}")));
            seconds.Add(Stopwatch.GetElapsedTime(start).TotalSeconds);
            await leader.ExitCodeAsync();
            await leader.StartAgainAsync();
            await managers.WaitCompleteAsync();
        }
        await TestContext.Out.WriteLineAsync(string.Join(' ', seconds.Select(each => $"{each:0.00}")));
        Figures.Report("raft.leader_loss_to_write_s.median", Figures.Median(seconds), "s");
        Figures.Report("raft.leader_loss_to_write_s.max", seconds.Max(), "s");
    }

    /// <summary>Retries until the write is accepted.</summary>
    private static async Task WriteAsync(DaemonProcess manager, string name)
    {
        using var pause = new PeriodicTimer(TimeSpan.FromMilliseconds(20));
        for (var attempt = 0; ; attempt++)
        {
            if ((await manager.Api.PostAsync("/services/create", Service($"{name}-{attempt}"))).Status == 201)
                return;
            await pause.WaitForNextTickAsync();
        }
    }

    private static JsonObject Service(string name) => ServiceSpecs.Service(name, 0, "busybox");
}
