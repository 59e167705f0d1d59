namespace Orchestrator.Core.Names;

/// <summary>Compares the sources of mounts: volume names, and host paths, which begin with a slash. Pure.</summary>
public static class MountSources
{
    /// <summary>The path is the directory or lies below it. Neither may contain "." or "..".</summary>
    public static bool IsWithin(string path, string directory) => directory.AsSpan().TrimEnd('/') is var parent
        && path.AsSpan().StartsWith(parent) && (path.Length == parent.Length || path[parent.Length] == '/');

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

    /// <summary>Whether two normalized sources are equal, or one contains the other. An empty one contains none.
    /// </summary>
    public static bool Overlap(string path, string other) =>
        path.Length == 0 || other.Length == 0 ? path == other : IsWithin(path, other) || IsWithin(other, path);
}
