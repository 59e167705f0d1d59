using Orchestrator.Control.Backups;
using Orchestrator.Manager.Leader.Backups;

namespace Orchestrator.Manager.Api.Backups;

internal sealed record RestorePreview(BackupRun Run, DateTimeOffset SnapshotTime);

/// <summary>Dry runs of volume restores. The target node lists the snapshots in the restic repository, because stored
/// <see cref="BackupRun"/> records would not show that the repository is lost, or has newer snapshots.</summary>
internal sealed class RestorePreviews(ManagerContext manager, StateSnapshot state)
{
    /// <summary>Caches failures, so that an unreachable server times out only once for each node.</summary>
    private readonly Dictionary<(NodeId, BackupRepository), ResticResult> _failures = [];

    /// <returns>the volume's own restore first, and then those of the volumes that are restored with it</returns>
    /// <exception cref="ApiException">the caller may not request the restore</exception>
    /// <exception cref="StorageException">the restore would be rejected, or would fail</exception>
    public async Task<RestorePreview[]> PreviewAsync(string volume, Node? target, CancellationToken ct)
    {
        var run = LostVolumes.UnfinishedRestoreOf(state, volume)
            ?? new RestoreRequest(manager, state, volume, new() { Node = target?.Key }).ToRun();
        if (state.Node(run.NodeId) is not { } node)
            throw StorageException.Conflict("an earlier restore has lost its node: try again when it has ended");
        // An unfinished restore is reset to its first phase, in which it has no consistency group yet. That phase only
        // lists snapshots, and then selects the volumes that are restored together.
        run = run with { Phase = BackupPhase.Preparing, Group = "", Warning = "" };
        var history = await ListSnapshotsAsync(run, node, ct);
        // The caller also restores the tasks' other volumes, so omit warnings about them.
        var restores = new RestoreChoice(state, run, history) { WarnsAboutSiblings = false }.Decide();
        return Array.ConvertAll(restores, restore => new RestorePreview(
            restore, history.SnapshotsOf(restore.Source).First(snapshot => snapshot.Id == restore.Snapshot).Time));
    }

    private async Task<SnapshotHistory> ListSnapshotsAsync(BackupRun run, Node node, CancellationToken ct)
    {
        // The plan yields restic calls, and collects their results. Its first listing is that of the run's source.
        var plan = new StepPlan(state, run);
        foreach (var resticCall in plan.Calls())
            resticCall.Result = await RunOnAgentAsync(run, node.Id, resticCall, ct);
        if (run.Settings.Repository is { IsFolder: true } folder && plan.Listings[0].Result.Snapshots.IsEmpty)
            throw StorageException.Conflict($"node {node.Description.Hostname} finds no backup in {folder.Location}"
                + (plan.Result.Error.Length > 0 ? $" ({BackupWorker.Sanitize(plan.Result.Error)})" : "")
                + ". If that folder was on the dead host, mount it or a copy of it there, and repeat this command");
        if (plan.Result.Error is { Length: > 0 } error)
            throw StorageException.Conflict(
                $"node {node.Description.Hostname} cannot read its repository: {BackupWorker.Sanitize(error)}");
        return new SnapshotHistory(state, run.SourceNamespace, plan.Listings);
    }

    private async Task<ResticResult> RunOnAgentAsync(BackupRun run, NodeId node, StepCall call, CancellationToken ct)
    {
        if (_failures.TryGetValue((node, call.Repository), out var earlierFailure))
            return earlierFailure;
        // Clear the run ID: the agent would otherwise cancel the restic operation of a restore that is in progress.
        var request = call.Request with { RunId = "" };
        var send = new ResticExchange(manager.Streams, manager.Time).TrySender(node);
        var result = await new RepositoryClient(state, run.SourceNamespace, node, send)
            .RunAsync(call.Repository, request, ct);
        if (result.Error.Length > 0)
            _failures[(node, call.Repository)] = result;
        return result;
    }
}
