using Orchestrator.Control.Volumes;
using Orchestrator.Control.Volumes.Paths;

namespace Orchestrator.Control.Backups;

/// <summary>Builds one transaction for a backup or restore run: its phase change, and the changes to its volume locks.
/// The runs of volumes that the same tasks use are the members of a consistency group, and share one lock. A copy is
/// the Docker volume on one node; tasks mount the active copy.</summary>
/// <param name="run">the run that the decision is about; a <c>member</c> is any run of its group</param>
internal sealed class RunChangeSet(StateSnapshot state, BackupRun run, DateTimeOffset now)
{
    public VolumeChangeSet Volumes { get; } = new(state, now);

    /// <summary>The members of the group whose ID is <c>run.Group</c>; only this run if that ID is empty.</summary>
    public BackupRun[] Runs => field ??= RunGroups.RunsOf(state, run);

    /// <summary>The active copies of all volumes that the group locks.</summary>
    public Volume[] ActiveCopiesOfGroup => [.. Runs.SelectMany(member => member.PerVolume()).SelectMany(ActiveCopies)];

    /// <summary>The new copies into which the run is loading a database dump, the restored volume's first.</summary>
    public Volume[] LoadingCopies => [.. run.PerVolume().SelectMany(LockedCopies).Where(DumpLoads.IsLoading)];

    /// <returns>null unless an outdated node would run restic, or has a volume that the group locks</returns>
    public string? OutdatedNodeError() =>
        OutdatedNodes.ProblemOf(state, OutdatedNodes.NodesOf(ActiveCopiesOfGroup).Prepend(run.NodeId));

    public ImmutableArray<Change> Wait(string reason) =>
        [.. Runs.Where(member => member.Waiting != reason)
            .Select(member => Change.Update(member with { Waiting = reason }))];

    /// <summary>Enters the next phase of the run's kind. Pruning needs no volume, so the locks end before it.</summary>
    public ImmutableArray<Change> Advance(IEnumerable<BackupRun> members)
    {
        var next = run.NextPhase();
        return next is BackupPhase.Pruning or BackupPhase.Succeeded
            ? ReleaseAndEnter(next, members)
            : Enter(next, members);
    }

    /// <summary>Ends the group. A backup whose snapshots exist has succeeded, even if the pruning fails.</summary>
    /// <remarks>No restic command of the group may be running.</remarks>
    public ImmutableArray<Change> Fail(string error) => run.Phase == BackupPhase.Pruning
        ? ReleaseAndEnter(BackupPhase.Succeeded,
            Runs.Select(member => member.WithWarning($"old snapshots were not removed: {error}") with { Error = "" }))
        : ReleaseAndEnter(BackupPhase.Failed, Runs.Select(member => member with { Error = error }));

    /// <summary>Ends the group if the transition throws a <see cref="StorageException"/>.</summary>
    public ImmutableArray<Change> FailOnException(Func<ImmutableArray<Change>> transition)
    {
        try
        {
            return transition();
        }
        catch (StorageException e)
        {
            return Fail(e.Message);
        }
    }

    /// <returns>why the copy that the run reads or writes is unusable; null if it is usable</returns>
    public string? CopyProblemOf(BackupRun member)
    {
        if (member.IsRestore)
            return NewCopyOf(member) is { } target && IsReachable(target)
                ? null
                : "the node with the restored copy is unavailable";
        return ActiveCopies(member) is [var copy] && IsLockedBy(copy, member) && copy.NodeId == member.NodeId
            ? RunTransitions.NodeProblemOf(state.Node(copy.NodeId), copy.Hostname)
            : "the volume was replaced during the backup";
    }

    public static BackupRun WithSize(BackupRun member, long bytes) =>
        bytes > 0 ? member with { BytesDone = bytes, BytesTotal = bytes } : member;

    public static VolumeLock LockOf(BackupRun member) => new()
    {
        Table = Table.BackupRuns, Operation = member.IsFirstInGroup ? member.Id : member.Group,
        Reason = member.IsRestore ? "being restored" : "being backed up",
    };

    public static bool IsLockedBy(Volume copy, BackupRun member) =>
        copy.Lock is { Table: Table.BackupRuns } volumeLock && volumeLock.Operation == LockOf(member).Operation;

    public IReadOnlyList<Volume> CopiesOf(BackupRun member) =>
        member.IsCluster ? [] : Volumes.CopiesOf(EngineNames.Of(member.Namespace, member.Volume));

    public Volume[] ActiveCopies(BackupRun member) => [.. CopiesOf(member).Where(copy => copy.IsActive)];

