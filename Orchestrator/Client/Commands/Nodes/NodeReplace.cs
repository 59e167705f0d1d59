using Orchestrator.Client.Commands.Backups;
using Orchestrator.Client.Commands.Volumes;
using Orchestrator.Client.Rendering;
using Orchestrator.Client.Transport;

namespace Orchestrator.Client.Commands.Nodes;

/// <summary>Runs <c>node replace</c>. The node is removed before its volumes are restored. Otherwise it could
/// reconnect and accept writes, which the restore would discard.</summary>
internal sealed class NodeReplace(Invocation cli)
{
    /// <summary>Groups of volumes that share a task, per batch. A namespace allows 16 concurrent restores.</summary>
    private const int BatchSize = 4;

    /// <summary>The plan lists the snapshots of every volume, and the removal waits for a fence.</summary>
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromMinutes(15);

    private readonly List<LostVolume> _volumes = [];
    private readonly List<LostVolume> _failed = [];
    private readonly List<(NamespaceView View, string Text)> _warnings = [];

    public static CliCommand Build() => new(
        "node replace",
        "Remove a dead node, and restore its volumes from their backups on other nodes, in all namespaces.",
        (cli, ct) => new NodeReplace(cli).RunAsync(ct))
    {
        Examples = ["swarmnet node replace node2"],
        NameArgument = NodeClient.Kind,
        Flags = [Flag.Switch("--force", "Do not ask for confirmation", "-f")],
    };

    private async Task RunAsync(CancellationToken ct)
    {
        var node = await PlanAsync(ct);
        ShowPlan();
        cli.Error.Write(await cli.Api.PathWarningsAsync(node.NodeId, moves: true, ct));
        // Reason is set if a volume is skipped. Included is set if another volume's restore covers it.
        var restores = _volumes.FindAll(lost => lost.Volume is { Reason: null, Included: false });
        if (!cli.IsOn("--force") && (!node.Removed || restores.Count > 0))
            await Confirmation.PromptAsync(cli, QuestionFor(node, restores.Count > 0), ct);
        using var api = new ApiClient(cli.Address, cli.Context.Clock) { Timeout = RequestTimeout };
        if (!node.Removed)
            await api.RemoveDeadNodeAsync(node.NodeId, ct);
        cli.Error.WriteLine($"Node {node.Hostname} is removed from the cluster."
            + (node.Manager ? " It was a manager. To add another one: swarmnet node promote NODE" : ""));
        foreach (var batch in restores.GroupBy(lost => (lost.View.Name, lost.Volume.Group)).Chunk(BatchSize))
            await RestoreAsync(node, batch.SelectMany(group => group), ct);
        _failed.AddRange(_volumes.Where(lost => lost.Volume is { Reason: not null, Needed: true }));
        if (_failed.Count > 0)
            throw new CliException(ExitCode.Failed,
                $"these volumes are not restored: {string.Join(", ", _failed.Select(lost => lost.Name))}", null,
                $"Fix the causes above, and then repeat: swarmnet node replace {node.Hostname}");
        if (restores.Select(lost => lost.Volume.Obstacle).OfType<string>().Distinct().ToList() is [_, ..] obstacles)
            throw new CliException(
                ExitCode.Failed, "the data is restored, but some of its tasks cannot start",
                string.Join('\n', obstacles), "They start by themselves once the causes are fixed.");
    }

    private static string QuestionFor(NodeReplacementDto node, bool restores) =>
        $"Make sure that {node.Hostname} is powered off. " + (restores
            ? "Everything written since these backups will be lost. Replace the node?"
            : "No volume will be restored. Remove the node?");

    private async Task<NodeReplacementDto> PlanAsync(CancellationToken ct)
    {
        NodeReplacementDto? plan = null;
        foreach (var view in await NamespaceView.AllAsync(cli, ct))
        {
            using var api = new ApiClient(view.Cli.Address, cli.Context.Clock) { Timeout = RequestTimeout };
            var node = plan?.NodeId ?? cli.Arguments[0];
            plan = await api.PlanReplacementAsync(node, ct);
            _volumes.AddRange(plan.Volumes.Select(volume => new LostVolume(view, volume)));
            _warnings.AddRange(plan.Warnings.Select(warning => (view, warning)));
        }
        return plan!;
    }

    private void ShowPlan()
    {
        var table = new TextTable("VOLUME", "LAST BACKUP", "AGE", "ACTION");
        foreach (var (view, volume) in _volumes)
        {
            var name = view.Qualify(volume.Name);
            table.Add(
                name,
                volume.Snapshot is null ? "-" : BackupReport.ShortId(volume.Snapshot),
                volume.SnapshotTime is { } time ? Ages.Ago(time, cli.Now) : "-",
                volume.Reason is null ? $"restore on {volume.Target}" : "leave alone");
            if (volume.Reason is not null)
                _warnings.Add((view, $"volume {name} is left alone: {volume.Reason}"));
        }
        if (_volumes.Count > 0)
            table.WriteListTo(cli.Out);
        cli.Out.Flush();
        foreach (var (view, text) in _warnings)
            (view.IsCurrent ? cli : view.Cli).Error.WriteLine($"Warning: {text}");
    }

    private async Task RestoreAsync(NodeReplacementDto node, IEnumerable<LostVolume> batch, CancellationToken ct)
    {
        List<(LostVolume, BackupResponseDto)> started = [];
        foreach (var lost in batch)
            try
            {
                started.Add((lost, await lost.View.Cli.Api.RestoreLostVolumeAsync(node.NodeId, lost.Volume, ct)));
            }
            catch (CliException e)
            {
                e.WriteTo(lost.View.Cli.Error);
                _failed.Add(lost);
            }
        foreach (var (lost, response) in started)
        {
            using var quiet = lost.View.Cli.WritingTo(TextWriter.Null);
            if (await new BackupProgress(quiet, lost.Volume.Name).WaitAsync(response, ct) != ExitCode.Ok)
                _failed.Add(lost);
        }
    }

    private sealed record LostVolume(NamespaceView View, LostVolumeDto Volume)
    {
        public string Name => View.Qualify(Volume.Name);
    }
}
