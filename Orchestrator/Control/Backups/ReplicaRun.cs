using Orchestrator.Control.Safety;
using Orchestrator.Control.Volumes;

namespace Orchestrator.Control.Backups;

/// <summary>Chooses the database replica that runs a backup's dump or restore command. No volume is locked, because
/// another replica can take over. Messages call a replica a member. Pure; create one instance per decision.</summary>
/// <remarks>Each replica has its own volume (a copy). A lineage ID identifies data, and changes when the data is wiped.
/// Each copy has a lineage ID. The database has a separate lineage ID, which tags the dumps of all replicas.</remarks>
public sealed class ReplicaRun(StateSnapshot state, BackupRun run)
{
    private const int MaxTriedReplicas = 3;

    /// <summary>Bounds the size of the stored <see cref="BackupRun"/>.</summary>
    private const int MaxRecordedCopies = 100;

    private readonly BackupReplica _selection = run.Replica!; // the chosen replica, and those that have failed

    /// <summary>The chosen replica's volume, but with the database's lineage ID; null if it is gone.</summary>
    public Volume? Copy =>
        Array.Find(Copies, copy => copy.DisplayName == _selection.Volume)?.WithLineageId(_selection.LineageId);

    internal IEnumerable<Volume> RunningCopies => RunningReplicas.Select(replica => replica.Copy);

    private Volume[] Copies => field ??= [.. BackupCatalog.CopiesMatching(state, run.Namespace, run.Volume)];

    /// <summary>The primary is first, because it has the newest data and replication cannot cancel its dump.</summary>
    private RunningReplica[] RunningReplicas => field ??=
    [
        .. from copy in Copies
           where state.Node(copy.NodeId) is { IsReady: true }
           from task in VolumeLocks.UsersOf(state, copy)
           where task is { Run: 0, Status.State: TaskState.Running, Desired: TaskState.Running } // Run 0: not a job
               && VolumeMounts.CanWrite(state, task, copy)
           let isPrimary = task.Status.IsPrimary && Primaries.Of(state, task.ServiceId)?.Id == task.Id
           orderby !isPrimary, copy.Meta.CreatedAt
           select new RunningReplica(copy, task, isPrimary),
    ];

    /// <summary>Those on outdated nodes are last, so that a dump fails only if no other replica can take it.</summary>
    private IEnumerable<RunningReplica> EligibleReplicas => RunningReplicas
        .Where(replica => replica.Task.Status.IsServing && !_selection.Failed.Contains(replica.Copy.DisplayName))
        .OrderBy(replica => state.Node(replica.Copy.NodeId)!.IsOutdated);

    /// <summary>Keeps restic on one node for all replicas, because a local repository may exist only there.</summary>
    /// <returns>the node of the last backup to this local folder; null if there is none, or it is not ready</returns>
    public static NodeId? LastResticNode(StateSnapshot state, string ns, string volume, BackupRepository repository)
    {
        var last = new BackupCatalog(state).BackupsOf(ns, volume).LastOrDefault(
            past => past.Phase == BackupPhase.Succeeded && past.Settings.Repository.Location == repository.Location);
        return repository.IsFolder && last?.NodeId is { } id && state.Node(id) is { IsReady: true } ? id : null;
    }

    /// <returns>the run with its replica, and with the node that runs restic</returns>
    /// <exception cref="StorageException">no replica can run the command</exception>
    public BackupRun Assign()
    {
        var chosen = run.IsRestore ? RestoreTarget() : EligibleReplicas.FirstOrDefault() ?? throw NotReady(run.Volume);
        // DatabaseLineage reads these IDs in the next backup, to detect whether all copies have been replaced.
        var volumeLineageIds = Copies.Take(MaxRecordedCopies).Select(copy => copy.LineageId);
        var selection = _selection with { Volume = chosen.Copy.DisplayName, VolumeLineageIds = [.. volumeLineageIds] };
        var resticNode = run.NodeId ?? ResticNodeFor(chosen.Copy);
        OutdatedNodes.RequireNone(state, chosen.Copy.NodeId, resticNode);
        return run with { NodeId = resticNode, Replica = selection };
    }

