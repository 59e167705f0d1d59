using System.Runtime.InteropServices;

namespace Orchestrator.Runtime.Restic;

/// <summary>Tells restic's errors about files that were deleted during a backup from real read errors.</summary>
/// <param name="directory">the directory that is backed up; restic runs in its parent</param>
internal sealed partial class VanishedFiles(string directory, DateTimeOffset startedAt)
{
    private const int NoSuchFile = 2;
    private const int NotDirectory = 20;
    private const int CurrentDirectory = -100;
    private const int NoFollow = 0x100;

    // The masks and the layout of struct statx.
    private const uint ChangeTime = 0x80;
    private const uint BirthTime = 0x800;
    private const int BirthTimeOffset = 80;
    private const int ChangeTimeOffset = 96;
    private const int StatxBytes = 256;

    public bool Explains(ResticLine error)
    {
        // The scan only estimates the size.
        if (error.During == "scan")
            return true;
        if (ResticOutput.CauseOf(error) is { } cause)
            return cause.EndsWith(ResticOutput.NoSuchFile, StringComparison.Ordinal)
                || cause.EndsWith(ResticOutput.NotDirectory, StringComparison.Ordinal);
        // Versions before 0.17.1 may omit the cause. They also garble names that are not UTF-8.
        return error.Item is { } item && item.AsSpan().IndexOfAny('\uFFFD', '\0') < 0
            && IsGoneOrNew(Path.Combine(Path.GetDirectoryName(directory)!, item));
    }

    /// <summary>The task may already have created another file with the same name.</summary>
    private bool IsGoneOrNew(string path)
    {
        var facts = new byte[StatxBytes];
        if (Statx(CurrentDirectory, path, NoFollow, BirthTime | ChangeTime, facts) < 0)
            return Marshal.GetLastPInvokeError() is NoSuchFile or NotDirectory;
        var offset = (BitConverter.ToUInt32(facts) & BirthTime) != 0 ? BirthTimeOffset : ChangeTimeOffset;
        var milliseconds =
            (BitConverter.ToInt64(facts, offset) * 1000) + (BitConverter.ToUInt32(facts, offset + 8) / 1_000_000);
        return milliseconds > startedAt.ToUnixTimeMilliseconds();
    }

    [LibraryImport("libc", EntryPoint = "statx", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int Statx(int parent, string path, int flags, uint mask, [Out] byte[] facts);
}
