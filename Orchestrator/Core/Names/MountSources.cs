using System.Collections.Frozen;

namespace Orchestrator.Core.Names;

/// <summary>Compares the sources of mounts: volume names, and host paths, which begin with a slash. Pure.</summary>
public static class MountSources
{
    /// <summary>Monitoring agents and similar tools mount these for host access. Such a mount does not overlap with the
    /// data of other services in subdirectories.</summary>
    private static readonly FrozenSet<string> SystemDirectories = FrozenSet.Create(
        StringComparer.Ordinal,
        "/", "/dev", "/etc", "/home", "/media", "/mnt", "/opt", "/proc", "/run", "/srv", "/sys", "/tmp", "/usr", "/var",
        "/var/lib", "/var/lib/docker", "/var/log", "/var/run");

    /// <summary>The path is the directory or lies below it. Neither may contain "." or "..".</summary>
    public static bool IsWithin(string path, string directory) =>
        $"{path}/".StartsWith($"{directory.TrimEnd('/')}/", StringComparison.Ordinal);

    public static bool AreNested(string path, string other) => IsWithin(path, other) || IsWithin(other, path);

    /// <summary>Lexical only: a manager cannot follow the symbolic links of other hosts.</summary>
    public static string Normalize(string source)
    {
        if (!source.StartsWith('/'))
            return source;
        var parts = new List<string>();
        foreach (var part in source.Split('/', StringSplitOptions.RemoveEmptyEntries))
            if (part is not ("." or ".."))
                parts.Add(part);
            else if (part == ".." && parts.Count > 0)
                parts.RemoveAt(parts.Count - 1);
        return $"/{string.Join('/', parts)}";
    }

    public static bool IsSystemDirectory(string path) => SystemDirectories.Contains(path);

    /// <summary>Whether two normalized sources are equal, or one contains the other.</summary>
    public static bool Overlap(string path, string other) =>
        path == other || Contains(path, other) || Contains(other, path);

    private static bool Contains(string outer, string inner) =>
        inner.Length > outer.Length && inner[outer.Length] == '/' && outer.StartsWith('/')
        && inner.StartsWith(outer, StringComparison.Ordinal) && !SystemDirectories.Contains(outer);
}
