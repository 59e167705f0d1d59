using System.Buffers.Binary;
using System.Text;
using System.Text.Unicode;

namespace Orchestrator.NodeAgent.Networks.Dns;

/// <summary>A parsed DNS query (RFC 1035).</summary>
internal sealed record DnsQuery
{
    internal const int HeaderBytes = 12;
    internal const int MaxLabelLength = 63;

    /// <summary>The UDP reply size limit for clients without EDNS.</summary>
    private const int MinUdpSize = 512;

    /// <summary>The largest UDP reply that avoids fragmentation.</summary>
    private const int MaxUdpSize = 1232;

    private const int MaxNameLength = 255;
    private const int OptRecordType = 41;

    internal required ReadOnlyMemory<byte> Message { get; init; }

    /// <summary>The end offset of the question section, which follows the header.</summary>
    internal required int End { get; init; }

    /// <summary>Lower case, without the final dot. Empty if not representable, as with a dot in a label.</summary>
    internal required string Name { get; init; }

    internal required int Type { get; init; }

    internal required bool IsInternet { get; init; }

    /// <summary>The query uses EDNS (RFC 6891), so the reply must too.</summary>
    internal required bool HasEdns { get; init; }

    internal required int MaxUdpReplyBytes { get; init; }

    internal ReadOnlySpan<byte> Question => Message.Span[HeaderBytes..End];

    /// <returns>null unless the message has exactly one well-formed question</returns>
    internal static DnsQuery? Parse(ReadOnlyMemory<byte> message)
    {
        var bytes = message.Span;
        if (bytes.Length < HeaderBytes || ReadUInt16(bytes, 4) != 1) // QDCOUNT
            return null;
        if (NameEnd(bytes, HeaderBytes) is not { } end || bytes.Length < end + 4) // QTYPE and QCLASS follow the name
            return null;
        var size = EdnsSize(bytes, end + 4);
        return new DnsQuery
        {
            Message = message,
            End = end + 4,
            Name = Text(bytes[HeaderBytes..end]),
            Type = ReadUInt16(bytes, end),
            IsInternet = ReadUInt16(bytes, end + 2) == 1,
            HasEdns = size is not null,
            MaxUdpReplyBytes = Math.Clamp(size ?? MinUdpSize, MinUdpSize, MaxUdpSize),
        };
    }

    internal static bool IsReply(ReadOnlySpan<byte> header) => (header[2] & 0x80) != 0;

    internal static bool IsStandardQuery(ReadOnlySpan<byte> header) => (header[2] & 0x78) == 0;

    /// <returns>the client's EDNS UDP payload size; null if it sends none</returns>
    private static int? EdnsSize(ReadOnlySpan<byte> bytes, int at)
    {
        // The header counts the records of three sections. After its name, each has TYPE, CLASS, TTL and RDLENGTH.
        for (var left = ReadUInt16(bytes, 6) + ReadUInt16(bytes, 8) + ReadUInt16(bytes, 10); left > 0; left--)
        {
            if (NameEnd(bytes, at) is not { } end || bytes.Length < end + 10)
                return null;
            if (ReadUInt16(bytes, end) == OptRecordType)
                return ReadUInt16(bytes, end + 2); // an OPT record has the size in its CLASS field
            at = end + 10 + ReadUInt16(bytes, end + 8);
        }
        return null;
    }

    /// <returns>the end offset of the name; null if the name is malformed</returns>
    private static int? NameEnd(ReadOnlySpan<byte> bytes, int start)
    {
        for (var at = start; at < bytes.Length && at - start < MaxNameLength; at += bytes[at] + 1)
            if (bytes[at] == 0)
                return at + 1;
            else if (bytes[at] > MaxLabelLength)
                return null; // a compression pointer, which has nothing to point to in a question
        return null;
    }

    private static string Text(ReadOnlySpan<byte> name)
    {
        var labels = new List<string>();
        for (var at = 0; name[at] > 0; at += name[at] + 1)
        {
            var label = name.Slice(at + 1, name[at]);
            if (!Utf8.IsValid(label) || label.Contains((byte)'.'))
                return "";
            labels.Add(Encoding.UTF8.GetString(label));
        }
        return string.Join('.', labels).ToLowerInvariant();
    }

    internal static int ReadUInt16(ReadOnlySpan<byte> bytes, int at) =>
        BinaryPrimitives.ReadUInt16BigEndian(bytes[at..]);
}
