using Orchestrator.Core.Primitives.Linux;

namespace Orchestrator.Core.Primitives;

/// <summary>Atomic, crash-safe replacement of small files that only their owner can read.</summary>
/// <remarks>Calls fsync directly: .NET's flush methods ignore disk errors, and cannot flush a directory.</remarks>
public static class DurableFile
{
    public const UnixFileMode OwnerOnly = UnixFileMode.UserRead | UnixFileMode.UserWrite;
    public const UnixFileMode OwnerOnlyDirectory = OwnerOnly | UnixFileMode.UserExecute;

    private const string TemporarySuffix = ".tmp";

    /// <exception cref="IOException">the write failed; the old file remains</exception>
    public static void Replace(string path, ReadOnlySpan<byte> content)
    {
        var temporary = path + TemporarySuffix;
        File.Delete(temporary);
        using (var file = new FileStream(temporary, new FileStreamOptions
        {
            Mode = FileMode.CreateNew, Access = FileAccess.Write, UnixCreateMode = OwnerOnly, BufferSize = 0,
        }))
        {
            file.Write(content);
            Check(Posix.fsync(file.SafeFileHandle), temporary);
        }
        File.Move(temporary, path, overwrite: true);
        FlushDirectory(Path.GetDirectoryName(path)!);
    }

    /// <summary>Replaces the file atomically but without a flush, for content that need not survive a reboot.</summary>
    public static void ReplaceUnflushed(string path, string text)
    {
        File.WriteAllText(path + ".next", text);
        File.Move(path + ".next", path, overwrite: true);
    }

    /// <summary>Syncs a large file that was written under a temporary name, and renames it.</summary>
    /// <param name="written">the temporary file, still open and in the target's directory</param>
    /// <exception cref="IOException">a disk error, or the target exists and must not be overwritten</exception>
    public static void Publish(FileStream written, string path, bool overwrite)
    {
        written.Flush();
        Check(Posix.fsync(written.SafeFileHandle), written.Name);
        File.Move(written.Name, path, overwrite);
        FlushDirectory(Path.GetDirectoryName(path)!);
    }

    public static void Remove(string path)
    {
        if (!File.Exists(path))
            return;
        File.Delete(path);
        FlushDirectory(Path.GetDirectoryName(path)!);
    }

    /// <summary>Deletes the directory with its content, if it exists. Not durable by itself.</summary>
    public static void DeleteDirectory(string path)
    {
        if (Directory.Exists(path))
            Directory.Delete(path, recursive: true);
    }

    /// <summary>Makes the creation and removal of the directory's entries durable.</summary>
    public static void FlushDirectory(string path)
    {
        if (!OperatingSystem.IsLinux())
            return; // only the client runs on other systems, and its files are still replaced atomically
        using var directory = LibC.open(path, LibC.O_RDONLY | LibC.O_CLOEXEC);
        Check(directory.IsInvalid ? -1 : Posix.fsync(directory), path);
    }

    private static void Check(int result, string path)
    {
        if (result != 0)
            throw new IOException($"cannot sync {path} to disk: {Errno.Message}");
    }
}
