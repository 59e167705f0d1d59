using System.Diagnostics;
using Orchestrator.Control.Store;
using Orchestrator.Control.Volumes;
using Orchestrator.Core.Names;

namespace Orchestrator.Control.Backups;

/// <summary>The state machine of a <see cref="BackupRun"/>: the backup or restore of one volume with restic. Each
/// method returns the changes of one transition, including its volume locks. Pure; one instance per decision.</summary>
/// <remarks>Every run waits for its locks in Queued, and lists the snapshots in Preparing. It then takes one path:
/// <code>
/// Hot backup, or database dump     Saving, Pruning
/// Cold backup (stops the tasks)    Precopying, Stopping, Saving, Pruning
/// Restore of files                 Restoring (into a new copy), Stopping (ends with the cutover to that copy)
/// Restore of a group's files       Queued again (to lock all its volumes at once), Restoring, Stopping
/// Restore of a dump in place       Importing (into the running task)
/// Restore of a dump to a new copy  Stopping, Restoring (only to keep the old files), Starting (a task), Importing
/// </code>
/// A copy is the Docker volume on one node. Volumes that the same tasks use form a consistency group, whose runs
/// (members) advance together. A lineage ID identifies a volume's data, and changes when the volume is wiped. The
/// snapshots of the earlier data are then kept until the user accepts the new data with <c>--accept</c>.</remarks>
public sealed class RunTransitions(StateSnapshot state, BackupRun run, DateTimeOffset now)
{
    private const string ReplacedError = "the volume was replaced during the restore";

    private readonly VolumeChangeSet _volumes = new(state, now);

    /// <summary>The members of the group whose ID is <c>run.Group</c>; only this run if that ID is empty.</summary>
    public BackupRun[] Runs => field ??= RunGroups.RunsOf(state, run);

    /// <summary>Whether a node broke the lock by resuming the tasks before all snapshots were taken.</summary>
    public bool WasResumedEarly => run is { IsRestore: false, Phase: BackupPhase.Stopping or BackupPhase.Saving }
        && Runs.Any(member => member.Snapshot.Length == 0)
        && Runs.SelectMany(ActiveCopies).Any(copy => copy.Lock is { IsBroken: true });

    /// <summary>The database has one volume per replica, and one chosen replica runs the dump command.</summary>
    private bool IsReplicatedDatabase => run.Replica is not null;

    private Volume? CopyLoadingDump =>
        Array.Find(ActiveCopies(run), copy => DumpLoads.IsLoading(copy) && IsLockedBy(copy, run));

    private static bool IsDump(BackupRun member) => !member.Settings.Command.IsEmpty;

    public static bool IsLockedBy(Volume copy, BackupRun run) =>
        copy.Lock is { Table: Table.BackupRuns } volumeLock && volumeLock.Operation == LockOf(run).Operation;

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

    public ImmutableArray<Change> Wait(string reason) =>
        [.. Runs.Where(member => member.Waiting != reason)
            .Select(member => Change.Update(member with { Waiting = reason }))];

    /// <summary>Leaves the phase Queued by locking the copies of all members.</summary>
    public ImmutableArray<Change> Admit(BackupRun[] members)
    {
        if (IsReplicatedDatabase)
            return AssignReplica(); // locks nothing, because another replica can take over
        if (members.Length > RunGroups.MaxVolumes)
            return Fail($"more than {RunGroups.MaxVolumes} volumes would have to be saved in one stop");
        if (LockConflictOf(members) is { } reason)
            return Wait(reason);
        if (Array.Find(members, member => ActiveCopies(member).Length > 1) is { } withSeveralCopies)
            return Fail(MultipleCopiesError(withSeveralCopies.Volume));
        // A backup of the cluster state has no volume, and a restore into a new copy has its own target node.
        var restoresToNewCopy = run.LoadsIntoNewVolume || (run.IsRestore && !IsDump(run));
        var runsOnVolumeNode = !run.IsCluster && !restoresToNewCopy;
        var node = run.NodeId;
        if (runsOnVolumeNode)
        {
            if (ActiveCopies(run) is not [{ IsCreated: true } copy])
                return Fail($"volume {run.Volume} does not exist");
            if (NodeProblemOf(state.Node(copy.NodeId), copy.Hostname) is { } problem)
                return Fail(problem);
            node = copy.NodeId;
        }
        foreach (var member in members)
            VolumeLocks.Lock(_volumes, ActiveCopies(member), LockOf(member));
        var hasChosenSnapshots = run is { IsRestore: true, Group.Length: > 0 }; // its second time in Queued
        return hasChosenSnapshots
            ? CreateNewCopies(members)
            : Enter(BackupPhase.Preparing, members.Select(member => member with { NodeId = node }));
    }

