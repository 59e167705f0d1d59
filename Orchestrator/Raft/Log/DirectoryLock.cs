using System.Globalization;
using System.Text;
using Microsoft.Win32.SafeHandles;
using Orchestrator.Core.Primitives.Linux;

namespace Orchestrator.Raft.Log;

/// <summary>An exclusive lock on a directory. The kernel releases it when the process exits.</summary>
public sealed class DirectoryLock : IDisposable
{
    private const int ReadableByAll = 0x1A4; // rw-r--r--: the file contains only the process ID

    private readonly SafeFileHandle _file;

    private DirectoryLock(SafeFileHandle file) => _file = file;

    /// <exception cref="LogException">already locked (<see cref="LogFailure.InUse"/>), or an I/O error</exception>
    public static DirectoryLock Acquire(string directory)
    {
        var path = Path.Combine(directory, DataFiles.Lock);
        var file = LibC.open(path, LibC.O_RDWR | LibC.O_CREAT | LibC.O_CLOEXEC, ReadableByAll);
        if (file.IsInvalid)
            throw Failed("open", path);
        if (LibC.flock(file, LibC.LOCK_EX | LibC.LOCK_NB) != 0)
            using (file)
                throw Errno.Last == Errno.EAGAIN
                    ? InUse(directory, file)
                    : Failed("lock", path);
        WriteProcessId(file);
        return new DirectoryLock(file);
    }

    /// <summary>Unlocks explicitly, because a forked child process shares the descriptor until it calls exec.</summary>
    public void Dispose()
    {
        if (!_file.IsClosed)
            _ = LibC.flock(_file, LibC.LOCK_UN);
        _file.Dispose();
    }

    private static void WriteProcessId(SafeFileHandle file)
    {
        // For diagnostics only: the lock does not depend on the file's content.
        var text = Encoding.ASCII.GetBytes(LibC.getpid().ToString(CultureInfo.InvariantCulture));
        if (LibC.ftruncate(file, 0) == 0)
            _ = LibC.pwrite(file, text, text.Length, 0);
    }

    private static LogException InUse(string directory, SafeFileHandle file)
    {
        var text = new byte[16];
        var length = RandomAccess.Read(file, text, 0);
        var holder = length > 0 ? $"process {Encoding.ASCII.GetString(text, 0, length)}" : "another process";
        return new LogException(LogFailure.InUse,
            $"data directory {directory} is in use by {holder}. Stop that process, or use a different data directory.");
    }

    private static LogException Failed(string verb, string path) => new(
        LogFailure.InputOutput,
        $"cannot {verb} {path}: {Errno.Message}");
}
