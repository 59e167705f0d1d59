using Orchestrator.Core.Primitives.Archives;
using Orchestrator.Core.Primitives.Linux;
using Orchestrator.NodeAgent.Runtime;

namespace Orchestrator.NodeAgent.Volumes;

/// <summary>Inspects the sources of bind mounts on this host, for a <see cref="PathStreamRequest"/>.</summary>
internal static class HostPaths
{
    public static PathReport Examine(PathStreamRequest request, DateTimeOffset now) => Examine(request.Paths) with
    {
        // The final dot follows a symbolic link to a folder.
        IsUnchanged = now - request.Period is { } since && !request.Paths.Any(path => new VolumeWriteCheck(
            Directory.Exists(path) ? Path.Join(path, ".") : path, since, since, request.MountPoints).IsWritten()),
    };

    public static PathReport Examine(IEnumerable<string> paths) => new()
    {
        HasAll = paths.All(HasContent), HasMissing = !paths.All(Path.Exists),
        OnLocalDisk =
            paths.All(path => Try(() => StatOf(path)?.Kind != PathKind.Special && !FileSystems.IsShared(path))),
        AreSame = Try(() => paths.Select(path => StatOf(path)?.Inode).Distinct().ToList() is [not null]),
    };

    /// <summary>An empty directory counts as missing, because Docker creates one for a missing mount source.</summary>
    public static bool HasContent(string path) =>
        Try(() => File.Exists(path) || Directory.EnumerateFileSystemEntries(path).Any());

    private static FileStat? StatOf(string path) => PortableFiles.Stat(path, followsLink: true);

    private static bool Try(Func<bool> check)
    {
        try
        {
            return check();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException)
        {
            return false;
        }
    }
}
