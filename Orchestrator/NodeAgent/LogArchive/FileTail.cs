using System.Buffers;
using MessagePack;
using Microsoft.Win32.SafeHandles;

namespace Orchestrator.NodeAgent.LogArchive;

/// <summary>A position in a series of rotated files.</summary>
[MessagePackObject]
public sealed record TailPosition
{
    [Key(0)] public ArchiveKind Kind { get; init; }

    /// <summary>The file's first bytes, which begin with a time. Unlike its name, they survive a rotation.</summary>
    [Key(1)] public string Head { get; init; } = "";

    [Key(2)] public long Offset { get; init; }

    /// <summary>When the position was reached.</summary>
    [Key(3)] public DateTimeOffset ReadAt { get; init; }
}

/// <summary>Reads the lines that were appended to a series of rotated files, such as the access log.</summary>
/// <param name="paths">lists the files, newest first; they need not exist</param>
internal sealed class FileTail(TailPosition saved, Func<IEnumerable<string>> paths)
{
    private const int HeadBytes = 64;

    /// <summary>Longer lines are skipped.</summary>
    private const int MaxLineBytes = 256 * 1024;

    private (DateTime WrittenAt, long Length)? _caughtUpAt;
    private bool _hasMissed;

    public TailPosition Position { get; private set; } = saved;

    /// <param name="add">receives each line, which is valid only during the call; returns false to stop soon</param>
    /// <param name="lost">called if the file of the position was rotated away</param>
    /// <returns>false if there may be more lines</returns>
    /// <exception cref="IOException">a file cannot be read</exception>
    public bool Read(DateTimeOffset now, Func<ReadOnlyMemory<byte>, bool> add, Action lost)
    {
        // The directory may belong to the unprivileged proxy. A FIFO would block the opening, and has the length 0.
        var files = paths().Select(path => new FileInfo(path))
            .Where(file => file is { Exists: true, LinkTarget: null, Length: >= HeadBytes });
        if (files.FirstOrDefault() is not { } newest || _caughtUpAt == (newest.LastWriteTimeUtc, newest.Length))
            return true;
        _caughtUpAt = null;
        List<(SafeFileHandle Handle, string Head)> open = [];
        try
        {
            OpenUpToPosition(files, open);
            if (Position.Head.Length > 0 && open is [.., var oldest] && oldest.Head != Position.Head)
            {
                // A rotation can hide a file from one listing, but not from two in a row.
                _hasMissed = !_hasMissed;
                if (_hasMissed)
                    return true;
                lost();
            }
            _hasMissed = false;
            for (var i = open.Count - 1; i >= 0; i--)
                if (!ReadFile(open[i].Handle, open[i].Head, now, add))
                    return false;
            _caughtUpAt = (newest.LastWriteTimeUtc, newest.Length);
            return true;
        }
        finally
        {
            open.ForEach(file => file.Handle.Dispose());
        }
    }

    private void OpenUpToPosition(IEnumerable<FileInfo> files, List<(SafeFileHandle Handle, string Head)> open)
    {
        var bytes = new byte[HeadBytes];
        foreach (var file in files)
        {
            var handle = File.OpenHandle(file.FullName, share: FileShare.ReadWrite | FileShare.Delete);
            open.Add((handle, ""));
            var head = Convert.ToBase64String(bytes, 0, RandomAccess.Read(handle, bytes, 0));
            // A rotation between two opens presents the same file again, under its next name.
            if (open.Exists(known => known.Head == head))
                throw new IOException("the log is being rotated");
            open[^1] = (handle, head);
            if (head == Position.Head)
                return;
        }
    }

    private bool ReadFile(SafeFileHandle file, string head, DateTimeOffset now, Func<ReadOnlyMemory<byte>, bool> add)
    {
        if (head != Position.Head)
            Position = Position with { Head = head, Offset = 0 };
        var buffer = ArrayPool<byte>.Shared.Rent(MaxLineBytes);
        var continues = true;
        while (continues)
        {
            var (count, start) = (RandomAccess.Read(file, buffer.AsSpan(0, MaxLineBytes), Position.Offset), 0);
            for (int end; (end = Array.IndexOf(buffer, (byte)'\n', start, count - start)) >= 0; start = end + 1)
                continues &= add(buffer.AsMemory(start..end));
            if (start == 0 && count < MaxLineBytes)
                break; // the end, or a line that is still being written
            Position = Position with { Offset = Position.Offset + (start == 0 ? count : start), ReadAt = now };
        }
        ArrayPool<byte>.Shared.Return(buffer);
        return continues;
    }
}
