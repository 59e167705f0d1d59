using System.Text;

namespace Orchestrator.Core.Model;

/// <summary>One node's copy of a volume or a host path. Tasks mount an active copy; a copy that has been replaced is
/// stale. A volume has either one bound copy, on whose node all its tasks run, or independent per-node copies, which
/// each serve the replicas in their <see cref="Slots"/>.</summary>
/// <remarks>Placing a task increments the version, so a placement and a removal cannot both commit.</remarks>
[MessagePackObject]
public sealed record Volume : StoreObject, INamespaced
{
    [Key(0)] public required string Id { get; init; }

    /// <summary>The mount's expanded source, with the namespace prefix of <see cref="EngineNames"/>.</summary>
    [Key(2)] public required string Name { get; init; }

    [Key(3)] public required NodeId NodeId { get; init; }

    /// <summary>Identifies the node in messages after the node was removed.</summary>
    [Key(4)] public string Hostname { get; init; } = "";

    /// <summary>The Docker volume's name: <see cref="Name"/>, with a suffix if a stale copy has that name. An
    /// image's volume keeps the hexadecimal name of its creation, until it is moved or restored.</summary>
    [Key(5)] public required string EngineName { get; init; }

    /// <summary>The replicas whose data is here, such as <c>db.1</c>. Names, unlike IDs, outlive the service.</summary>
    [Key(6)] public ImmutableArray<string> Slots { get; init; } = [];

    /// <summary>One of several independent copies. Otherwise every task that mounts the name runs here.</summary>
    [Key(7)] public bool IsPerNode { get; init; }

    /// <summary>Replaced by a reset or a failover. The data is kept until the volume is removed.</summary>
    [Key(8)] public bool IsStale { get; init; }

    /// <summary>The Docker volume has been created, so an agent must not replace it with an empty one.</summary>
    [Key(9)] public bool IsCreated { get; init; }

    /// <summary>The Docker volume has <see cref="Id"/> as a label. Docker cannot add a label to an existing volume, so
    /// one that was created without it is recognized only by its name.</summary>
    [Key(10)] public bool IsLabelled { get; init; }

    /// <summary>Id of the pending <see cref="VolumeRemoval"/>; empty if there is none.</summary>
    [Key(11)] public string RemovalId { get; init; } = "";

    /// <summary>Describes the last failover to this copy, or a failed removal. Each new text emits an event.</summary>
    [Key(12)] public string Warning { get; init; } = "";

    /// <summary>The lock of an operation such as a move; null if the copy is not locked.</summary>
    [Key(13)] public VolumeLock? Lock { get; init; }

    /// <summary>A move or a restore has not finished writing this copy. It is also stale, and never mounted.</summary>
    [Key(14)] public bool IsIncomplete { get; init; }

    /// <summary>The <see cref="LineageId"/> of the copy that a move or a restore replaced with this one.</summary>
    [Key(15)] public string StoredDataId { get; init; } = "";

    /// <summary>0 if no generation was stored. Use <see cref="Generation"/>.</summary>
    [Key(16)] public long StoredGeneration { get; init; }

    /// <summary>A record without data, which states that the volume was removed at <see cref="Generation"/>. After a
    /// cluster restore, the node may report unknown copies. Those with a lower generation are then deleted.</summary>
    [Key(17)] public bool IsTombstone { get; init; }

    /// <summary>The recent returns of this data to an earlier state, oldest first. A move keeps them.</summary>
    [Key(18)] public ImmutableArray<VolumeRewind> Rewinds { get; init; } = [];

    /// <summary>Null unless the managers keep the volume for a <c>VOLUME</c> path of a replica's image.</summary>
    [Key(19)] public ImageVolumeOwner? Owner { get; init; }

    /// <summary>A move or a restore has made this copy, and its node has not listed it yet. The node's report may be
    /// older than the copy, so it does not show that the copy is missing.</summary>
    [Key(20)] public bool IsUnlisted { get; init; }

    /// <summary>Null for a named volume. The <see cref="Slots"/> of a host path's copy have one entry for each service
    /// that is bound to it.</summary>
    [Key(21)] public HostPath? HostPath { get; init; }

    /// <summary>A move or a restore has put this copy of a host path into a Docker volume.</summary>
    [Key(22)] public bool IsManagedPath { get; init; }

    /// <summary>A file or folder without a Docker volume of its own. It is at its path on the node, or inside the
    /// managed copy of a path above it. Only an incomplete one is ever deleted.</summary>
    public bool IsFolder => HostPath is not null && !IsManagedPath;

