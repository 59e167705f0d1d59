namespace Orchestrator.Control.Backups.RestoreTests;

/// <summary>The newest dump of a preset, and the running task whose settings a restore test of it uses.</summary>
public sealed record TestedDump(BackupPolicy Policy, BackupRun Backup, ServiceTask Source, ServiceSpec Spec)
{
    /// <inheritdoc cref="RestoreTest.Subject"/>
    public string Subject =>
        $"{Policy.Settings.PresetName()} {Policy.Settings.Repository.Location} {Spec.Template.Container.Image}";

    /// <inheritdoc cref="RestoreTest.Revision"/>
    public string Revision => ServiceRevision.KeyOf(Source.ServiceId, Source.Revision);

    public RestoreTest Record => RestoreTestRecords.Of(Policy, Backup.Volume);

    public static bool IsTested(BackupPolicy policy) =>
        !policy.Settings.SkipsRestoreTest
        && policy.Settings.PresetName() is { } name && DumpPreset.Find(name) is not null;

    /// <returns>null unless the volume's last backup was taken with the policy's preset, into its repository</returns>
    public static BackupRun? NewestDumpOf(BackupCatalog catalog, BackupPolicy policy, string volume) =>
        catalog.LastSuccessOf(policy.Namespace, volume) is { } run
        && run.Settings.PresetName() == policy.Settings.PresetName()
        && run.Settings.Repository.Location == policy.Settings.Repository.Location
            ? run
            : null;

    /// <returns>null without such a dump or task</returns>
    public static TestedDump? Find(StateSnapshot state, BackupCatalog catalog, BackupPolicy policy, string volume)
    {
        if (!IsTested(policy) || NewestDumpOf(catalog, policy, volume) is not { } backup)
            return null;
        var source = BackupCatalog.CopiesMatching(state, policy.Namespace, volume)
            .Select(copy => LoadReadiness.WriterOf(state, copy))
            .FirstOrDefault(task => task is { Status.State: TaskState.Running, IsIsolated: false });
        return source is null ? null : new(policy, backup, source, state.SpecOf(source));
    }
}
