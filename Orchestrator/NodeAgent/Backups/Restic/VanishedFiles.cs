using Orchestrator.Core.Primitives.Linux;

namespace Orchestrator.NodeAgent.Backups.Restic;

/// <summary>Distinguishes restic's errors about files deleted during a backup from real read errors.</summary>
/// <param name="directory">the directory that is backed up; restic runs in its parent</param>
internal sealed class VanishedFiles(string directory, DateTimeOffset startedAt)
{
    /// <summary>Whether the error is harmless: it is about a deleted file, or from restic's size estimate.</summary>
    public bool IsHarmless(ResticLine error)
    {
        if (error.During == "scan")
            return true;
        if (ResticOutput.CauseOf(error) is { } cause)
            return cause.EndsWith(ResticOutput.NoSuchFile, StringComparison.Ordinal)
                || cause.EndsWith(ResticOutput.NotDirectory, StringComparison.Ordinal);
        // Versions before 0.17.1 may omit the cause. They also garble names that are not UTF-8.
        return error.Item is { } item && item.AsSpan().IndexOfAny('\uFFFD', '\0') < 0
            && IsMissingOrNew(Path.Combine(Path.GetDirectoryName(directory)!, item));
    }

    /// <summary>The task may already have created another file with the same name.</summary>
    private bool IsMissingOrNew(string path)
    {
        const uint Times = LibC.STATX_BTIME | LibC.STATX_CTIME;
        if (LibC.statx(LibC.AT_FDCWD, path, LibC.AT_SYMLINK_NOFOLLOW, Times, out var status) < 0)
            return Errno.Last is Errno.ENOENT or Errno.ENOTDIR;
        var created = (status.Mask & LibC.STATX_BTIME) != 0 ? status.Created : status.Changed;
        return (created.Seconds * 1000) + (created.Nanoseconds / 1_000_000) > startedAt.ToUnixTimeMilliseconds();
    }
}
