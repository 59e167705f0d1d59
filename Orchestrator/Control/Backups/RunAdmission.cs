using Orchestrator.Control.Volumes;

namespace Orchestrator.Control.Backups;

/// <summary>Starts a queued backup or restore (a run): locks its volume, and sets the node that runs restic.</summary>
/// <remarks>Pure. Volumes that the same tasks use form a consistency group. The group has one run (a member) per
/// volume, and all members start together. A copy is the Docker volume on one node; tasks mount the active copy. A
/// group's restore is admitted twice: first to choose its snapshots, and then to lock all its volumes.</remarks>
internal sealed class RunAdmission(StateSnapshot state, BackupRun run, RunChangeSet changes, DateTimeOffset now)
{
    public ImmutableArray<Change> TryAdmit(RunQueue queue)
    {
        // Forming a group is expensive, so a run that must stay queued anyway uses its stored members (changes.Runs).
        var members = queue.ReasonToStayQueued(run) is null ? RunGroups.Create(state, run, now) : changes.Runs;
        var reason = BackupOrder.ReasonToWait(state, members)
            ?? members.Select(queue.ReasonToStayQueued).FirstOrDefault(text => text is not null);
        if (reason is not null)
            return changes.Wait(reason);
        if (run.Replica is null)
            return AdmitGroup(members);
        // One database replica runs the dump or restore command. Nothing is locked, because another can take over.
        var replicas = new ReplicaRun(state, run);
        return changes.FailOnException(() => changes.Enter(BackupPhase.Preparing, [replicas.Assign()]));
    }

    private ImmutableArray<Change> AdmitGroup(BackupRun[] members)
    {
        if (members.Length > RunGroups.MaxVolumes)
            return changes.Fail($"more than {RunGroups.MaxVolumes} volumes would have to be saved in one stop");
        if (changes.LockConflictOf(members) is { } reason)
            return changes.Wait(reason);
        var withSeveralCopies = members.SelectMany(member => member.PerVolume())
            .FirstOrDefault(member => changes.ActiveCopies(member).Length > 1);
        if (withSeveralCopies is not null)
            return changes.Fail(RunTransitions.MultipleCopiesError(withSeveralCopies.Volume));
        // A backup of the cluster state involves no volume. A restore into a new copy has chosen its node already.
        // Every other run needs an existing copy, and uses that copy's node.
        if (run.Kind is RunKind.ClusterBackup or RunKind.FileRestore or RunKind.DumpIntoEmptyCopy
            or RunKind.DumpIntoClone)
            return LockAndStart(members, run.NodeId);
        if (changes.ActiveCopies(run) is not [{ IsCreated: true } copy])
            return changes.Fail($"volume {run.Volume} does not exist");
        if (RunTransitions.NodeProblemOf(state.Node(copy.NodeId), copy.Hostname) is { } problem)
            return changes.Fail(problem);
        return LockAndStart(members, copy.NodeId);
    }

    private ImmutableArray<Change> LockAndStart(BackupRun[] members, NodeId? node)
    {
        foreach (var member in members.SelectMany(member => member.PerVolume()))
            VolumeLocks.Lock(changes.Volumes, changes.ActiveCopies(member), RunChangeSet.LockOf(member));
        // A restore gets its group in the phase Preparing. So if it has a group, this is its second admission.
        var isPrepared = run is { IsRestore: true, Group.Length: > 0 };
        return isPrepared
            ? new RestoreTransitions(state, run, changes, now).CreateNewCopies(members)
            : changes.Enter(BackupPhase.Preparing, members.Select(member => member with { NodeId = node }));
    }
}
