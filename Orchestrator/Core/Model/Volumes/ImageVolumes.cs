using System.Globalization;
using Orchestrator.Core.Names;
using Orchestrator.Core.Primitives;

namespace Orchestrator.Core.Model;

/// <summary>The rules for a volume without a name: one that a spec states, or one at a <c>VOLUME</c> path of an image
/// that no mount targets exactly. Docker creates the latter even if a parent directory is mounted. Pure.</summary>
public static class ImageVolumes
{
    /// <summary>For one task.</summary>
    public const int MaxCount = 64;

    private const int MaxPathLength = 1024;

    /// <summary>A writable volume without a name on the node's disk. A kept volume can take its place.</summary>
    public static bool IsUnnamed(Mount mount) =>
        mount is { Type: MountType.Volume, Source: "", ReadOnly: false, Volume: null or { Driver: null, Subpath: "" } };

    /// <param name="path">normalized</param>
    public static Mount? MountAt(ContainerSpec container, string path) =>
        container.Mounts.FirstOrDefault(mount => MountSources.Normalize(mount.Target) == path);

    /// <returns>a fingerprint of the innermost mount above the path; empty if there is none</returns>
    public static string MountAbove(ContainerSpec container, string path) => (
        from mount in container.Mounts
        let target = MountSources.Normalize(mount.Target)
        where target != path && MountSources.IsWithin(path, target)
        orderby target.Length descending
        select $"{StableHash.Of($"{mount.Source}:{target}"):x16}").FirstOrDefault("");

    public static bool IsValid(ImageVolume volume) => VolumeInventory.IsAnonymous(volume.EngineName)
        && IsValid(volume.Path, volume.Container) && IsLine(volume.ImageId);

    /// <summary>Checks an owner from a node or a snapshot against the volume's name, which derives from it.</summary>
    public static bool IsOwnerOf(string name, ImageVolumeOwner owner) => IsValid(owner.Path, owner.Container)
        && owner.Slot >= 0 && IsLine($"{owner.Service}{owner.MountAbove}{owner.Image}{owner.ImageId}")
        && EngineNames.DisplayName(name) == owner.VolumeName();

    /// <summary>A mount's target may contain templates, so such a path could not be mounted again.</summary>
    private static bool IsValid(string path, string container) =>
        path is ['/', _, ..] && IsLine(path) && IsLine(container) && !path.Contains("{{", StringComparison.Ordinal);

    private static bool IsLine(string text) => text.Length <= MaxPathLength && !text.Any(char.IsControl);
}

/// <summary>A volume that was created for one task, at a <c>VOLUME</c> path or for a mount without a name.</summary>
[MessagePackObject]
public sealed record ImageVolume
{
    /// <summary>Normalized.</summary>
    [Key(0)] public required string Path { get; init; }

    [Key(1)] public required string EngineName { get; init; }

    /// <summary>The name of the sidecar that has the volume; empty for the main container.</summary>
    [Key(2)] public string Container { get; init; } = "";

    /// <summary>The task has changed the files that Docker copied from the image. A node does not check this for
    /// a stated volume.</summary>
    [Key(3)] public bool IsWritten { get; init; }

    /// <summary>The container runs PostgreSQL, MySQL or MongoDB. The leader sets this.</summary>
    [Key(4)] public bool IsOfDatabase { get; init; }

    /// <summary>At the first write, the volume still had a file that Docker copied from the image.</summary>
    [Key(5)] public bool HasImageFiles { get; init; }

    /// <summary>The engine's ID of the container's image; empty if it is unknown.</summary>
    [Key(6)] public string ImageId { get; init; } = "";

    public ImageVolumeOwner OwnerIn(string service, int slot) => new()
    {
        Service = service, Slot = slot, Container = Container, Path = Path, IsDatabase = IsOfDatabase,
        HasImageFiles = HasImageFiles,
    };
}

/// <summary>The replica for which the managers keep an image's volume.</summary>
[MessagePackObject]
public sealed record ImageVolumeOwner
{
    /// <summary>Names, unlike IDs, outlive the service.</summary>
    [Key(0)] public required string Service { get; init; }

    /// <summary>0 for a global service, which has a copy on each node.</summary>
    [Key(1)] public int Slot { get; init; }

    /// <inheritdoc cref="ImageVolume.Container"/>
    [Key(2)] public string Container { get; init; } = "";

    [Key(3)] public required string Path { get; init; }

    /// <inheritdoc cref="ImageVolume.IsOfDatabase"/>
    [Key(4)] public bool IsDatabase { get; init; }

    /// <inheritdoc cref="ImageVolume.HasImageFiles"/>
    [Key(5)] public bool HasImageFiles { get; init; }

    /// <summary>The <see cref="ImageVolumes.MountAbove"/> when the copy was made. Null if that is unknown; the later
    /// fields are then unknown too.</summary>
    [Key(6)] public string? MountAbove { get; init; }

    /// <summary>The database has reported that its data directory is in another mount.</summary>
    [Key(7)] public bool LacksServerData { get; init; }

    /// <summary>The image that has filled the copy, as its spec named it; empty if it is unknown.</summary>
    [Key(8)] public string Image { get; init; } = "";

    /// <summary>The engine's ID of <see cref="Image"/>; empty if it is unknown.</summary>
    [Key(9)] public string ImageId { get; init; } = "";

    public bool HasServerData => IsDatabase && !LacksServerData;

    /// <summary>Without a namespace prefix. Compose's semantics give such a volume the same name.</summary>
    public string VolumeName() =>
        PathNames.AnonymousVolumeOf(Container.Length > 0 ? $"{Service}.{Container}" : Service, Path)
        + (Slot > 0 ? $"-{Slot}" : "");

    /// <summary>One line, for a volume's identity file and the tags of its snapshots.</summary>
    public string ToText() => string.Join('\t', Service, Slot, Container, Path, IsDatabase, HasImageFiles)
        + (MountAbove is null ? "" : $"\t{MountAbove}\t{LacksServerData}\t{Image}\t{ImageId}");

    /// <returns>null if the text is malformed</returns>
    public static ImageVolumeOwner? FromText(string text)
    {
        var fields = text.Split('\t');
        if (fields is not [var service, var number, var container, var path, var database, var files, .. var rest]
            || !int.TryParse(number, NumberStyles.None, CultureInfo.InvariantCulture, out var slot))
            return null;
        var owner = new ImageVolumeOwner
        {
            Service = service, Slot = slot, Container = container, Path = path,
            IsDatabase = database == bool.TrueString, HasImageFiles = files == bool.TrueString,
        };
        return rest is [var above, var lacks, var image, var id, ..]
            ? owner with { MountAbove = above, LacksServerData = lacks == bool.TrueString, Image = image, ImageId = id }
            : owner;
    }
}
