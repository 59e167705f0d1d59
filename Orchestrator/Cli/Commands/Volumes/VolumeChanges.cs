using Orchestrator.Api.Contracts;

namespace Orchestrator.Cli.Commands.Volumes;

/// <summary><c>volume rm</c> and <c>volume reset</c>.</summary>
internal static class VolumeChanges
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan RemovalTimeout = TimeSpan.FromMinutes(2);

    public static CliCommand BuildRemove() => new(
        "volume rm", "Delete unused volumes and their data.",
        (run, ct) => BatchRun.EachAsync(run, name => RemoveAsync(run, name, ct)))
    {
        Examples = ["swarmnet volume rm shop_data", "swarmnet volume rm --stale shop_data"],
        Names = VolumeClient.Kind,
        Flags =
        [
            Flag.Text("--node", "Delete only the copies on this node", "node"),
            Flag.Switch("--stale", "Delete only the copies that a reset or a failover left behind"),
            Flag.Switch("--force", "Do not fail if the volume does not exist", "-f"),
        ],
    };

    public static CliCommand BuildReset() => new(
        "volume reset", "Unbind volumes from their nodes, so that tasks start on empty ones. No data is deleted.",
        (run, ct) => BatchRun.EachAsync(run, name => ResetAsync(run, name, ct)))
    {
        Examples = ["swarmnet volume reset shop_data", "swarmnet volume reset --node node3 shop_data"],
        Names = VolumeClient.Kind,
        Flags =
        [
            Flag.Text("--node", "Use the existing Docker volume on this node instead of an empty one", "node"),
            Flag.Text("--copy", "With --node: the Docker volume to use, if the node has several copies", "name"),
        ],
    };

    private static async Task ResetAsync(Invocation run, string name, CancellationToken ct)
    {
        await run.Api.ResetVolumeAsync(name, run.Text("--node"), run.Text("--copy"), ct);
        foreach (var copy in await VolumeCalls.CopiesAsync(run.Api, name, ct))
            run.Error.WriteLine($"Docker volume {copy.EngineName} on node {copy.Node} is "
                + (copy.State is VolumeCopyDto.Stale or VolumeCopyDto.Removing ? "no longer used" : "current"));
        run.Out.WriteLine(name);
    }

    private static async Task RemoveAsync(Invocation run, string name, CancellationToken ct)
    {
        var node = run.Text("--node") is { } given ? (await NameSearch.NodeAsync(run, given, ct)).Id : null;
        var onlyStale = run.IsOn("--stale");
        var targets = (await VolumeCalls.CopiesAsync(run.Api, name, ct))
            .Where(copy => (node is null || copy.NodeId == node) && (!onlyStale || copy.State == VolumeCopyDto.Stale))
            .Select(copy => copy.Id).ToHashSet();
        if (targets.Count == 0 && run.IsOn("--force"))
            return;
        await run.Api.RemoveVolumeAsync(name, node, onlyStale, ct);
        var (clock, start) = (run.Context.Clock, run.Context.Clock.GetTimestamp());
        while (true)
        {
            var left = (await VolumeCalls.CopiesAsync(run.Api, name, ct)).Where(copy => targets.Contains(copy.Id))
                .ToList();
            if (left.Find(copy => copy.State != VolumeCopyDto.Removing) is { } kept)
                throw new CliException(ExitCode.Failed, kept.Warning ?? $"volume {name} was not removed", null, null);
            if (left.Find(copy => copy.NodeState != "down") is not { } pending)
            {
                left.ForEach(copy => run.Error.WriteLine(
                    $"Warning: node {copy.Node} is down. It will delete volume {name} when it returns."));
                run.Out.WriteLine(name);
                return;
            }
            if (clock.GetElapsedTime(start) > RemovalTimeout)
                throw new CliException(ExitCode.Failed, $"node {pending.Node} has not deleted volume {name} yet", null,
                    "The removal continues in the background: see swarmnet volume ls.");
            await Task.Delay(PollInterval, clock, ct);
        }
    }
}
