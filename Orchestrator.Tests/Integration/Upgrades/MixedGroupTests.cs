using Orchestrator.Tests.Integration.Chaos;
using Orchestrator.Tests.Support.Upgrades;

namespace Orchestrator.Tests.Integration.Upgrades;

/// <summary>Managers of the previous release in one group with managers of this version.</summary>
[Category("Long")]
internal sealed class MixedGroupTests
{
    private const int SnapshotEntries = 100;

    [Test]
    public async Task Either_version_leads_at_each_step_of_an_upgrade()
    {
        var released = ReleasedVersion.Require(ReleasedVersion.Previous);
        await using var group = await ChaosGroup.StartAsync(default, SnapshotEntries, program: released);
        var history = new History("mixed");
        foreach (var turns in history.Turns)
            await group.Managers[0].Api.CreateAsync(Registers.First(turns.Name));
        await using (var load = new WriteLoad(3, group.Apis, history, seed: 1))
        {
            foreach (var manager in group.Managers)
            {
                await RestartAsync(group, manager, Programs.Swarmnet, history);
                var versions = group.Managers.Select(one => one.Program).Distinct().ToList();
                foreach (var version in versions.Count > 1 ? versions : [])
                {
                    await ElectAsync(group, version, history);
                    // Meanwhile the leader compacts its log, so it sends the other version a snapshot.
                    var follower = group.Managers.First(one => one.Program != version);
                    await RestartAsync(group, follower, follower.Program, history, writes: 3 * SnapshotEntries);
                }
            }
            await load.StopAsync();
        }
        await Verdict.ReachAsync(group, history);
    }

    private static async Task RestartAsync(ChaosGroup group, DaemonProcess manager, string program, History history, int writes = 20)
    {
        await manager.TerminateAsync();
        await history.ProgressAsync(writes, $"{manager.Hostname} is down");
        manager.Program = program;
        await manager.StartAgainAsync();
        await group.HealedAsync();
    }

    /// <summary>Stops and kills leaders in turn, until a manager of that version has won.</summary>
    private static async Task ElectAsync(ChaosGroup group, string program, History history)
    {
        for (var attempt = 0; await group.LeaderAsync() is { } leader && leader.Program != program; attempt++)
        {
            Assert.That(attempt, Is.LessThan(30), $"{program} never leads");
            await (attempt % 2 == 0 ? leader.TerminateAsync() : leader.Kill9Async());
            await history.ProgressAsync(20, $"the leader {leader.Hostname} is down");
            await leader.StartAgainAsync();
            await group.HealedAsync();
        }
    }
}
