using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;
using Orchestrator.Core.Primitives;
using Orchestrator.Core.Primitives.Linux;

namespace Orchestrator.Raft.Log;

public sealed class PosixDisk : ILogDisk
{
    private const int OwnerOnly = 0x180; // rw-------

    /// <exception cref="LogException">the system does not report failed flushes</exception>
    public PosixDisk()
    {
        using var invalid = new SafeFileHandle(-1, ownsHandle: false);
        if (LibC.fdatasync(invalid) != -1)
            throw new LogException(LogFailure.FlushFailed, "this system does not report failed flushes: a test flush "
                + "that must fail succeeded. Durability cannot be guaranteed, so nothing is written. Check what "
                + "intercepts the daemon's system calls (eatmydata, LD_PRELOAD, a sandbox) and start the "
                + "daemon without it.");
    }

    public DiskFile Create(string path) => OpenWith(path, LibC.O_WRONLY | LibC.O_CREAT | LibC.O_EXCL);

    public DiskFile Open(string path) => OpenWith(path, LibC.O_WRONLY);

    public void Write(DiskFile file, long offset, ReadOnlySpan<byte> bytes)
    {
        while (!bytes.IsEmpty)
        {
            var written = LibC.pwrite(file.Handle, bytes, bytes.Length, offset);
            if (written > 0)
            {
                offset += written;
                bytes = bytes[(int)written..];
            }
            else if (written == 0 || Errno.Last != Errno.EINTR)
            {
                throw WriteFailed($"write {bytes.Length} bytes at offset {offset} of", file.Path);
            }
        }
    }

    public void SetLength(DiskFile file, long length)
    {
        if (LibC.ftruncate(file.Handle, length) != 0)
            throw WriteFailed($"set the length to {length} bytes of", file.Path);
    }

    public void Flush(DiskFile file)
    {
        if (LibC.fdatasync(file.Handle) != 0)
            throw FlushFailed(file.Path);
    }

    public void FlushDirectory(string path)
    {
        using var directory = LibC.open(path, LibC.O_RDONLY | LibC.O_DIRECTORY | LibC.O_CLOEXEC, 0);
        if (directory.IsInvalid || Posix.fsync(directory) != 0)
            throw FlushFailed(path);
    }

    public void Rename(string from, string to) => Guard("rename", from, () => File.Move(from, to, overwrite: true));

    public void Delete(string path) => Guard("delete", path, () => File.Delete(path));

    private static DiskFile OpenWith(string path, int flags)
    {
        var handle = LibC.open(path, flags | LibC.O_CLOEXEC, OwnerOnly);
        return handle.IsInvalid ? throw WriteFailed("open", path) : new DiskFile(path, handle);
    }

    private static void Guard(string verb, string path, Action action) => FileErrors.OrThrow(
        action, e => new LogException(LogFailure.InputOutput, $"cannot {verb} {path}: {e.Message}", e));

    private static LogException WriteFailed(string verb, string path)
    {
        var error = Errno.Last;
        var reason = Marshal.GetPInvokeErrorMessage(error);
        return error is Errno.ENOSPC or Errno.EDQUOT
            ? new LogException(LogFailure.DiskFull, $"disk full: cannot {verb} {path} ({reason}). "
                + "The manager stops; nothing that it acknowledged is lost. Free some space and start it again.")
            : new LogException(LogFailure.InputOutput, $"cannot {verb} {path}: {reason}. "
                + "The manager stops; check the disk and the directory's permissions, then start it again.");
    }

    private static LogException FlushFailed(string path)
    {
        var reason = Errno.Message;
        return new LogException(LogFailure.FlushFailed, $"the disk did not persist a write: flush of {path} failed: "
            + $"{reason}. The manager stops and does not retry, because the system may have dropped the data. Check "
            + "the disk (kernel log, free space) before you start the manager again.");
    }
}
