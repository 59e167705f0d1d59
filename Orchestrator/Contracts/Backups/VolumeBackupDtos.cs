namespace Orchestrator.Contracts;

/// <summary>The backup policy of a volume, or of the cluster state. If the volume name contains <c>{{.Task.Slot}}</c>,
/// the policy covers the volumes of all replicas.</summary>
public sealed record BackupPolicyDto
{
    /// <summary>Read-only. Empty for the cluster state.</summary>
    public string Volume { get; set; } = "";

    public BackupRepositoryDto Repository { get; set; } = new();

    /// <summary><c>stop</c> (default), <c>command</c> or <c>live</c>.</summary>
    public string? Consistency { get; set; }

    /// <summary>The preset that dumps and restores the database: <c>postgres</c>, <c>mariadb</c>, <c>mysql</c> or
    /// <c>mongodb</c>. The managers then run its present commands instead of the two that the policy shows.</summary>
    public string? Dump { get; set; }

    /// <summary>Whether a preset's dumps are loaded into a temporary container, to prove that they can be restored.
    /// If absent, the stored setting is kept. The default is true.</summary>
    public bool? RestoreTest { get; set; }

    /// <summary>Runs in the task, and writes the dump to standard output. If absent while the consistency is
    /// <c>command</c>, the stored command is kept, along with the permissions of the user who set it.</summary>
    public IReadOnlyList<string>? Command { get; set; }

    /// <summary>Reads a dump from standard input. If absent in a dump policy, the stored value is kept.</summary>
    public IReadOnlyList<string>? RestoreCommand { get; set; }

    /// <summary>The replicas to dump: <c>all</c> (default), or <c>one</c> ready replica. If absent in a dump policy,
    /// the stored value is kept.</summary>
    public string? Members { get; set; }

    /// <summary>The stack whose files declare the policy. If absent, the stored value is kept.</summary>
    public string? Stack { get; set; }

    /// <summary>A cron expression; absent for manual backups only.</summary>
    public string? Schedule { get; set; }

    public string? TimeZone { get; set; }

    public int KeepLast { get; set; }

    public int KeepHourly { get; set; }

    public int KeepDaily { get; set; }

    public int KeepWeekly { get; set; }

    public int KeepMonthly { get; set; }

    /// <summary>Nanoseconds; 30 minutes if absent. A backup that stops the tasks for longer fails.</summary>
    public long? MaxDowntime { get; set; }

    /// <summary>Write-only, for the cluster state. If absent, the stored passphrase is kept.</summary>
    public string? Passphrase { get; set; }

    /// <summary>Read-only, and only for a single policy: the last check of the repository with its backups.</summary>
    public RepositoryCheckDto? LastCheck { get; set; }

    /// <summary>Read-only: the volumes that the policy covers.</summary>
    public IReadOnlyList<BackupStatusDto>? Status { get; set; }
}

public sealed record RepositoryCheckDto
{
    public DateTimeOffset Time { get; set; }

    /// <summary>Absent if the repository is intact.</summary>
    public string? Error { get; set; }
}

public sealed record BackupRepositoryDto
{
    /// <summary>An absolute folder, or <c>s3:https://HOST/BUCKET[/PREFIX]</c>.</summary>
    public string Location { get; set; } = "";

    public string PasswordSecret { get; set; } = "";

    public string? AccessKeySecret { get; set; }

    public string? SecretKeySecret { get; set; }

    public string? Region { get; set; }

    /// <summary>PEM.</summary>
    [JsonPropertyName("CACertificates")]
    public string? CaCertificates { get; set; }
}

public sealed record BackupStatusDto
{
    public string Volume { get; set; } = "";

    /// <summary>When the last successful backup ended.</summary>
    public DateTimeOffset? LastBackup { get; set; }

    public DateTimeOffset? NextBackup { get; set; }

    public bool Overdue { get; set; }

    /// <summary>Backups that have failed since the last successful one; at most 10.</summary>
    public int Failures { get; set; }

    /// <summary>The error of the last failed backup, or why the schedule cannot run.</summary>
    public string? Error { get; set; }

    /// <summary>The warning of the last successful backup.</summary>
    public string? Warning { get; set; }

    /// <summary>When a restore test or a restore last succeeded.</summary>
    public DateTimeOffset? LastRestore { get; set; }

    /// <summary>Why the restore test could not load a dump. It stays until a test succeeds.</summary>
    public string? RestoreError { get; set; }

    /// <summary>Why the volume's dumps have no current result of a restore test.</summary>
    public string? NotProven { get; set; }
}

public sealed record BackupRunDto
{
    public const string Succeeded = "succeeded";
    public const string Failed = "failed";

