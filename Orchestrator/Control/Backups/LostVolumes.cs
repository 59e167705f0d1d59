using Orchestrator.Control.Nodes;
using Orchestrator.Control.Store;
using Orchestrator.Control.Volumes;
using Orchestrator.Control.Volumes.Moves;
using Orchestrator.Core.Names;

namespace Orchestrator.Control.Backups;

/// <summary>Decides which volumes <c>node replace</c> restores from backups, in one namespace. Pure.</summary>
/// <remarks>A <see cref="Volume"/> is one node's copy of a volume. Two kinds of the dead node's copies need a restore:
/// 1. An active copy, which is one that tasks mount.
/// 2. A copy whose restore from a database dump is unfinished. Only a running database can load a dump, so that restore
///    has already switched the tasks to a new copy, and marked the dead node's copy as stale (replaced).</remarks>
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
        var remaining = Copies.Where(copy => copy.IsActive || copy.Lock is { IsLoading: true })
            .OrderBy(IsInDumpRestore).ToList();
        while (remaining is [var first, ..])
        {
            var mountedBySameTasks = new MoveGroup(state, [first], now).Copies;
            var group = remaining.FindAll(copy => mountedBySameTasks.Any(other => other.Key == copy.Key));
            remaining.RemoveAll(group.Contains);
            yield return group;
        }
    }

    /// <returns>why the copy is not restored; null if it is</returns>
    public string? SkipReason(Volume copy)
    {
        var arguments = EngineNames.Arguments(copy.Name);
        if (UnfinishedRestoreOf(state, copy.DisplayName) is not null)
            return null; // its restore has already begun
        if (copy is { IsPerNode: true, Slots.IsEmpty: true }) // not the data of a particular replica
            return "each node has its own copy";
        var policy = _catalog.PolicyOf(copy.Namespace, copy.DisplayName);
        if (ReplicaVolumes.MayBeReplica(state, copy))
        {
            // The volume may belong to a member of a database cluster, which can recover its data from the others.
            var text = $"it belongs to a replica. If the members replicate, {ReplicaVolumes.Advice(state, copy)}";
            var mayBeIndependent = policy is not null && !copy.IsPerNode && !ReplicaVolumes.IsReplicated(state, copy);
            return mayBeIndependent ? $"{text}; if they are independent: swarmnet volume restore {arguments}" : text;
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

    public IEnumerable<string> Warnings() => Copies.Where(WasReplaced).Select(copy =>
        $"volume {copy.DisplayName} was reset or has failed over, and keeps its current data. To return to its "
        + $"backup: swarmnet volume restore {EngineNames.Arguments(copy.Name)}");

    /// <summary>Whether a service is down until this copy from <see cref="RestoreGroups"/> is restored.</summary>
    public bool IsNeeded(Volume copy) => IsInDumpRestore(copy) || _users.UsersOf(copy).Any(IsOfUnavailableService);

    public BackupRun? LastBackupOf(string volume) => LastBackupNamed(_catalog.BackupNameOf(ns, volume));

    /// <summary>Among the copies to restore, only those of an unfinished dump restore are stale.</summary>
    private static bool IsInDumpRestore(Volume copyToRestore) => copyToRestore.IsStale;

    /// <summary>The newest backup has this copy's data, but a reset or a failover gave the tasks other data. Copies
    /// with the same lineage ID hold the same data.</summary>
    private bool WasReplaced(Volume copy) => copy is { IsStale: true, IsIncomplete: false }
        && LastBackupNamed(copy.DisplayName)?.LineageId == copy.LineageId
        && CurrentCopies.Of(state, copy.Name).All(active => active.LineageId != copy.LineageId);

    private BackupRun? LastBackupNamed(string volume) =>
        _catalog.BackupsOf(ns, volume).LastOrDefault(run => run.Phase == BackupPhase.Succeeded);

    /// <summary>The task's service has no ready task, and is not global (pinned to each node).</summary>
    private bool IsOfUnavailableService(ServiceTask task) => task.PinnedNode is null
        && !state.TasksOf(task.ServiceId).Values.Any(t => t.Status.IsServing && !NodeEviction.IsNodeLost(state, t));
}
