namespace Orchestrator.Tests.Integration.Chaos;

/// <summary>
/// Injects real faults into real processes while clients write, one fault per test. Tests reuse the group where
/// possible. <c>scripts/chaos.sh</c> runs the same faults for longer.
/// </summary>
[Category("Lab"), NonParallelizable]
internal sealed class ChaosTests
{
    /// <summary>Low enough that a short test takes snapshots.</summary>
    private const int SnapshotEntries = 100;

    private ChaosGroup? _group;
    private Surroundings _surroundings;
    private bool _isHealthy;

    [OneTimeTearDown]
    public async Task EndAsync()
    {
        if (_group is not null)
            await _group.DisposeAsync();
    }

    /// <summary>One fault of a process and one of a disk run in every tier, the others only in the long one.</summary>
    private static IEnumerable<TestCaseData> Faults => Fault.All.Select(fault =>
        $"{fault}" is "kill" or "disk-error" ? new(fault) : new TestCaseData(fault).SetCategory("Long"));

    [TestCaseSource(nameof(Faults))]
    public async Task No_acknowledged_write_is_lost_and_none_counts_twice(Fault fault)
    {
        fault.Require();
        var group = await TakeGroupAsync(SurroundingsOf(fault));
        var plan = new ChaosPlan(fault) { GoesOn = (rounds, _) => rounds < fault.Rounds };
        var result = await ChaosStory.TellAsync(plan, group);
        await TestContext.Out.WriteLineAsync($"{fault}: {result}");
        Assert.That(result.Acknowledged, Is.GreaterThan(50), "the clients did write");
        await group.StartAgainAsync();
        await group.HealedAsync();
        _isHealthy = true;
    }

    /// <summary>All faults except network partitions share one environment.</summary>
    private static Surroundings SurroundingsOf(Fault fault) =>
        fault.Surroundings.Hosts ? fault.Surroundings : new Surroundings(SmallDisk: Environment.IsPrivilegedProcess);

    /// <summary>Reuses the previous test's group if that test passed and the environment matches.</summary>
    private async Task<ChaosGroup> TakeGroupAsync(Surroundings surroundings)
    {
        if (_group is null || !_isHealthy || _surroundings != surroundings)
        {
            if (_group is not null)
                await _group.DisposeAsync();
            _group = null;
            _group = await ChaosGroup.StartAsync(surroundings, SnapshotEntries);
            _surroundings = surroundings;
        }
        _isHealthy = false;
        return _group;
    }
}
