using System.Buffers;

namespace Orchestrator.NodeAgent.Runtime.Docker;

/// <summary>Parses the Docker log of a container with a TTY, which has no stream headers. A message begins with a
/// timestamp, and ends at a newline or after 16 KiB.</summary>
internal static class LogTerminal
{
    private const int MessageBytes = 16 * 1024;

    public static bool TryTake(
        ref ReadOnlySequence<byte> buffer, bool completed, DateTimeOffset last, out EngineLogEntry message)
    {
        message = default;
        var window = buffer.Slice(0, Math.Min(buffer.Length, EngineLogEntry.MaxStampBytes + MessageBytes));
        var complete = completed || window.PositionOf((byte)'\n') is not null || window.Length < buffer.Length;
        if (!complete || window.IsEmpty)
            return false;
        var bytes = window.ToArray();
        var stampEnd = EngineLogEntry.TryParseStamp(bytes, out _, out var length) ? length : 0;
        var newline = bytes.AsSpan(stampEnd).IndexOf((byte)'\n');
        var endsAtNewline = newline is >= 0 and < MessageBytes;
        var end = stampEnd + (endsAtNewline ? newline + 1 : Math.Min(bytes.Length - stampEnd, MessageBytes));
        message = EngineLogEntry.Parse(LogStream.Stdout, bytes.AsMemory(0, end), last);
        buffer = buffer.Slice(end);
        return true;
    }
}
