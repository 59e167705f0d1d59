using System.Buffers.Binary;
using System.Text;

namespace Orchestrator.NodeAgent.Networks.Dns;

/// <summary>What a program asks a name server, as RFC 1035 writes it.</summary>
internal sealed record DnsQuery
{
    internal const int HeaderBytes = 12;

    /// <summary>Of an answer over UDP, for who does not say that it takes more.</summary>
    private const int UsualRoom = 512;

    /// <summary>What passes every network whole.</summary>
    private const int MostRoom = 1232;

    private const int LongestName = 255;
    private const int LongestLabel = 63;
    private const int OptionType = 41;
    private static readonly UTF8Encoding Strict = new(false, throwOnInvalidBytes: true);

    /// <summary>The message as it came.</summary>
    internal required ReadOnlyMemory<byte> Message { get; init; }

    /// <summary>Where the question ends, which begins behind the header.</summary>
    internal required int End { get; init; }

    /// <summary>In lower case and without the last dot; empty when no text says it, as with a dot in a label.</summary>
    internal required string Name { get; init; }

    internal required int Type { get; init; }

    internal required bool IsInternet { get; init; }

    /// <summary>It knows RFC 6891, so the answer says that too.</summary>
    internal required bool IsExtended { get; init; }

    /// <summary>Bytes of an answer over UDP.</summary>
    internal required int Room { get; init; }

    internal ReadOnlySpan<byte> Question => Message.Span[HeaderBytes..End];

    /// <returns>null when it is not one question, well formed</returns>
    internal static DnsQuery? Parse(ReadOnlyMemory<byte> message)
    {
        var bytes = message.Span;
        if (bytes.Length < HeaderBytes || Number(bytes, 4) != 1)
            return null;
        if (NameEnd(bytes, HeaderBytes) is not { } end || bytes.Length < end + 4)
            return null;

        var size = ExtendedSize(bytes, end + 4);
        return new DnsQuery
        {
            Message = message,
            End = end + 4,
            Name = Text(bytes[HeaderBytes..end]),
            Type = Number(bytes, end),
            IsInternet = Number(bytes, end + 2) == 1,
            IsExtended = size is not null,
            Room = Math.Clamp(size ?? UsualRoom, UsualRoom, MostRoom),
        };
    }

    internal static bool IsReply(ReadOnlySpan<byte> header) => (header[2] & 0x80) != 0;

    /// <summary>A plain question: no update, no notice of one.</summary>
    internal static bool IsUsual(ReadOnlySpan<byte> header) => (header[2] & 0x78) == 0;

    /// <returns>how much the sender takes over UDP; null when it does not say</returns>
    private static int? ExtendedSize(ReadOnlySpan<byte> bytes, int at)
    {
        for (var left = Number(bytes, 6) + Number(bytes, 8) + Number(bytes, 10); left > 0; left--)
        {
            if (NameEnd(bytes, at) is not { } end || bytes.Length < end + 10)
                return null;
            if (Number(bytes, end) == OptionType)
                return Number(bytes, end + 2);
            at = end + 10 + Number(bytes, end + 8);
        }
        return null;
    }

    /// <returns>where the name that begins there ends; null when it does not</returns>
    private static int? NameEnd(ReadOnlySpan<byte> bytes, int start)
    {
        for (var at = start; at < bytes.Length && at - start < LongestName; at += bytes[at] + 1)
            if (bytes[at] == 0)
                return at + 1;
            else if (bytes[at] > LongestLabel)
                return null; // a pointer: there is nothing before a question that it could lead to
        return null;
    }

    private static string Text(ReadOnlySpan<byte> name)
    {
        var labels = new List<string>();
        try
        {
            for (var at = 0; name[at] > 0; at += name[at] + 1)
                labels.Add(Strict.GetString(name.Slice(at + 1, name[at])));
        }
        catch (DecoderFallbackException)
        {
            return "";
        }
        return labels.Any(label => label.Contains('.')) ? "" : string.Join('.', labels).ToLowerInvariant();
    }

    internal static int Number(ReadOnlySpan<byte> bytes, int at) => BinaryPrimitives.ReadUInt16BigEndian(bytes[at..]);
}
