using Orchestrator.Control.Nodes;
using Orchestrator.Control.Store;
using Orchestrator.Control.Volumes;
using Orchestrator.Control.Volumes.Moves;
using Orchestrator.Core.Names;

namespace Orchestrator.Control.Backups;

/// <summary>Decides which volumes of a dead node <c>node replace</c> restores from backups, in one namespace. A node's
/// copy of a volume is stale once another copy has replaced it. Pure.</summary>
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

    /// <summary>The copies to restore, grouped by the tasks that share them.</summary>
    public IEnumerable<List<Volume>> RestoreGroups(DateTimeOffset now)
    {
        // While a database dump is being loaded into a new copy, the previous copy is stale and locked. It is included,
        // but sorted last, because the loading task may be waiting for a volume that is not restored yet.
        var remaining = Copies.Where(copy => copy.IsActive || copy.Lock is { IsLoading: true })
            .OrderBy(copy => copy.IsStale).ToList();
        while (remaining is [var first, ..])
        {
            var mountedTogether = new MoveGroup(state, [first], now).Copies;
            var group = remaining.FindAll(copy => mountedTogether.Any(other => other.Key == copy.Key));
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
        if (copy is { IsPerNode: true, Slots.IsEmpty: true })
            return "each node has its own copy";
        var policy = _catalog.PolicyOf(copy.Namespace, copy.DisplayName);
        if (ReplicaVolumes.MayBeReplica(state, copy))
        {
            // The volume of a database replica may get its data back from the other replicas instead.
            var text = $"it belongs to a replica. If the members replicate, {ReplicaVolumes.Advice(state, copy)}";
            return policy is null || copy.IsPerNode || ReplicaVolumes.IsReplicated(state, copy)
                ? text
                : $"{text}; if they are independent: swarmnet volume restore {arguments}";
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

    /// <summary>Whether a service is down without this copy: either a dump is being loaded into the copy's replacement,
    /// or a service that mounts the copy, and is not global, has no ready task.</summary>
    public bool IsNeeded(Volume copy) =>
        copy.IsStale || _users.UsersOf(copy).Any(user => user.PinnedNode is null && !HasServingTask(user.ServiceId));

    public BackupRun? LastBackupOf(string volume) => LastBackupNamed(_catalog.BackupNameOf(ns, volume));

    /// <summary>The newest backup contains this copy's data, but a reset or a failover has replaced the copy.</summary>
    private bool WasReplaced(Volume copy) => copy is { IsStale: true, IsIncomplete: false }
        && LastBackupNamed(copy.DisplayName)?.LineageId == copy.LineageId
        && CurrentCopies.Of(state, copy.Name).All(current => current.LineageId != copy.LineageId);

    private BackupRun? LastBackupNamed(string volume) =>
        _catalog.BackupsOf(ns, volume).LastOrDefault(run => run.Phase == BackupPhase.Succeeded);

    private bool HasServingTask(ServiceId service) =>
        state.TasksOf(service).Values.Any(task => task.Status.IsServing && !NodeEviction.IsNodeLost(state, task));
}
