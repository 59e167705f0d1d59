namespace Orchestrator.Core.Model;

/// <summary>One backup or restore with restic: of a volume's files, a database dump, or the cluster state.</summary>
/// <remarks>The run is a state machine. After a leader change, the current phase's restic calls are repeated.</remarks>
[MessagePackObject]
public sealed record BackupRun : StoreObject, INamespaced, IVolumeOperation
{
    [Key(0)] public required string Id { get; init; }

    [Key(2)] public string Namespace { get; init; } = "";

    /// <summary>The volume's name without a namespace prefix; empty for the cluster state.</summary>
    [Key(3)] public string Volume { get; init; } = "";

    [Key(4)] public required BackupSettings Settings { get; init; }

    /// <summary>For a restore, the volume name under which the snapshot was taken. Empty for a backup.</summary>
    [Key(5)] public string Source { get; init; } = "";

    [Key(6)] public BackupPhase Phase { get; init; }

    [Key(7)] public DateTimeOffset PhaseStartedAt { get; init; }

    [Key(8)] public int Attempts { get; init; }

    /// <summary>The node that runs restic. Null if the leader does, and for a backup that is still queued.</summary>
    [Key(9)] public NodeId? NodeId { get; init; }

    /// <summary>The ID of the snapshot that was created, or that is to be restored. A restore initially has only an ID
    /// prefix, or an empty string for the newest snapshot.</summary>
    [Key(10)] public string Snapshot { get; init; } = "";

    /// <summary>The snapshot for restic's <c>--parent</c>, or empty. Files unchanged since are not read.</summary>
    [Key(11)] public string Parent { get; init; } = "";

    /// <summary>The time of the first pass, while the tasks still ran. Files modified since are read again.</summary>
    [Key(12)] public DateTimeOffset? PrecopiedAt { get; init; }

    /// <summary>When the stop of the volume's tasks was requested.</summary>
    [Key(13)] public DateTimeOffset? StoppedAt { get; init; }

    /// <summary>The time from <see cref="StoppedAt"/> until the tasks were allowed to start again.</summary>
    [Key(14)] public TimeSpan Downtime { get; init; }

    [Key(15)] public long BytesDone { get; init; }

    [Key(16)] public long BytesTotal { get; init; }

    /// <summary>Why the run is waiting for a retry, such as an unreachable node; otherwise empty.</summary>
    [Key(17)] public string Waiting { get; init; } = "";

    /// <summary>Setting this aborts an unfinished run. Its volumes stay locked until its restic calls end.</summary>
    [Key(18)] public string Error { get; init; } = "";

    [Key(19)] public string Warning { get; init; } = "";

    /// <summary>Identifies a volume's data, and changes when the volume is wiped. In a backup, only snapshots with this
    /// ID count as the volume's data. In a restore, the volume gets this ID unless it is empty.</summary>
    [Key(20)] public string LineageId { get; init; } = "";

    [Key(21)] public bool IsManual { get; init; }

    /// <summary>The first run's ID, if the volume is part of a consistency group; otherwise empty.</summary>
    [Key(22)] public string Group { get; init; } = "";

    /// <summary>Set by <c>--accept</c>: the volume's current data supersedes that of its earlier snapshots.</summary>
    [Key(23)] public bool AcceptsData { get; init; }

    /// <summary>The restore names its source, so it leaves the other volumes of the same tasks unchanged.</summary>
    [Key(24)] public bool SkipsSiblingVolumes { get; init; }

    /// <summary>Other volumes of the same tasks that the user may not restore, without namespace prefixes.</summary>
    [Key(25)] public ImmutableArray<string> ForbiddenVolumes { get; init; } = [];

    [Key(26)] public bool IsOnNetworkStorage { get; init; }

    /// <summary>The replica that runs the dump command; null unless each replica has its own volume.</summary>
    [Key(27)] public BackupReplica? Replica { get; init; }

    /// <summary>The dump is loaded into a new Docker volume instead of the one that the running task uses.</summary>
    [Key(28)] public bool LoadsIntoNewVolume { get; init; }

    /// <summary>The new Docker volume starts with the current one's files, to keep data that the dump lacks.</summary>
    [Key(29)] public bool CopiesFiles { get; init; }

    /// <summary>No service mounts the volume, so a temporary service loads the dump.</summary>
    [Key(30)] public bool UsesTemporaryService { get; init; }

    /// <summary>The snapshots that the retention policy has deleted, with short IDs and without tags.</summary>
    [Key(31)] public ImmutableArray<ResticSnapshot> Removed { get; init; } = [];

    /// <summary>Information for the user that is not a warning, such as how to undo a restore.</summary>
    [Key(32)] public string Note { get; init; } = "";

    [Key(33)] public BackupPhase? FailedIn { get; init; }

    [Key(34)] public bool IsCancelled { get; init; }

    /// <summary>The earlier backups are in another node's folder, so this one created a new repository. Later backups
    /// inherit this, until the old repository is back or a user accepts the new one.</summary>
    [Key(35)] public bool IsRepositoryLost { get; init; }

    /// <summary>With <see cref="CopiesFiles"/>: the task's other volumes that get a new Docker volume too, because the
    /// load may write to them. The names have no namespace prefix.</summary>
    [Key(36)] public ImmutableArray<string> CopiedSiblings { get; init; } = [];

