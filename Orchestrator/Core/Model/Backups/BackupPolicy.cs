using Orchestrator.Core.Names;

namespace Orchestrator.Core.Model;

/// <summary>Where, when and how to back up one volume, the volumes of all replicas, or the cluster state.</summary>
[MessagePackObject]
public sealed record BackupPolicy : StoreObject, INamespaced
{
    public const string SlotTemplate = SlotTemplates.Slot;

    /// <summary>The volume's name without its namespace, or empty for the cluster state. A name that contains
    /// <see cref="SlotTemplate"/>, at most once, is a template that matches each replica's volume.</summary>
    [Key(0)] public string Volume { get; init; } = "";

    /// <summary>The namespace of the secrets, and of the volume if there is one.</summary>
    [Key(2)] public string Namespace { get; init; } = "";

    [Key(3)] public required BackupSettings Settings { get; init; }

    /// <summary>A cron expression; empty for manual backups only.</summary>
    [Key(4)] public string Schedule { get; init; } = "";

    [Key(5)] public string TimeZone { get; init; } = "";

    /// <summary>When the schedule was set. Scheduled times before this one are ignored.</summary>
    [Key(6)] public DateTimeOffset ScheduleSetAt { get; init; }

    /// <summary>Backups have been queued for all scheduled times up to this one.</summary>
    [Key(7)] public DateTimeOffset ScheduledUntil { get; init; }

    /// <summary>The volumes whose backup is overdue, without namespace prefixes. Adding one emits an event.</summary>
    [Key(8)] public ImmutableArray<string> Overdue { get; init; } = [];

    /// <summary>Encrypts the cluster state. Not a cluster secret, which a namespace's users could mount.</summary>
    [Key(9)] public string Passphrase { get; init; } = "";

    /// <summary>The stack whose files declare this policy; empty if none does.</summary>
    [Key(10)] public string Stack { get; init; } = "";

    /// <summary>The policy existed before the stack declared it, so a rollback does not remove it.</summary>
    [Key(11)] public bool IsAdopted { get; init; }

    /// <summary>The last <c>restic check</c> of each repository whose newest backup then used this policy.</summary>
    [Key(12)] public ImmutableArray<RepositoryCheck> Checks { get; init; } = [];

    [Key(16)] public ImmutableArray<RestoreTest> RestoreTests { get; init; } = [];

    public bool IsCluster => Volume.Length == 0;

    public override string Key => KeyOf(Namespace, Volume);

    public static string KeyOf(string ns, string volume) => volume.Length == 0 ? "cluster" : $"{ns}/{volume}";

    public static bool IsTemplate(string volume) => volume.Contains(SlotTemplate, StringComparison.Ordinal);

    public bool Covers(string volume) => SlotTemplates.Matches(Volume, volume);

    /// <summary>Omits the passphrase.</summary>
    public override string ToString() => $"backup policy {Key}";
}

/// <summary>The policy settings that each backup copies, so that a later policy change does not affect it.</summary>
[MessagePackObject]
public sealed record BackupSettings
{
    /// <summary>The wildcard in <see cref="CommandAccess"/>: the policy's author may exec into every task.</summary>
    public const string AnyAccess = "*";

    [Key(0)] public required BackupRepository Repository { get; init; }

    [Key(1)] public BackupConsistency Consistency { get; init; }

    /// <summary>In a backup, this command writes a database dump to stdout. In a restore, it reads stdin.</summary>
    [Key(2)] public ImmutableArray<string> Command { get; init; } = [];

    /// <summary>The command runs only in tasks whose host permissions and service account are listed here.</summary>
    [Key(3)] public ImmutableArray<string> CommandAccess { get; init; } = [];

    [Key(4)] public BackupRetention Retention { get; init; } = new();

    [Key(5)] public TimeSpan MaxDowntime { get; init; }

    /// <summary>Dumps only one of a database's replicas. Backups are recorded under the volume name template.</summary>
    [Key(6)] public bool DumpsOneReplica { get; init; }

    /// <summary>The default command of a restore. It reads the dump from standard input.</summary>
    [Key(7)] public ImmutableArray<string> RestoreCommand { get; init; } = [];

    /// <summary>The name of a dump preset; empty for a user's own commands. A run has the preset's present commands. A
    /// policy has those with which it was set, which only show that it takes dumps.</summary>
    [Key(8)] public string Preset { get; init; } = "";

    /// <summary>The dumps of the preset get no <see cref="RestoreTest"/>.</summary>
    [Key(9)] public bool SkipsRestoreTest { get; init; }
}

[MessagePackObject]
public sealed record BackupRepository
{
    /// <summary>An absolute directory path, or <c>s3:</c> followed by a URL.</summary>
    [Key(0)] public required string Location { get; init; }

    [Key(1)] public required string PasswordSecret { get; init; }

    [Key(2)] public string AccessKeySecret { get; init; } = "";

    [Key(3)] public string SecretKeySecret { get; init; } = "";

    [Key(4)] public string Region { get; init; } = "";

    /// <summary>PEM; empty to trust the host's roots.</summary>
    [Key(5)] public string CaCertificates { get; init; } = "";

    public bool IsFolder => Location.StartsWith('/');

    public IEnumerable<string> Secrets() =>
        IsFolder ? [PasswordSecret] : [PasswordSecret, AccessKeySecret, SecretKeySecret];
}

/// <summary>The counts of restic's <c>--keep-*</c> flags. If all are 0, every snapshot is kept.</summary>
[MessagePackObject]
public sealed record BackupRetention
{
    [Key(0)] public int Last { get; init; }

    [Key(1)] public int Hourly { get; init; }

    [Key(2)] public int Daily { get; init; }

    [Key(3)] public int Weekly { get; init; }

    [Key(4)] public int Monthly { get; init; }

    public bool HasPeriods => Hourly + Daily + Weekly + Monthly > 0;

    public bool KeepsAll => Last == 0 && !HasPeriods;
}

/// <summary>How a backup reads the data: with the tasks stopped, from a dump command, or while the tasks run.</summary>
public enum BackupConsistency
{
    Stop = 0,
    Command = 1,
    Live = 2,
}
