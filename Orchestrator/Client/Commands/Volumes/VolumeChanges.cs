using Orchestrator.Client.Transport;

namespace Orchestrator.Client.Commands.Volumes;

/// <summary>The commands <c>volume rm</c>, <c>prune</c> and <c>reset</c>. A node's copy of a volume is stale once
/// another copy has replaced it, and incomplete if a move or restore has not finished filling it.</summary>
internal static class VolumeChanges
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan RemovalTimeout = TimeSpan.FromMinutes(2);

    public static CliCommand BuildRemove() => new(
        "volume rm", "Delete unused volumes and their data.",
        (run, ct) => BatchRun.EachAsync(
            run, name => RemoveAsync(run, name, run.IsOn("--stale"), run.Text("--copy"), ct)))
    {
        Examples = ["swarmnet volume rm shop_data", "swarmnet volume rm --stale shop_data"],
        Names = VolumeClient.Kind,
        Flags =
        [
            Flag.Text("--node", "Delete only the copies on this node", "node"),
            Flag.Switch("--stale", "Delete only the copies that a move, reset or failover left behind"),
            Flag.Text("--copy", "With --node: delete only this incomplete copy, which --stale skips", "name"),
            Flag.Switch("--force", "Ignore a missing volume, and delete that of a service scaled to 0 by hand", "-f"),
        ],
    };

    public static CliCommand BuildPrune() => new(
        "volume prune", "Delete the stale copies of volumes that have a current copy.", PruneAsync)
    {
        Examples = ["swarmnet volume prune", "swarmnet volume prune --force --node node2"],
        Flags =
        [
            Flag.Text("--node", "Delete only the copies on this node", "node"),
            Flag.Switch("--force", "Delete the copies; without it, they are only listed", "-f"),
        ],
    };

    public static CliCommand BuildReset() => new(
        "volume reset", "Unbind volumes from their nodes, so that tasks start on empty ones. No data is deleted.",
        (run, ct) => BatchRun.EchoEachAsync(run, name => name is ['/' or '.', ..]
            ? ResetPathAsync(run, name, ct)
            : ResetAsync(run, name, ct)))
    {
        Examples =
        [
            "swarmnet volume reset shop_data", "swarmnet volume reset --node node3 shop_data",
            "swarmnet volume reset --node node3 /srv/shop/postgres",
        ],
        Names = VolumeClient.Kind,
        Flags =
        [
            Flag.Text("--node", "Use the existing Docker volume, or the copy of a bound path, on this node", "node"),
            Flag.Text("--copy", "With --node: the Docker volume to use, if the node has several copies", "name"),
        ],
    };

    private static async Task ResetAsync(Invocation run, string name, CancellationToken ct)
    {
        await run.Api.ResetVolumeAsync(name, run.Text("--node"), run.Text("--copy"), ct);
        var copies = await VolumeCalls.CopiesAsync(run.Api, name, ct);
        foreach (var copy in copies)
            run.Error.WriteLine($"Docker volume {copy.EngineName} on node {copy.Node} is "
                + (IsStaleOrIncomplete(copy) || copy.State == VolumeCopyDto.Removing ? "no longer used" : "current"));
        run.Error.Write(VolumeCalls.OlderNodeWarnings(copies.Where(IsStaleOrIncomplete)));
    }

    private static async Task ResetPathAsync(Invocation run, string path, CancellationToken ct)
    {
        if (run.Has("--copy"))
            throw CliException.Usage($"--copy selects a Docker volume, so it does not apply to the path {path}");
        var bound = await run.Api.ResetPathAsync(Path.GetFullPath(path, run.Context.Folder), run.Text("--node"), ct);
        foreach (var item in bound.Paths)
            run.Error.WriteLine($"Path {item.Source} of service {item.Service} is bound to node {item.Node}");
    }

    private static async Task<int> PruneAsync(Invocation run, CancellationToken ct)
    {
        var node = await SelectedNodeIdAsync(run, ct);
        var listed = new List<string>();
        foreach (var volume in await run.Api.ListVolumesAsync(null, ct))
        {
            var stale = volume.Copies.Where(
                copy => copy.State == VolumeCopyDto.Stale && (node is null || copy.NodeId == node)).ToList();
            if (stale.Count == 0)
                continue;
            // Without a reachable current copy, a stale one may be all that is left of the data.
            var current = volume.Copies
                .Where(copy => !IsStaleOrIncomplete(copy) && copy.State != VolumeCopyDto.Removing).ToList();
            if (volume.Copies.Any(copy => copy.Operation is not null))
                run.Error.WriteLine($"Skipped volume {volume.Name}: an operation on it is in progress.");
            else if (current.Count == 0 || current.Exists(
                copy => copy.State == VolumeCopyDto.Missing || copy.NodeState is not ("ready" or "drained")))
                run.Error.WriteLine($"Skipped volume {volume.Name}: its current copy is missing or unreachable.");
            else if (run.IsOn("--force"))
                await RemoveAsync(run, volume.Name, onlyStale: true, incomplete: null, ct);
            else
                listed.AddRange(
                    stale.Select(copy => $"{volume.Name}: Docker volume {copy.EngineName} on node {copy.Node}"));
        }
        listed.ForEach(run.Out.WriteLine);
        if (listed.Count > 0)
            run.Error.WriteLine("Nothing was deleted. To delete these copies, add --force.");
        return ExitCode.Ok;
    }

    private static bool IsStaleOrIncomplete(VolumeCopyDto copy) =>
        copy.State is VolumeCopyDto.Stale or VolumeCopyDto.Incomplete;

    private static async Task<string?> SelectedNodeIdAsync(Invocation run, CancellationToken ct) =>
        run.Text("--node") is { } given ? (await NameSearch.NodeAsync(run, given, ct)).Id : null;

    private static async Task RemoveAsync(
        Invocation run, string name, bool onlyStale, string? incomplete, CancellationToken ct)
    {
        var node = await SelectedNodeIdAsync(run, ct);
        var volume = await VolumeCalls.FindAsync(run.Api, name, ct);
        var targets = (volume?.Copies ?? [])
            .Where(copy => node is null || copy.NodeId == node)
            .Where(copy => incomplete is not null
                ? copy.State == VolumeCopyDto.Incomplete && copy.EngineName == incomplete
                : !onlyStale || copy.State == VolumeCopyDto.Stale)
            .Select(copy => copy.Id).ToHashSet();
        if (targets.Count == 0 && run.IsOn("--force"))
            return;
        // Check this here, because managers before 0.3 have no incomplete copies and would ignore --copy.
        if (targets.Count == 0 && incomplete is not null)
            throw new CliException(
                ExitCode.Failed, $"volume {name} has no incomplete copy {incomplete}", null, "See swarmnet volume ls.");
        await run.Api.RemoveVolumeAsync(name, node, onlyStale, incomplete, run.IsOn("--force") && !onlyStale, ct);
        var poller = new Poller(run.Context.Clock, PollInterval, run.Error.WriteLine);
        await poller.UntilAsync(async () =>
        {
            var remaining = (await VolumeCalls.CopiesAsync(run.Api, name, ct)).Where(copy => targets.Contains(copy.Id))
                .ToList();
            if (remaining.Find(copy => copy.State != VolumeCopyDto.Removing) is { } kept)
                throw new CliException(ExitCode.Failed, kept.Warning ?? $"volume {name} was not removed", null, null);
            if (remaining.Find(copy => copy.NodeState != "down") is not { } pending)
            {
                remaining.ForEach(copy => run.Error.WriteLine(
                    $"Warning: node {copy.Node} is down. It will delete volume {name} when it returns."));
                run.Out.WriteLine(name);
                return true;
            }
            if (poller.ObservedTime > RemovalTimeout)
                throw new CliException(ExitCode.Failed, $"node {pending.Node} has not deleted volume {name} yet", null,
                    "The removal continues in the background: see swarmnet volume ls.");
            return false;
        }, ct);
    }
}
