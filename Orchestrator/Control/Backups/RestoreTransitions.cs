using System.Diagnostics;
using Orchestrator.Control.Store;
using Orchestrator.Control.Volumes;
using Orchestrator.Core.Names;

namespace Orchestrator.Control.Backups;

/// <summary>The phase transitions of a restore with restic, after it has locked its volume. Pure.</summary>
/// <remarks>A copy is the Docker volume on one node. Preparing chooses the snapshots, and then one of three paths:
/// <code>
/// Files               Restoring (into a new copy), Stopping (the tasks), cutover to the new copy
/// Dump in place       Importing (into the running database)
/// Dump to a new copy  Stopping, Restoring (if the new copy gets the old one's files), Starting (a task), Importing
/// </code>
/// Volumes that the same tasks use form a consistency group. Its runs (members) cut over together.</remarks>
internal sealed class RestoreTransitions(StateSnapshot state, BackupRun run, RunChangeSet changes, DateTimeOffset now)
{
    private const string ReplacedError = "the volume was replaced during the restore";

    /// <param name="updated">the run, with the warnings of the restic command that has ended</param>
    public ImmutableArray<Change> AfterSuccess(
        BackupRun updated, ResticResult result, IReadOnlyList<VolumeSnapshots> listings) => run.Phase switch
    {
        BackupPhase.Preparing => changes.FailOnException(() => ChooseSnapshots(new(state, run.Namespace, listings))),
        BackupPhase.Restoring when run.CopiesFiles => // the new copy has the old files, so the dump is imported next
            changes.CopyProblemOf(run) is { } problem ? changes.Fail(problem) : StartTaskForDump(),
        BackupPhase.Restoring => changes.Enter(BackupPhase.Stopping, [RunChangeSet.WithSize(updated, result.Bytes)]),
        BackupPhase.Importing => EndRestore([RunChangeSet.WithSize(updated, result.Bytes)]),
        _ => throw new UnreachableException(),
    };

    private ImmutableArray<Change> ChooseSnapshots(SnapshotHistory history)
    {
        var members = new RestoreChoice(state, run, history).Decide();
        if (members[0].IsDump() && !members[0].LoadsIntoNewVolume) // restores the dump in place
            return changes.Enter(BackupPhase.Importing, members);
        // A group is requeued to take all its locks at once, which avoids deadlocks. CreateNewCopies follows that.
        return members.Length > 1 ? changes.ReleaseAndEnter(BackupPhase.Queued, members) : CreateNewCopies(members);
    }

    public ImmutableArray<Change> CreateNewCopies(BackupRun[] members)
    {
        if (state.Node(run.NodeId!.Value) is not { } node)
            return changes.Fail("the node was removed");
        foreach (var member in members)
            VolumeCutover.Begin(
                changes.Volumes, EngineNames.Of(member.Namespace, member.Volume), node, RunChangeSet.LockOf(member));
        return changes.Enter(members[0].LoadsIntoNewVolume ? BackupPhase.Stopping : BackupPhase.Restoring, members);
    }

    /// <summary>Ends the phase Stopping. Evicts the suspended tasks, so that they restart on the new copy.</summary>
    public ImmutableArray<Change> CutOverWhenStopped(Volume[] active)
    {
        // Tasks on a down node are not awaited: they can only write to the copy that is being replaced.
        var reachable = Array.FindAll(active, changes.IsReachable);
        if (reachable.Any(copy => !copy.Lock!.IsBroken && !VolumeLocks.AreUsersStopped(state, copy)))
            return []; // still stopping; a broken lock means that the node has resumed the tasks, so waiting is futile
        var evictions = Suspensions.EvictMountingTasks(state, active, now);
        if (!evictions.IsEmpty || reachable.Any(copy => VolumeLocks.UsersOf(state, copy).Any()))
            return evictions; // waits until the evicted tasks have ended
        if (!run.LoadsIntoNewVolume)
            return CutOverToRestoredFiles();
        // The new copy for a dump starts either with the old one's files, which are copied next, or empty.
        return run.CopiesFiles ? changes.Enter(BackupPhase.Restoring, changes.Runs) : StartTaskForDump();
    }

    private ImmutableArray<Change> CutOverToRestoredFiles()
    {
        foreach (var member in changes.Runs)
            VolumeCutover.Complete(changes.Volumes, changes.NewCopyOf(member)!, changes.ActiveCopies(member));
        return EndRestore(changes.Runs);
    }

    /// <summary>Starts a task on the new copy. If no service mounts the volume, a temporary clone of the service that
    /// writes to the backed-up volume (<c>run.Source</c>) provides that task.</summary>
    private ImmutableArray<Change> StartTaskForDump()
    {
        var oldCopies = changes.ActiveCopies(run);
        if (oldCopies.Length > 1 || (oldCopies.Length == 0 && !run.UsesTemporaryService))
            return changes.Fail(ReplacedError);
        var temporary = run.UsesTemporaryService ? TemporaryServices.Create(state, run, now) : [];
        if (run.UsesTemporaryService && temporary.IsEmpty)
            return changes.Fail($"no service writes to volume {run.Source} any more");
        DumpCutover.Begin(changes.Volumes, changes.NewCopyOf(run)!, oldCopies.SingleOrDefault(), run.CopiesFiles);
        return changes.Enter(BackupPhase.Starting, [run]).AddRange(temporary);
    }

    /// <summary>In the phase Starting: waits until the task on the new copy can load the dump.</summary>
    public ImmutableArray<Change> AwaitTask()
    {
        if (changes.DumpTarget is not { } copy)
            return changes.Fail(ReplacedError);
        var readiness = new LoadReadiness(state, run, copy, now);
        if (readiness.ReasonToWait() is not { } reason)
            return changes.Enter(BackupPhase.Importing, [run]);
        return readiness.FailureReason() is { } error ? changes.Fail(error) : changes.Wait(reason);
    }

    private ImmutableArray<Change> EndRestore(BackupRun[] members)
    {
        foreach (var member in members.Where(member => member.LineageId.Length > 0))
            if (changes.ActiveCopies(member) is [var copy] && copy.NodeId == member.NodeId)
                changes.Volumes.Put(copy.WithLineageId(member.LineageId)); // identifies its data as the snapshot's
        var note = RollbackNote(members);
        // A run has a note already if the overwritten data was dumped first. Only that dump can roll back all of it.
        return changes.ReleaseAndEnter(BackupPhase.Succeeded,
            members.Select(member => member.Note.Length > 0 ? member : member with { Note = note }));
    }

    /// <summary>The volumes of a group must be rolled back together, so the note has a command for each.</summary>
    /// <returns>empty if no old copy is left, or if the cluster's state format cannot store a note</returns>
    private string RollbackNote(BackupRun[] members)
    {
        var commands = members.Select(OldCopyOf).OfType<Volume>().Select(copy => copy.ResetCommand()).ToArray();
        if (commands.Length == 0 || state.Format < Formats.Version05)
            return "";
        return $"to return to the earlier data, scale the service to 0, and run {string.Join(" && ", commands)}";
    }

    /// <returns>the copy that the restore has replaced, if its node is up; otherwise null</returns>
    private Volume? OldCopyOf(BackupRun member) => state.CopiesOf(EngineNames.Of(member.Namespace, member.Volume))
        .Where(copy => RunChangeSet.IsLockedBy(copy, member) && changes.IsReachable(copy))
        .FirstOrDefault(copy => changes.CopiesOf(member).Any(after => after.Key == copy.Key && after.IsStale));
}
