using System.Globalization;
using System.Text.Json.Nodes;

namespace Orchestrator.Tests.Integration.Volumes;

/// <summary>Moves of PostgreSQL under writes between three managers, with a fault in each phase.</summary>
[Category("Lab"), Category("Long"), NonParallelizable]
internal sealed class VolumeMoveFaultTests
{
    private static readonly int[] Hosts = [1, 2, 3];
    private static readonly string[] Phases = ["preparing", "copying", "waiting", "stopping", "finishing", "starting"];

    private LabCluster _cluster = null!;
    private MovingDatabase _database = null!;

    [OneTimeSetUp]
    public async Task UpAsync()
    {
        _cluster = await LabCluster.StartAsync(ClientKind.Swarmnet, Hosts.Length);
        await _cluster.PromoteAllAsync();
        _database = new(_cluster);
        await _database.DeployAsync();
    }

    [OneTimeTearDown]
    public async Task DownAsync()
    {
        if (_cluster is not null)
            await _cluster.DisposeAsync();
    }

    [Test]
    public async Task A_killed_daemon_delays_the_move_and_loses_no_row(
        [Values("source", "target", "leader")] string victim,
        [Values("preparing", "copying", "stopping", "finishing", "starting")] string phase)
    {
        var source = await _database.HostAsync();
        var target = (source % 3) + 1;
        var killed = victim == "source" ? source : victim == "target" ? target : await LeaderAsync();
        _database.Manager = _cluster.Daemon((killed % 3) + 1);
        await _database.RunAsync("volume", "move", "-d", "data", $"host{target}");

        var seen = await AwaitPhaseAsync(phase);
        await _cluster.Daemon(killed).Kill9Async();
        await _cluster.Daemon(killed).StartAgainAsync();

        var move = await EndOfMoveAsync();
        await TestContext.Out.WriteLineAsync($"killed host{killed} after seeing {seen}; {move.ToJsonString()}");
        Assert.That((string?)move["Phase"], Is.EqualTo("completed"));
        await _database.AssertNoRowIsLostAsync(target);
        foreach (var host in Hosts)
        {
            await _cluster.Daemon(host).WaitReachableAsync(Hosts.Length);
            await _cluster.WaitNodeAsync(host, "ready");
        }
        await _database.RunAsync("volume", "rm", "--stale", "data");
    }

    /// <summary>The target's volume is a tmpfs that shrinks, which the check before the copy cannot foresee.</summary>
    [Test]
    public async Task A_target_disk_that_fills_up_leaves_the_database_on_the_source()
    {
        var source = await _database.HostAsync();
        var target = (source % 3) + 1;
        var volumes = $"{_cluster.Lab.Directory}/{target}/data/volumes";
        await MountAsync(target, "mount -t tmpfs -o size=10m full \"$0\"", volumes);
        try
        {
            var refused = await _database.Manager.SwarmnetAsync("volume", "move", "data", $"host{target}");
            Assert.That(refused.Errors, Does.Contain("not enough disk space").And.Contain($"still on node host{source}"));
            await _database.VolumeAsync(volume => volume["Copies"]!.AsArray().Count == 1);

            await MountAsync(target, "mount -o remount,size=400m \"$0\"", volumes);
            await _database.RunAsync("volume", "move", "-d", "data", $"host{target}");
            await AwaitPhaseAsync("copying");
            await _database.VolumeAsync(_ => Directory.Exists($"/proc/{_cluster.Daemon(target).Pid}/root{volumes}/data/_data/base"));
            await MountAsync(target, "while fallocate -l 50m \"$0/filler$((n+=1))\"; do :; done; cat /dev/zero >\"$0/filler\"; true", volumes);
            var move = await EndOfMoveAsync();
            await TestContext.Out.WriteLineAsync(move.ToJsonString());
            Assert.That((string?)move["Message"], Does.Match("No space left|not enough disk space"));
            await _database.AssertNoRowIsLostAsync(source);
            await _database.VolumeAsync(volume => volume["Copies"]!.AsArray().Count == 1);
        }
        finally
        {
            await MountAsync(target, "umount -l \"$0\"", volumes);
        }
    }

    [Test]
    public async Task A_drain_takes_the_database_along()
    {
        // The writer is pinned to host 1.
        if (await _database.HostAsync() == 1)
            await _database.RunAsync("volume", "move", "data", "host2");
        var source = await _database.HostAsync();
        var drain = await _database.Manager.SwarmnetAsync("node", "drain", "--move-volumes", $"host{source}");
        await TestContext.Out.WriteLineAsync(drain.All);
        drain.Succeeded();
        Assert.That(await _database.HostAsync(), Is.Not.EqualTo(source));
        await _database.AssertNoRowIsLostAsync(await _database.HostAsync());
        await _database.RunAsync("node", "update", "--availability", "active", $"host{source}");
        await _database.RunAsync("volume", "prune", "--force");
    }

    /// <summary>Polls without a pause, because some phases last only milliseconds.</summary>
    /// <returns>that phase, or a later one</returns>
    private async Task<string> AwaitPhaseAsync(string phase)
    {
        using var limit = new CancellationTokenSource(MovingDatabase.Patience);
        while (true)
        {
            limit.Token.ThrowIfCancellationRequested();
            var seen = (string)(await _database.VolumeAsync(_ => true))["Move"]!["Phase"]!;
            if (!Phases.TakeWhile(earlier => earlier != phase).Contains(seen))
                return seen;
        }
    }

    private async Task<JsonNode> EndOfMoveAsync() =>
        (await _database.VolumeAsync(volume => volume["Move"]!["EndedAt"] is not null))["Move"]!;

    private async Task<int> LeaderAsync() => ((string)(await _database.Manager.Api.ReadAsync("/nodes")).AsArray()
        .Single(node => (bool?)node!["ManagerStatus"]?["Leader"] == true)!["Description"]!["Hostname"]!)[^1] - '0';

    /// <summary>In the mount namespace that the host's daemon and engine share.</summary>
    private async Task MountAsync(int host, string script, string path) => (await Programs.RunAsync(
        "nsenter", "-m", "-t", _cluster.Daemon(host).Pid.ToString(CultureInfo.InvariantCulture), "sh", "-c", script, path)).Succeeded();
}
