using Orchestrator.Control.Backups.RestoreTests;
using Orchestrator.Control.Jobs;
using Orchestrator.Control.Volumes;
using Orchestrator.Control.Volumes.Paths;

namespace Orchestrator.Control.Backups;

/// <summary>Queries the backup policies, their volumes and their runs (single backups or restores). Pure.</summary>
/// <remarks>A <c>volume</c> is a name without its namespace prefix, or empty for the cluster state. The runs of a
/// replicated database have a slot template instead, such as <c>data-{{.Task.Slot}}</c>.</remarks>
public sealed class BackupCatalog(StateSnapshot state)
{
    /// <summary>After its scheduled time, a backup may take this long to start.</summary>
    public static readonly TimeSpan Grace = TimeSpan.FromHours(1);

    /// <summary>All runs, grouped by the volume or cluster state that they back up or restore; oldest first.</summary>
    public ILookup<string, BackupRun> Runs => field ??= state.All(StoredKinds.BackupRuns).Values
        .OrderBy(run => run.Meta.CreatedAt).ToLookup(run => run.TargetKey, StringComparer.Ordinal);

    public IEnumerable<BackupPolicy> Policies => state.All(StoredKinds.BackupPolicies).Values;

    /// <summary>The changes that remove a policy and cancel its running backups. A running restore continues.</summary>
    public IEnumerable<Change> Remove(BackupPolicy policy) => Runs.SelectMany(runs => runs)
        .Where(run => PolicyOf(run.Namespace, run.Volume)?.Key == policy.Key && (run.IsFinished || !run.IsRestore))
        .Select(run => run.IsFinished
            ? Change.Delete(run)
            : Change.Update(run with { Error = "the policy was removed" }))
        .Prepend(Change.Delete(policy));

    public static string Describe(string ns, string volume) =>
        volume.Length == 0 ? "the cluster state" : $"volume {Namespaces.Qualify(ns, volume)}";

    /// <summary>The arguments that select the volume in a suggested command.</summary>
    public static string Arguments(string ns, string volume) =>
        volume.Length == 0 ? "--cluster" : ShellWords.Quote(volume) + Namespaces.Flag(ns);

    /// <summary>The flag that selects the source of a restore in a suggested command.</summary>
    public static string SourceFlag(BackupRun restore) =>
        restore.RestoresOwnSnapshot ? "" : $"--from {ShellWords.Quote(restore.QualifiedSource)} ";

    /// <returns>a suggestion to append, if the name lacks the stack's prefix of a known volume; else empty</returns>
    public string NameHint(string ns, string volume)
    {
        var ofPolicies = Policies.Where(policy => policy.Namespace == ns).Select(policy => policy.Volume);
        var ofMounts = state.In(ns).Services.Values.SelectMany(service => service.Spec.Template.AllMounts())
            .Where(VolumeMounts.IsNamed).Select(mount => SlotTemplates.Normalize(mount.Source));
        var ofCopies = state.ManagedVolumes.Where(copy => copy.Namespace == ns).Select(copy => copy.DisplayName);
        return CopiesMatching(state, ns, volume).Any()
            ? ""
            : Suggestions.StackPrefixSuffix(volume, ofPolicies.Concat(ofMounts).Concat(ofCopies));
    }

    /// <summary>Each node's copy of the volume that tasks may use.</summary>
    public static Volume[] ActiveCopies(StateSnapshot state, string ns, string volume) =>
        [.. state.CopiesOf(EngineNames.Of(ns, volume)).Where(copy => copy.IsActive)];

    public BackupPolicy? PolicyOf(string ns, string volume) => StatedPolicyOf(ns, volume) ?? state
        .CopiesOf(EngineNames.Of(ns, volume)).Select(InheritedPolicyOf).FirstOrDefault(policy => policy is not null);

    internal BackupPolicy? StatedPolicyOf(string ns, string volume) => state.BackupPolicyNamed(ns, volume)
        ?? state.All(StoredKinds.BackupPolicies).StartingWith($"{ns}/").Select(pair => pair.Value)
            .FirstOrDefault(policy => policy.Covers(volume));

    /// <summary>Whether the backups of a copy above the folder have its files.</summary>
    public bool IsSavedAsPart(Volume copy) => copy.IsFolder && NestedPaths.Around(state, copy).Any(outer =>
        StatedPolicyOf(outer.Namespace, outer.DisplayName) is { Settings.Command.IsEmpty: true }
        && NestedPaths.FoldersIn(state, outer).Exists(inner => inner.Key == copy.Key));

    /// <summary>A kept image volume is saved with the files of the named volumes that its replica writes to.</summary>
    private BackupPolicy? InheritedPolicyOf(Volume copy)
    {
        if (copy.Owner is not { } owner)
            return null;
        var named = KeptVolumes.ServiceOf(state, copy) is { } service
            ? VolumeMounts.Of(service.Spec, service.Id, owner.Slot)
                .Concat(PathCopies.MountsOf(state, service.Spec, owner.Slot, copy.NodeId))
                .Where(mount => !mount.Mount.ReadOnly).Select(mount => mount.Name)
            : state.VolumesOn(copy.NodeId) // a removed service may be deployed again
                .Where(other => other.Namespace == copy.Namespace)
                .Where(other => other.Slots.Contains($"{owner.Service}.{owner.Slot}")) // a stale copy has no slots
                .Select(other => other.Name);
        return named.Select(name => StatedPolicyOf(copy.Namespace, EngineNames.DisplayName(name)))
            .FirstOrDefault(policy => policy is { Settings.Command.IsEmpty: true });
    }

