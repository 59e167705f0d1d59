using Microsoft.Win32.SafeHandles;

namespace Orchestrator.Raft.Log;

/// <summary>All of the log's disk writes. Tests use it to count them and to inject failed or torn writes.</summary>
/// <remarks>All methods block and throw <see cref="LogException"/>; every such exception is final.</remarks>
public interface ILogDisk
{
    /// <summary>Creates a file that only this user can read; fails if it exists.</summary>
    DiskFile Create(string path);

    DiskFile Open(string path);

    /// <summary>Writes all bytes at the offset, or throws: then any part of them may be in the file.</summary>
    void Write(DiskFile file, long offset, ReadOnlySpan<byte> bytes);

    /// <summary>Truncates the file, or extends it with sparse zeros.</summary>
    void SetLength(DiskFile file, long length);

    /// <summary>Returns when the file's bytes and length survive a power cut.</summary>
    void Flush(DiskFile file);

    /// <summary>Returns when files created, renamed and deleted in the directory stay so after a power cut.</summary>
    void FlushDirectory(string path);

    /// <summary>Replaces <paramref name="to"/>, atomically.</summary>
    void Rename(string from, string to);

    void Delete(string path);
}

public sealed record DiskFile(string Path, SafeFileHandle Handle) : IDisposable
{
    public void Dispose() => Handle.Dispose();
}
