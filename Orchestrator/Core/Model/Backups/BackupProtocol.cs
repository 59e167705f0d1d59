namespace Orchestrator.Core.Model;

/// <summary>Requests one restic operation on a node. The manager then sends <see cref="ResticInput"/> frames.
/// The agent sends <see cref="ResticReport"/> frames, and the last one has the result. Closing the stream cancels the
/// operation.</summary>
[MessagePackObject]
public sealed record ResticStreamRequest : StreamRequest
{
    public const int MaxDataBytes = 64 * 1024;
    public const int MaxFrameBytes = 4 * 1024 * 1024;

    /// <summary>Both sides send a frame at least this often.</summary>
    public static readonly TimeSpan HeartbeatInterval = TimeSpan.FromSeconds(1);

    /// <summary>Without a frame for this long, the agent stops restic. The manager waits longer.</summary>
    public static readonly TimeSpan HeartbeatTimeout = TimeSpan.FromSeconds(20);

    [Key(0)] public ResticOperation Operation { get; init; }

    /// <summary>The backup's or restore's ID, or empty. The agent first stops any operation with the same ID.</summary>
    [Key(1)] public string RunId { get; init; } = "";

    [Key(2)] public ResticAccess Access { get; init; } = new();

    /// <summary>The value of restic's <c>--host</c>, which identifies the volume that a snapshot belongs to.</summary>
    [Key(3)] public string Host { get; init; } = "";

    /// <summary>The tags of a new snapshot. A prune removes only the precopies with these tags.</summary>
    [Key(4)] public ImmutableArray<string> Tags { get; init; } = [];

    [Key(5)] public VolumeReference? Volume { get; init; }

    /// <summary>The ID of the snapshot to restore, a backup's parent snapshot, or an ID prefix to list.</summary>
    [Key(6)] public string Snapshot { get; init; } = "";

    /// <summary>The file name of streamed data, such as a database dump, inside the snapshot.</summary>
    [Key(7)] public string FileName { get; init; } = "";

    /// <summary>Files modified since this time (node clock) are reread, even if they look unchanged.</summary>
    [Key(8)] public DateTimeOffset? RereadSince { get; init; }

    /// <summary>Always empty, and only sent because a peer may read it. See <see cref="Forget"/>.</summary>
    [Key(9)] public BackupRetention Retention { get; init; } = new();

    /// <summary>The operation fails after this long without progress; zero for the heartbeat timeout.</summary>
    [Key(10)] public TimeSpan StallLimit { get; init; }

    /// <summary>The IDs for <c>restic forget</c>.</summary>
    [Key(11)] public ImmutableArray<string> Forget { get; init; } = [];

    /// <summary>When the volume last had data; null skips the wipe check, which detects that a volume was emptied and
    /// initialized again. The backup fails if all files were created after this time, and one of these holds:
    /// 1. The files total less than <see cref="MinFileBytes"/>, as with an emptied single-file database.
    /// 2. There are ten or more files, and a directory is new too. A mail or job queue also replaces all its files, but
    ///    keeps its directories. In a file backup, the files must also stay below <see cref="MinDumpBytes"/>.</summary>
    [Key(12)] public DateTimeOffset? HadDataAt { get; init; }

    /// <summary>The size below which data looks wiped; 0 for no limit. A smaller database dump always fails. For
    /// files, it is only one condition of rule 2 of the wipe check (<see cref="HadDataAt"/>).</summary>
    [Key(13)] public long MinDumpBytes { get; init; }

    /// <summary>The volume whose files <see cref="ResticOperation.CopyVolume"/> reads.</summary>
    [Key(14)] public VolumeReference? Source { get; init; }

    /// <summary>The part of the data that <see cref="ResticOperation.Verify"/> reads, as <c>N/TOTAL</c>.</summary>
    [Key(15)] public string Subset { get; init; } = "";

    /// <summary>The limit of rule 1 of the wipe check (<see cref="HadDataAt"/>); 0 disables that rule.</summary>
    [Key(16)] public long MinFileBytes { get; init; }

    /// <summary>The restore of a dump fails once the disk of <see cref="Volume"/> is almost full. Set when the dump is
    /// loaded into a new copy of the volume, because such a load can fail safely.</summary>
    [Key(17)] public bool KeepsFreeSpace { get; init; }

    /// <summary><see cref="ResticOperation.Prepare"/> fails instead of initializing a missing repository.</summary>
    [Key(18)] public bool RequiresRepository { get; init; }
}

public enum ResticOperation
{
    Check = 0,

    List = 1,

    /// <summary>Lists the snapshots, or initializes the repository if it does not exist.</summary>
    Prepare = 2,

