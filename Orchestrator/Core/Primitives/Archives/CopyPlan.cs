using Orchestrator.Core.Primitives.Tunnels;

namespace Orchestrator.Core.Primitives.Archives;

public enum PathKind
{
    Missing,
    File,
    Directory,
    Link,

    Special,
}

/// <summary>The destination of a copy, by the rules of <c>docker cp</c>.</summary>
/// <param name="Directory">the destination directory; the copy fails if it does not exist</param>
/// <param name="Name">the name of the copy in that directory, or <see cref="Contents"/></param>
public sealed record CopyPlan(string Directory, string Name)
{
    /// <summary>As a source's name: the entries of the directory are copied, not the directory itself.</summary>
    public const string Contents = ".";

    /// <summary>The name of a source path's copy in an existing directory.</summary>
    public static string NameOf(string path)
    {
        var name = Path.GetFileName(path.TrimEnd('/'));
        return name is "" or ".." ? Contents : name;
    }

    /// <param name="source">the result of <see cref="NameOf"/></param>
    /// <param name="destination">an absolute path, with the trailing slash that the user typed</param>
    /// <param name="found">the destination's file type, after following links</param>
    /// <exception cref="TaskAccessException">the source does not fit the destination</exception>
    public static CopyPlan For(string source, bool isDirectory, string destination, PathKind found)
    {
        if (found == PathKind.Directory)
            return new(destination, source);
        if (found == PathKind.Special)
            throw new TaskAccessException(TaskFailure.Failed, $"{destination} is not a regular file or a directory");
        if (found != PathKind.Missing && (isDirectory || NamesDirectory(destination)))
            throw new TaskAccessException(TaskFailure.Failed, $"{destination} is not a directory");
        if (!isDirectory && NamesDirectory(destination))
            throw MissingDirectory(destination);
        var path = Path.GetFullPath(destination, "/").TrimEnd('/');
        return new(Path.GetDirectoryName(path) ?? "/", Path.GetFileName(path));
    }

    /// <summary>An archive that a user supplies has no single root, so it needs an existing directory.</summary>
    public static CopyPlan ForArchive(string destination, PathKind found) =>
        found == PathKind.Directory ? new(destination, Contents) : throw MissingDirectory(destination);

    public static TaskAccessException MissingDirectory(string path) =>
        new(TaskFailure.NotFound, $"no such directory: {path}");

    private static bool NamesDirectory(string path) =>
        path.EndsWith('/') || path.EndsWith("/.", StringComparison.Ordinal);
}
