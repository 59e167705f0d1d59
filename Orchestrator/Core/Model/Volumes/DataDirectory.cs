using Orchestrator.Core.Names;

namespace Orchestrator.Core.Model;

/// <summary>Where a database server keeps the files that a second server would corrupt. Pure.</summary>
/// <param name="Mount">the writable mount that has the directory</param>
/// <param name="Path">below the mount's target, with a leading slash; empty for the target itself</param>
public sealed record DataDirectory(Mount Mount, string Path)
{
    /// <summary>The path is the default of the usual image, and another version may use another one.</summary>
    public bool IsAssumed { get; init; }

    /// <summary>Equal for two containers that reach one directory through different targets or subpaths.</summary>
    /// <returns>a host path or a volume's name, and the path in that volume</returns>
    public (string Source, string Path) Location()
    {
        var path = $"/{Mount.Volume?.Subpath}/{Path}";
        return MountPaths.HostPathOf(Mount) is { } hostPath
            ? (MountSources.Normalize(hostPath + path), "")
            : (Mount.Source, MountSources.Normalize(path));
    }
}
