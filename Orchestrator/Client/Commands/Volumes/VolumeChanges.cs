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
        (cli, ct) => BatchRun.EachAsync(
            cli, name => RemoveAsync(cli, cli.VolumeName(name), cli.IsOn("--stale"), cli.Text("--copy"), ct)))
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
        (cli, ct) => BatchRun.EchoEachAsync(cli, name => VolumeClient.IsPath(name)
            ? ResetPathAsync(cli, name, ct)
            : ResetAsync(cli, name, ct)))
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

    private static async Task ResetAsync(Invocation cli, string name, CancellationToken ct)
    {
        await cli.Api.ResetVolumeAsync(name, cli.Text("--node"), cli.Text("--copy"), ct);
        foreach (var copy in await CopiesAsync(cli, name, ct))
            cli.Error.WriteLine($"{(copy.IsFolder == true ? "The folder" : $"Docker volume {copy.EngineName}")} on "
                + $"node {copy.Node} is "
                + (IsStaleOrIncomplete(copy) || copy.State == VolumeCopyDto.Removing ? "no longer used" : "current"));
    }

    private static async Task ResetPathAsync(Invocation cli, string path, CancellationToken ct)
    {
        if (cli.Has("--copy"))
            throw CliException.Usage($"--copy selects a Docker volume, so it does not apply to the path {path}");
        var bound = await cli.Api.ResetPathAsync(Path.GetFullPath(path, cli.Context.Folder), cli.Text("--node"), ct);
        foreach (var item in bound.Paths)
            cli.Error.WriteLine($"Path {item.Source} of service {item.Service} is bound to node {item.Node}");
    }

    private static async Task PruneAsync(Invocation cli, CancellationToken ct)
    {
        var node = await SelectedNodeIdAsync(cli, ct);
        var listed = new List<string>();
        foreach (var volume in await cli.Api.ListVolumesAsync(null, ct))
        {
            var stale = volume.Copies.Where(copy => copy is { State: VolumeCopyDto.Stale, IsFolder: null }
                && (node is null || copy.NodeId == node)).ToList();
            if (stale.Count == 0)
                continue;
            // Without a reachable current copy, a stale one may be all that is left of the data.
            var current = volume.Copies
                .Where(copy => !IsStaleOrIncomplete(copy) && copy.State != VolumeCopyDto.Removing).ToList();
            if (volume.Copies.Any(copy => copy.Operation is not null))
                cli.Error.WriteLine($"Skipped volume {volume.Name}: an operation on it is in progress.");
            else if (current.Count == 0 || current.Exists(
                copy => copy.State == VolumeCopyDto.Missing || copy.NodeState is not ("ready" or "drained")))
                cli.Error.WriteLine($"Skipped volume {volume.Name}: its current copy is missing or unreachable.");
            else if (cli.IsOn("--force"))
                await RemoveAsync(cli, volume.Name, onlyStale: true, incomplete: null, ct);
            else
                listed.AddRange(
                    stale.Select(copy => $"{volume.Name}: Docker volume {copy.EngineName} on node {copy.Node}"));
        }
        listed.ForEach(cli.Out.WriteLine);
        if (listed.Count > 0)
            cli.Error.WriteLine("Nothing was deleted. To delete these copies, add --force.");
    }

    /// <returns>empty if there is no such volume</returns>
    private static async Task<IReadOnlyList<VolumeCopyDto>> CopiesAsync(
        Invocation cli, string name, CancellationToken ct) =>
        (await OptionalCall.TryAsync(() => cli.Api.GetVolumeAsync(name, ct), e => e.ExitCode == ExitCode.NotFound))
        ?.Copies ?? [];

    private static bool IsStaleOrIncomplete(VolumeCopyDto copy) =>
        copy.State is VolumeCopyDto.Stale or VolumeCopyDto.Incomplete;

    private static async Task<string?> SelectedNodeIdAsync(Invocation cli, CancellationToken ct) =>
        cli.Text("--node") is { } given ? (await NameSearch.NodeAsync(cli, given, ct)).Id : null;

    private static async Task RemoveAsync(
        Invocation cli, string name, bool onlyStale, string? incomplete, CancellationToken ct)
    {
        var node = await SelectedNodeIdAsync(cli, ct);
        var copies = (await CopiesAsync(cli, name, ct))
            .Where(copy => node is null ? !onlyStale || copy.IsFolder is null : copy.NodeId == node)
            .Where(copy => incomplete is not null
                ? copy.State == VolumeCopyDto.Incomplete && copy.EngineName == incomplete
                : !onlyStale || copy.State == VolumeCopyDto.Stale).ToList();
        var targets = copies.Select(copy => copy.Id).ToHashSet();
        if (targets.Count == 0 && cli.IsOn("--force"))
            return;
        if (targets.Count == 0 && incomplete is not null)
            throw new CliException(
                ExitCode.Failed, $"volume {name} has no incomplete copy {incomplete}", null, "See swarmnet volume ls.");
        await cli.Api.RemoveVolumeAsync(name, node, onlyStale, incomplete, cli.IsOn("--force") && !onlyStale, ct);
        foreach (var folder in copies.Where(copy => copy is { IsFolder: true, EngineName: "" }))
            cli.Error.WriteLine($"The files on node {folder.Node} stay at their path. Only their record is removed.");
        var poller = new Poller(cli.Context.Clock, PollInterval, cli.Error.WriteLine);
        await poller.UntilAsync(async () =>
        {
            var remaining = (await CopiesAsync(cli, name, ct)).Where(copy => targets.Contains(copy.Id)).ToList();
            if (remaining.Find(copy => copy.State != VolumeCopyDto.Removing) is { } kept)
                throw new CliException(ExitCode.Failed, kept.Warning ?? $"volume {name} was not removed", null, null);
            if (remaining.Find(copy => copy.NodeState != "down") is not { } pending)
            {
                remaining.ForEach(copy => cli.Error.WriteLine(
                    $"Warning: node {copy.Node} is down. It will delete volume {name} when it returns."));
                cli.Out.WriteLine(name);
                return true;
            }
            if (poller.ObservedTime > RemovalTimeout)
                throw new CliException(ExitCode.Failed, $"node {pending.Node} has not deleted volume {name} yet", null,
                    "The removal continues in the background: see swarmnet volume ls.");
            return false;
        }, ct);
    }
}
