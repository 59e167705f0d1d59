using System.Buffers.Binary;
using System.Net;
using System.Text;

namespace Orchestrator.NodeAgent.Networks.Dns;

/// <summary>Builds DNS replies (RFC 1035).</summary>
internal static class DnsReply
{
    internal const int FormErr = 1;
    internal const int ServFail = 2;
    internal const int NxDomain = 3;
    internal const int NotImp = 4;
    internal const int Refused = 5;

    /// <summary>The RCODE mask for the header's fourth byte.</summary>
    internal const int RcodeMask = 0x0f;

    /// <summary>The TC bit in the header's third byte: the client must repeat the query over TCP.</summary>
    internal const byte TruncatedBit = 0x02;

    internal const int TypeA = 1;
    internal const int TypeCname = 5;
    internal const int TypePtr = 12;
    internal const int TypeAaaa = 28;
    internal const int TypeSrv = 33;

    private const int InternetClass = 1;
    private const int IsReply = 0x8000;
    private const int IsAuthoritative = 0x0400;
    private const int IsTruncated = TruncatedBit << 8;
    private const int OpcodeMask = 0x7800;
    private const int RecursionDesired = 0x0100;
    private const int RecursionAvailable = 0x0080;

    /// <summary>A compression pointer to the question's name, which follows the header.</summary>
    private const int NamePointer = 0xc000 | DnsQuery.HeaderBytes;

    /// <summary>An EDNS OPT record with only the UDP payload size.</summary>
    private static ReadOnlySpan<byte> OptRecord => [0, 0, 41, 0x04, 0xd0, 0, 0, 0, 0, 0, 0];

    /// <summary>Includes as many records as fit. A truncated reply has the TC bit, for a retry over TCP.</summary>
    internal static byte[] Answer(DnsQuery query, IEnumerable<DnsRecord> records, int maxBytes)
    {
        var extension = query.HasEdns ? OptRecord : [];
        var reply = new List<byte>(query.Message.Span[..query.End].ToArray());
        var (count, flags) = (0, IsReply | IsAuthoritative | RecursionAvailable);
        foreach (var record in records)
        {
            var owner = record.Owner ?? [NamePointer >> 8, NamePointer & 0xff];
            if (reply.Count + owner.Length + DnsRecord.HeaderBytes + record.Data.Length + extension.Length > maxBytes)
            {
                flags |= IsTruncated;
                break;
            }
            reply.AddRange(owner);
            Add(reply, record.Type, InternetClass, record.Ttl >> 16, record.Ttl & 0xffff, record.Data.Length);
            reply.AddRange(record.Data);
            count++;
        }
        reply.AddRange(extension);
        return WithHeader([.. reply], flags, count, query.HasEdns ? 1 : 0);
    }

    internal static byte[] Fail(ReadOnlySpan<byte> message, DnsQuery? query, int rcode) => WithHeader(
        message[..(query?.End ?? DnsQuery.HeaderBytes)].ToArray(), IsReply | RecursionAvailable | rcode, 0, 0);

    internal static DnsRecord Of(IPAddress address, int ttl) =>
        new(address.Version() == 4 ? TypeA : TypeAaaa, ttl, address.GetAddressBytes());

    /// <returns>null when no record can hold the name</returns>
    internal static DnsRecord? Of(string name, int ttl, int type = TypePtr)
    {
        var data = new List<byte>();
        foreach (var label in name.Split('.').Select(Encoding.UTF8.GetBytes))
        {
            if (label.Length is 0 or > DnsQuery.MaxLabelLength)
                return null;
            data.Add((byte)label.Length);
            data.AddRange(label);
        }
        data.Add(0);
        return data.Count > byte.MaxValue ? null : new DnsRecord(type, ttl, [.. data]);
    }

    /// <summary>An SRV record with priority 0 and weight 1.</summary>
    /// <returns>null when no record can hold the name</returns>
    internal static DnsRecord? Of(DnsEndPoint endpoint, int ttl) =>
        Of(endpoint.Host, ttl, TypeSrv) is { } target
            ? target with { Data = [0, 0, 0, 1, (byte)(endpoint.Port >> 8), (byte)endpoint.Port, .. target.Data] }
            : null;

    private static byte[] WithHeader(byte[] reply, int flags, int answers, int additions)
    {
        var queryFlags = DnsQuery.ReadUInt16(reply, 2);
        Write(2, flags | (queryFlags & (OpcodeMask | RecursionDesired)));
        Write(4, reply.Length > DnsQuery.HeaderBytes ? 1 : 0); // QDCOUNT
        Write(6, answers); // ANCOUNT
        Write(8, 0); // NSCOUNT
        Write(10, additions); // ARCOUNT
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

internal sealed record DnsRecord(int Type, int Ttl, byte[] Data)
{
    /// <summary>Type, class, TTL and data length.</summary>
    internal const int HeaderBytes = 10;

    /// <summary>The encoded owner name; null for the name in the question.</summary>
    internal byte[]? Owner { get; init; }
}
