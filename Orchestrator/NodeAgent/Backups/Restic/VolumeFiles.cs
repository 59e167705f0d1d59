using System.IO.Enumeration;
using Orchestrator.Core.Primitives.Linux;

namespace Orchestrator.NodeAgent.Backups.Restic;

/// <summary>The blocking file operations around a backup or a restore.</summary>
internal static class VolumeFiles
{
    private const long UtimeNow = (1 << 30) - 1;
    private const long UtimeOmit = (1 << 30) - 2;

    /// <summary>Fewer new files do not indicate a wipe, because programs such as Redis replace their files.</summary>
    private const int MinRecreatedFiles = 10;

    /// <summary>Covers file systems with coarse timestamps.</summary>
    private static readonly TimeSpan ClockMargin = TimeSpan.FromSeconds(2);

    private static EnumerationOptions WithoutLinks =>
        new() { RecurseSubdirectories = true, AttributesToSkip = FileAttributes.ReparsePoint };

    /// <summary>Flushes the file system. Afterwards, a write to a mapped file updates its timestamp again.</summary>
    public static void Flush(string directory)
    {
        using var handle = LibC.open(directory, LibC.O_CLOEXEC);
        if (handle.IsInvalid)
            throw Failure($"cannot open {directory}");
        if (LibC.syncfs(handle) < 0)
            throw Failure($"cannot flush {directory}");
    }

    /// <summary>Makes restic read recently modified files again, by updating their ctime. A write through a memory
    /// mapping, or within one clock tick, may have followed the first pass without changing a timestamp.</summary>
    /// <param name="mounts">are not entered</param>
    public static void MarkChanged(string directory, List<string> mounts, DateTimeOffset since, CancellationToken ct)
    {
        IEnumerable<string> recent = File.Exists(directory) ? [directory] : new FileSystemEnumerable<string>(
            directory, (ref entry) => entry.ToFullPath(), WithoutLinks)
        {
            ShouldRecursePredicate = (ref entry) => mounts.Count == 0 || !mounts.Contains(entry.ToFullPath()),
            ShouldIncludePredicate = (ref entry) =>
            {
                ct.ThrowIfCancellationRequested();
                return !entry.IsDirectory && entry.LastWriteTimeUtc >= since - ClockMargin;
            },
        };
        long[] accessTimeOnly = [0, UtimeNow, 0, UtimeOmit];
        foreach (var path in recent)
            if (LibC.utimensat(LibC.AT_FDCWD, path, accessTimeOnly, LibC.AT_SYMLINK_NOFOLLOW) < 0)
                throw Failure($"cannot mark {path} as changed");
    }

    /// <summary>A symbolic link counts as a file, so the search stops before it could follow the link.</summary>
    public static bool HasFiles(string directory)
    {
        var options = new EnumerationOptions { RecurseSubdirectories = true, AttributesToSkip = FileAttributes.None };
        return File.Exists(directory) || new FileSystemEnumerable<bool>(
            directory, (ref entry) => !entry.IsDirectory || entry.Attributes.HasFlag(FileAttributes.ReparsePoint),
            options).Contains(true);
    }

    /// <summary>
    /// Detects a wiped volume: all files, and at least one directory, were created after the given time. A mail or job
    /// queue also replaces its files, but keeps its directories. False on a file system without creation times.
    /// </summary>
    /// <param name="byteLimit">if the files total at least this many bytes, the volume does not count as wiped</param>
    /// <param name="minBytes">below this total, the minimum file count and the new directory are not required</param>
    public static bool WasRecreated(
        string directory, DateTimeOffset since, long byteLimit, long minBytes, CancellationToken ct)
    {
        var entries = new FileSystemEnumerable<(string Path, bool IsDirectory, long Length)>(
            directory, (ref entry) => (entry.ToFullPath(), entry.IsDirectory, entry.Length), WithoutLinks);
        var (files, bytes, hasNewDirectory) = (0, 0L, false);
        foreach (var (path, isDirectory, length) in entries)
        {
            ct.ThrowIfCancellationRequested();
            if (LibC.statx(LibC.AT_FDCWD, path, LibC.AT_SYMLINK_NOFOLLOW, LibC.STATX_BTIME, out var status) < 0)
                continue;
            var created = (status.Created.Seconds * 1000) + (status.Created.Nanoseconds / 1_000_000);
            var isNew = (status.Mask & LibC.STATX_BTIME) != 0 && created > since.ToUnixTimeMilliseconds();
            if (isDirectory)
                hasNewDirectory |= isNew;
            else if (isNew)
                (files, bytes) = (files + 1, bytes + length);
            else
                return false;
        }
        var hasShrunk = files > 0 && bytes < minBytes;
        return hasShrunk || (hasNewDirectory && files >= MinRecreatedFiles && bytes < byteLimit);
    }

    /// <summary>Replaces an empty directory by an atomic, durable rename, so it is never partly restored.</summary>
    public static void Publish(string restored, string directory)
    {
        Flush(restored);
        if (LibC.rename(restored, directory) < 0)
            throw Failure($"cannot move the restored files to {directory}");
        Flush(directory);
    }

    private static IOException Failure(string what) => new($"{what}: {Errno.Message}");
}
