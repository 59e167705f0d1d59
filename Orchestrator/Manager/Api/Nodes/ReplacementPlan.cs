using Orchestrator.Control.Backups;
using Orchestrator.Control.Nodes;
using Orchestrator.Manager.Api.Backups;

namespace Orchestrator.Manager.Api.Nodes;

/// <summary>The dry run of <c>node replace</c>: finds a node on which each of a dead node's volumes can be restored.
/// Volumes that share a task form a group, which is restored to one node or skipped.</summary>
/// <remarks>The result has one row per volume. A row gets a <c>Snapshot</c> and a <c>Target</c> node if its volume can
/// be restored, or a <c>Reason</c> if it is skipped. Volumes that were saved together are restored together: the first
/// of them requests the restore, and the others are marked as <c>Included</c> in it.</remarks>
internal sealed class ReplacementPlan(ManagerContext manager, StateSnapshot state, DeadNode dead)
{
    /// <summary>Several nodes are tried, because one may lack restic, or access to the repository.</summary>
    private const int MaxTargets = 5;

    private readonly LostVolumes _lost = new(state, manager.Namespace, dead.Id);
    private readonly RestorePreviews _previews = new(manager, state);
    private readonly List<LostVolumeDto> _planned = [];
    private readonly List<string> _warnings = [];

    public async Task<NodeReplacementDto> CreateAsync(CancellationToken ct)
    {
        _warnings.AddRange(_lost.Warnings());
        foreach (var group in _lost.RestoreGroups(manager.Time.GetUtcNow()))
        {
            var restored = group.FindAll(copy => !_lost.MustBeCopied(copy));
            var rows = restored.Count > 0 ? await PlanAsync(restored, ct) : [];
            var target = rows.FirstOrDefault()?.Target;
            _planned.AddRange(rows);
            _planned.AddRange(group.Except(restored)
                .Select(copy => RowOf(copy, group) with { Reason = _lost.CopyAdvice(copy, target) }));
        }
        var node = state.Node(dead.Id);
        var running = state.TasksOn(dead.Id).Values.FirstOrDefault(task => NodeEviction.MayStillRun(state, task));
        if (DeadNode.AwaitsFence(state, dead.Id))
            _warnings.Add($"the removal waits until the exclusive tasks of {dead.Hostname} must have stopped: 15 s "
                + "plus their stop grace period after its last heartbeat");
        else if (running is not null)
            _warnings.Add($"{state.NameOf(running)} will run twice unless {dead.Hostname} is powered off");
        return new()
        {
            NodeId = dead.Id.Value, Hostname = dead.Hostname, Removed = node is null, Volumes = _planned,
            Manager = node?.Spec.Role == NodeRole.Manager, Warnings = [.. _warnings.Distinct()],
        };
    }

    private async Task<List<LostVolumeDto>> PlanAsync(List<Volume> group, CancellationToken ct)
    {
        var rows = group.ConvertAll(volume => RowOf(volume, group) with { Reason = _lost.SkipReason(volume) });
        if (CanRestore(rows))
            rows = await FindTargetAsync(group, ct);
        if (LostVolumes.GroupSkipReason(rows.Select(row => (row.Name, row.Reason)), dead.Hostname) is not { } reason)
            return rows;
        foreach (var row in rows)
        {
            row.Reason ??= reason;
            // Show the last stored backup, so that the user does not abandon data that can be restored.
            if (row.Snapshot is null && _lost.LastBackupOf(row.Name) is { } last)
                (row.Snapshot, row.SnapshotTime) = (last.Snapshot, last.PhaseStartedAt);
        }
        return rows;
    }

    private static bool CanRestore(List<LostVolumeDto> rows) => rows.TrueForAll(row => row.Reason is null);

    /// <returns>the rows for the first node that can restore the group, or else for the first node tried</returns>
    private async Task<List<LostVolumeDto>> FindTargetAsync(List<Volume> group, CancellationToken ct)
    {
        var targets = new RestoreTargets(state, manager.Namespace, group[0].DisplayName)
            .Candidates(node => _planned.Count(row => row.TargetId == node.Value));
        List<LostVolumeDto>? failed = null;
        // Without a candidate, the preview runs with a null target, and its error explains why no node fits.
        foreach (var target in targets.Take(MaxTargets).DefaultIfEmpty())
        {
            var rows = await PreviewOnAsync(group, target, ct);
            if (CanRestore(rows))
                return rows;
            failed ??= rows;
        }
        return failed!;
    }

    private async Task<List<LostVolumeDto>> PreviewOnAsync(List<Volume> group, Node? target, CancellationToken ct)
    {
        var rows = group.ConvertAll(volume => RowOf(volume, group));
        List<string> warnings = [];
        foreach (var row in rows)
        {
            if (row.Included) // an earlier row's restore has already filled this row
                continue;
            try
            {
                var restores = await _previews.PreviewAsync(row.Name, target, ct); // also of the volumes saved with it
                foreach (var restore in restores)
                    FillRow(restore, group, rows, requested: row.Name);
                warnings.AddRange(RestoreEffects.RisksOf(state, restores[0].Run).Append(restores[0].Run.Warning)
                    .Where(text => text.Length > 0).Select(text => $"volume {row.Name}: {text}"));
            }
            catch (Exception e) when (e is ApiException or StorageException)
            {
                row.Reason = e.Message;
            }
        }
        if (!CanRestore(rows))
            return rows;
        _warnings.AddRange(warnings);
        if (rows.Count(row => !row.Included) > 1)
            _warnings.Add($"volumes {string.Join(", ", rows.Select(row => row.Name))} share a task, but were saved "
                + "at different times");
        return rows;
    }

    private void FillRow(RestorePreview preview, List<Volume> group, List<LostVolumeDto> rows, string requested)
    {
        var run = preview.Run;
        var planned = rows.Where(other => other.Snapshot is not null).Select(other => other.Name);
        LostVolumes.RequireInGroup(run, requested, group, planned);
        var row = rows.First(other => other.Name == run.Volume);
        var node = state.Node(run.NodeId!.Value)!;
        (row.Snapshot, row.SnapshotTime) = (run.Snapshot, preview.SnapshotTime);
        (row.Target, row.TargetId) = (node.Description.Hostname, node.Key);
        row.Included = run.Volume != requested;
        if (row.Needed)
            row.Obstacle = new RestoreTargets(state, manager.Namespace, row.Name).SchedulingProblemOn(node);
    }

    private LostVolumeDto RowOf(Volume volume, List<Volume> group) =>
        new() { Name = volume.DisplayName, Group = group[0].DisplayName, Needed = _lost.IsNeeded(volume) };
}
