using System.Buffers.Binary;
using System.Net;
using System.Text;
using Orchestrator.NodeAgent.Networks.Dns;

namespace Orchestrator.NodeAgent.Discovery;

internal enum DnsRecordType : ushort
{
    A = 1,
    Aaaa = 28,
    Srv = 33,
}

/// <param name="Host">the address of an A or AAAA record, or the target of an SRV record</param>
/// <param name="Port">0 except in an SRV record</param>
internal readonly record struct DnsTarget(string Host, int Port);

/// <summary>The client's side of RFC 1035, for address records and the SRV records of RFC 2782.</summary>
internal static class DnsMessage
{
    private const int MaxNameLength = 255;

    /// <param name="name">valid according to <see cref="AddressList.IsName"/></param>
    public static byte[] Query(ushort id, string name, DnsRecordType type) =>
    [
        (byte)(id >> 8), (byte)id, 1, 0, 0, 1, 0, 0, 0, 0, 0, 0, // recursion desired; one question
        .. name.TrimEnd('.').Split('.').SelectMany(label => Encoding.ASCII.GetBytes(label).Prepend((byte)label.Length)),
        0, 0, (byte)type, 0, 1,
    ];

    public static bool IsResponseTo(ReadOnlySpan<byte> message, ReadOnlySpan<byte> query) =>
        message.Length >= DnsQuery.HeaderBytes && message[..2].SequenceEqual(query[..2]) && DnsQuery.IsReply(message);

    public static bool IsTruncated(ReadOnlySpan<byte> response) => (response[2] & DnsReply.TruncatedBit) != 0;

    /// <summary>The answers of one type. A recursive server has already followed aliases.</summary>
    /// <exception cref="InvalidDataException">the response is malformed, or reports a failure</exception>
    public static ImmutableArray<DnsTarget> ReadAnswers(ReadOnlySpan<byte> response, DnsRecordType type)
    {
        var code = Slice(response, 3, 1)[0] & DnsReply.RcodeMask;
        if (code is not (0 or DnsReply.NxDomain))
            throw new InvalidDataException(code switch
            {
                DnsReply.ServFail => "server failure (SERVFAIL)",
                DnsReply.Refused => "the query was refused (REFUSED)",
                _ => $"response code {code}",
            });
        var at = DnsQuery.HeaderBytes;
        for (var questions = Number(response, 4); questions > 0; questions--)
            at = ReadName(response, at).End + 4;
        var hosts = ImmutableArray.CreateBuilder<DnsTarget>();
        for (var answers = Number(response, 6); answers > 0; answers--)
        {
            at = ReadName(response, at).End; // then: type (2 bytes), class (2), TTL (4), data length (2), data
            var data = Slice(response, at + 10, Number(response, at + 8));
            if (Number(response, at) == (int)type)
                hosts.Add((type, data.Length) switch
                {
                    (DnsRecordType.A, 4) or (DnsRecordType.Aaaa, 16) =>
                        new DnsTarget(new IPAddress(data).ToString(), 0),
                    (DnsRecordType.Srv, > 6) => new DnsTarget(ReadName(response, at + 16).Name, Number(data, 4)),
                    _ => throw Malformed(),
                });
            at += 10 + data.Length;
        }
        return hosts.ToImmutable();
    }

    private static (string Name, int End) ReadName(ReadOnlySpan<byte> message, int at)
    {
        var name = new StringBuilder();
        int? end = null;
        // Counting the steps ends a loop of compression pointers.
        for (var steps = 0; steps < MaxNameLength && name.Length <= MaxNameLength; steps++)
        {
            var length = Slice(message, at, 1)[0];
            if (length == 0)
                return (name.ToString(), end ?? at + 1);
            if (length >= 0xC0)
            {
                end ??= at + 2;
                at = Number(message, at) & 0x3FFF;
                continue;
            }
            name.Append(Encoding.ASCII.GetString(Slice(message, at + 1, length))).Append('.');
            at += 1 + length;
        }
        throw Malformed();
    }

    private static int Number(ReadOnlySpan<byte> message, int at) =>
        BinaryPrimitives.ReadUInt16BigEndian(Slice(message, at, 2));

    private static ReadOnlySpan<byte> Slice(ReadOnlySpan<byte> message, int at, int length) =>
        at + length <= message.Length ? message.Slice(at, length) : throw Malformed();

    private static InvalidDataException Malformed() => new("the response is malformed");
}
