namespace Orchestrator.Core.Model;

/// <summary>What a node sends to the log archive.</summary>
public enum ArchiveMode
{
    /// <summary>Some manager has no archive yet.</summary>
    Off = 0,

    AuditOnly = 1,
    All = 2,
}

public enum ArchiveKind
{
    /// <summary>Each record is a line of a task, or a chunk of a long line.</summary>
    Output = 0,

    /// <summary>Each record is an <see cref="AccessLogEntry"/>.</summary>
    Requests = 1,

    /// <summary>Each record is a <see cref="ClusterEvent"/>.</summary>
    Events = 2,

    /// <summary>Each record is an <see cref="AuditEntry"/>.</summary>
    AuditChanges = 3,

    /// <summary>Separate, so that failed requests cannot displace the changes.</summary>
    AuditFailures = 4,
}

/// <summary>The sources that share segments, and that lose their oldest records together.</summary>
[MessagePackObject]
public sealed record ArchiveGroup
{
    [Key(0)] public ArchiveKind Kind { get; init; }

    /// <summary>As stored. Empty also for events and audit entries, which outlive their namespace.</summary>
    [Key(1)] public string Namespace { get; init; } = "";

    [Key(2)] public string Stack { get; init; } = "";

    /// <summary>The service's name, or for audit entries the node's ID.</summary>
    [Key(3)] public string Name { get; init; } = "";

    public bool IsAudit => Kind is ArchiveKind.AuditChanges or ArchiveKind.AuditFailures;
}

/// <summary>One sequence of numbered records, such as a container's output. A number never gets another record.
/// </summary>
[MessagePackObject]
public sealed record ArchiveSource
{
    /// <summary>Begins with <see cref="NodeId"/>, so a node cannot hide the records of another one.</summary>
    [Key(0)] public string Id { get; init; } = "";

    [Key(1)] public ArchiveGroup Group { get; init; } = new();

    [Key(2)] public string NodeId { get; init; } = "";

    [Key(3)] public string Hostname { get; init; } = "";

    [Key(4)] public string ServiceId { get; init; } = "";

    [Key(5)] public string TaskId { get; init; } = "";

    [Key(6)] public int Slot { get; init; }

    /// <summary>The container's name in its pod. The main container has a name here too.</summary>
    [Key(7)] public string Container { get; init; } = "";

    /// <summary>An init container or a sidecar.</summary>
    [Key(8)] public bool IsSidecar { get; init; }

    /// <summary>Whether a container runs the command of <c>exec --new</c>; null if the source is unmarked.</summary>
    [Key(9)] public bool? IsCommand { get; init; }
}

/// <summary>Consecutive records of one source. Without <see cref="Data"/>, it describes such records.</summary>
[MessagePackObject]
public sealed record ArchiveBlock
{
    /// <summary>Bounds the memory for decompression.</summary>
    public const int MaxRawBytes = 4 * 1024 * 1024;

    [Key(0)] public ArchiveSource Source { get; init; } = new();

    /// <summary>The block has every record whose number is at least this, and less than <see cref="End"/>.</summary>
    [Key(1)] public long First { get; init; }

    [Key(2)] public long End { get; init; }

    /// <summary>The earliest time of a record, by the clock of its node.</summary>
    [Key(3)] public DateTimeOffset From { get; init; }

    [Key(4)] public DateTimeOffset To { get; init; }

    /// <summary>The time of the source's first record.</summary>
    [Key(5)] public DateTimeOffset Begin { get; init; }

    /// <summary>The source's last line on standard output so far, after which the node's own log continues.</summary>
    [Key(6)] public LogMark? Stdout { get; init; }

    [Key(7)] public LogMark? Stderr { get; init; }

    /// <summary>The container had stopped, and its log was read to the end.</summary>
    [Key(8)] public bool IsComplete { get; init; }

    /// <summary>Some record is a chunk of a line, so a search cannot judge it alone.</summary>
    [Key(9)] public bool HasChunks { get; init; }

    [Key(10)] public bool HasGaps { get; init; }

    [Key(11)] public int RawBytes { get; init; }

    /// <summary>The records, compressed with Brotli.</summary>
    [Key(12)] public ReadOnlyMemory<byte> Data { get; init; }

    /// <summary>Describes the records of both blocks.</summary>
    /// <param name="next">of the same source; it begins within this block or right after it</param>
    public ArchiveBlock Span(ArchiveBlock next) => (next.End > End ? next : this) with
    {
        Source = Source, First = First, From = From < next.From ? From : next.From, To = To > next.To ? To : next.To,
        Data = default,
    };
}

/// <summary>A line of one stream of a log: its time, and its number among the lines with that time, from 1.</summary>
[MessagePackObject]
public sealed record LogMark
{
    [Key(0)] public DateTimeOffset Time { get; init; }

    [Key(1)] public int Number { get; init; }
}

[MessagePackObject]
public sealed record ArchiveBatch
{
    /// <summary>The limit for a serialized batch.</summary>
    public const int MaxBytes = 32 * 1024 * 1024;

    [Key(0)] public ImmutableArray<ArchiveBlock> Blocks { get; init; } = [];

    /// <summary>In a response to an <see cref="ArchiveInventory"/>: more blocks are missing.</summary>
    [Key(1)] public bool HasMore { get; init; }
}

/// <summary>A batch is on a manager's disk once a receipt of the same instance has a <see cref="Flushed"/> of at least
/// the batch's <see cref="Written"/>.</summary>
[MessagePackObject]
public sealed record ArchiveReceipt
{
    /// <summary>Changes when the manager restarts, which may lose the writes that were not flushed.</summary>
    [Key(0)] public string Instance { get; init; } = "";

    [Key(1)] public long Written { get; init; }

    [Key(2)] public long Flushed { get; init; }
}

/// <summary>The records that a manager has or does not want. Another manager responds with the others.</summary>
[MessagePackObject]
public sealed record ArchiveInventory
{
    [Key(0)] public ImmutableArray<HeldRecords> Sources { get; init; } = [];

    [Key(1)] public ImmutableArray<ArchiveFloor> Floors { get; init; } = [];

    /// <summary>Older records have expired, except for audit entries.</summary>
    [Key(2)] public DateTimeOffset Cutoff { get; init; }
}

[MessagePackObject]
public sealed record HeldRecords
{
    [Key(0)] public string Source { get; init; } = "";

    [Key(1)] public long First { get; init; }

    [Key(2)] public long End { get; init; }
}

/// <summary>A size limit has dropped records of the group up to this time.</summary>
[MessagePackObject]
public sealed record ArchiveFloor
{
    [Key(0)] public ArchiveGroup Group { get; init; } = new();

    [Key(1)] public DateTimeOffset Time { get; init; }
}
