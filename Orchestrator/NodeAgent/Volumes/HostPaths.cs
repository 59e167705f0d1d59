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
        HasAll = paths.All(HasContent), OnLocalDisk = paths.All(IsOnLocalDisk), HasMissing = !paths.All(Path.Exists),
        AreSame = paths.Select(IdentityOf).Distinct().ToList() is [not null],
    };

    private static (ulong Device, ulong Inode)? IdentityOf(string path) =>
        LibC.statx(LibC.AT_FDCWD, path, 0, LibC.STATX_BASIC_STATS, out var status) < 0
            ? null
            : (status.FileSystem, status.Inode);

    private static bool IsOnLocalDisk(string path)
    {
        try
        {
            return PortableFiles.Stat(path, followsLink: true)?.Kind != PathKind.Special && !FileSystems.IsShared(path);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException)
        {
            return false;
        }
    }

    /// <summary>An empty directory counts as missing, because Docker creates one for a missing mount source.</summary>
    public static bool HasContent(string path)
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
