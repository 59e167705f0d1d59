using Orchestrator.Control.Nodes;
using Orchestrator.Control.Volumes;
using Orchestrator.Control.Volumes.Moves;
using Orchestrator.Control.Volumes.Paths;

namespace Orchestrator.Control.Backups;

/// <summary>Decides which volumes <c>node replace</c> restores from backups, in one namespace. Pure.</summary>
/// <remarks>A <see cref="Volume"/> is one node's copy of a volume. Tasks mount the active copy, and a copy that has
/// been replaced is stale. The dead node's active copies need a restore.</remarks>
public sealed class LostVolumes(StateSnapshot state, string ns, NodeId node)
{
    private readonly BackupCatalog _catalog = new(state);
    private readonly VolumeUsers _users = new(state);

    /// <summary>The dead node's copies, beginning with those that are already being restored.</summary>
    private IEnumerable<Volume> Copies => state.VolumesOn(node).Where(copy => copy.Namespace == ns)
        .Where(copy => !IsDispensable(copy) || LastBackupOf(copy.DisplayName) is not null)
        .Where(copy => HasPolicy(copy) || (NestedPaths.MustMove(state, copy) && !_catalog.IsSavedAsPart(copy))
            || AwaitsDumpLoad(copy))
        .OrderBy(copy => UnfinishedRestoreOf(state, copy.DisplayName) is null)
        .ThenBy(copy => copy.HostPath?.Source.Length); // a folder comes before those inside it

    /// <param name="state">scoped to one namespace</param>
    public static BackupRun? UnfinishedRestoreOf(StateSnapshot state, string volume) =>
        state.All(StoredKinds.BackupRuns).Values
            .FirstOrDefault(run => run is { IsRestore: true, IsFinished: false } && run.Volume == volume);

    /// <summary>The copies to restore, grouped by the tasks that share them. Unfinished dump restores come last,
    /// because their database task may be waiting for a volume that is not restored yet.</summary>
    public IEnumerable<List<Volume>> RestoreGroups(DateTimeOffset now)
    {
        var pending = Copies.Where(copy => copy.IsActive || AwaitsDumpLoad(copy)).OrderBy(AwaitsDumpLoad).ToList();
        while (pending is [var first, ..])
        {
            var mountedBySameTasks = new MoveGroup(state, [first], now).All; // such volumes can only move together
            var group = pending.FindAll(copy => mountedBySameTasks.Any(other => other.Key == copy.Key));
            pending.RemoveAll(group.Contains);
            yield return group;
        }
    }

    /// <summary>A host path without a backup holds back no restore, because its user copies its files.</summary>
    public bool MustBeCopied(Volume copy) => copy.HostPath is not null && !HasPolicy(copy);

    /// <param name="target">the host name of the node that gets the other data of its services, if any</param>
    public string CopyAdvice(Volume copy, string? target)
    {
        var others = new VolumeSiblings(state, ns).MountedWith(copy.DisplayName)
            .SelectMany(name => BackupCatalog.ActiveCopies(state, ns, name));
        target ??= others.FirstOrDefault(other => other.NodeId != node && (other.IsBound || other.HostPath is not null))
            ?.Hostname ?? new RestoreTargets(state, ns, copy.DisplayName).Default()?.Description.Hostname ?? "NODE";
        return $"it has no backup: copy {copy.HostPath!.Source} to node {target}, then run swarmnet volume reset "
            + $"--node {target} {copy.PathArguments()}";
    }

    /// <returns>why <c>node replace</c> skips the copy; null if it restores the copy</returns>
    public string? SkipReason(Volume copy)
    {
        if (UnfinishedRestoreOf(state, copy.DisplayName) is not null)
            return null; // its restore has already begun
        if (copy is { IsPerNode: true, Slots.IsEmpty: true }) // no replica owns this copy, as with a global service
            return "each node has its own copy";
        if (!IsDispensable(copy) && ReplicaVolumes.MayBeReplica(state, copy))
            return ReplicaSkipReason(copy);
        if (HasPolicy(copy))
            return null;
        return $"it has no backup. To give up its data, {VolumeAdvice.StartEmpty(EngineNames.Arguments(copy.Name))}";
    }

    /// <summary>If each task of a service has its own volume, the user must decide. Replicas of one database should
    /// recover from each other, whereas independent shards each need their own backup.</summary>
    private string ReplicaSkipReason(Volume copy)
    {
        var text = $"it belongs to a replica. If the members replicate, {ReplicaVolumes.Advice(state, copy)}";
        var mayBeShard = !copy.IsPerNode && !ReplicaVolumes.IsReplicated(state, copy);
        return mayBeShard && HasPolicy(copy)
            ? $"{text}; if they are independent: swarmnet volume restore {EngineNames.Arguments(copy.Name)}"
            : text;
    }

