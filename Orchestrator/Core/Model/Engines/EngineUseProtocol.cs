namespace Orchestrator.Core.Model;

/// <summary>Asks a manager whether services use the volumes or images that a Docker request on a node names.</summary>
[MessagePackObject]
public sealed record EngineUseRequest
{
    public const int MaxBytes = 4 * 1024 * 1024;

    /// <summary>The volumes to delete, by their names in the Docker engine.</summary>
    [Key(0)] public ImmutableArray<string> RemovedVolumes { get; init; } = [];

    [Key(1)] public bool RemovesImages { get; init; }

    /// <summary>Volume names to resolve to the engine's volumes that hold their current data.</summary>
    [Key(2)] public ImmutableArray<string> MountedVolumes { get; init; } = [];

    /// <summary>Allows deleting the volumes of services that a user scaled to 0.</summary>
    [Key(3)] public bool IsForced { get; init; }

    /// <summary>Requests <see cref="EngineUse.VolumeRecords"/>.</summary>
    [Key(4)] public bool ListsVolumeRecords { get; init; }

    /// <summary>The request is a prune that keeps named volumes.</summary>
    [Key(5)] public bool KeepsNamedVolumes { get; init; }

    /// <summary>Requests <see cref="EngineUse.SecondServers"/>.</summary>
    [Key(6)] public SharedWriters? Writers { get; init; }

    public bool Removes => RemovesImages || !RemovedVolumes.IsEmpty;
}

[MessagePackObject]
public sealed record EngineUse
{
    /// <summary>By engine name: why the volume must not be deleted.</summary>
    [Key(0)] public ImmutableSortedDictionary<string, string> KeptVolumes { get; init; } = StringMap.Empty;

    [Key(1)] public ImmutableArray<UsedImage> Images { get; init; } = [];

    [Key(2)] public ImmutableArray<ResolvedVolume> Mounts { get; init; } = [];

    /// <summary>Images that exist in no registry, and whose services may run no task for a long time.</summary>
    [Key(3)] public ImmutableArray<string> IdleImages { get; init; } = [];

    /// <summary>By engine name: the ID of the cluster's record that ends if a user deletes the volume.</summary>
    [Key(4)] public ImmutableSortedDictionary<string, string> VolumeRecords { get; init; } = StringMap.Empty;

    /// <summary>The names of the foreign containers that are database servers on the task's files. Null if no leader
    /// has checked them.</summary>
    [Key(5)] public ImmutableArray<string>? SecondServers { get; init; }
}

/// <summary>A task's created container, and the foreign containers on its node that can write to its data.</summary>
[MessagePackObject]
public sealed record SharedWriters
{
    [Key(0)] public required WritingContainer Task { get; init; }

    [Key(1)] public ImmutableArray<WriterClaim> Claims { get; init; } = [];

    [Key(2)] public ImmutableArray<WritingContainer> Foreign { get; init; } = [];
}

[MessagePackObject]
public sealed record WritingContainer
{
    [Key(0)] public required ContainerFacts Facts { get; init; }

    /// <summary>The writable ones, without anonymous volumes.</summary>
    [Key(1)] public ImmutableArray<Mount> Mounts { get; init; } = [];
}

/// <summary>Tells the leader that a user has deleted volumes through a worker's Docker API.</summary>
[MessagePackObject]
public sealed record DeletedVolumesReport
{
    /// <summary>How long a manager waits for the node's new list of volumes.</summary>
    public static readonly TimeSpan ConfirmationTimeout = TimeSpan.FromSeconds(30);

    /// <summary>Values of <see cref="EngineUse.VolumeRecords"/>.</summary>
    [Key(0)] public ImmutableArray<string> Records { get; init; } = [];
}

[MessagePackObject]
public sealed record UsedImage
{
    /// <summary>The reference as written in the spec.</summary>
    [Key(0)] public required string Image { get; init; }

    /// <summary>The namespace-qualified name of one service that uses the image.</summary>
    [Key(1)] public required string Service { get; init; }

    /// <summary>Only earlier revisions use the image. It is kept only if it was pushed directly to nodes.</summary>
    [Key(2)] public bool IsForRollback { get; init; }
}

[MessagePackObject]
public sealed record ResolvedVolume
{
    [Key(0)] public required string Name { get; init; }

    [Key(1)] public required string EngineName { get; init; }

    /// <summary>Why no container on this node may mount the name; empty if it may.</summary>
    [Key(2)] public string Rejection { get; init; } = "";

    /// <summary>Resolves a name without a manager, from the identities stored with the node's volumes.</summary>
    public static ResolvedVolume From(VolumeInventory? inventory, string name)
    {
        var current = inventory?.Volumes.Where(found => found.Identity is { IsStale: false } id && id.Name == name)
            .MaxBy(found => found.Identity!.Generation);
        var isStale = current is null && inventory?.Volumes.Any(found => found.Identity?.Name == name) == true;
        return new ResolvedVolume
        {
            Name = name, EngineName = current?.Name ?? name,
            Rejection = isStale ? $"this node has only a stale copy of volume {name}" : "",
        };
    }
}
