using Orchestrator.Control.Volumes;

namespace Orchestrator.Control.Backups;

/// <summary>Forms consistency groups, like a Kubernetes VolumeGroupSnapshot. Sibling volumes, which the same tasks
/// write to, are backed up or restored together. A group has one <see cref="BackupRun"/> per volume. Pure.</summary>
public static class RunGroups
{
    /// <summary>Limited because each snapshot has the names of the group's other volumes in its tags.</summary>
    public const int MaxVolumes = 100;

    /// <returns>the run that started the group, then the others; only the run itself if it has no group</returns>
    public static BackupRun[] RunsOf(StateSnapshot state, BackupRun run) => run.Group.Length == 0 ? [run] :
    [
        .. state.All(StoredKinds.BackupRuns).Values.Where(other => other.Group == run.Group)
            .OrderBy(other => !other.IsFirstInGroup).ThenBy(other => other.Volume, StringComparer.Ordinal),
    ];

    public static string RunIdOf(BackupRun first, string volume) => $"{StableHash.Of($"{first.Id}/{volume}"):x16}";

    /// <summary>Prefixes the error with the volume's name, because all runs of a group report the same error.</summary>
    public static string ErrorOf(BackupRun run, string error) =>
        run.Group.Length == 0 ? error : $"volume {run.Volume}: {error}";

    /// <summary>Finds a volume that was in earlier backups of this group but is missing now; null if there is none.
    /// A restore uses the newest snapshot, so an incomplete backup would shadow the older, complete ones.</summary>
    public static string? FindMissingVolume(StateSnapshot state, BackupRun[] runs, SnapshotHistory history)
    {
        if (runs[0].Kind != RunKind.ColdBackup)
            return null;
        var (catalog, ns) = (new BackupCatalog(state), runs[0].Namespace);
        var included = Array.ConvertAll(runs, run => run.Volume);
        var siblings = new VolumeSiblings(state, ns);
        // Read the earlier groups from the restic repository: a restored cluster state lacks the most recent runs.
        var newestSnapshots = included.Select(history.DefaultSnapshotOf).OfType<ResticSnapshot>();
        var includedLastTime = newestSnapshots.SelectMany(SnapshotNames.SiblingsOf).ToArray();
        // Only a database is certain to write its image's volume again, so that later backups can succeed.
        var related = included.SelectMany(siblings.Of).Concat(includedLastTime.Where(name =>
            state.CopiesOf(EngineNames.Of(ns, name)).Any(copy => copy.Owner is { IsDatabase: true })
            && included.Any(other => siblings.AreLinkedByImage(name, other))));
        if (!included.Any(IsMounted)) // the service was removed, so no spec defines the siblings
            related = related.Concat(includedLastTime.Where(name => !IsMounted(name)));
        return related.Except(included).FirstOrDefault(name => CanJoinGroup(name) && WasInGroup(name));

        bool IsMounted(string name) => siblings.ServicesOf(name).Any();

        // Only cold backups, which stop the tasks, form groups, and only for volumes that are on at most one node.
        bool CanJoinGroup(string name) =>
            catalog.PolicyOf(ns, name) is { Settings.Consistency: BackupConsistency.Stop }
            && BackupCatalog.ActiveCopies(state, ns, name).Length <= 1;

        bool WasInGroup(string name) => includedLastTime.Contains(name)
            || catalog.BackupsOf(ns, name).Any(run => run is { Phase: BackupPhase.Succeeded, Group.Length: > 0 });
    }

    /// <summary>Builds a queued run's group without storing it. Only a cold backup adds the siblings.</summary>
    public static BackupRun[] Create(StateSnapshot state, BackupRun run, DateTimeOffset now)
    {
        if (run.Kind != RunKind.ColdBackup
            || BackupCatalog.ActiveCopies(state, run.Namespace, run.Volume) is not [var copy])
            return RunsOf(state, run);
        var catalog = new BackupCatalog(state);
        var siblings = new VolumeSiblings(state, run.Namespace).BackedUpWith(copy);
        if (siblings.Count == 0)
            return [run];
        return [.. siblings.Select(RunOf).Prepend(run).Select(member => member with { Group = run.Id })];

        BackupRun RunOf(string volume) => QueuedRunOf(volume)
            ?? BackupScheduler.NewRun(catalog.PolicyOf(run.Namespace, volume)!, volume, RunIdOf(run, volume), now);

        BackupRun? QueuedRunOf(string volume) => catalog.BackupsOf(run.Namespace, volume).FirstOrDefault(
            next => next is { Phase: BackupPhase.Queued, Error: "", Settings.Consistency: BackupConsistency.Stop });
    }
}
