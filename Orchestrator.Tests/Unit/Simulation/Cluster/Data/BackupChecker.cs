using Orchestrator.Control.Store;
using Orchestrator.Tests.Unit.Simulation.Raft;

namespace Orchestrator.Tests.Unit.Simulation.Cluster.Data;

/// <summary>A backup that succeeded can be restored. Judges snapshots by their data, never by their tags.</summary>
internal sealed class BackupChecker(DataScenario scenario)
{
    private const string Rule = "a backup that succeeded can be restored";

    /// <summary>By volume: the last successful backup that continues the data of the first snapshot.</summary>
    private readonly SortedDictionary<string, SavedSnapshot> _good = new(StringComparer.Ordinal);

    /// <summary>By run id: the good snapshots when a restore was requested. The other runs of its set are created later.</summary>
    private readonly Dictionary<string, Dictionary<string, SavedSnapshot>> _goodAtRequest = new(StringComparer.Ordinal);

    private readonly HashSet<string> _restoredAfterHealing = new(StringComparer.Ordinal);

    /// <summary>The volumes whose backup the healed cluster has yet to restore.</summary>
    public IEnumerable<string> Unverified => _good.Keys.Except(_restoredAfterHealing);

    /// <summary>What a user names when the restore needs a choice.</summary>
    public SavedSnapshot? ChoiceFor(string volume) => _good.GetValueOrDefault(volume) is { } good
        ? scenario.Restic.Stored.LastOrDefault(
            one => one.Volume == volume && IsAsGood(one, good) && SetOf(one, scenario.Restic.Stored)?.All(ContinuesData) == true
                && !LacksPartner(one))
        : null;

    public void Committed(StateSnapshot before, StateSnapshot after)
    {
        var (earlier, later) = (before.All(StoredKinds.BackupRuns), after.All(StoredKinds.BackupRuns));
        var restored = new List<SavedSnapshot>();
        foreach (var run in StateChanges.Written(earlier, later))
        {
            if (run.IsRestore && !_goodAtRequest.ContainsKey(run.Id))
                _goodAtRequest[run.Id] = _goodAtRequest.GetValueOrDefault(run.Group) ?? new(_good, StringComparer.Ordinal);
            if (run.Phase != BackupPhase.Succeeded || earlier[run.Id].IsFinished)
                continue;
            var snapshot = scenario.Restic[run.Snapshot];
            Require(snapshot.Volume == EngineNames.Of(run.Namespace, run.Volume), $"{run.TargetKey} has {snapshot}");
            if (run.IsRestore)
            {
                Restored(before, run, snapshot);
                restored.Add(snapshot);
            }
            else
                BackedUp(run, snapshot);
        }
        foreach (var snapshot in restored.Where(one => one.HadPartner || _good.ContainsKey(one.Volume)))
            Require(SetOf(snapshot, restored) is not null, $"{snapshot} was restored without the task's other volume");
    }

    public void Forgotten(SavedSnapshot snapshot)
    {
        scenario.Cluster.Trace(() => $"{snapshot} is removed");
        scenario.Count(Effect.SnapshotExpired);
        var stored = scenario.Restic.Stored;
        foreach (var good in _good.Values)
            Require(stored.Any(other => IsAsGood(other, good) && SetOf(other, stored)?.All(ContinuesData) == true),
                $"retention removed {snapshot}, and nothing replaces the last good {good}");
    }

    private static void Require(bool holds, string problem) => SafetyViolation.Unless(holds, Rule, () => problem);

    private static bool IsAsGood(SavedSnapshot snapshot, SavedSnapshot good) =>
        snapshot.Content.Origin == good.Content.Origin
        && (snapshot.Number >= good.Number || snapshot.Content == good.Content);

    /// <returns>the snapshots of all volumes of the task at the same write; null if one is missing</returns>
    private static SavedSnapshot[]? SetOf(SavedSnapshot snapshot, IEnumerable<SavedSnapshot> candidates)
    {
        if (Specs.PartnerOf(snapshot.Volume) is not { } partner)
            return [snapshot];
        var match = candidates.LastOrDefault(
            other => other.Volume == partner && other.Content.LastWrite == snapshot.Content.LastWrite);
        return match is null ? null : [snapshot, match];
    }

    /// <summary>A failed backup may have saved one volume at the same write as an earlier set.</summary>
    private bool LacksPartner(SavedSnapshot snapshot) =>
        snapshot.Entry.Tags.FirstOrDefault(tag => tag.StartsWith("set=", StringComparison.Ordinal)) is { } set
        && scenario.Restic.Stored.Count(other => other.Entry.Tags.Contains(set)) == 1;

    private bool ContinuesData(SavedSnapshot snapshot) =>
        scenario.Restic.FirstOf(snapshot.Volume).Content.Origin == snapshot.Content.Origin;

    private void BackedUp(BackupRun run, SavedSnapshot snapshot)
    {
        var consistency = run.Settings.Consistency;
        Require(consistency != BackupConsistency.Stop || !snapshot.IsTorn, $"a task wrote during {snapshot}");
        Require(scenario.Restic.Stored.Contains(snapshot), $"{snapshot} was removed by its own backup");
        var set = SetOf(snapshot, scenario.Restic.Stored);
        Require(set is not null || !snapshot.HadPartner,
            $"the task's other volume was not saved in the same stop as {snapshot}");
        if (set is not null && (set.Length == 1 || snapshot.HadPartner) && set.All(ContinuesData))
            _good[snapshot.Volume] = snapshot;
        else
            scenario.Count(Effect.BackupOfEmptiedVolume);
        // A user has deleted the other volume, and no task has run since. This snapshot replaces its half of the set,
        // so a restore of the deleted half needs the user's choice.
        if (snapshot.WasAlone && _good.GetValueOrDefault(snapshot.Volume)?.Content == snapshot.Content)
        {
            _good.Remove(snapshot.Volume);
            _good.Remove(Specs.PartnerOf(snapshot.Volume)!);
        }
        if (!run.IsManual)
            scenario.Count(Effect.ScheduledBackup);
        scenario.Count(consistency switch
        {
            BackupConsistency.Stop => Effect.StoppedBackup,
            BackupConsistency.Live => Effect.LiveBackup,
            BackupConsistency.Command => Effect.DumpBackup,
        });
    }

    private void Restored(StateSnapshot before, BackupRun run, SavedSnapshot snapshot)
    {
        if (_goodAtRequest[run.Id].GetValueOrDefault(EngineNames.Of(run.Namespace, run.Volume)) is { } good)
            Require(IsAsGood(snapshot, good), $"the restore chose {snapshot} instead of {good}");
        if (scenario.Restic.Stored.Any(other => other.Volume == snapshot.Volume && !ContinuesData(other)))
            scenario.Count(Effect.RestoreOfEmptiedVolume);
        if (run.Namespace.Length > 0)
            scenario.Count(Effect.RestoreInNamespace);
        scenario.Count(run.Settings.Command.IsEmpty ? Effect.FileRestore : Effect.DumpRestore);
        if (run is { LoadsIntoNewVolume: true, CopiesFiles: false })
            scenario.Count(Effect.DumpRestoreOfLostVolume);
        if (PlainSpecs.IsImageVolume(snapshot.Volume))
            scenario.ImageVolumes.Restored(before, snapshot);
        else if (run.Settings.Command.IsEmpty || run.LoadsIntoNewVolume)
            scenario.Writes.Replace(before, snapshot.Volume, snapshot.Content, run.LoadsIntoNewVolume ? run.NodeId : null);
        if (scenario.Cluster.IsHealed)
            _restoredAfterHealing.Add(snapshot.Volume);
    }
}
