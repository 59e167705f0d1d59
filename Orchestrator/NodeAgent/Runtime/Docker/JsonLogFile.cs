using System.Buffers;
using System.Text.Json;
using Microsoft.Win32.SafeHandles;
using Orchestrator.Core.Primitives.Linux;

namespace Orchestrator.NodeAgent.Runtime.Docker;

/// <summary>One open file of the engine's log driver <c>json-file</c>, and a position in it.</summary>
/// <remarks>Every method may throw an <see cref="IOException"/>.</remarks>
internal sealed class JsonLogFile(SafeFileHandle handle) : IDisposable
{
    /// <summary>A message has at most 16 KiB, and escaping can make that six times as long.</summary>
    private const int BufferBytes = 128 * 1024;

    private static readonly byte[] Damaged = [.. "lines may be missing: the container's log file is damaged\n"u8];

    private long _offset;
    private DateTimeOffset _last = DateTimeOffset.UnixEpoch;

    public SafeFileHandle Handle => handle;

    /// <summary>Identifies the file after it was renamed, while it is open.</summary>
    public ulong Inode { get; } = InodeOf($"/proc/self/fd/{handle.DangerousGetHandle()}");

    /// <returns>null if there is no such file</returns>
    public static JsonLogFile? Open(string path) => InodeOf(path) == 0 ? null
        : FileErrors.OrElse<JsonLogFile?>(
            () => new(File.OpenHandle(path, share: FileShare.ReadWrite | FileShare.Delete)), null);

    /// <returns>0 if there is no such file</returns>
    public static ulong InodeOf(string path) =>
        LibC.statx(LibC.AT_FDCWD, path, 0, LibC.STATX_BASIC_STATS, out var status) < 0 ? 0 : status.Inode;

    /// <summary>Moves to a message before the time, searching from the end, or else to the first message.</summary>
    /// <returns>false if the first message is not before the time</returns>
    public bool SeekBefore(DateTimeOffset time)
    {
        var length = RandomAccess.GetLength(handle);
        for (long back = BufferBytes; ; back *= 4)
        {
            var start = _offset = Math.Max(0, length - back);
            // The first line may be the rest of a message.
            var isBefore = Read().Skip(start == 0 ? 0 : 1)
                .Any(message => message.Stream != LogStream.System && message.Timestamp < time);
            if (isBefore || start == 0)
            {
                _offset = start;
                if (start > 0)
                    Read(maxMessages: 1);
                return isBefore;
            }
        }
    }

    /// <returns>the next messages; none at the end. A line that cannot be parsed is a system message.</returns>
    public List<EngineLogEntry> Read(int maxMessages = int.MaxValue)
    {
        List<EngineLogEntry> messages = [];
        var buffer = ArrayPool<byte>.Shared.Rent(BufferBytes);
        var rest = buffer.AsSpan(0, RandomAccess.Read(handle, buffer.AsSpan(0, BufferBytes), _offset));
        while (messages.Count < maxMessages)
        {
            var length = rest.IndexOf((byte)'\n') is >= 0 and var end ? end + 1 : rest.Length;
            if (length < BufferBytes && rest[..length] is not [.., (byte)'\n'])
                break; // the end, or a line that is still being written
            messages.Add(Parse(rest[..length]) ?? new(LogStream.System, _last, Damaged));
            _last = messages[^1].Timestamp;
            _offset += length;
            rest = rest[length..];
        }
        ArrayPool<byte>.Shared.Return(buffer);
        return messages;
    }

    public void Dispose() => handle.Dispose();

    /// <summary>A power failure can leave zeros before a line.</summary>
    private static EngineLogEntry? Parse(ReadOnlySpan<byte> line)
    {
        var json = new Utf8JsonReader(line.TrimStart((byte)0));
        var (stream, time, text) = (LogStream.Stdout, (DateTimeOffset?)null, ReadOnlyMemory<byte>.Empty);
        try
        {
            json.Read();
            while (json.Read() && json.TokenType == JsonTokenType.PropertyName)
                if (json.ValueTextEquals("log"u8) && json.Read())
                {
                    var bytes = GC.AllocateUninitializedArray<byte>(json.ValueSpan.Length);
                    text = bytes.AsMemory(0, json.CopyString(bytes));
                }
                else if (json.ValueTextEquals("stream"u8) && json.Read())
                    stream = json.ValueTextEquals("stderr"u8) ? LogStream.Stderr : LogStream.Stdout;
                else if (json.ValueTextEquals("time"u8) && json.Read())
                    time = json.GetDateTimeOffset();
                else
                    json.Skip();
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException or FormatException)
        {
            return null;
        }
        return time is null ? null : new(stream, time.Value, text);
    }
}
