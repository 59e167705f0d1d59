namespace Orchestrator.NodeAgent.Volumes;

/// <summary>Responds to a <see cref="PathStreamRequest"/>.</summary>
internal static class HostPaths
{
    public static PathReport Examine(IEnumerable<string> paths) => new() { HasAll = paths.All(HasContent) };

    /// <summary>An engine leaves an empty folder where a container has mounted a missing path.</summary>
    private static bool HasContent(string path)
    {
        try
        {
            return File.Exists(path) || Directory.EnumerateFileSystemEntries(path).Any();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException)
        {
            return false;
        }
    }
}
