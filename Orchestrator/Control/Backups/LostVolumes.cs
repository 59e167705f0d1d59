using Orchestrator.Control.Nodes;
using Orchestrator.Control.Store;
using Orchestrator.Control.Volumes;
using Orchestrator.Control.Volumes.Moves;
using Orchestrator.Core.Names;

namespace Orchestrator.Control.Backups;

/// <summary>Decides which volumes <c>node replace</c> restores from backups, in one namespace. Pure.</summary>
/// <remarks>A <see cref="Volume"/> is one node's copy of a volume. Tasks mount the active copy, and a copy that has
/// been replaced is stale. The dead node's active copies need a restore. So does a stale copy whose replacement is
/// still loading a database dump: the tasks switch copies first, because only a running database can load it.</remarks>
public sealed class LostVolumes(StateSnapshot state, string ns, NodeId node)
{
    private readonly BackupCatalog _catalog = new(state);
    private readonly VolumeUsers _users = new(state);

    /// <summary>The dead node's copies, beginning with those that are already being restored.</summary>
    private IEnumerable<Volume> Copies => state.VolumesOn(node).Where(copy => copy.Namespace == ns)
        .OrderBy(copy => UnfinishedRestoreOf(state, copy.DisplayName) is null);

    /// <param name="state">scoped to one namespace</param>
    public static BackupRun? UnfinishedRestoreOf(StateSnapshot state, string volume) =>
        state.All(StoredKinds.BackupRuns).Values
            .FirstOrDefault(run => run is { IsRestore: true, IsFinished: false } && run.Volume == volume);

    /// <summary>The copies to restore, grouped by the tasks that share them. Unfinished dump restores come last,
    /// because their database task may be waiting for a volume that is not restored yet.</summary>
    public IEnumerable<List<Volume>> RestoreGroups(DateTimeOffset now)
    {
        var pending = Copies.Where(copy => copy.IsActive || copy.Lock is { IsLoading: true }) // loading a dump
            .OrderBy(AwaitsDumpLoad).ToList();
        while (pending is [var first, ..])
        {
            var mountedBySameTasks = new MoveGroup(state, [first], now).Copies; // such volumes can only move together
            var group = pending.FindAll(copy => mountedBySameTasks.Any(other => other.Key == copy.Key));
            pending.RemoveAll(group.Contains);
            yield return group;
        }
    }

    /// <returns>why the copy is not restored; null if it is</returns>
    public string? SkipReason(Volume copy)
    {
        var arguments = EngineNames.Arguments(copy.Name);
        if (UnfinishedRestoreOf(state, copy.DisplayName) is not null)
            return null; // its restore has already begun
        if (copy is { IsPerNode: true, Slots.IsEmpty: true }) // no slot (replica number) owns this copy
            return "each node has its own copy";
        var policy = _catalog.PolicyOf(copy.Namespace, copy.DisplayName);
        // If each task has its own volume, the tasks may be a database cluster, whose members recover from each other.
        if (ReplicaVolumes.MayBeReplica(state, copy))
        {
            var text = $"it belongs to a replica. If the members replicate, {ReplicaVolumes.Advice(state, copy)}";
            var mayBeShard = policy is not null && !copy.IsPerNode && !ReplicaVolumes.IsReplicated(state, copy);
            return mayBeShard ? $"{text}; if they are independent: swarmnet volume restore {arguments}" : text;
        }
        return policy is null ? $"it has no backup. To give up its data, {VolumeAdvice.StartEmpty(arguments)}" : null;
    }

    /// <returns>a new run, the one in progress, or null if the volume has left the node</returns>
    public (BackupRun? Run, Change[] Changes) Restore(string volume, string hostname, Func<BackupRun> createRun)
    {
        if (state.Node(node) is not null)
            throw StorageException.Conflict($"node {hostname} must be removed before its volumes are restored");
        var run = UnfinishedRestoreOf(state, volume);
        var lost = Array.Find(BackupCatalog.ActiveCopies(state, ns, volume), copy => copy.NodeId == node);
        if (run is not null || lost is null)
            return (run, []);
        run = createRun();
        // Updating the volume makes a concurrent request conflict. A second restore would discard newer writes.
        return (run, [Change.Create(run), Change.Update(lost)]);
    }

    public IEnumerable<string> Warnings() => Copies.Where(WasResetOrFailedOver).Select(copy =>
        $"volume {copy.DisplayName} was reset or has failed over, and keeps its current data. To return to its "
        + $"backup: swarmnet volume restore {EngineNames.Arguments(copy.Name)}").Concat(UndoneBackupWarnings());

    /// <summary>A user has rejected the newest backup by restoring another, and no backup has run since.</summary>
    private IEnumerable<string> UndoneBackupWarnings() =>
        from copy in Copies.Where(copy => copy.IsActive)
        let backup = LastBackupOf(copy.DisplayName)
        let restore = state.All(StoredKinds.BackupRuns).Values
            .Where(run => run is { IsRestore: true, Phase: BackupPhase.Succeeded } && run.Namespace == ns
                && run.Volume == copy.DisplayName).MaxBy(run => run.Meta.CreatedAt)
        where restore?.Meta.CreatedAt > backup?.Meta.CreatedAt
        where !backup.Snapshot.StartsWith(restore.Snapshot, StringComparison.Ordinal) // either ID may be abbreviated
            && !restore.Snapshot.StartsWith(backup.Snapshot, StringComparison.Ordinal)
        select $"after its newest backup, volume {copy.DisplayName} was restored from another snapshot. To return to "
            + $"that one: swarmnet volume restore --snapshot {restore.Snapshot} {EngineNames.Arguments(copy.Name)}";

    /// <summary>Whether a service is down until this copy from <see cref="RestoreGroups"/> is restored.</summary>
    public bool IsNeeded(Volume copy) => AwaitsDumpLoad(copy) || _users.UsersOf(copy).Any(IsOfUnavailableService);

    public BackupRun? LastBackupOf(string volume) => LastBackupNamed(_catalog.BackupNameOf(ns, volume));

    /// <summary>A stale copy is restored only if its replacement has not finished loading a dump.</summary>
    private static bool AwaitsDumpLoad(Volume copyToRestore) => copyToRestore.IsStale;

    /// <summary>The newest backup has this copy's data, but a reset or a failover gave the tasks other data. A lineage
    /// ID identifies the data: copies and backups of the same data have the same ID.</summary>
    private bool WasResetOrFailedOver(Volume copy) => copy is { IsStale: true, IsIncomplete: false }
        && LastBackupNamed(copy.DisplayName)?.LineageId == copy.LineageId
        && CurrentCopies.Of(state, copy.Name).All(active => active.LineageId != copy.LineageId);

    private BackupRun? LastBackupNamed(string volume) =>
        _catalog.BackupsOf(ns, volume).LastOrDefault(run => run.Phase == BackupPhase.Succeeded);

    /// <summary>The task's service has no ready task, and is not global (pinned to each node).</summary>
    private bool IsOfUnavailableService(ServiceTask task) => task.PinnedNode is null
        && !state.TasksOf(task.ServiceId).Values.Any(t => t.Status.IsServing && !NodeEviction.IsNodeLost(state, t));
}
