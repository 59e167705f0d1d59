using Orchestrator.Contracts;
using Orchestrator.Control.Backups;
using Orchestrator.Control.Nodes;
using Orchestrator.Control.Store;
using Orchestrator.Control.Volumes;
using Orchestrator.Control.Volumes.Moves;
using Orchestrator.Core.Names;
using Orchestrator.Manager.Api.Backups;

namespace Orchestrator.Manager.Api.Nodes;

/// <summary>
/// Plans the restore of a dead node's volumes in one namespace, for one request. Volumes that share a task form a
/// group, which is restored to one node or skipped as a whole. Each candidate node is tried with a preview. A copy is
/// a volume's record for one node; its lineage changes when a reset or a failover replaces the data.
/// </summary>
internal sealed class ReplacementPlan(ManagerContext manager, StateSnapshot state, DeadNode dead)
{
    /// <summary>A node may lack restic, or access to the repository.</summary>
    private const int MaxTargets = 5;

    private readonly BackupCatalog _catalog = new(state);
    private readonly VolumeUsers _users = new(state);
    private readonly RestorePreviews _previews = new(manager, state);
    private readonly List<LostVolumeDto> _planned = [];
    private readonly List<string> _warnings = [];

    public async Task<NodeReplacementDto> CreateAsync(CancellationToken ct)
    {
        var copies = state.VolumesOn(dead.Id).Where(copy => copy.Namespace == manager.Namespace)
            .OrderBy(copy => RestorePreviews.OpenRestoreOf(state, copy.PlainName) is null).ToList();
        _warnings.AddRange(copies.Where(WasReplaced).Select(copy =>
            $"volume {copy.PlainName} was reset or has failed over, and keeps its current data. To return to its "
            + $"backup: swarmnet volume restore {EngineNames.Arguments(copy.Name)}"));
        // A restore in progress comes last: its task may wait for a volume whose restore has not been started.
        var remaining = copies.Where(copy => copy.IsActive || copy.Hold is { IsLoading: true })
            .OrderBy(copy => copy.IsStale).ToList();
        while (remaining is [var first, ..])
        {
            var together = new MoveGroup(state, [first], manager.Time.GetUtcNow()).Copies;
            var group = remaining.FindAll(copy => together.Any(other => other.Key == copy.Key));
            remaining.RemoveAll(group.Contains);
            _planned.AddRange(await PlanAsync(group, ct));
        }
        var node = state.Node(dead.Id);
        return new()
        {
            NodeId = dead.Id.Value, Hostname = dead.Hostname, Removed = node is null, Volumes = _planned,
            Manager = node?.Spec.Role == NodeRole.Manager, Warnings = [.. _warnings.Distinct()],
        };
    }

    /// <summary>The newest backup holds this copy's data, but a reset or a failover has replaced the copy.</summary>
    private bool WasReplaced(Volume copy) => copy is { IsStale: true, IsIncomplete: false }
        && LastBackup(copy.Namespace, copy.PlainName)?.Lineage == copy.Lineage
        && CurrentCopies.Of(state, copy.Name).All(current => current.Lineage != copy.Lineage);

    private BackupRun? LastBackup(string ns, string volume) =>
        _catalog.BackupsOf(ns, volume).LastOrDefault(run => run.Phase == BackupPhase.Succeeded);

    private async Task<List<LostVolumeDto>> PlanAsync(List<Volume> group, CancellationToken ct)
    {
        var rows = group.ConvertAll(copy => RowOf(copy, group) with { Reason = SkipReason(copy) });
        if (CanRestore(rows))
            rows = await PreviewAsync(group, ct);
        if (rows.Find(row => row.Reason is not null) is { } blocked)
            foreach (var row in rows)
                row.Reason ??= $"its task also needs volume {blocked.Name}: restore or reset that one, and then run "
                    + $"swarmnet node replace {dead.Hostname}";
        foreach (var row in rows.Where(row => row is { Reason: not null, Snapshot: null }))
            AddLastBackup(row);
        return rows;
    }

