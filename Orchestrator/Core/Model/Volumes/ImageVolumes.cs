using System.Globalization;
using Orchestrator.Core.Names;

namespace Orchestrator.Core.Model;

/// <summary>The rules for a <c>VOLUME</c> path of an image that no mount targets exactly. Docker creates an anonymous
/// volume there, even if a parent directory is mounted. Pure.</summary>
public static class ImageVolumes
{
    /// <summary>For one task.</summary>
    public const int MaxCount = 64;

    private const int MaxPathLength = 1024;

    private static readonly string[] TemporaryPaths =
        ["/tmp", "/run", "/var/cache", "/var/log", "/var/lock", "/var/run", "/var/tmp"];

    /// <summary>Whether the Filesystem Hierarchy Standard reserves the path for data that may be lost.</summary>
    public static bool IsTemporary(string path) =>
        TemporaryPaths.Any(parent => MountSources.IsWithin(MountSources.Normalize(path), parent));

    public static bool IsValid(ImageVolume volume) =>
        VolumeInventory.IsAnonymous(volume.EngineName) && IsValid(volume.Path, volume.Container);

    /// <summary>Checks an owner from a node or a snapshot against the volume's name, which derives from it.</summary>
    public static bool IsOwnerOf(string name, ImageVolumeOwner owner) => IsValid(owner.Path, owner.Container)
        && owner is { Slot: >= 0, Service.Length: <= MaxPathLength } && !owner.Service.Any(char.IsControl)
        && EngineNames.DisplayName(name) == owner.VolumeName();

    /// <summary>A mount's target may contain templates, so such a path could not be mounted again.</summary>
    private static bool IsValid(string path, string container) =>
        path is ['/', _, ..] and { Length: <= MaxPathLength } && container.Length <= MaxPathLength
        && !path.Any(char.IsControl) && !path.Contains("{{", StringComparison.Ordinal);
}

/// <summary>The anonymous volume that Docker has created for a task at a <c>VOLUME</c> path of its image.</summary>
[MessagePackObject]
public sealed record ImageVolume
{
    /// <summary>Normalized.</summary>
    [Key(0)] public required string Path { get; init; }

    [Key(1)] public required string EngineName { get; init; }

    /// <summary>The name of the sidecar that has the volume; empty for the main container.</summary>
    [Key(2)] public string Container { get; init; } = "";

    /// <summary>The task has changed the files that Docker copied from the image.</summary>
    [Key(3)] public bool IsWritten { get; init; }

    /// <summary>The container runs PostgreSQL, MySQL or MongoDB. The leader sets this.</summary>
    [Key(4)] public bool IsOfDatabase { get; init; }

    /// <summary>At the first write, the volume still had a file that Docker copied from the image.</summary>
    [Key(5)] public bool HasImageFiles { get; init; }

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

    /// <summary>Without a namespace prefix. Compose's semantics give such a volume the same name.</summary>
    public string VolumeName() =>
        PathNames.AnonymousVolumeOf(Container.Length > 0 ? $"{Service}.{Container}" : Service, Path)
        + (Slot > 0 ? $"-{Slot}" : "");

    /// <summary>One line, for a volume's identity file and the tags of its snapshots.</summary>
    public string ToText() => string.Join('\t', Service, Slot, Container, Path, IsDatabase, HasImageFiles);

    /// <returns>null if the text is malformed</returns>
    public static ImageVolumeOwner? FromText(string text) =>
        text.Split('\t') is [var service, var number, var container, var path, var isDatabase, var hasImageFiles]
        && int.TryParse(number, NumberStyles.None, CultureInfo.InvariantCulture, out var slot)
            ? new()
            {
                Service = service, Slot = slot, Container = container, Path = path,
                IsDatabase = isDatabase == bool.TrueString, HasImageFiles = hasImageFiles == bool.TrueString,
            }
            : null;
}
