using System.Diagnostics;
using Orchestrator.Control.Stacks;
using Orchestrator.Control.Volumes;
using Orchestrator.Control.Volumes.Paths;

namespace Orchestrator.Control.Backups;

/// <summary>The phase transitions of a restore with restic, after it has locked its volume. Pure.</summary>
/// <remarks><see cref="RunPhases"/> lists the phases. A copy is the Docker volume on one node, and the cutover makes
/// the tasks mount a new copy. Restored files are cut over at the end. A dump needs a running database, so its cutover
/// precedes the phase Starting. Volumes that were saved in one stop form a consistency group. The group has one run
/// (a member) per volume, and all members cut over together.</remarks>
internal sealed class RestoreTransitions(StateSnapshot state, BackupRun run, RunChangeSet changes, DateTimeOffset now)
{
    private const string ReplacedError = "the volume was replaced during the restore";

    /// <param name="updated">the run, with the warnings of the restic command that has ended</param>
    public ImmutableArray<Change> AfterSuccess(
        BackupRun updated, ResticResult result, IReadOnlyList<VolumeSnapshots> listings) => run.Operation() switch
    {
        ResticOperation.List =>
            changes.FailOnException(() => ChooseSnapshots(new(state, run.SourceNamespace, listings))),
        ResticOperation.CopyVolume =>
            changes.CopyProblemOf(run) is { } problem ? changes.Fail(problem) : StartTaskOnClones(listings),
        ResticOperation.RestoreFiles => changes.Advance([RunChangeSet.WithSize(updated, result.Bytes)]),
        ResticOperation.SwitchFolder => CutOverToRestoredFiles(),
        ResticOperation.RestoreStream => EndRestore([RunChangeSet.WithSize(updated, result.Bytes)]),
        _ => throw new UnreachableException(),
    };

    private ImmutableArray<Change> ChooseSnapshots(SnapshotHistory history)
    {
        var members = new RestoreChoice(state, run, history).Decide();
        if (members[0].Kind == RunKind.DumpInPlace)
            return changes.Advance(members);
        if (members[0].Kind == RunKind.FileRestore) // no dump is loaded after all, so no other volume is copied
            Array.ForEach(run.PerVolume()[1..], changes.Release);
        // A group is queued again, to take all its locks at once without a deadlock. RunAdmission then takes the locks
        // and calls CreateNewCopies.
        return members.Length > 1 ? changes.ReleaseAndEnter(BackupPhase.Queued, members) : CreateNewCopies(members);
    }

    public ImmutableArray<Change> CreateNewCopies(BackupRun[] members)
    {
        if (state.Node(run.NodeId!.Value) is not { } node)
            return changes.Fail("the node was removed");
        if (members.Where(member => !member.IsDump).Select(member => RestorePlanner.FolderProblemOf(state, member))
            .FirstOrDefault(text => text is not null) is { } problem)
            return changes.Fail(problem);
        foreach (var member in members.SelectMany(member => member.PerVolume()))
        {
            var name = EngineNames.Of(member.Namespace, member.Volume);
            var copy = VolumeCutover.Begin(changes.Volumes, name, node, RunChangeSet.LockOf(member), !member.IsDump);
            // The snapshot's owner names the image that has filled its data, unless that was unknown.
            if (member.Owner is { } owner && (copy.Owner is null || owner.MountAbove is not null)
                && ImageVolumes.IsOwnerOf(name, owner))
                changes.Volumes.Put(copy with { Owner = owner });
        }
        if (members.Any(member => changes.NewCopyOf(member)!.IsFolder))
            members = Array.ConvertAll(members, member => member with { SwitchesFolder = true });
        // The chosen snapshot may have changed the run's kind, and a group has been queued again.
        return changes.Enter(members[0].PhaseAfter(BackupPhase.Preparing), members);
    }

    /// <summary>Ends the phase Stopping. First waits until the tasks are suspended or have ended. Then evicts them, so
    /// that they restart on the new copy, and waits until the evicted tasks have ended.</summary>
    public ImmutableArray<Change> CutOverWhenStopped(Volume[] active)
    {
        // Tasks on a down node are not awaited: they can only write to the copy that is being replaced.
        // Nor is a suspension awaited if the lock is broken, which means that the node has resumed a task by itself.
        var reachable = Array.FindAll(active, changes.IsReachable);
        if (reachable.Any(copy => !copy.Lock!.IsBroken && !VolumeLocks.AreUsersStopped(state, copy)))
            return []; // some tasks are not suspended yet
        var evictions = Suspensions.EvictMountingTasks(state, active, now);
        if (!evictions.IsEmpty || reachable.Any(copy => VolumeLocks.UsersOf(state, copy).Any()))
            return evictions; // waits until the evicted tasks have ended
        return run.NextPhase() switch
        {
            BackupPhase.Succeeded => CutOverToRestoredFiles(),
            BackupPhase.Starting => StartTaskForDump(run),
            _ => changes.Advance(changes.Runs),
        };
    }

    private ImmutableArray<Change> CutOverToRestoredFiles()
    {
        var notes = changes.Runs.SelectMany(member => NestedPaths.NotesOn(
            changes.NewCopyOf(member)!, changes.ActiveCopies(member).FirstOrDefault(changes.IsReachable))).ToList();
        var restored = Array.ConvertAll(changes.Runs, member =>
            VolumeCutover.Complete(changes.Volumes, changes.NewCopyOf(member)!, changes.ActiveCopies(member)));
        var evictions = restored.SelectMany(copy => KeptVolumeEvictions.For(state, copy, now));
        return [.. EndRestore(changes.Runs, notes).UnionBy(evictions, change => (change.Table, change.Key))];
    }