    /// <exception cref="StorageException">the chosen replica can no longer run the command</exception>
    public Volume RequireCopy()
    {
        if (run.IsRestore && !IsChosen(RestoreTarget()))
            throw StorageException.Conflict("another member became the primary: repeat the restore");
        if (!run.IsRestore && !EligibleReplicas.Any(IsChosen))
            throw NotReady(_selection.Volume);
        OutdatedNodes.RequireNone(state, Copy!.NodeId);
        return Copy;
    }

    /// <summary>Retries a failed dump, on another replica if one should be tried. Otherwise, if the database looks
    /// wiped, retries on the same replica with the run's ID as the database's new lineage ID. The new ID keeps the
    /// small dump from superseding the snapshots of the earlier data.</summary>
    /// <returns>the backup in the phase from which it is retried; null if the result is final</returns>
    public BackupRun? Retry(ResticResult result)
    {
        var hasDumpFailed = result is { Error.Length: > 0, IsLocked: false, Snapshot.Length: 0 };
        // Another replica's node could create a substitute for a repository that has vanished.
        if (run.IsRestore || run.Phase == BackupPhase.Pruning || !hasDumpFailed || result.IsRepositoryMissing)
            return null;
        var looksWiped = result.IsEmptied; // the dump is less than half as large as the last one
        var retry = run with { Warning = $"member {_selection.Volume}: {result.Error}" };
        var withFailure = _selection with { Failed = _selection.Failed.Add(_selection.Volume) };
        if (ShouldTryAnotherReplica(looksWiped))
            return retry with { Phase = BackupPhase.Queued, NodeId = null, Replica = withFailure };
        return looksWiped
            ? retry with { Phase = BackupPhase.Preparing, Replica = _selection with { LineageId = run.Id } }
            : null;
    }

    private static StorageException NotReady(string volume) =>
        StorageException.Conflict($"no ready task writes to volume {volume}, so the command cannot run");

    private bool IsChosen(RunningReplica replica) => replica.Copy.DisplayName == _selection.Volume;

    private NodeId ResticNodeFor(Volume chosen)
    {
        var repository = run.Settings.Repository;
        var volume = run.IsRestore ? run.Source : run.Volume;
        if (LastResticNode(state, run.SourceNamespace, volume, repository) is { } previous)
            return previous;
        // A local repository goes on the first replica's node. Unlike the primary's node, that choice is stable.
        return repository.IsFolder && _selection.Failed.IsEmpty
            ? Copies.First(copy => state.Node(copy.NodeId) is { IsReady: true }).NodeId
            : chosen.NodeId;
    }

    /// <summary>A much smaller dump proves a wipe only on the primary. Another replica may just lag behind.</summary>
    private bool ShouldTryAnotherReplica(bool looksWiped)
    {
        var isPrimaryWiped = looksWiped && RunningReplicas.Any(replica => IsChosen(replica) && replica.IsPrimary);
        var hasAttemptsLeft = _selection.Failed.Length + 1 < MaxTriedReplicas;
        return !isPrimaryWiped && hasAttemptsLeft && EligibleReplicas.Any(replica => !IsChosen(replica));
    }

    /// <summary>The primary, if the service has a role probe. Else the user's choice, or a ready replica.</summary>
    private RunningReplica RestoreTarget()
    {
        var serviceWithProbe = RunningReplicas.Select(replica => state.Service(replica.Task.ServiceId))
            .OfType<Service>().FirstOrDefault(service => ServiceOptions.Primary.Read(service.Spec.Labels) is not null);
        if (serviceWithProbe is null)
        {
            var pattern = _selection.Volume.Length > 0 ? _selection.Volume : run.Volume;
            return EligibleReplicas.FirstOrDefault(replica => SlotTemplates.Matches(pattern, replica.Copy.DisplayName))
                ?? throw NotReady(pattern);
        }
        return Array.Find(RunningReplicas, replica => replica.IsPrimary) ?? throw StorageException.Conflict(
            "a dump is restored through the primary, but no task passes the role probe: see "
            + $"swarmnet service ps {serviceWithProbe.Spec.Name}{Namespaces.Flag(run.Namespace)}");
    }

    private sealed record RunningReplica(Volume Copy, ServiceTask Task, bool IsPrimary);
}
