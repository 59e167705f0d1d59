using System.Diagnostics;
using Orchestrator.Control.Volumes;

namespace Orchestrator.Control.Backups;

/// <summary>The phase transitions of a backup with restic, after it has locked its volume. Pure.</summary>
/// <remarks><see cref="RunPhases"/> lists the phases. The cold backups of all volumes of the same tasks are the members
/// of a consistency group: each member saves its own volume, but they stop the tasks and prune together.</remarks>
internal sealed class BackupTransitions(StateSnapshot state, BackupRun run, RunChangeSet changes)
{
    /// <param name="updated">the run, with the snapshot ID and warnings of the restic command that has ended</param>
    public ImmutableArray<Change> AfterSuccess(
        BackupRun updated, ResticResult result, IReadOnlyList<VolumeSnapshots> listings)
    {
        var saved = RunChangeSet.WithSize(updated, result.Bytes);
        return run.Phase switch
        {
            BackupPhase.Preparing => BeginBackup(new(state, run.Namespace, listings)),
            BackupPhase.Precopying =>
                changes.Advance([updated with { Parent = result.Snapshot, PrecopiedAt = result.StartedAt }]),
            BackupPhase.Saving when changes.Runs.Length > 1 => [Change.Update(saved)], // see EndSaving
            BackupPhase.Saving => changes.Advance([saved]),
            BackupPhase.Pruning => changes.Advance(changes.Runs.Select(WithPrunedSnapshots)),
            _ => throw new UnreachableException(),
        };

        BackupRun WithPrunedSnapshots(BackupRun member)
        {
            var listed = listings.Where(item => item.Volume == member.Volume).SelectMany(item => item.Result.Snapshots);
            var removed = result.Snapshots.IntersectBy(listed.Select(snapshot => snapshot.Id), snapshot => snapshot.Id)
                .Select(snapshot => new ResticSnapshot { Id = snapshot.Id[..8], Time = snapshot.Time });
            return member.WithWarning(result.Warning) with
            {
                Removed = [.. removed], Note = string.Join("; ", new[] { member.Note, result.Note }.Except([""])),
            };
        }
    }

    private ImmutableArray<Change> BeginBackup(SnapshotHistory history)
    {
        if (changes.ActiveCopies(run) is [var active]
            && RunGroups.FindMissingVolume(state, changes.Runs, history) is { } missing)
            return changes.Fail(
                $"volume {missing} must be saved in the same stop, but is not on node {active.Hostname}: "
                + "restore it, start its service, or remove its backup policy");
        var prepared = new BackupPreparation(state, run, changes, history).PrepareGroup();
        return changes.Advance(prepared);
    }

    /// <summary>In the phase Saving: lets the tasks start once every volume of the group has its snapshot.</summary>
    public ImmutableArray<Change> EndSaving() =>
        changes.Runs.All(member => member.Snapshot.Length > 0) ? changes.Advance(changes.Runs) : [];

    /// <summary>The node has found the volume wiped, and has taken no snapshot. The volume gets a new lineage ID, which
    /// identifies its data, so that the retry's snapshot does not supersede those of the earlier data.</summary>
    public ImmutableArray<Change> RetryAfterWipe(Volume wiped, string error)
    {
        changes.Volumes.Put(wiped.WithLineageId(run.Id));
        // The other runs of a group are in progress, so a run in a group only repeats its step.
        return run.Group.Length > 0
            ? changes.Enter(run.Phase, [run.WithWarning(error).WithWarning(BackupPreparation.ReplacedWarning(run))])
            : changes.Enter(BackupPhase.Preparing, [run with { Warning = error }]);
    }
}
