using Orchestrator.Core.Primitives.Linux;

namespace Orchestrator.NodeAgent.Runtime;

/// <summary>Tells from timestamps whether a container has written to its new volume. Docker copies the image's files
/// with their modification times when it creates the container. A change of owner or mode is no write.</summary>
/// <param name="mountPoints">relative to the volume; the engine creates them when the container starts</param>
internal sealed class VolumeWriteCheck(
    string directory, DateTimeOffset createdAt, DateTimeOffset startedAt, IEnumerable<string> mountPoints)
{
    private const uint TypeMask = 0xf000, DirectoryType = 0x4000, FileType = 0x8000;

    private readonly string[] _mountPoints = [.. mountPoints.Select(path => Path.Join(directory, path))];

    /// <returns>null if the path is missing, or its file system does not record the time</returns>
    public static DateTimeOffset? CreationTimeOf(string path) =>
        StatusOf(path) is { } status && (status.Mask & LibC.STATX_BTIME) != 0 ? TimeOf(status.Created) : null;

    /// <summary>Ends at the first change. What cannot be read may be data, so it counts as written.</summary>
    public bool IsWritten() => FileErrors.OrElse(() => IsWritten(directory), true);

    /// <summary>Whether a file with content is still as Docker copied it from the image.</summary>
    public bool HasImageFiles() => FileErrors.OrElse(() => HasImageFiles(directory), false);

    private bool HasImageFiles(string path) => StatusOf(path) is { } status && (status.Mode & TypeMask) switch
    {
        DirectoryType => Directory.GetFileSystemEntries(path).Except(_mountPoints).Any(HasImageFiles),
        FileType => status.Size > 0 && !IsModifiedAfter(status, createdAt) && !IsNew(status),
        _ => false,
    };

    private bool IsWritten(string path)
    {
        if (StatusOf(path) is not { } status)
            return true;
        if ((status.Mode & TypeMask) != DirectoryType)
            return IsModifiedAfter(status, createdAt) || IsNew(status);
        var hasMountPoint = _mountPoints.Any(point => point.StartsWith($"{path}/", StringComparison.Ordinal));
        // The copy from the image has modified the directories too, so only a change after the start counts.
        return (!hasMountPoint && (IsModifiedAfter(status, startedAt) || IsNew(status)))
            || Directory.GetFileSystemEntries(path).Except(_mountPoints).Any(IsWritten);
    }

    private static Statx? StatusOf(string path) => LibC.statx(
        LibC.AT_FDCWD, path, LibC.AT_SYMLINK_NOFOLLOW, LibC.STATX_BASIC_STATS | LibC.STATX_BTIME, out var status) == 0
        ? status
        : null;

    /// <summary>An image may have files with a time in the future, which is later than that of their copy.</summary>
    private static bool IsModifiedAfter(in Statx status, DateTimeOffset time) =>
        TimeOf(status.Modified) > time && TimeOf(status.Modified) <= TimeOf(status.Changed);

    /// <summary>Finds the files of <c>tar</c> and <c>cp -p</c>, which have old modification times.</summary>
    private bool IsNew(in Statx status) =>
        TimeOf((status.Mask & LibC.STATX_BTIME) != 0 ? status.Created : status.Changed) > startedAt;

    private static DateTimeOffset TimeOf(StatxTime time) => DateTimeOffset
        .FromUnixTimeSeconds(Math.Clamp(time.Seconds, 0, uint.MaxValue)).AddTicks(time.Nanoseconds / 100);
}
