using Orchestrator.Control.Store;
using Orchestrator.Control.Volumes;
using Orchestrator.Core.Names;

namespace Orchestrator.Control.Backups;

/// <summary>The entry points of the state machine of a <see cref="BackupRun"/>, which backs up or restores one volume
/// with restic. Each method returns the store changes of one transition. Pure; one instance per decision.</summary>
/// <remarks>This class has the two steps that all runs share: locking the volume, and stopping its tasks. The other
/// steps are in <see cref="BackupTransitions"/> and <see cref="RestoreTransitions"/>. A copy is the Docker volume on
/// one node. Volumes that the same tasks use form a consistency group, with one run (member) per volume.</remarks>
public sealed class RunTransitions(StateSnapshot state, BackupRun run, DateTimeOffset now)
{
    private readonly RunChangeSet _changes = new(state, run, now);

    public BackupRun[] Runs => _changes.Runs;

    /// <summary>Whether a node broke the lock by resuming the tasks before all snapshots were taken.</summary>
    public bool WasResumedEarly => run is { IsRestore: false, Phase: BackupPhase.Stopping or BackupPhase.Saving }
        && Runs.Any(member => member.Snapshot.Length == 0)
        && Runs.SelectMany(_changes.ActiveCopies).Any(copy => copy.Lock is { IsBroken: true });

    private BackupTransitions Backup => new(state, run, _changes);

    private RestoreTransitions Restore => new(state, run, _changes, now);

    public static bool IsLockedBy(Volume copy, BackupRun run) => copy.Lock is { Table: Table.BackupRuns } volumeLock
        && volumeLock.Operation == RunChangeSet.LockOf(run).Operation;

    /// <returns>why the node cannot run restic; null if it can</returns>
    public static string? NodeProblemOf(Node? node, string hostname) => node switch
    {
        null => $"node {hostname} was removed",
        { IsDown: true } => $"node {hostname} is down",
        _ when !node.Description.Capabilities.HasFlag(AgentCapabilities.VolumeTransfers) =>
            $"node {hostname} runs an older version of swarmnet: upgrade it",
        _ => null,
    };

    public static string MultipleCopiesError(string volume) =>
        $"volume {volume} has a separate copy on several nodes, and "
        + $"backups need one copy for each name: name it {volume}-{BackupPolicy.SlotTemplate}";

    public ImmutableArray<Change> Wait(string reason) => _changes.Wait(reason);

    public ImmutableArray<Change> Fail(string error) => _changes.Fail(error);

    public ImmutableArray<Change> EndSaving() => Backup.EndSaving();

    public ImmutableArray<Change> AwaitTask() => Restore.AwaitTask();

    /// <summary>Leaves the phase Queued by locking the copies of all members.</summary>
    public ImmutableArray<Change> Admit(BackupRun[] members)
    {
        if (run.Replica is not null) // a replicated database, of which one replica runs the dump command
            return AssignReplica(); // locks nothing, because another replica can take over
        if (members.Length > RunGroups.MaxVolumes)
            return Fail($"more than {RunGroups.MaxVolumes} volumes would have to be saved in one stop");
        if (_changes.LockConflictOf(members) is { } reason)
            return Wait(reason);
        if (Array.Find(members, member => _changes.ActiveCopies(member).Length > 1) is { } withSeveralCopies)
            return Fail(MultipleCopiesError(withSeveralCopies.Volume));
        // A backup of the cluster state has no volume, and a restore into a new copy has its own target node.
        var restoresToNewCopy = run.LoadsIntoNewVolume || (run.IsRestore && !RestoreTransitions.IsDump(run));
        var runsOnVolumeNode = !run.IsCluster && !restoresToNewCopy;
        var node = run.NodeId;
        if (runsOnVolumeNode)
        {
            if (_changes.ActiveCopies(run) is not [{ IsCreated: true } copy])
                return Fail($"volume {run.Volume} does not exist");
            if (NodeProblemOf(state.Node(copy.NodeId), copy.Hostname) is { } problem)
                return Fail(problem);
            node = copy.NodeId;
        }
        foreach (var member in members)
            VolumeLocks.Lock(_changes.Volumes, _changes.ActiveCopies(member), RunChangeSet.LockOf(member));
        var hasChosenSnapshots = run is { IsRestore: true, Group.Length: > 0 }; // it was requeued to lock its group
        return hasChosenSnapshots
            ? Restore.CreateNewCopies(members)
            : _changes.Enter(BackupPhase.Preparing, members.Select(member => member with { NodeId = node }));
    }