    /// <summary>Shows the last stored backup, so that the user does not abandon data that can be restored.</summary>
    private void AddLastBackup(LostVolumeDto row)
    {
        var last = LastBackup(manager.Namespace, _catalog.SavedAs(manager.Namespace, row.Name));
        (row.Snapshot, row.SnapshotTime) = (last?.Snapshot, last?.PhaseStartedAt);
    }

    private static bool CanRestore(List<LostVolumeDto> rows) => rows.TrueForAll(row => row.Reason is null);

    private string? SkipReason(Volume copy)
    {
        var arguments = EngineNames.Arguments(copy.Name);
        if (RestorePreviews.OpenRestoreOf(state, copy.PlainName) is not null)
            return null;
        if (copy is { IsPerNode: true, Slots.IsEmpty: true })
            return "each node has its own copy";
        var policy = _catalog.PolicyOf(copy.Namespace, copy.PlainName);
        if (ReplicaVolumes.IsMember(state, copy))
        {
            var text = $"it belongs to a replica. If the members replicate, {ReplicaVolumes.Advice(state, copy)}";
            return policy is null || copy.IsPerNode || ReplicaVolumes.IsReplicated(state, copy)
                ? text
                : $"{text}; if they are independent: swarmnet volume restore {arguments}";
        }
        return policy is null ? $"it has no backup. To give up its data, {VolumeAdvice.StartEmpty(arguments)}" : null;
    }

    private async Task<List<LostVolumeDto>> PreviewAsync(List<Volume> group, CancellationToken ct)
    {
        var targets = new RestoreTargets(state, manager.Namespace, group[0].PlainName)
            .Candidates(node => _planned.Count(row => row.TargetId == node.Value));
        List<LostVolumeDto>? failed = null;
        // Without a candidate, the request explains why no node can take the volume.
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
        var rows = group.ConvertAll(copy => RowOf(copy, group));
        List<string> warnings = [];
        foreach (var row in rows.Where(row => !row.Included))
            try
            {
                var set = await _previews.OfAsync(row.Name, target, ct);
                foreach (var preview in set)
                    Record(preview, rows, requested: row.Name);
                warnings.AddRange(RestoreRequest.HazardsOf(state, set[0].Run).Append(set[0].Run.Warning)
                    .Where(text => text.Length > 0).Select(text => $"volume {row.Name}: {text}"));
            }
            catch (Exception e) when (e is ApiException or BackupRunException)
            {
                row.Reason = e.Message;
            }
        if (!CanRestore(rows))
            return rows;
        _warnings.AddRange(warnings);
        if (rows.Count(row => !row.Included) > 1)
            _warnings.Add($"volumes {string.Join(", ", rows.Select(row => row.Name))} share a task, but were saved "
                + "at different times");
        return rows;
    }

    private void Record(RestorePreview preview, List<LostVolumeDto> rows, string requested)
    {
        var run = preview.Run;
        if (rows.Find(other => other.Name == run.Volume) is not { Snapshot: null } row)
            throw BackupRunException.Conflict($"it was saved together with volume {run.Volume}, which has other data "
                + $"now. To restore both: swarmnet volume restore {BackupCatalog.Arguments(run.Namespace, requested)}");
        var node = state.Node(run.NodeId!.Value)!;
        (row.Snapshot, row.SnapshotTime) = (run.Snapshot, preview.SnapshotTime);
        (row.Target, row.TargetId) = (node.Description.Hostname, node.Key);
        row.Included = run.Volume != requested;
    }

    private LostVolumeDto RowOf(Volume copy, List<Volume> group) => new()
    {
        Name = copy.PlainName,
        Group = group[0].PlainName,
        Needed = copy.IsStale
            || _users.UsersOf(copy).Any(user => user.OnlyNode is null && !HasServingTask(user.ServiceId)),
    };

    private bool HasServingTask(ServiceId service) =>
        state.TasksOf(service).Values.Any(task => task.Status.Serves && !NodeFitness.IsLost(state, task));
}