    /// <summary>For a restore of the volume's own snapshot, when that snapshot was taken; otherwise null.</summary>
    [Key(37)] public DateTimeOffset? SnapshotAt { get; init; }

    /// <summary>For a restore of an image's volume, the replica that its snapshot names; otherwise null.</summary>
    [Key(38)] public ImageVolumeOwner? Owner { get; init; }

    /// <summary>Set by <c>--force</c>: the dump is loaded even if there may be no way back.</summary>
    [Key(42)] public bool IsForced { get; init; }

    /// <summary>The name of the namespace that has <see cref="Source"/> and the repository's secrets, such as
    /// <c>default</c>. Empty if that is the run's own namespace.</summary>
    [Key(43)] public string ForeignNamespace { get; init; } = "";

    /// <summary>With <see cref="CopiesFiles"/>: host paths and volumes that are read-only during the load.</summary>
    [Key(44)] public ImmutableArray<string> ReadOnlyPaths { get; init; } = [];

    /// <summary>A restore has failed because it could not list the snapshots, as opposed to being rejected.</summary>
    [Key(45)] public bool IsRepositoryUnreadable { get; init; }

    /// <summary>The restore, or another one of its group, replaces a host path on its own node.</summary>
    [Key(46)] public bool SwitchesFolder { get; init; }

    /// <summary>The stored name of the namespace whose snapshots the run reads, and whose secrets open them.</summary>
    public string SourceNamespace => ForeignNamespace.Length > 0 ? Namespaces.ToStored(ForeignNamespace) : Namespace;

    /// <summary>The source as <c>--from</c> names it.</summary>
    public string QualifiedSource => ForeignNamespace.Length > 0 ? $"{ForeignNamespace}/{Source}" : Source;

    public bool RestoresOwnSnapshot => QualifiedSource == Volume;

    /// <summary>Not stored. A restore of a dump becomes a restore of files if the chosen snapshot has files.</summary>
    public RunKind Kind => IsRestore ? KindOfRestore : KindOfBackup;

    /// <summary>A command in the task writes or loads a database dump. Otherwise restic copies files.</summary>
    public bool IsDump =>
        Kind is RunKind.DumpBackup or RunKind.DumpInPlace or RunKind.DumpIntoEmptyCopy or RunKind.DumpIntoClone;

    /// <summary>Only the first run of a consistency group prepares and prunes the repository.</summary>
    public bool IsFirstInGroup => Group.Length == 0 || Group == Id;

    public override string Key => Id;

    public bool IsCluster => Volume.Length == 0;

    public bool IsRestore => Source.Length > 0;

    /// <summary>Also true while preparing, so that the task is not stopped just before the import starts.</summary>
    public bool IsReadingDump => IsRestore && IsDump && Phase is BackupPhase.Preparing or BackupPhase.Importing;

    public bool IsFinished => Phase is BackupPhase.Succeeded or BackupPhase.Failed;

    /// <summary>Identifies the volume, or the cluster state, across runs.</summary>
    public string TargetKey => BackupPolicy.KeyOf(Namespace, Volume);

    private RunKind KindOfBackup => IsCluster ? RunKind.ClusterBackup : Settings.Consistency switch
    {
        BackupConsistency.Stop => RunKind.ColdBackup,
        BackupConsistency.Live => RunKind.LiveBackup,
        BackupConsistency.Command => RunKind.DumpBackup,
    };

    private RunKind KindOfRestore => this switch
    {
        { Settings.Command.IsEmpty: true } => RunKind.FileRestore,
        { CopiesFiles: true } => RunKind.DumpIntoClone,
        { LoadsIntoNewVolume: true } => RunKind.DumpIntoEmptyCopy,
        _ => RunKind.DumpInPlace,
    };

    public BackupRun AsFileRestore() => this with
    {
        LoadsIntoNewVolume = false, CopiesFiles = false, UsesTemporaryService = false, CopiedSiblings = [],
        ReadOnlyPaths = [], Settings = Settings with { Command = [] },
    };

    /// <summary>This run, and then a view of it for each of <see cref="CopiedSiblings"/>, which has that volume's name.
    /// The views share this run's ID and lock, and must not be stored.</summary>
    public BackupRun[] PerVolume() =>
        [this, .. CopiedSiblings.Select(sibling => this with { Volume = sibling, CopiedSiblings = [] })];

    public BackupRun WithWarning(string warning) =>
        warning.Length == 0 ? this : this with { Warning = Warning.Length > 0 ? $"{Warning}; {warning}" : warning };
}

public enum BackupPhase
{
    Queued = 0,
    Preparing = 1,
    Precopying = 2, // a first pass while the tasks still run, which shortens the downtime

    Stopping = 3,

    Saving = 4,
    Pruning = 5,
    Restoring = 6,

    /// <summary>The restore command loads the database dump inside the task.</summary>
    Importing = 7,

    Succeeded = 8,
    Failed = 9,

    /// <summary>Before <see cref="Importing"/>: a task starts on the new Docker volume, without traffic.</summary>
    Starting = 10,

    /// <summary>After <see cref="Stopping"/>: the restored files take the place of a host path's.</summary>
    Switching = 11,
}