    private IEnumerable<string> KeptVolumesIn(string ns) =>
        FeatureIndex.ImageVolumesIn(state, ns).Select(copy => copy.DisplayName);

    public static IEnumerable<Volume> CopiesMatching(StateSnapshot state, string ns, string pattern) => state.Volumes
        .StartingWith(EngineNames.Of(ns, pattern.Split(BackupPolicy.SlotTemplate)[0])).Select(pair => pair.Value)
        .Where(copy => copy is { IsActive: true, IsCreated: true } && copy.Namespace == ns
            && SlotTemplates.Matches(pattern, copy.DisplayName));

    /// <summary>The name under which a volume's runs and snapshots are stored. It is the volume's name, or the slot
    /// template if the policy dumps only one replica.</summary>
    public string BackupNameOf(string ns, string volume) =>
        PolicyOf(ns, volume) is { Settings.DumpsOneReplica: true } policy ? policy.Volume : volume;

    /// <summary>The <see cref="BackupNameOf"/> of each existing volume; one empty name for the cluster state.</summary>
    public IEnumerable<string> VolumesOf(BackupPolicy policy) => policy.IsCluster
        ? [""]
        : CopiesMatching(state, policy.Namespace, policy.Volume)
            .Select(copy => policy.Settings.DumpsOneReplica ? policy.Volume : copy.DisplayName)
            .Union(KeptVolumesIn(policy.Namespace).Where(name => StatedPolicyOf(policy.Namespace, name) is null))
            .Where(name => PolicyOf(policy.Namespace, name)?.Key == policy.Key);

    public IEnumerable<BackupRun> BackupsOf(string ns, string volume) =>
        Runs[BackupPolicy.KeyOf(ns, volume)].Where(run => !run.IsRestore);

    public BackupRun? LastSuccessOf(string ns, string volume) =>
        BackupsOf(ns, volume).LastOrDefault(run => run.Phase == BackupPhase.Succeeded);

    public BackupStatus StatusOf(BackupPolicy policy, string volume, DateTimeOffset now)
    {
        BackupRun[] runs = [.. BackupsOf(policy.Namespace, volume)];
        var lastSuccessIndex = Array.FindLastIndex(runs, run => run.Phase == BackupPhase.Succeeded);
        var lastSuccess = lastSuccessIndex < 0 ? null : runs[lastSuccessIndex];
        var failures = runs[(lastSuccessIndex + 1)..].Where(run => run.Phase == BackupPhase.Failed).ToArray();
        // A backup is due relative to the last success or, without one, the volume's creation. A later change of the
        // schedule restarts that interval, as does the end of a hold.
        IEnumerable<DateTimeOffset> starts = lastSuccess is not null ? [lastSuccess.PhaseStartedAt]
            : ActiveCopies(state, policy.Namespace, volume).Select(copy => copy.Meta.CreatedAt);
        var since = starts.Append(policy.ScheduleSetAt).Append(ScheduleHold.ResumedAt(state)).Max();
        _ = JobSchedule.TryParse(policy.Schedule, policy.TimeZone, out var schedule, out var scheduleError);
        if (ScheduleHold.IsActive(state)) // the hold is one problem, instead of one for each volume
            schedule = null;
        var isLate = schedule?.NextAfter(since) + Grace < now;
        // A backup in progress is not overdue, unless it is a retry after a failure.
        var isOnFirstAttempt =
            failures.Length == 0 && runs.Any(run => !run.IsFinished && run.Phase != BackupPhase.Queued);
        return new BackupStatus(
            Volume: volume,
            LastBackup: lastSuccess?.PhaseStartedAt,
            NextBackup: schedule?.NextAfter(now),
            Overdue: scheduleError.Length > 0 || (isLate && !isOnFirstAttempt),
            Failures: failures.Length,
            Error: scheduleError.Length > 0
                ? $"the schedule cannot run: {scheduleError}"
                : failures.LastOrDefault()?.Error,
            Warning: lastSuccess is { Warning.Length: > 0 } && !IsOutdated(lastSuccess) ? lastSuccess.Warning : null,
            Restore: RestoreStatus.Of(state, this, policy, volume));
    }

    /// <summary>Whether a backup's warning describes data that a restore has since replaced, such as an emptied volume.
    /// A restore does not bring back a lost repository.</summary>
    private bool IsOutdated(BackupRun backup) => !backup.IsRepositoryLost && Runs[backup.TargetKey].Any(
        run => run is { IsRestore: true, Phase: BackupPhase.Succeeded } && run.PhaseStartedAt > backup.PhaseStartedAt);

    /// <returns>null without a policy</returns>
    public BackupStatus? StatusOf(string ns, string volume, DateTimeOffset now) =>
        PolicyOf(ns, volume) is { } policy ? StatusOf(policy, BackupNameOf(ns, volume), now) : null;

    public IEnumerable<BackupStatus> StatusOf(BackupPolicy policy, DateTimeOffset now) =>
        VolumesOf(policy).Select(volume => StatusOf(policy, volume, now));
}