    [JsonPropertyName("ID")]
    public string Id { get; set; } = "";

    public string Volume { get; set; } = "";

    /// <summary>If each replica has its own volume, the volume of the replica that runs the command.</summary>
    public string? Member { get; set; }

    /// <summary><c>backup</c> or <c>restore</c>.</summary>
    public string Operation { get; set; } = "";

    public string Phase { get; set; } = "";

    public string? Node { get; set; }

    public string? Snapshot { get; set; }

    /// <summary>The other volumes that are saved or restored during the same downtime.</summary>
    public IReadOnlyList<string>? Together { get; set; }

    public long BytesDone { get; set; }

    public long BytesTotal { get; set; }

    /// <summary>Nanoseconds for which the tasks were stopped.</summary>
    public long Downtime { get; set; }

    /// <summary>The snapshots that the retention policy deleted after this backup.</summary>
    public IReadOnlyList<RemovedSnapshotDto>? Removed { get; set; }

    /// <summary>The tail of a dump command's standard error, or instructions to undo a restore.</summary>
    public string? Note { get; set; }

    /// <summary>Why the run is waiting.</summary>
    public string? Waiting { get; set; }

    public string? Error { get; set; }

    public string? Warning { get; set; }

    public DateTimeOffset CreatedAt { get; set; }

    public DateTimeOffset UpdatedAt { get; set; }
}

public sealed record RemovedSnapshotDto
{
    /// <summary>The first 8 digits.</summary>
    [JsonPropertyName("ID")]
    public string Id { get; set; } = "";

    public DateTimeOffset Time { get; set; }
}

public sealed record SnapshotQueryDto
{
    /// <summary>Defaults to the repository of the volume's backup policy.</summary>
    public BackupRepositoryDto? Repository { get; set; }

    /// <summary>The node that runs restic.</summary>
    public string? Node { get; set; }
}

public sealed record VolumeRestoreDto
{
    /// <summary>Defaults to the repository of the volume's backup policy.</summary>
    public BackupRepositoryDto? Repository { get; set; }

    /// <summary>Absent: the volume's current node, or another one if that is unavailable.</summary>
    public string? Node { get; set; }

    /// <summary>An ID or its prefix. Absent: the newest good snapshot.</summary>
    public string? Snapshot { get; set; }

    /// <summary>The volume of which the snapshot was taken, as <c>VOLUME</c> or <c>NAMESPACE/VOLUME</c>. If present,
    /// only one volume is restored.</summary>
    public string? From { get; set; }

    /// <summary>Loads a dump even if the data that it overwrites cannot be dumped first.</summary>
    public bool? Force { get; set; }

    /// <summary>Runs in the volume's task, and reads a dump from standard input.</summary>
    public IReadOnlyList<string>? Command { get; set; }
}

public sealed record VolumeSnapshotDto
{
    [JsonPropertyName("ID")]
    public string Id { get; set; } = "";

    public DateTimeOffset Time { get; set; }

    /// <summary><c>stop</c>, <c>live</c>, <c>dump</c> or <c>cluster</c>.</summary>
    public string Kind { get; set; } = "";

    /// <summary>ID of the cluster that took the snapshot; absent if this one did.</summary>
    public string? OtherCluster { get; set; }

    /// <summary>The snapshot was taken after the volume was replaced, so it is not restored by default.</summary>
    public bool Replaced { get; set; }

    /// <summary>The snapshot holds the data that a restore then overwrote.</summary>
    public bool? BeforeRestore { get; set; }

    /// <summary>The other volumes that were saved during the same downtime.</summary>
    public IReadOnlyList<string>? Together { get; set; }

    /// <summary>0 if restic is older than 0.17.</summary>
    public long Bytes { get; set; }
}

public sealed record BackupResponseDto
{
    public IReadOnlyList<BackupRunDto> Runs { get; set; } = [];

    public IReadOnlyList<string> Warnings { get; set; } = [];
}

[JsonSerializable(typeof(IReadOnlyList<BackupPolicyDto>))]
[JsonSerializable(typeof(IReadOnlyList<BackupRunDto>))]
[JsonSerializable(typeof(IReadOnlyList<VolumeSnapshotDto>))]
[JsonSerializable(typeof(SnapshotQueryDto))]
[JsonSerializable(typeof(VolumeRestoreDto))]
[JsonSerializable(typeof(BackupResponseDto))]
[JsonSourceGenerationOptions(GenerationMode = JsonSourceGenerationMode.Metadata)]
public sealed partial class VolumeBackupJson : JsonSerializerContext
{
    public static VolumeBackupJson Wire { get; } = new(WireJson.CopyOptions());
}
