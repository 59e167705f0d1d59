using System.Buffers;
using System.Globalization;
using System.Text;
using Microsoft.Win32.SafeHandles;

namespace Orchestrator.NodeAgent.Runtime.Processes;

/// <summary>Writes task output to rotating files in the Kubernetes CRI log format:
/// <c>2026-01-31T10:20:30.1234567Z stdout F text</c>, with <c>P</c> instead of <c>F</c> for a partial line. A full disk
/// drops lines but never fails the task; the loss is logged once there is space.</summary>
internal sealed class TaskLogWriter(TaskDirectory directory, ProcessPlan plan, TimeProvider time) : IDisposable
{
    internal const int MaxLineBytes = 64 << 10;

    /// <summary>The timestamp, stream, F or P flag and newline, rounded up.</summary>
    private const int OverheadBytes = 40;

    private readonly ArrayBufferWriter<byte> _stdout = new(1024);
    private readonly ArrayBufferWriter<byte> _stderr = new(1024);
    private readonly MemoryStream _batch = new();
    private SafeFileHandle? _file;

    /// <summary>A restarted sidecar continues with the next file.</summary>
    private int _number = directory.LogNumbers().LastOrDefault();

    private long _length;
    private long _lost;

    internal void Append(LogStream stream, ReadOnlySpan<byte> text)
    {
        var partial = stream == LogStream.Stdout ? _stdout : _stderr;
        while (!text.IsEmpty)
        {
            var end = text.IndexOf((byte)'\n');
            var take = Math.Min(end < 0 ? text.Length : end, MaxLineBytes - partial.WrittenCount);
            partial.Write(text[..take]);
            text = text[take..];
            if (take == end)
            {
                AddEntry(stream, partial, isFull: true);
                text = text[1..];
            }
            else if (partial.WrittenCount == MaxLineBytes)
                AddEntry(stream, partial, isFull: false);
        }

        Flush();
    }

    internal void Finish()
    {
        if (_stdout.WrittenCount > 0)
            AddEntry(LogStream.Stdout, _stdout, isFull: false);
        if (_stderr.WrittenCount > 0)
            AddEntry(LogStream.Stderr, _stderr, isFull: false);
        Flush();
    }

    public void Dispose()
    {
        _file?.Dispose();
        _batch.Dispose();
    }

    private void AddEntry(LogStream stream, ArrayBufferWriter<byte> line, bool isFull)
    {
        var text = line.WrittenSpan;
        line.ResetWrittenCount();
        // A batch goes into one file: it must end where the file is full.
        if (_length + _batch.Length + text.Length + OverheadBytes > plan.LogBytes)
            Flush();
        Span<byte> stamp = stackalloc byte[OverheadBytes];
        time.GetUtcNow().UtcDateTime.TryFormat(stamp, out var stampLength, "O", CultureInfo.InvariantCulture);
        _batch.Write(stamp[..stampLength]);
        _batch.Write(ProcessLogLine.Label(stream));
        _batch.Write(isFull ? "F "u8 : "P "u8);
        _batch.Write(text);
        _batch.WriteByte((byte)'\n');
        if (_batch.Length >= MaxLineBytes)
            Flush();
    }

    private void Flush()
    {
        if (_batch.Length == 0)
            return;
        var batch = _batch.GetBuffer().AsSpan(0, (int)_batch.Length);
        try
        {
            var file = FileWithSpace(batch.Length);
            if (_lost > 0)
                _length += WriteLoss(file);
            _lost = 0;
            RandomAccess.Write(file, batch, _length);
            _length += batch.Length;
        }
        catch (IOException)
        {
            // The length stays: the next entry overwrites what was written of this batch.
            _lost += batch.Count((byte)'\n');
        }

        _batch.SetLength(0);
        if (_batch.Capacity > 2 * MaxLineBytes)
            _batch.Capacity = MaxLineBytes;
    }

    private int WriteLoss(SafeFileHandle file)
    {
        var stamp = time.GetUtcNow().UtcDateTime.ToString("O", CultureInfo.InvariantCulture);
        var note = Encoding.UTF8.GetBytes($"{stamp} system F {_lost} lines were lost: the log could not be written\n");
        RandomAccess.Write(file, note, _length);
        return note.Length;
    }

    private SafeFileHandle FileWithSpace(int bytes)
    {
        if (_file is not null && (_length == 0 || _length + bytes <= plan.LogBytes))
            return _file;
        _file?.Dispose();
        _file = null;
        _number++;
        _length = 0;
        _file = Open(directory.LogFile(_number));
        var oldest = _number - plan.LogFiles;
        if (oldest > 0)
            File.Delete(directory.LogFile((int)oldest));
        return _file;
    }

    private static SafeFileHandle Open(string path)
    {
        using (RestrictedFile.OpenWrite(path, FileMode.OpenOrCreate))
            return File.OpenHandle(path, FileMode.Open, FileAccess.Write, FileShare.ReadWrite | FileShare.Delete);
    }
}
