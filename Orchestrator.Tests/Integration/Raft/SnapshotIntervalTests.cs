using Orchestrator.Executable.Configuration;
using Orchestrator.Raft.Log;

namespace Orchestrator.Tests.Integration.Raft;

internal sealed class SnapshotIntervalTests
{
    [Test]
    public async Task A_running_manager_takes_snapshots_at_the_interval_of_the_cluster()
    {
        await using var daemon = await DaemonProcess.StartAsync();
        await daemon.InitAsync();
        var log = new DataPaths(daemon.DataDirectory).Log;
        var before = NewestSnapshot();
        (await daemon.SwarmnetAsync("update", "--snapshot-interval", "5")).Succeeded();
        for (var limit = 1; limit <= 5; limit++)
            (await daemon.SwarmnetAsync("update", "--task-history-limit", $"{limit}")).Succeeded();
        await Eventually.True("a snapshot", () => NewestSnapshot() > before);

        ulong NewestSnapshot() => DataFiles.Indexes(log, DataFiles.SnapshotSuffix).DefaultIfEmpty().Max();
    }
}
