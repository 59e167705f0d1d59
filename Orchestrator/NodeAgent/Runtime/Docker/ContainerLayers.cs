using Orchestrator.Core.Primitives.Archives;

namespace Orchestrator.NodeAgent.Runtime.Docker;

/// <summary>The host directories of a container's overlay file system.</summary>
/// <param name="upper">the writable layer</param>
/// <param name="lower">the image's layers from the top, separated by colons</param>
internal sealed class ContainerLayers(string upper, string lower)
{
    private const int MaxLinks = 40; // as in Linux

    private readonly string[] _image = [.. lower.Split(':').Where(Path.IsPathRooted)];

    /// <summary>The host path of a directory that the container has and its image lacks, or else null.</summary>
    public string? FindAddedDirectory(string containerPath)
    {
        if (ResolveLinks(containerPath) is not { } names || Find(_image, names) is { Kind: PathKind.Directory })
            return null;
        return Find(upper, names) is { Kind: PathKind.Directory } entry ? entry.HostPath : null;
    }

    /// <summary>Opens each directory without following a link, because a running container may replace one.</summary>
    /// <exception cref="IOException">a system call failed</exception>
    public void SetModeIfAdded(string containerPath, UnixFileMode mode)
    {
        if (FindAddedDirectory(containerPath) is not { } path)
            return;
        using var root = VolumeEntry.OpenRoot(upper);
        SetMode(root, Path.GetRelativePath(upper, path).Split('/'), mode);
    }

    private static void SetMode(VolumeEntry parent, ReadOnlySpan<string> names, UnixFileMode mode)
    {
        using var entry = parent.Open(names[0]);
        if (entry is not { IsDirectory: true })
            return;
        if (names.Length == 1)
            entry.ChangeMode(mode);
        else
            SetMode(entry, names[1..], mode);
    }

    /// <returns>the components of the path, which stays within the container; null for a loop</returns>
    private List<string>? ResolveLinks(string containerPath)
    {
        List<string> resolved = [];
        List<string> remaining = [.. containerPath.Split('/')];
        var links = 0;
        while (remaining.Count > 0)
        {
            var name = remaining[0];
            remaining.RemoveAt(0);
            if (name == ".." && resolved.Count > 0)
                resolved.RemoveAt(resolved.Count - 1);
            if (name is "" or "." or "..")
                continue;
            var entry = Find([upper, .. _image], [.. resolved, name]);
            if (entry is null || new FileInfo(entry.HostPath).LinkTarget is not { } target)
            {
                resolved.Add(name);
                continue;
            }
            if (++links > MaxLinks)
                return null;
            if (target.StartsWith('/'))
                resolved.Clear();
            remaining.InsertRange(0, target.Split('/'));
        }
        return resolved;
    }

    private static Entry? Find(string[] layers, List<string> names) =>
        layers.Select(layer => Find(layer, names)).FirstOrDefault(entry => entry is not null);

    /// <summary>Follows no link, because the host would resolve it outside the container.</summary>
    private static Entry? Find(string layer, List<string> names)
    {
        var entry = new Entry(layer, PathKind.Directory);
        foreach (var name in names)
        {
            var path = Path.Join(entry.HostPath, name);
            if (entry.Kind != PathKind.Directory || PortableFiles.Stat(path, followsLink: false) is not { } status)
                return null;
            entry = new(path, status.Kind);
        }
        return entry;
    }

    private sealed record Entry(string HostPath, PathKind Kind);
}