    /// <summary>Continues without the other volumes that the node could not copy, as on a full disk. A failure would
    /// leave the user no way to restore the dump.</summary>
    private ImmutableArray<Change> StartTaskOnClones(IReadOnlyList<VolumeSnapshots> siblingResults)
    {
        var remaining = run;
        foreach (var failed in siblingResults.Where(sibling => sibling.Result.Error.Length > 0))
        {
            changes.Release(run.PerVolume().Single(view => view.Volume == failed.Volume));
            remaining = remaining.WithWarning(RestoreEffects.RiskOfUncopiedMount(failed.Volume, failed.Result.Error))
                with { CopiedSiblings = remaining.CopiedSiblings.Remove(failed.Volume) };
        }
        return StartTaskForDump(remaining);
    }

    /// <summary>Cuts over, so that a task starts on the new copies. If no service mounts the volume, a temporary
    /// service provides that task. It is modeled on the service that writes to the backed-up volume.</summary>
    private ImmutableArray<Change> StartTaskForDump(BackupRun updated)
    {
        if (updated.PerVolume().Any(WasReplaced))
            return changes.Fail(ReplacedError);
        var temporary = run.UsesTemporaryService ? TemporaryServices.Create(state, run, now) : [];
        if (run.UsesTemporaryService && temporary.IsEmpty)
            return changes.Fail($"no service writes to volume {run.Source} any more");
        foreach (var view in updated.PerVolume())
            DumpCutover.Begin(changes.Volumes, changes.NewCopyOf(view)!, changes.ActiveCopies(view).SingleOrDefault(),
                isCreated: run.Kind == RunKind.DumpIntoClone);
        return changes.Advance([updated]).AddRange(temporary);

        bool WasReplaced(BackupRun view) => changes.NewCopyOf(view) is null || changes.ActiveCopies(view).Length switch
        {
            0 => !run.UsesTemporaryService, // only a spare volume may have no copy yet
            1 => false,
            _ => true,
        };
    }

    /// <summary>In the phase Starting: waits until the task on the new copy can load the dump.</summary>
    public ImmutableArray<Change> AwaitTask()
    {
        var loading = changes.LoadingCopies;
        if (loading.Length != run.PerVolume().Length)
            return changes.Fail(ReplacedError);
        if (ReadOnlyLoads.LiftIfTaskFailed(state, run, loading, now) is { IsEmpty: false } lifted)
            return lifted;
        var readiness = new LoadReadiness(state, run, loading[0], now);
        if (readiness.ReasonToWait() is not { } reason)
            return changes.Advance([run]);
        return readiness.FailureReason() is { } error ? changes.Fail(error) : changes.Wait(reason);
    }

    private ImmutableArray<Change> EndRestore(BackupRun[] members, params IEnumerable<string> notes)
    {
        foreach (var member in members.Where(member => member.LineageId.Length > 0))
            if (changes.ActiveCopies(member) is [var copy] && copy.NodeId == member.NodeId)
                changes.Volumes.Put(copy.WithLineageId(member.LineageId)); // the restored data's lineage ID
        foreach (var member in members)
            foreach (var copy in changes.Volumes.CopiesOf(RestoredVolumeOf(member)).Where(c => c.IsActive).ToList())
                changes.Volumes.Put(copy.WithRewind(member.SnapshotAt, now));
        var note = string.Join("; ", notes.Append(RollbackNote(members)).Except([""]));
        // If the restore first dumped the data that it overwrote, the run's note already names that snapshot. That note
        // is kept, because the old copy may hold only a part of the overwritten data.
        var ended = changes.Advance(members.Select(member => member.Note is "" ? member with { Note = note } : member));
        return WithDueOneShots(ended, members);
    }

    private static string RestoredVolumeOf(BackupRun member) => EngineNames.Of(
        member.Namespace, member.Replica is { Volume.Length: > 0 } replica ? replica.Volume : member.Volume);

    /// <summary>A restore runs no one-shot, so its note names those that the restored data needs.</summary>
    private ImmutableArray<Change> WithDueOneShots(ImmutableArray<Change> ended, BackupRun[] members)
    {
        if (StateStore.After(state, new() { Changes = ended }, out _) is not { } after)
            return ended;
        var due = members.Select(RestoredVolumeOf)
            .SelectMany(volume => OneShotPlan.DueAfterRestore(after.In(run.Namespace), volume))
            .Select(service => service.Spec.Name).Distinct().Order(StringComparer.Ordinal).ToList();
        if (due.Count == 0)
            return ended;
        var text = $"the data lacks the last run of one-shot {string.Join(", ", due)}: deploy its stack to run it";
        return ImmutableArray.CreateRange(ended, change => change.Value is BackupRun member
            ? change with { Value = member with { Note = member.Note.Length > 0 ? $"{text}; {member.Note}" : text } }
            : change);
    }

    /// <summary>The volumes of a restore must be rolled back together, so the note has a command for each.</summary>
    /// <returns>empty if no old copy is left</returns>
    private string RollbackNote(BackupRun[] members)
    {
        var oldCopies = members.SelectMany(member => member.PerVolume()).Select(OldCopyOf).OfType<Volume>().ToArray();
        if (oldCopies.Length == 0)
            return "";
        return $"to return to the earlier data, scale the service to 0, and run {oldCopies.ResetCommand()}";
    }

    /// <returns>the replaced copy, which this restore has locked and which the pending changes leave stale; null if
    /// there is none, or if its node is down</returns>
    private Volume? OldCopyOf(BackupRun member) => state.CopiesOf(EngineNames.Of(member.Namespace, member.Volume))
        .Where(stored => RunChangeSet.IsLockedBy(stored, member) && changes.IsReachable(stored))
        .FirstOrDefault(stored => changes.CopiesOf(member).Any(after => after.Key == stored.Key && after.IsStale));
}