    private ImmutableArray<Change> AssignReplica()
    {
        try
        {
            return _changes.Enter(BackupPhase.Preparing, [new ReplicaRun(state, run).Assign()]);
        }
        catch (StorageException e)
        {
            return Fail(e.Message);
        }
    }

    /// <summary>Advances the run after the restic command of its current phase has ended.</summary>
    /// <param name="listings">the snapshots of each volume, from <see cref="StepPlan"/></param>
    public ImmutableArray<Change> AfterStep(ResticResult result, IReadOnlyList<VolumeSnapshots> listings)
    {
        if (run.Replica is not null && new ReplicaRun(state, run).Retry(result) is { } retry) // a replica's dump failed
            return _changes.Enter(retry.Phase, [retry]);
        // IsEmptied means that the backup found the volume wiped, and took no snapshot.
        if (result.IsEmptied && _changes.ActiveCopies(run) is [var wiped] && IsLockedBy(wiped, run))
            return Backup.RetryWithNewLineageId(wiped, result.Error);
        var updated = run.Phase == BackupPhase.Saving ? run with { Snapshot = result.Snapshot } : run;
        if (result.Note.Length > 0 && state.Format >= Formats.Version05)
            updated = updated with { Note = result.Note };
        updated = updated.WithWarning(result.Warning);
        if (result.Error.Length > 0)
            return AfterError(updated, result.Error);
        return run.IsRestore
            ? Restore.AfterSuccess(updated, result, listings)
            : Backup.AfterSuccess(updated, result, listings);
    }

    private ImmutableArray<Change> AfterError(BackupRun updated, string error)
    {
        if (run.Phase is BackupPhase.Preparing or BackupPhase.Pruning)
            return Fail(error);
        var failed = updated with { Error = RunGroups.ErrorOf(run, error) };
        // The other runs' restic commands may still be running, so the planner ends the group later.
        return Runs.Length > 1 ? [Change.Update(failed)] : _changes.ReleaseAndEnter(BackupPhase.Failed, [failed]);
    }

    /// <summary>In the phase Stopping, which all members must have reached: stops the tasks, then continues.</summary>
    public ImmutableArray<Change> StopTasks()
    {
        if (Runs.Select(_changes.CopyProblemOf).FirstOrDefault(problem => problem is not null) is { } error)
            return Fail(error);
        if (_changes.LockConflictOf(Runs) is { } reason)
            return Wait(reason);
        Volume[] active = [.. Runs.SelectMany(_changes.ActiveCopies)];
        if (active.Any(copy => copy.Lock is not { StopsTasks: true }))
            return BeginStop(active);
        if (run.IsRestore)
            return Restore.CutOverWhenStopped(active);
        if (!active.All(copy => VolumeLocks.AreUsersStopped(state, copy)))
            return [];
        var killed = active.SelectMany(copy => VolumeLocks.UsersOf(state, copy))
            .FirstOrDefault(task => task.Status.Suspension is { WasKilled: true });
        var saving = killed is null || !DatabaseImages.IsDatabase(state.SpecOf(killed).Template.Container)
            ? Runs
            : Runs.Select(member => member.WithWarning($"task {state.NameOf(killed)} was killed before it had shut "
                + "down, and may have lost data: raise its --stop-grace-period"));
        return Backup.RequeueIfVolumeAdded() ?? _changes.Enter(BackupPhase.Saving, saving);
    }

    private ImmutableArray<Change> BeginStop(Volume[] active)
    {
        var copies = Array.FindAll(active, _changes.IsReachable);
        if ((run.IsRestore ? VolumeLocks.JobUsing(state, copies) : VolumeLocks.JobNeeding(state, copies)) is { } job)
            return Wait($"the job {state.NameOf(job)} is using the volume");
        var volumeLock = RunChangeSet.LockOf(run);
        if (!run.IsRestore && state.Format >= Formats.DataSafety)
            volumeLock = volumeLock with { MaxDowntime = Runs.Min(member => member.Settings.MaxDowntime) };
        var cause = run.IsRestore ? StopCause.Restore : StopCause.VolumeCopy;
        var stop = VolumeLocks.Stop(state, _changes.Volumes, active, volumeLock, cause, now);
        if (stop.Waiting is { } reason)
            return Wait(reason);
        return Backup.RequeueIfVolumeAdded() ??
        [
            .. Runs.Select(member => Change.Update(member with { StoppedAt = now, Waiting = "" })),
            .. _changes.Volumes.Changes, .. stop.Changes,
        ];
    }
}
