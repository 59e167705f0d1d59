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

    public static bool IsDump(BackupRun member) => !member.Settings.Command.IsEmpty;

    /// <param name="updated">the run, with the warnings of the restic command that has ended</param>
    public ImmutableArray<Change> AfterSuccess(
        BackupRun updated, ResticResult result, IReadOnlyList<VolumeSnapshots> listings) => run.Phase switch
    {
        BackupPhase.Preparing => ChooseSnapshots(new(state, run.Namespace, listings)),
        BackupPhase.Restoring when run.CopiesFiles => // the new copy has the old files, so the dump is imported next
            changes.CopyProblemOf(run) is { } problem ? changes.Fail(problem) : StartTaskForDump(),
        BackupPhase.Restoring => changes.Enter(BackupPhase.Stopping, [RunChangeSet.WithSize(updated, result.Bytes)]),
        BackupPhase.Importing => EndRestore([RunChangeSet.WithSize(updated, result.Bytes)]),
        _ => throw new UnreachableException(),
    };

    private ImmutableArray<Change> ChooseSnapshots(SnapshotHistory history)
    {
        BackupRun[] members;
        try
        {
            members = new RestoreChoice(state, run, history).Decide();
        }
        catch (StorageException e)
        {
            return changes.Fail(e.Message);
        }
        if (IsDump(members[0]) && !members[0].LoadsIntoNewVolume) // restores the dump in place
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

    /// <summary>Evicts the suspended tasks, so that they restart on the new copy, and then cuts over to it.</summary>
    public ImmutableArray<Change> CutOverWhenStopped(Volume[] active)
    {
        // Tasks on a down node are not awaited: they can only write to the copy that is being replaced.
        var reachable = Array.FindAll(active, changes.IsReachable);
        if (reachable.Any(copy => !copy.Lock!.IsBroken && !VolumeLocks.AreUsersStopped(state, copy)))
            return []; // still stopping; a broken lock means that the node has resumed the tasks, so waiting is futile
        var evictions = Suspensions.EvictMountingTasks(state, active, now);
        if (!evictions.IsEmpty || reachable.Any(copy => VolumeLocks.UsersOf(state, copy).Any()))
            return evictions; // waits until the evicted tasks have ended
        if (run.LoadsIntoNewVolume)
            return run.CopiesFiles ? changes.Enter(BackupPhase.Restoring, changes.Runs) : StartTaskForDump();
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
        DumpLoads.Begin(changes.Volumes, changes.NewCopyOf(run)!, oldCopies.SingleOrDefault(), run.CopiesFiles);
        return changes.Enter(BackupPhase.Starting, [run]).AddRange(temporary);
    }

    /// <summary>In the phase Starting: waits until the task on the new copy can load the dump.</summary>
    public ImmutableArray<Change> AwaitTask()
    {
        if (changes.CopyLoadingDump is not { } copy)
            return changes.Fail(ReplacedError);
        var readiness = new LoadReadiness(state, run, copy, now);
        if (readiness.ReasonToWait() is not { } reason)
            return changes.Enter(BackupPhase.Importing, [run]);
        return readiness.FailureReason() is { } error ? changes.Fail(error) : changes.Wait(reason);
    }

    private ImmutableArray<Change> EndRestore(BackupRun[] members)
    {
        foreach (var member in members)
            if (member.LineageId.Length > 0 && changes.ActiveCopies(member) is [var copy]
                && copy.NodeId == member.NodeId)
                changes.Volumes.Put(copy with { StoredDataId = member.LineageId }); // marks it as the snapshot's data
        // The volumes of a group must return together, so each note has the commands for all of them.
        var commands = string.Join(" && ", members.Select(UndoCommandOf).OfType<string>());
        var note = $"to return to the earlier data, scale the service to 0, and run {commands}";
        return changes.ReleaseAndEnter(BackupPhase.Succeeded,
            members.Select(member => // a safety dump's note names the only complete way back
                commands.Length == 0 || member.Note.Length > 0 ? member : member with { Note = note }));
    }

    private string? UndoCommandOf(BackupRun member)
    {
        var copiesBefore = state.Volumes.StartingWith($"{EngineNames.Of(member.Namespace, member.Volume)}/");
        var earlier = copiesBefore.Select(pair => pair.Value).FirstOrDefault(copy =>
            RunTransitions.IsLockedBy(copy, member) && changes.IsReachable(copy)
            && changes.CopiesOf(member).Any(after => after.Key == copy.Key && after.IsStale));
        if (earlier is null || state.Format < Formats.Version05)
            return null;
        return $"swarmnet volume reset --node {earlier.Hostname} --copy {earlier.EngineName} "
            + EngineNames.Arguments(earlier.Name);
    }
}
