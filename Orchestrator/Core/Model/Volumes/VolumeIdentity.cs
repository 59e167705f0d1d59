namespace Orchestrator.Core.Model;

/// <summary>The signed ID and state of a node's copy of a volume. The node stores them in a file beside the data, so
/// that they survive a loss of the managers' state.</summary>
[MessagePackObject]
public sealed record VolumeIdentity
{
    private const int MaxSlots = 32;

    [Key(0)] public required string Id { get; init; }

    [Key(1)] public required string Name { get; init; }

    /// <summary>The lineage ID, which identifies the data across moves; empty if it equals <see cref="Id"/>.</summary>
    [Key(2)] public string StoredDataId { get; init; } = "";

    /// <summary>When the copy last became active or stale, in Unix milliseconds.</summary>
    [Key(3)] public long Generation { get; init; }

    /// <summary>Another copy has replaced this one, for example in a failover.</summary>
    [Key(4)] public bool IsStale { get; init; }

    /// <summary>One of several independent copies on different nodes.</summary>
    [Key(5)] public bool IsPerNode { get; init; }

    /// <summary>The replicas that use this copy, such as <c>db.1</c>.</summary>
    [Key(6)] public ImmutableArray<string> Slots { get; init; } = [];

    /// <summary>A manager's signature of the other fields.</summary>
    [Key(7)] public string Signature { get; init; } = "";

    /// <summary>A move or a restore has not finished writing this copy.</summary>
    [Key(8)] public bool IsIncomplete { get; init; }

    /// <summary>For a stale copy: the copy that replaced it. <see cref="Signature"/> does not cover it.</summary>
    [Key(9)] public VolumeSuccessor? Successor { get; init; }

    /// <summary>The last restore of a cluster backup before this record was issued, or null. Not signed.</summary>
    [Key(10)] public string? RestoreId { get; init; }

    /// <summary>The replica of an image's volume. Not signed, but it must match the signed name.</summary>
    [Key(11)] public ImageVolumeOwner? Owner { get; init; }

    /// <summary>For the managed copy of a host path. Not signed, but it must match the signed name.</summary>
    [Key(12)] public HostPath? HostPath { get; init; }

    /// <summary>A node has issued it for an image's volume that no manager knew. Such a copy is always stale.</summary>
    public bool IsUnrecorded => Signature.Length == 0 && Owner is not null;

    public static VolumeIdentity Unrecorded(string ns, ImageVolumeOwner owner, string engineName) => new()
    {
        Id = engineName[..16], Name = EngineNames.Of(ns, owner.VolumeName()), Owner = owner, IsStale = true,
        IsPerNode = owner.Slot == 0,
    };

    public static VolumeIdentity Of(Volume copy) => new()
    {
        Id = copy.Id, Name = copy.Name, StoredDataId = copy.StoredDataId, Generation = copy.Generation,
        IsStale = copy.IsStale, IsPerNode = copy.IsPerNode, Slots = [.. copy.Slots.Take(MaxSlots)],
        IsIncomplete = copy.IsIncomplete, Owner = copy.Owner, HostPath = copy.HostPath,
    };

    /// <summary>Managers that were restored from a backup must not overwrite a later generation.</summary>
    public bool MayOverwrite(VolumeIdentity? stored) =>
        stored is null || (stored.Generation <= Generation && stored.Signature != Signature);
}

/// <summary>The signed identity of the copy that replaced a stale one. The stale copy's node stores it too, because the
/// managers may be lost before the new copy's own node has stored it.</summary>
[MessagePackObject]
public sealed record VolumeSuccessor
{
    [Key(0)] public required string Id { get; init; }

    [Key(1)] public string StoredDataId { get; init; } = "";

    [Key(2)] public long Generation { get; init; }

    [Key(3)] public bool IsPerNode { get; init; }

    [Key(4)] public ImmutableArray<string> Slots { get; init; } = [];

    [Key(5)] public string Signature { get; init; } = "";

    public static VolumeSuccessor Of(VolumeIdentity current) => new()
    {
        Id = current.Id, StoredDataId = current.StoredDataId, Generation = current.Generation,
        IsPerNode = current.IsPerNode, Slots = current.Slots, Signature = current.Signature,
    };

    public VolumeIdentity ToIdentity(string name) => new()
    {
        Id = Id, Name = name, StoredDataId = StoredDataId, Generation = Generation, IsPerNode = IsPerNode,
        Slots = Slots, Signature = Signature,
    };
}

/// <summary>Instructs a node to write a volume's metadata file as soon as the volume exists.</summary>
[MessagePackObject]
public sealed record VolumeIdentityUpdate
{
    [Key(0)] public required VolumeReference Volume { get; init; }

    [Key(1)] public required VolumeIdentity Identity { get; init; }
}