    /// <summary>Orders the copies of a volume. It is the time when this copy last became active or stale, in Unix
    /// milliseconds, raised if needed to exceed the generations of the other copies. A timestamp is used because a
    /// counter would repeat after the cluster is restored from a backup.</summary>
    /// <remarks>Without a stored value, it is the creation time. Becoming stale then adds 1 ms, to raise it.</remarks>
    public long Generation =>
        StoredGeneration > 0 ? StoredGeneration : Meta.CreatedAt.ToUnixTimeMilliseconds() + (IsStale ? 1 : 0);

    /// <summary>Identifies the data. A move keeps this ID, whereas a reset to an empty volume changes it.</summary>
    public string LineageId => StoredDataId.Length > 0 ? StoredDataId : Id;

    public override string Key => $"{Name}/{NodeId.Value}/{EngineName}";

    /// <summary>Allows only one bound copy per volume. Hex-encoded, because volume names are case-sensitive.</summary>
    public override string? UniqueName => IsBound ? Convert.ToHexString(Encoding.UTF8.GetBytes(Name)) : null;

    public string Namespace => EngineNames.NamespaceOf(Name);

    public string DisplayName => EngineNames.DisplayName(Name);

    /// <summary>Tasks may mount this copy: it is neither stale nor being removed.</summary>
    public bool IsActive => !IsStale && RemovalId.Length == 0;

    /// <summary>Every task that mounts the name runs on this node, as with a bound local PersistentVolume.</summary>
    public bool IsBound => IsActive && !IsPerNode;
}

/// <summary>A restore, or a reset to an earlier copy. The data lacks the writes between the two times.</summary>
[MessagePackObject]
public sealed record VolumeRewind
{
    [Key(0)] public DateTimeOffset At { get; init; }

    /// <summary>The time of the restored state; the earliest possible time for the data of another volume.</summary>
    [Key(1)] public DateTimeOffset To { get; init; }
}

/// <summary>The Docker volumes that exist on a node, as its agent last reported them.</summary>
[MessagePackObject]
public sealed record VolumeInventory
{
    /// <summary>Keeps a node's description below its size limit.</summary>
    public const int MaxVolumes = 1000;

    /// <summary>Without a namespace's prefix. Longer names are not listed, which keeps a list below 200 KB.</summary>
    private const int MaxNameLength = 128;

    private const int AnonymousNameLength = 64;

    [Key(0)] public ImmutableArray<EngineVolume> Volumes { get; init; } = [];

    /// <summary>Removals that the node has completed or given up.</summary>
    [Key(1)] public ImmutableArray<VolumeRemovalResult> Removals { get; init; } = [];

    /// <summary>The inventory is from a restored cluster backup. The node's next report replaces it.</summary>
    [Key(2)] public bool IsFromBackup { get; init; }

    /// <summary>The node IDs that this host had before it rejoined or restored a backup. It kept their files.</summary>
    [Key(3)] public ImmutableArray<string> FormerNodeIds { get; init; } = [];

    public EngineVolume? Find(string name) => Volumes.FirstOrDefault(volume => volume.Name == name);

    /// <summary>Whether the inventory reliably shows if this volume exists, despite its size and name limits.</summary>
    public bool Covers(string name) => CanList(name) && (Volumes.Length < MaxVolumes || Find(name) is not null);

    public static bool CanList(string? name) => name is { Length: > 0 }
        && EngineNames.DisplayName(name).Length <= MaxNameLength
        && EngineNames.NamespaceOf(name).Length <= Namespaces.MaxLength
        && !IsAnonymous(name);

    public static bool IsAnonymous(string name) =>
        name.Length == AnonymousNameLength && name.All(char.IsAsciiHexDigitLower);
}

[MessagePackObject]
public sealed record EngineVolume
{
    [Key(0)] public required string Name { get; init; }

    /// <summary>The <see cref="Volume.Id"/> in its label; empty without one.</summary>
    [Key(1)] public string Id { get; init; } = "";

    [Key(2)] public bool IsLocal { get; init; }

    /// <inheritdoc cref="VolumeDrivers.Fingerprint"/>
    [Key(3)] public uint Fingerprint { get; init; }

    /// <summary>Signed metadata that the node keeps beside the data. Managers store it only if the signature is valid
    /// and the metadata is newer than their <see cref="Volume"/> record.</summary>
    [Key(4)] public VolumeIdentity? Identity { get; init; }

    /// <summary>The <see cref="Volume.Name"/> of this copy: its engine name without any ID suffix.</summary>
    public string CopyOf => Id.Length >= 8 && Name.EndsWith($"-{Id[..8]}", StringComparison.Ordinal)
        ? Name[..^9]
        : Identity?.Name ?? Name;
}

[MessagePackObject]
public sealed record VolumeRemovalResult
{
    [Key(0)] public required string RemovalId { get; init; }

    /// <summary>Empty if the volume is gone.</summary>
    [Key(1)] public string Error { get; init; } = "";
}
