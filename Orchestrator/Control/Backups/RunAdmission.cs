using Orchestrator.Control.Store;
using Orchestrator.Control.Volumes;

namespace Orchestrator.Control.Backups;

/// <summary>Starts a queued backup or restore (a run): locks its volume, and sets the node that runs restic.</summary>
/// <remarks>Pure. The runs for all volumes of the same tasks are the members of a consistency group, and start
/// together. A copy is the Docker volume on one node; tasks mount the active copy.</remarks>
internal sealed class RunAdmission(StateSnapshot state, BackupRun run, RunChangeSet changes, DateTimeOffset now)
{
    public ImmutableArray<Change> TryAdmit(RunQueue queue)
    {
        // Forming a group is expensive, so it is skipped for a run that must stay queued anyway.
        var members = queue.ReasonToStayQueued(run) is null ? RunGroups.Create(state, run, now) : changes.Runs;
        var reason = BackupOrder.ReasonToWait(state, members)
            ?? members.Select(queue.ReasonToStayQueued).FirstOrDefault(text => text is not null);
        if (reason is not null)
            return changes.Wait(reason);
        if (run.Replica is null)
            return AdmitGroup(members);
        // One replica of a database runs the command. Nothing is locked, because another replica can take over.
        var replicas = new ReplicaRun(state, run);
        return changes.FailOnException(() => changes.Enter(BackupPhase.Preparing, [replicas.Assign()]));
    }

    private ImmutableArray<Change> AdmitGroup(BackupRun[] members)
    {
        if (members.Length > RunGroups.MaxVolumes)
            return changes.Fail($"more than {RunGroups.MaxVolumes} volumes would have to be saved in one stop");
        if (changes.LockConflictOf(members) is { } reason)
            return changes.Wait(reason);
        if (Array.Find(members, member => changes.ActiveCopies(member).Length > 1) is { } withSeveralCopies)
            return changes.Fail(RunTransitions.MultipleCopiesError(withSeveralCopies.Volume));
        // The cluster state has no volume, and a restore that writes a new copy has chosen its node already.
        var restoresFiles = run.IsRestore && !run.IsDump();
        if (run.IsCluster || restoresFiles || run.LoadsIntoNewVolume)
            return LockAndStart(members, run.NodeId);
        if (changes.ActiveCopies(run) is not [{ IsCreated: true } copy])
            return changes.Fail($"volume {run.Volume} does not exist");
        if (RunTransitions.NodeProblemOf(state.Node(copy.NodeId), copy.Hostname) is { } problem)
            return changes.Fail(problem);
        return LockAndStart(members, copy.NodeId);
    }

    private ImmutableArray<Change> LockAndStart(BackupRun[] members, NodeId? node)
    {
        foreach (var member in members)
            VolumeLocks.Lock(changes.Volumes, changes.ActiveCopies(member), RunChangeSet.LockOf(member));
        // A restore learns its group in the phase Preparing, and is then queued again to take all locks at once.
        var isPrepared = run is { IsRestore: true, Group.Length: > 0 };
        return isPrepared
            ? new RestoreTransitions(state, run, changes, now).CreateNewCopies(members)
            : changes.Enter(BackupPhase.Preparing, members.Select(member => member with { NodeId = node }));
    }
}