    public Volume? NewCopyOf(BackupRun member) => LockedCopies(member).FirstOrDefault(copy => copy.IsIncomplete);

    private IEnumerable<Volume> LockedCopies(BackupRun member) =>
        CopiesOf(member).Where(copy => IsLockedBy(copy, member));

    public bool IsReachable(Volume copy) => state.Node(copy.NodeId) is { IsDown: false };

    public string? LockConflictOf(BackupRun[] members) => members.SelectMany(member => member.PerVolume())
        .SelectMany(member => CopiesOf(member).SelectMany(copy => NestedPaths.Around(state, copy).Prepend(copy))
            .Where(copy => !IsLockedBy(copy, member)))
        .Select(VolumeLocks.ReasonOf).FirstOrDefault(text => text is not null);

    /// <summary>Unlocks the copies of one volume. A new copy that is still incomplete is deleted.</summary>
    public void Release(BackupRun member)
    {
        foreach (var copy in LockedCopies(member).ToArray())
            VolumeLocks.Release(Volumes, copy);
    }

    /// <summary>Enters the phase, releases the group's locks, and completes or undoes the load of a dump.</summary>
    public ImmutableArray<Change> ReleaseAndEnter(BackupPhase phase, IEnumerable<BackupRun> members)
    {
        var (taskChanges, noReturnWarning) = EndLoad(hasSucceeded: phase == BackupPhase.Succeeded);
        foreach (var member in Runs.SelectMany(member => member.PerVolume()))
            Release(member);
        if (noReturnWarning.Length > 0) // the outcome is that of a load in place
            members = members.Select(member =>
                member.WithWarning(noReturnWarning) with { LoadsIntoNewVolume = false, CopiesFiles = false });
        var ended = members.Select(member => WithOutcome(member, hasFailed: phase == BackupPhase.Failed));
        return Enter(phase, ended).AddRange(taskChanges).AddRange(TemporaryServices.Remove(state, run));
    }

    /// <summary>A task that could write to an uncopied mount may have its log there. Only the new copies match that
    /// log, so the task keeps them even after a failure.</summary>
    private (IEnumerable<Change> TaskChanges, string NoReturnWarning) EndLoad(bool hasSucceeded)
    {
        var loading = LoadingCopies;
        if (loading.Length == 0)
            return ([], "");
        if (hasSucceeded)
            return (DumpCutover.Complete(state, Volumes, loading, now), "");
        if (RestoreEffects.ChangedMountsOf(state, run, loading[0]) is not [_, ..] changedMounts)
            return (DumpCutover.Undo(state, Volumes, loading, now), "");
        var warning = RestoreEffects.NoReturnWarning(
            changedMounts, loading.Select(copy => DumpCutover.EarlierCopyOf(Volumes, copy)).OfType<Volume>());
        return (DumpCutover.Complete(state, Volumes, loading, now), warning);
    }

    /// <summary>Adds the downtime and any failure details. <c>run.Phase</c> is the phase that is being left.</summary>
    private BackupRun WithOutcome(BackupRun member, bool hasFailed)
    {
        if (hasFailed && member.Kind == RunKind.DumpInPlace && run.Phase == BackupPhase.Importing)
            member = member.WithWarning(
                "the command may have applied a part of the dump: repeat the restore before you use the data");
        if (hasFailed && run.Phase == BackupPhase.Switching)
            member = member.WithWarning("a folder may already have its restored files, with the earlier ones beside "
                + "it: repeat the restore before you use the data");
        if (hasFailed && run.IsRestore)
            member = member with { FailedIn = run.Phase };
        return run is { StoppedAt: { } stopped, Phase: not BackupPhase.Pruning }
            ? member with { Downtime = now - stopped }
            : member;
    }

    /// <summary>Includes the changes in <see cref="Volumes"/>, so those must be complete.</summary>
    public ImmutableArray<Change> Enter(BackupPhase phase, IEnumerable<BackupRun> members) =>
        [.. members.Select(member => PhaseChangeOf(member, phase)), .. Volumes.Changes];

    private Change PhaseChangeOf(BackupRun member, BackupPhase phase)
    {
        if (phase == BackupPhase.Saving)
            member = member with { BytesDone = 0, BytesTotal = 0 };
        member = member with
        {
            Phase = phase, PhaseStartedAt = now, Attempts = 0, Waiting = "", Meta = member.Meta.Touched(now),
        };
        return member.Meta.Version == 0 ? Change.Create(member) : Change.Update(member);
    }
}
