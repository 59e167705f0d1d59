namespace Orchestrator.Core.Model;

/// <summary>
/// Opens one end of an attempt to transfer volumes. The stream carries <see cref="VolumeTransferFrame"/> records. The
/// manager opens both ends, sends the commands, and relays the data. Both ends finish every step, including the
/// opening, with <see cref="VolumeFrameKind.Done"/>.
/// </summary>
[MessagePackObject]
public sealed record VolumeTransferStreamRequest : StreamRequest
{
    /// <summary>Identifies the volume move. A new receiver for a move ends the previous one.</summary>
    [Key(0)] public string Move { get; init; } = "";

    [Key(1)] public bool IsReceiver { get; init; }

    /// <summary>In the same order at both ends.</summary>
    [Key(2)] public ImmutableArray<VolumeReference> Volumes { get; init; } = [];

    /// <summary>The tasks' images. The receiver pulls them in advance, to shorten the downtime.</summary>
    [Key(3)] public ImmutableArray<PrefetchedImage> Images { get; init; } = [];
}

[MessagePackObject]
public sealed record PrefetchedImage
{
    [Key(0)] public required string Image { get; init; }

    /// <summary>A secret: never logged.</summary>
    [Key(1)] public string RegistryAuth { get; init; } = "";

    [Key(2)] public bool MayPull { get; init; }

    /// <summary>The service that runs the image.</summary>
    [Key(3)] public ServiceId? Service { get; init; }

    [Key(4)] public string Namespace { get; init; } = "";
}

public enum VolumeFrameKind
{
    /// <summary>Relayed to the other end.</summary>
    Data = 0,

    /// <summary>To the receiver: create the volumes (it writes nothing earlier), and list their files.</summary>
    Start = 1,

    /// <summary>To the sender: send the changes, as one rsync run would, while tasks may be writing.</summary>
    Pass = 2,

    /// <summary>To the sender: the tasks have stopped. The receiver verifies the result.</summary>
    FinalPass = 3,

    Progress = 4,

    Done = 5,

    /// <summary>The step failed, and another attempt would fail too.</summary>
    Failed = 6,

    /// <summary>The step failed for a temporary reason.</summary>
    Interrupted = 7,
}

[MessagePackObject]
public sealed record VolumeTransferFrame
{
    /// <summary>Keeps the buffers of a frame off the large object heap.</summary>
    public const int MaxDataBytes = 60 * 1024;

    public const int MaxBytes = 64 * 1024;

    [Key(0)] public VolumeFrameKind Kind { get; init; }

    [Key(1)] public ReadOnlyMemory<byte> Data { get; init; }

    /// <summary>The size of the volumes; in a pass, how much of it the sender has read.</summary>
    [Key(2)] public long Bytes { get; init; }

    [Key(3)] public long Files { get; init; }

    [Key(4)] public string Error { get; init; } = "";

    /// <summary>With the size of the volumes: the mounts that the copies leave out.</summary>
    [Key(5)] public string? Note { get; init; }
}