    /// <summary>A first pass while the tasks run. Its snapshot is a parent for the next, and never restored.</summary>
    Precopy = 3,

    /// <summary>Backs up files while the tasks run, and tolerates files that are deleted during the backup.</summary>
    BackUpLive = 4,

    BackUpStopped = 5,
    BackUpStream = 6,
    Prune = 7,
    RestoreFiles = 8,
    RestoreStream = 9,

    /// <summary>Fills a new volume with the files of another one on the same node, whose tasks are stopped.</summary>
    CopyVolume = 10,

    /// <summary>Checks the repository's structure, and reads a part of its data.</summary>
    Verify = 11,

    /// <summary>Makes <see cref="ResticAccess.NewPassword"/> open the repository too.</summary>
    AddKey = 12,

    /// <summary>Gives a host path the files that were restored beside it, and keeps the earlier ones.</summary>
    SwitchFolder = 13,
}

[MessagePackObject]
public sealed record ResticAccess
{
    [Key(0)] public string Location { get; init; } = "";

    [Key(1)] public string Password { get; init; } = "";

    [Key(2)] public string AccessKey { get; init; } = "";

    [Key(3)] public string SecretKey { get; init; } = "";

    [Key(4)] public string Region { get; init; } = "";

    [Key(5)] public string CaCertificates { get; init; } = "";

    /// <summary>Selects restic's cache directory, of which each namespace has its own.</summary>
    [Key(6)] public string Namespace { get; init; } = "";

    [Key(7)] public string NewPassword { get; init; } = "";

    /// <summary>Omits the credentials.</summary>
    public override string ToString() => Location;
}

/// <summary>A frame from the manager. An empty frame is a heartbeat.</summary>
[MessagePackObject]
public sealed record ResticInput
{
    [Key(0)] public ReadOnlyMemory<byte> Data { get; init; }

    /// <summary>The data is complete and valid. Without this frame, no snapshot is saved.</summary>
    [Key(1)] public bool IsEnd { get; init; }
}

[MessagePackObject]
public sealed record ResticReport
{
    [Key(0)] public long BytesDone { get; init; }

    /// <summary>0 if unknown.</summary>
    [Key(1)] public long BytesTotal { get; init; }

    [Key(2)] public ReadOnlyMemory<byte> Data { get; init; }

    [Key(3)] public ResticResult? Result { get; init; }
}

[MessagePackObject]
public sealed record ResticResult
{
    /// <summary>Empty on success.</summary>
    [Key(0)] public string Error { get; init; } = "";

    /// <summary>The operation failed because the repository is locked, so a retry may succeed.</summary>
    [Key(1)] public bool IsLocked { get; init; }

    [Key(2)] public string Warning { get; init; } = "";

    /// <summary>The new snapshot's ID. After an error: an incomplete snapshot that could not be removed.</summary>
    [Key(3)] public string Snapshot { get; init; } = "";

    [Key(4)] public long Bytes { get; init; }

    /// <summary>The listed snapshots, oldest first. After a prune, the deleted snapshots.</summary>
    [Key(5)] public ImmutableArray<ResticSnapshot> Snapshots { get; init; } = [];

    /// <summary>After a precopy, the value for <see cref="ResticStreamRequest.RereadSince"/>.</summary>
    [Key(6)] public DateTimeOffset? StartedAt { get; init; }

    [Key(7)] public bool IsNewRepository { get; init; }

    /// <summary>The repository is a folder on a network file system, so it outlives the node.</summary>
    [Key(8)] public bool IsOnNetworkStorage { get; init; }

    /// <summary>The backup failed because the data appears to have been wiped. No snapshot was created.</summary>
    [Key(9)] public bool IsEmptied { get; init; }

    /// <summary>Information for the user that is not a warning.</summary>
    [Key(10)] public string Note { get; init; } = "";

    [Key(11)] public bool IsWrongPassword { get; init; }

    /// <summary>The storage has responded, and has no repository.</summary>
    [Key(12)] public bool IsRepositoryMissing { get; init; }
}

[MessagePackObject]
public sealed record ResticSnapshot
{
    /// <summary>A listing omits any further tags. This is enough to name each volume of a consistency group.</summary>
    public const int MaxTags = 128;

    public const string Tag = "swarmnet";

    /// <summary>The node adds this tag if the volume contains only directories.</summary>
    public const string EmptyTag = "empty";

    [Key(0)] public required string Id { get; init; }

    [Key(1)] public DateTimeOffset Time { get; init; }

    [Key(2)] public ImmutableArray<string> Tags { get; init; } = [];

    /// <summary>0 if restic did not record it, as before version 0.17.</summary>
    [Key(3)] public long Bytes { get; init; }
}
