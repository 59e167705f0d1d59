using System.Buffers.Binary;
using System.Net;
using System.Text;

namespace Orchestrator.NodeAgent.Networks.Dns;

/// <summary>What a name server answers, as RFC 1035 writes it.</summary>
internal static class DnsReply
{
    internal const int Malformed = 1;
    internal const int Failed = 2;
    internal const int Unknown = 3;
    internal const int NotDone = 4;
    internal const int Refused = 5;

    /// <summary>Of the header's fourth byte.</summary>
    internal const int ReasonBits = 0x0f;

    /// <summary>Of the header's third byte: the client must repeat the query over TCP.</summary>
    internal const byte CutBit = 0x02;

    internal const int AddressType = 1;
    internal const int AliasType = 5;
    internal const int PointerType = 12;
    internal const int Address6Type = 28;
    internal const int ServiceType = 33;

    private const int InternetClass = 1;
    private const int IsReply = 0x8000;
    private const int IsAuthority = 0x0400;
    private const int IsCut = CutBit << 8;
    private const int WantsMore = 0x0100;
    private const int AsksOthers = 0x0080;
    private const int LongestLabel = 63;

    /// <summary>The name of the question, which begins behind the header.</summary>
    private const int SameName = 0xc000 | DnsQuery.HeaderBytes;

    /// <summary>Type OPT, room, nothing else.</summary>
    private static ReadOnlySpan<byte> Extension => [0, 0, 41, 0x04, 0xd0, 0, 0, 0, 0, 0, 0];

    /// <summary>As many records as fit; one that is cut says so, and its reader asks again over TCP.</summary>
    /// <param name="room">in bytes</param>
    internal static byte[] Answer(DnsQuery query, IEnumerable<DnsRecord> records, int room)
    {
        var extension = query.IsExtended ? Extension : [];
        var reply = new List<byte>(query.Message.Span[..query.End].ToArray());
        var (count, flags) = (0, IsReply | IsAuthority | AsksOthers);
        foreach (var record in records)
        {
            var owner = record.Owner ?? [SameName >> 8, SameName & 0xff];
            if (reply.Count + owner.Length + DnsRecord.HeadBytes + record.Data.Length + extension.Length > room)
            {
                flags |= IsCut;
                break;
            }
            reply.AddRange(owner);
            Add(reply, record.Type, InternetClass, record.Seconds >> 16, record.Seconds & 0xffff);
            Add(reply, record.Data.Length);
            reply.AddRange(record.Data);
            count++;
        }
        reply.AddRange(extension);
        return Headed([.. reply], flags, count, query.IsExtended ? 1 : 0);
    }

    /// <summary>An answer without any: it says why.</summary>
    internal static byte[] Fail(ReadOnlySpan<byte> message, DnsQuery? query, int reason) =>
        Headed(message[..(query?.End ?? DnsQuery.HeaderBytes)].ToArray(), IsReply | AsksOthers | reason, 0, 0);

    /// <summary>An address as a record holds it.</summary>
    internal static DnsRecord Of(IPAddress address, int seconds) =>
        address.GetAddressBytes() is { Length: 4 } four
            ? new DnsRecord(AddressType, seconds, four)
            : new DnsRecord(Address6Type, seconds, address.GetAddressBytes());

    /// <returns>null when no record can hold the name</returns>
    internal static DnsRecord? Of(string name, int seconds, int type = PointerType)
    {
        var data = new List<byte>();
        foreach (var label in name.Split('.').Select(Encoding.UTF8.GetBytes))
        {
            if (label.Length is 0 or > LongestLabel)
                return null;
            data.Add((byte)label.Length);
            data.AddRange(label);
        }
        data.Add(0);
        return data.Count > byte.MaxValue ? null : new DnsRecord(type, seconds, [.. data]);
    }

    /// <summary>An SRV record with priority 0 and weight 1.</summary>
    /// <returns>null when no record can hold the name</returns>
    internal static DnsRecord? Of(DnsEndPoint endpoint, int seconds) =>
        Of(endpoint.Host, seconds, ServiceType) is { } target
            ? target with { Data = [0, 0, 0, 1, (byte)(endpoint.Port >> 8), (byte)endpoint.Port, .. target.Data] }
            : null;

    private static byte[] Headed(byte[] reply, int flags, int answers, int additions)
    {
        var asked = DnsQuery.Number(reply, 2);
        Write(2, flags | (asked & (0x7800 | WantsMore)));
        Write(4, reply.Length > DnsQuery.HeaderBytes ? 1 : 0);
        Write(6, answers);
        Write(8, 0);
        Write(10, additions);
        return reply;

        void Write(int at, int value) => BinaryPrimitives.WriteUInt16BigEndian(reply.AsSpan(at), (ushort)value);
    }

    private static void Add(List<byte> reply, params ReadOnlySpan<int> numbers)
    {
        foreach (var number in numbers)
        {
            reply.Add((byte)(number >> 8));
            reply.Add((byte)number);
        }
    }
}

/// <summary>One answer.</summary>
/// <param name="Seconds">for which it may be remembered</param>
internal sealed record DnsRecord(int Type, int Seconds, byte[] Data)
{
    /// <summary>Type, class, seconds, length.</summary>
    internal const int HeadBytes = 10;

    /// <summary>The encoded name that it is about; null for the name of the question.</summary>
    internal byte[]? Owner { get; init; }
}
