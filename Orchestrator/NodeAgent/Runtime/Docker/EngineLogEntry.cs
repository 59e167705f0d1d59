using System.Buffers.Text;
using System.Text;

namespace Orchestrator.NodeAgent.Runtime.Docker;

/// <summary>One log message of the engine: a line, or a part of a long line.</summary>
internal readonly record struct EngineLogEntry(LogStream Stream, DateTimeOffset Timestamp, ReadOnlyMemory<byte> Text)
{
    /// <summary><c>2006-01-02T15:04:05.000000000Z</c>; a zone such as <c>+02:00</c> is longer.</summary>
    private const int MinStampBytes = 30;

    /// <summary>The longest timestamp and the space after it.</summary>
    public const int MaxStampBytes = 36;

    /// <summary>Splits off the timestamp. Uses the fallback if there is none (the engine's own messages).</summary>
    public static EngineLogEntry Parse(LogStream stream, ReadOnlyMemory<byte> message, DateTimeOffset fallback) =>
        TryParseStamp(message.Span, out var time, out var length)
            ? new EngineLogEntry(stream, time, message[length..])
            : new EngineLogEntry(stream, fallback, message);

    /// <param name="length">bytes of the timestamp and the space after it</param>
    public static bool TryParseStamp(ReadOnlySpan<byte> text, out DateTimeOffset time, out int length)
    {
        time = default;
        length = text[..Math.Min(text.Length, MaxStampBytes)].IndexOf((byte)' ') + 1;
        if (length <= MinStampBytes || text[4] != '-' || text[10] != 'T' || text[19] != '.')
            return false;
        if (TryParseUtc(text[..(length - 1)], out time))
            return true;
        Span<char> stamp = stackalloc char[MaxStampBytes];
        var chars = stamp[..Encoding.Latin1.GetChars(text[..(length - 1)], stamp)];
        if (EngineTime.Parse(chars) is not { } parsed)
            return false;
        time = parsed;
        return true;
    }

    /// <summary>The usual form, without the general parser, because the log archive reads every line. Without its last
    /// two digits, it is the round-trip format of .NET.</summary>
    private static bool TryParseUtc(ReadOnlySpan<byte> stamp, out DateTimeOffset time)
    {
        time = default;
        if (stamp.Length != MinStampBytes || stamp[^1] != 'Z')
            return false;
        Span<byte> shortened = stackalloc byte[MinStampBytes - 2];
        stamp[..shortened.Length].CopyTo(shortened);
        shortened[^1] = (byte)'Z';
        return Utf8Parser.TryParse(shortened, out time, out _, 'O') && time.Year > 1;
    }
}
