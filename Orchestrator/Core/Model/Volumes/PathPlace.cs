namespace Orchestrator.Core.Model;

/// <summary>Where a node finds its copy of a host path: at a subpath of a root. The root is a folder, or else the
/// Docker volume of the <see cref="VolumeReference"/>.</summary>
[MessagePackObject]
public sealed record PathPlace
{
    /// <summary>A managed copy holds the file or folder under this name, so that both are mounted as a subpath.
    /// </summary>
    public const string Content = "content";

    /// <summary>The <see cref="Volume.EngineName"/> of the path's own record.</summary>
    [Key(0)] public string Copy { get; init; } = "";

    /// <summary>Empty if the root is the Docker volume. No task can change this path, so its links are followed.
    /// </summary>
    [Key(1)] public string Folder { get; init; } = "";

    /// <summary>Tasks can change these components, so no link is followed.</summary>
    [Key(2)] public string Subpath { get; init; } = "";

    /// <summary>Not empty for a new copy that will take the path. It is filled beside the path, and the files that it
    /// replaces get this suffix.</summary>
    [Key(3)] public string Suffix { get; init; } = "";

    /// <summary>The relative paths of the records inside. A copy that would lack their files fails.</summary>
    [Key(4)] public ImmutableArray<string> Inner { get; init; } = [];

    /// <summary>A larger path does not move; 0 for no limit.</summary>
    [Key(5)] public long MaxBytes { get; init; }
}