    /// <summary>One skipped volume skips its whole group, because the tasks need all of them on one node.</summary>
    /// <returns>the reason for the group's other volumes; null if no volume is skipped</returns>
    public static string? GroupSkipReason(IEnumerable<(string Name, string? Reason)> group, string hostname) => group
        .Where(volume => volume.Reason is not null)
        .Select(skipped => $"its task also needs volume {skipped.Name}: restore or reset that one, and then run "
            + $"swarmnet node replace {hostname}")
        .FirstOrDefault();

    /// <summary>Restoring the requested volume also restores those that were saved with it. Such a run must not
    /// overwrite a volume outside the group, or one for which another snapshot is already planned.</summary>
    public static void RequireInGroup(BackupRun run, string requested, List<Volume> group, IEnumerable<string> planned)
    {
        if (!group.Exists(copy => copy.DisplayName == run.Volume) || planned.Contains(run.Volume))
            throw StorageException.Conflict($"it was saved together with volume {run.Volume}, which has other data "
                + $"now. To restore both: swarmnet volume restore {BackupCatalog.Arguments(run.Namespace, requested)}");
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

    public IEnumerable<string> Warnings() => Copies.Where(WasResetOrFailedOver).Select(ResetWarning)
        .Concat(Copies.Where(copy => copy.IsActive).Select(UndoneBackupWarning).OfType<string>());

    /// <summary>Whether a service is down until this copy is restored.</summary>
    public bool IsNeeded(Volume copy) => AwaitsDumpLoad(copy) || _users.UsersOf(copy).Any(IsOfUnavailableService);

    /// <summary>For a replica, this may be a dump of the whole database.</summary>
    public BackupRun? LastBackupOf(string volume) => _catalog.LastSuccessOf(ns, _catalog.BackupNameOf(ns, volume));

    /// <summary>A kept image volume for which its replica does not wait, at least once its other data is restored.
    /// </summary>
    private bool IsDispensable(Volume copy) => KeptVolumes.KeeperOf(state, copy) is { } service
        && (KeptVolumes.IsCache(state, copy) || KeptVolumes.OtherDataOf(state, service, copy).Count > 0);

    private bool HasPolicy(Volume copy) => _catalog.PolicyOf(copy.Namespace, copy.DisplayName) is not null;

    /// <summary>Only a running database can load a dump, so such a restore first switches the tasks to a new copy. The
    /// dead node's copy is then stale, although its restore has not finished.</summary>
    private static bool AwaitsDumpLoad(Volume copy) => copy is { IsStale: true, Lock.IsLoading: true };

    private static string ResetWarning(Volume copy) =>
        $"volume {copy.DisplayName} was reset or has failed over, and keeps its current data. To return to its "
        + $"backup: swarmnet volume restore {EngineNames.Arguments(copy.Name)}";

    /// <summary>Whether the tasks have left this copy for other data, while the newest backup is still of this copy's
    /// data. Copies and backups of the same data have the same lineage ID.</summary>
    private bool WasResetOrFailedOver(Volume copy)
    {
        var wasReplaced = copy is { IsStale: true, IsIncomplete: false }; // a half-written copy is stale too
        if (!wasReplaced || _catalog.LastSuccessOf(ns, copy.DisplayName)?.LineageId != copy.LineageId)
            return false;
        return CurrentCopies.Of(state, copy.Name).All(active => active.LineageId != copy.LineageId);
    }

    /// <returns>null unless a user has rejected the newest backup by restoring another snapshot</returns>
    private string? UndoneBackupWarning(Volume copy)
    {
        var backup = LastBackupOf(copy.DisplayName);
        var restore = _catalog.Runs[BackupPolicy.KeyOf(ns, copy.DisplayName)]
            .Where(run => run is { IsRestore: true, Phase: BackupPhase.Succeeded }).MaxBy(run => run.Meta.CreatedAt);
        if (backup is null || restore is null || restore.Meta.CreatedAt <= backup.Meta.CreatedAt)
            return null;
        if (backup.Snapshot.StartsWith(restore.Snapshot, StringComparison.Ordinal)
            || restore.Snapshot.StartsWith(backup.Snapshot, StringComparison.Ordinal))
            return null; // it is the same snapshot; either ID may be abbreviated
        return $"after its newest backup, volume {copy.DisplayName} was restored from another snapshot. To return to "
            + $"that one: swarmnet volume restore {BackupCatalog.SourceFlag(restore)}--snapshot {restore.Snapshot} "
            + EngineNames.Arguments(copy.Name);
    }

    /// <summary>The task's service has no ready task, and is not global (pinned to each node).</summary>
    private bool IsOfUnavailableService(ServiceTask task) => task.PinnedNode is null
        && !state.TasksOf(task.ServiceId).Values.Any(t => t.Status.IsServing && !NodeEviction.IsNodeLost(state, t));
}
