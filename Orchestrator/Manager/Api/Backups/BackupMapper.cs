using Orchestrator.Control.Backups;
using Orchestrator.Manager.Api.Common;

namespace Orchestrator.Manager.Api.Backups;

/// <summary>Converts backup records to API DTOs. The API calls a database replica a "member". <c>Together</c> lists the
/// siblings: the other volumes of the consistency group.</summary>
internal static class BackupMapper
{
    public static BackupStatusDto ToDto(BackupStatus status) => new()
    {
        Volume = status.Volume,
        LastBackup = status.LastBackup,
        NextBackup = status.NextBackup,
        Overdue = status.Overdue,
        Failures = status.Failures,
        Error = status.Error,
        Warning = status.Warning,
        LastRestore = status.Restore.WorkedAt,
        RestoreError = status.Restore.Error,
        NotProven = status.Restore.NotProven,
    };

    public static BackupPolicyDto ToDto(BackupPolicy policy, BackupCatalog catalog, DateTimeOffset now) =>
        ToDto(RecordedBackupPolicy.Of(policy), policy.Stack) with
        {
            Status = [.. catalog.StatusOf(policy, now).Select(ToDto)],
        };

    /// <summary>The policies of volumes, without the cluster's own.</summary>
    public static List<BackupPolicyDto> PoliciesIn(StateSnapshot state, DateTimeOffset now)
    {
        var catalog = new BackupCatalog(state);
        return [.. catalog.Policies.Where(policy => !policy.IsCluster).Select(policy => ToDto(policy, catalog, now))];
    }

    public static BackupPolicyDto ToDto(RecordedBackupPolicy policy, string stack)
    {
        var isCluster = policy.Volume.Length == 0;
        var (settings, repository, keep) = (policy.Settings, policy.Settings.Repository, policy.Settings.Retention);
        return new BackupPolicyDto
        {
            Volume = policy.Volume,
            Repository = new BackupRepositoryDto
            {
                Location = repository.Location,
                PasswordSecret = repository.PasswordSecret,
                AccessKeySecret = Wire.OrNull(repository.AccessKeySecret),
                SecretKeySecret = Wire.OrNull(repository.SecretKeySecret),
                Region = Wire.OrNull(repository.Region),
                CaCertificates = Wire.OrNull(repository.CaCertificates),
            },
            Consistency = isCluster ? null : Wire.Name(settings.Consistency),
            Dump = settings.PresetName(),
            RestoreTest = settings.SkipsRestoreTest ? false : null,
            Command = settings.Command.IsEmpty ? null : settings.Command,
            RestoreCommand = settings.Command.IsEmpty ? null : settings.RestoreCommand,
            Schedule = Wire.OrNull(policy.Schedule),
            TimeZone = Wire.OrNull(policy.TimeZone),
            KeepLast = keep.Last,
            KeepHourly = keep.Hourly,
            KeepDaily = keep.Daily,
            KeepWeekly = keep.Weekly,
            KeepMonthly = keep.Monthly,
            MaxDowntime = isCluster || settings.Consistency != BackupConsistency.Stop
                ? null
                : settings.MaxDowntime.Ticks * TimeSpan.NanosecondsPerTick,
            Members = settings.DumpsOneReplica ? "one" : "all",
            Stack = Wire.OrNull(stack),
        };
    }

    public static BackupRunDto ToDto(BackupRun run, StateSnapshot state) => new()
    {
        Id = run.Id,
        Volume = run.Volume,
        Member = Wire.OrNull(run.Replica?.Volume ?? ""),
        Operation = run.IsRestore ? "restore" : "backup",
        Phase = Wire.Name(run.Phase),
        Node = state.Node(run.NodeId)?.Description.Hostname,
        Snapshot = Wire.OrNull(run.Snapshot),
        Together = run.Group.Length == 0 ? null
            : [.. RunGroups.RunsOf(state, run).Select(sibling => sibling.Volume).Except([run.Volume])],
        BytesDone = run.BytesDone,
        BytesTotal = run.BytesTotal,
        Downtime = run.Downtime.Ticks * TimeSpan.NanosecondsPerTick,
        Waiting = Wire.OrNull(run.Waiting),
        Error = Wire.OrNull(run.Error),
        Warning = Wire.OrNull(run.Warning),
        Note = Wire.OrNull(run.Note),
        Removed = Wire.ListOrNull(run.Removed, old => new RemovedSnapshotDto { Id = old.Id, Time = old.Time }),
        CreatedAt = run.Meta.CreatedAt,
        UpdatedAt = run.Meta.UpdatedAt,
    };

    public static IReadOnlyList<VolumeSnapshotDto> ToDto(
        StateSnapshot state, string ns, string volume, ImmutableArray<ResticSnapshot> snapshots)
    {
        // Finds the snapshots of a volume that was replaced or emptied, until a user accepts that data with --accept.
        var acceptance = new SnapshotAcceptance(state, new BackupCatalog(state), ns, volume, snapshots);
        var owners = new BackupOwners(state.Cluster!);
        return snapshots.Select(snapshot => new VolumeSnapshotDto
        {
            Id = snapshot.Id, Time = snapshot.Time, Kind = SnapshotNames.KindOf(snapshot), Bytes = snapshot.Bytes,
            OtherCluster = owners.IsOwn(snapshot) ? null : SnapshotNames.OwnerOf(snapshot),
            BeforeRestore = SnapshotNames.IsSafetySnapshot(snapshot) ? true : null,
            Replaced = acceptance.IsSuspect(snapshot) || acceptance.IsEmptied(snapshot),
            Together = SnapshotNames.GroupOf(snapshot) is null ? null : [.. SnapshotNames.SiblingsOf(snapshot)],
        }).ToList();
    }
}
