namespace Orchestrator.NodeAgent.Runtime;

/// <summary>A container's mount of a scratch volume, which is Kubernetes' emptyDir.</summary>
/// <param name="Directory">the volume on this host</param>
/// <param name="StagingPath">a host path, out of the task's reach, to which the subpath is bind-mounted for an
/// engine</param>
public sealed record ScratchMount(string Directory, string StagingPath, string Target)
{
    public bool ReadOnly { get; init; }

    /// <summary>Relative, without <c>.</c> and <c>..</c>; empty for the whole volume.</summary>
    public string Subpath { get; init; } = "";

    /// <summary>Null on disk; 0 for the kernel's default of half the memory.</summary>
    public long? MemoryBytes { get; init; }

    /// <summary>The group that owns the volume, which then has the setgid bit.</summary>
    public int? Group { get; init; }

    public string Source => Subpath.Length == 0 ? Directory : StagingPath;
}