    private ImmutableArray<Change> AssignReplica()
    {
        try
        {
            return Enter(BackupPhase.Preparing, [new ReplicaRun(state, run).Assign()]);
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
        // The backup is retried if a replica's dump has failed, or if the volume's data appears to have been wiped.
        if (IsReplicatedDatabase && new ReplicaRun(state, run).Retry(result) is { } retry)
            return Enter(retry.Phase, [retry]);
        if (result.IsEmptied && ActiveCopies(run) is [var wiped] && IsLockedBy(wiped, run))
            return RetryWithNewLineageId(wiped, result.Error);
        var reported = run.Phase == BackupPhase.Saving ? run with { Snapshot = result.Snapshot } : run;
        if (result.Note.Length > 0 && state.Format >= Formats.Version05)
            reported = reported with { Note = result.Note };
        reported = reported.WithWarning(result.Warning);
        return result.Error.Length > 0 ? AfterError(reported, result.Error) : AfterSuccess(reported, result, listings);
    }

    private ImmutableArray<Change> AfterSuccess(
        BackupRun reported, ResticResult result, IReadOnlyList<VolumeSnapshots> listings)
    {
        var bytes = result.Bytes;
        var withSize = bytes > 0 ? reported with { BytesDone = bytes, BytesTotal = bytes } : reported;
        return run.Phase switch
        {
            BackupPhase.Preparing when run.IsRestore => ChooseSnapshots(new(state, run.Namespace, listings)),
            BackupPhase.Preparing => BeginBackup(new(state, run.Namespace, listings)),
            BackupPhase.Precopying => Enter(
                BackupPhase.Stopping, [reported with { Parent = result.Snapshot, PrecopiedAt = result.StartedAt }]),
            BackupPhase.Saving when Runs.Length > 1 => [Change.Update(withSize)], // EndSaving advances the group
            BackupPhase.Saving => ReleaseAndEnter(BackupPhase.Pruning, [withSize]),
            BackupPhase.Restoring when run.CopiesFiles => // the old files are copied, so the dump is loaded next
                CopyProblemOf(run) is { } problem ? Fail(problem) : StartTaskForDump(),
            BackupPhase.Restoring => Enter(BackupPhase.Stopping, [withSize]), // the files are restored
            BackupPhase.Importing => EndRestore([withSize]),
            BackupPhase.Pruning => ReleaseAndEnter(BackupPhase.Succeeded, Runs.Select(WithPrunedSnapshots)),
            _ => throw new UnreachableException(),
        };

        BackupRun WithPrunedSnapshots(BackupRun member)
        {
            var listed = listings.Where(item => item.Volume == member.Volume).SelectMany(item => item.Result.Snapshots);
            var removed = result.Snapshots.IntersectBy(listed.Select(snapshot => snapshot.Id), snapshot => snapshot.Id)
                .Select(snapshot => new ResticSnapshot { Id = snapshot.Id[..8], Time = snapshot.Time });
            return member.WithWarning(result.Warning)
                with { Removed = state.Format < Formats.Version05 ? [] : [.. removed] };
        }
    }

    private ImmutableArray<Change> AfterError(BackupRun reported, string error)
    {
        if (run.Phase is BackupPhase.Preparing or BackupPhase.Pruning)
            return Fail(error);
        var failed = reported with { Error = RunGroups.ErrorOf(run, error) };
        // The other runs' restic commands may still be running, so the planner ends the group later.
        return Runs.Length > 1 ? [Change.Update(failed)] : ReleaseAndEnter(BackupPhase.Failed, [failed]);
    }

    /// <summary>Ends the group. A backup whose snapshots exist has succeeded, even if the pruning fails.</summary>
    /// <remarks>No restic command of the group may be running.</remarks>
    public ImmutableArray<Change> Fail(string error) => run.Phase == BackupPhase.Pruning
        ? ReleaseAndEnter(BackupPhase.Succeeded,
            Runs.Select(member => member.WithWarning($"old snapshots were not removed: {error}") with { Error = "" }))
        : ReleaseAndEnter(BackupPhase.Failed, Runs.Select(member => member with { Error = error }));

    /// <summary>In the phase Stopping, which all members must have reached: stops the tasks, then continues.</summary>
    public ImmutableArray<Change> StopTasks()
    {
        if (Runs.Select(CopyProblemOf).FirstOrDefault(problem => problem is not null) is { } error)
            return Fail(error);
        if (LockConflictOf(Runs) is { } reason)
            return Wait(reason);
        Volume[] active = [.. Runs.SelectMany(ActiveCopies)];
        if (active.Any(copy => copy.Lock is not { StopsTasks: true }))
            return BeginStop(active);
        if (run.IsRestore)
            return CutOverWhenStopped(active);
        if (!active.All(copy => VolumeLocks.AreUsersStopped(state, copy)))
            return [];
        return RequeueIfVolumeAdded() ?? Enter(BackupPhase.Saving, Runs);
    }

    private ImmutableArray<Change> BeginStop(Volume[] active)
    {
        if (VolumeLocks.JobUsing(state, active.Where(IsReachable)) is { } job)
            return Wait($"the job {state.NameOf(job)} is using the volume");
        var volumeLock = LockOf(run);
        if (!run.IsRestore && state.Format >= Formats.DataSafety)
            volumeLock = volumeLock with { MaxDowntime = Runs.Min(member => member.Settings.MaxDowntime) };
        var cause = run.IsRestore ? StopCause.Restore : StopCause.VolumeCopy;
        var stop = VolumeLocks.Stop(state, _volumes, active, volumeLock, cause, now);
        if (stop.Waiting is { } reason)
            return Wait(reason);
        return RequeueIfVolumeAdded() ??
        [
            .. Runs.Select(member => Change.Update(member with { StoppedAt = now, Waiting = "" })),
            .. _volumes.Changes, .. stop.Changes,
        ];
    }

    // Backups

    private ImmutableArray<Change> BeginBackup(SnapshotHistory history)
    {
        if (ActiveCopies(run) is [var active] && RunGroups.FindMissingVolume(state, Runs, history) is { } missing)
            return Fail($"volume {missing} must be saved in the same stop, but is not on node {active.Hostname}: "
                + "restore it, start its service, or remove its backup policy");
        var catalog = new BackupCatalog(state);
        List<string> warnings = [];
        BackupRun[] members = IsReplicatedDatabase ? [new ReplicaRun(state, run).WithLineageId(history)] : Runs;
        var prepared = Array.ConvertAll(members, member => PrepareBackup(member, history, catalog, warnings));
        var isColdBackup = SnapshotNames.KindOf(run) == SnapshotNames.Stop; // this kind of snapshot stops the tasks
        return Enter(isColdBackup ? BackupPhase.Precopying : BackupPhase.Saving,
            prepared.Select(member => member.WithWarning(string.Join("; ", warnings.Distinct()))));
    }

    /// <summary>Sets the parent snapshot and the lineage ID of one volume's backup, and adds its warnings.</summary>
    private BackupRun PrepareBackup(
        BackupRun member, SnapshotHistory history, BackupCatalog catalog, List<string> warnings)
    {
        var (repository, listed) = (member.Settings.Repository, history.ListingOf(member.Volume)!.Result);
        if (listed.IsNewRepository && catalog.BackupsOf(run.Namespace, member.Volume).Any(earlier =>
                earlier.Phase == BackupPhase.Succeeded && earlier.Settings.Repository.Location == repository.Location))
            warnings.Add($"the repository with the earlier backups was not found at {repository.Location}, so a "
                + "new one was created");
        var lineageId = CheckLineageId(member, history, warnings);
        // A parent must be from this cluster, or from one that it was restored from. Other clusters have rank 0.
        var related = history.SnapshotsOf(member.Volume).Where(item => history.Owners.RankOf(item) > 0).ToList();
        if (related is [.., var newest] && history.Owners.HasDiverged(newest))
            warnings.Add("the cluster that this one was restored from still backs up to this repository: if this "
                + "is a rehearsal, remove the policy; otherwise, stop the other cluster");
        var parent = related.FindLast(snapshot => SnapshotNames.KindOf(snapshot) == SnapshotNames.KindOf(run));
        return member with
        {
            Parent = parent?.Id ?? "", LineageId = lineageId,
            IsOnNetworkStorage = listed.IsOnNetworkStorage && state.Format >= Formats.DataSafety,
        };
    }

    /// <summary>Adds warnings if the volume was replaced, or if the backup will miss some of its data.</summary>
    /// <returns>the lineage ID that the user has last accepted; empty unless there is exactly one copy</returns>
    private string CheckLineageId(BackupRun member, SnapshotHistory history, List<string> warnings)
    {
        Volume?[] copies = IsReplicatedDatabase ? [new ReplicaRun(state, member).Copy] : [.. ActiveCopies(member)];
        if (copies is not [{ } copy])
            return "";
        var lineageId = member.AcceptsData
            ? copy.LineageId
            : history.AcceptanceOf(member.Volume).AcceptedLineageId(copy, member.Settings.Repository);
        if (lineageId != copy.LineageId)
            warnings.Add(ReplacedWarning(member));
        var isDump = SnapshotNames.KindOf(run) == SnapshotNames.Dump;
        if (!isDump && AnonymousVolumeWarnings.WarningOf(state, copy) is { Length: > 0 } unsaved)
            warnings.Add(unsaved);
        return lineageId;
    }

    /// <summary>Queues the backups again if their tasks use a volume that is not in the group yet.</summary>
    /// <returns>null if the group is complete</returns>
    private ImmutableArray<Change>? RequeueIfVolumeAdded()
    {
        if (run.IsRestore || state.Format < Formats.DataSafety)
            return null;
        var siblings = new VolumeSiblings(state, run.Namespace).BackedUpWith(ActiveCopies(run)[0]);
        return siblings.Except(Runs.Select(member => member.Volume)).Any()
            ? ReleaseAndEnter(
                BackupPhase.Queued, Runs.Select(member => member with { Group = "", StoppedAt = null, Warning = "" }))
            : null;
    }

    /// <summary>In the phase Saving: lets the tasks start once every volume of the group has its snapshot.</summary>
    public ImmutableArray<Change> EndSaving() =>
        Runs.All(member => member.Snapshot.Length > 0) ? ReleaseAndEnter(BackupPhase.Pruning, Runs) : [];

    private ImmutableArray<Change> RetryWithNewLineageId(Volume wiped, string error)
    {
        _volumes.Put(WithLineageId(wiped, run.Id));
        // The other runs of a group are in progress, so a run in a group only repeats its step.
        return run.Group.Length > 0
            ? Enter(run.Phase, [run.WithWarning(error).WithWarning(ReplacedWarning(run))])
            : Enter(BackupPhase.Preparing, [(run with { Warning = "" }).WithWarning(error)]);
    }

    private static string ReplacedWarning(BackupRun member) => RunGroups.ErrorOf(member,
        $"{LegacyMessages.VolumeReplaced}, so its earlier snapshots are kept. Restore one with --snapshot, "
        + "or accept the current data with swarmnet volume backup --accept "
        + BackupCatalog.Arguments(member.Namespace, member.Volume));

    // Restores, in the order of their steps

    private ImmutableArray<Change> ChooseSnapshots(SnapshotHistory history)
    {
        BackupRun[] members;
        try
        {
            members = new RestoreChoice(state, run, history).Decide();
        }
        catch (StorageException e)
        {
            return Fail(e.Message);
        }
        if (IsDump(members[0]) && !members[0].LoadsIntoNewVolume) // restores the dump in place
            return Enter(BackupPhase.Importing, members);
        // A group acquires all its locks at once, so that two operations cannot deadlock. Admit then continues.
        return members.Length > 1 ? ReleaseAndEnter(BackupPhase.Queued, members) : CreateNewCopies(members);
    }

    private ImmutableArray<Change> CreateNewCopies(BackupRun[] members)
    {
        if (state.Node(run.NodeId!.Value) is not { } node)
            return Fail("the node was removed");
        foreach (var member in members)
            VolumeCutover.Begin(_volumes, EngineNames.Of(member.Namespace, member.Volume), node, LockOf(member));
        return Enter(members[0].LoadsIntoNewVolume ? BackupPhase.Stopping : BackupPhase.Restoring, members);
    }

    /// <summary>Evicts the suspended tasks, so that they restart on the new copy, and then cuts over to it.</summary>
    private ImmutableArray<Change> CutOverWhenStopped(Volume[] active)
    {
        // Tasks on a down node are not awaited: they can only write to the copy that is being replaced.
        var reachable = Array.FindAll(active, IsReachable);
        if (reachable.Any(copy => !copy.Lock!.IsBroken && !VolumeLocks.AreUsersStopped(state, copy)))
            return []; // still stopping; a broken lock means that the node has resumed the tasks, so waiting is futile
        var evictions = Suspensions.EvictMountingTasks(state, active, now);
        if (!evictions.IsEmpty || reachable.Any(copy => VolumeLocks.UsersOf(state, copy).Any()))
            return evictions; // waits until the evicted tasks have ended
        if (run.LoadsIntoNewVolume)
            return run.CopiesFiles ? Enter(BackupPhase.Restoring, Runs) : StartTaskForDump();
        foreach (var member in Runs)
            VolumeCutover.Complete(_volumes, NewCopyOf(member)!, ActiveCopies(member));
        return EndRestore(Runs);
    }

    /// <summary>Starts a task on the new copy. If no service mounts the volume, a temporary clone of the service that
    /// writes to the backed-up volume (<c>run.Source</c>) provides that task.</summary>
    private ImmutableArray<Change> StartTaskForDump()
    {
        var oldCopies = ActiveCopies(run);
        if (oldCopies.Length > 1 || (oldCopies.Length == 0 && !run.UsesTemporaryService))
            return Fail(ReplacedError);
        var temporary = run.UsesTemporaryService ? TemporaryServices.Create(state, run, now) : [];
        if (run.UsesTemporaryService && temporary.IsEmpty)
            return Fail($"no service writes to volume {run.Source} any more");
        DumpLoads.Begin(_volumes, NewCopyOf(run)!, oldCopies.SingleOrDefault(), run.CopiesFiles);
        return Enter(BackupPhase.Starting, [run]).AddRange(temporary);
    }

    /// <summary>In the phase Starting: waits until the task on the new copy can load the dump.</summary>
    public ImmutableArray<Change> AwaitTask()
    {
        if (CopyLoadingDump is not { } copy)
            return Fail(ReplacedError);
        var readiness = new LoadReadiness(state, run, copy, now);
        if (readiness.ReasonToWait() is not { } reason)
            return Enter(BackupPhase.Importing, [run]);
        return readiness.FailureReason() is { } error ? Fail(error) : Wait(reason);
    }

    private ImmutableArray<Change> EndRestore(BackupRun[] members)
    {
        foreach (var member in members)
            if (member.LineageId.Length > 0 && ActiveCopies(member) is [var copy] && copy.NodeId == member.NodeId)
                _volumes.Put(WithLineageId(copy, member.LineageId));
        return ReleaseAndEnter(BackupPhase.Succeeded, members.Select(WithUndoAdvice));
    }

    private BackupRun WithUndoAdvice(BackupRun member)
    {
        var copiesBefore = state.Volumes.StartingWith($"{EngineNames.Of(member.Namespace, member.Volume)}/");
        var earlier = copiesBefore.Select(pair => pair.Value).FirstOrDefault(copy => IsLockedBy(copy, member)
            && IsReachable(copy) && CopiesOf(member).Any(after => after.Key == copy.Key && after.IsStale));
        return earlier is null || state.Format < Formats.Version05 ? member : member with
        {
            Note = "to return to the earlier data, scale the service to 0, and run swarmnet volume reset "
                + $"--node {earlier.Hostname} --copy {earlier.EngineName} {EngineNames.Arguments(earlier.Name)}",
        };
    }

    // Copies, locks and phase changes

    /// <returns>why the copy that the run reads or writes is unusable; null if it is usable</returns>
    private string? CopyProblemOf(BackupRun member)
    {
        if (member.IsRestore)
            return NewCopyOf(member) is { } target && IsReachable(target)
                ? null
                : "the node with the restored copy is unavailable";
        return ActiveCopies(member) is [var copy] && IsLockedBy(copy, member) && copy.NodeId == member.NodeId
            ? NodeProblemOf(state.Node(copy.NodeId), copy.Hostname)
            : "the volume was replaced during the backup";
    }

    private static Volume WithLineageId(Volume copy, string lineageId) => copy with { StoredDataId = lineageId };

    private static VolumeLock LockOf(BackupRun member) => new()
    {
        Table = Table.BackupRuns, Operation = member.IsFirstInGroup ? member.Id : member.Group,
        Reason = member.IsRestore ? "being restored" : "being backed up",
    };

    private IReadOnlyList<Volume> CopiesOf(BackupRun member) =>
        member.IsCluster ? [] : _volumes.CopiesOf(EngineNames.Of(member.Namespace, member.Volume));

    private Volume[] ActiveCopies(BackupRun member) => [.. CopiesOf(member).Where(copy => copy.IsActive)];

    private Volume? NewCopyOf(BackupRun member) =>
        CopiesOf(member).FirstOrDefault(copy => copy.IsIncomplete && IsLockedBy(copy, member));

    private bool IsReachable(Volume copy) => state.Node(copy.NodeId) is { IsDown: false };

    private string? LockConflictOf(BackupRun[] members) => members
        .SelectMany(member => CopiesOf(member).Where(copy => !IsLockedBy(copy, member)))
        .Select(VolumeLocks.ReasonOf).FirstOrDefault(text => text is not null);

    /// <summary>Enters the phase, releases the group's locks, and completes or undoes the load of a dump.</summary>
    private ImmutableArray<Change> ReleaseAndEnter(BackupPhase phase, IEnumerable<BackupRun> members)
    {
        IEnumerable<Change> taskChanges = [];
        if (CopyLoadingDump is { } loading)
            taskChanges = phase == BackupPhase.Succeeded
                ? DumpLoads.Complete(state, _volumes, loading, now)
                : DumpLoads.Undo(state, _volumes, loading, now);
        var locked = Runs.SelectMany(member => CopiesOf(member).Where(copy => IsLockedBy(copy, member))).ToArray();
        foreach (var copy in locked)
            VolumeLocks.Release(_volumes, copy);
        return Enter(phase, members.Select(member => WithOutcome(member, hasFailed: phase == BackupPhase.Failed)))
            .AddRange(taskChanges).AddRange(TemporaryServices.Remove(state, run));
    }

    /// <summary>Adds the downtime and any failure details. <c>run.Phase</c> is the phase that is being left.</summary>
    private BackupRun WithOutcome(BackupRun member, bool hasFailed)
    {
        if (hasFailed && run is { Phase: BackupPhase.Importing, LoadsIntoNewVolume: false })
            member = member.WithWarning(
                "the command may have applied a part of the dump: repeat the restore before you use the data");
        if (hasFailed && run.IsRestore && state.Format >= Formats.Version05)
            member = member with { FailedIn = run.Phase };
        return run is { StoppedAt: { } stopped, Phase: not BackupPhase.Pruning }
            ? member with { Downtime = now - stopped }
            : member;
    }

    private ImmutableArray<Change> Enter(BackupPhase phase, IEnumerable<BackupRun> members) =>
        [.. members.Select(member => PhaseChangeOf(member, phase)), .. _volumes.Changes];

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
