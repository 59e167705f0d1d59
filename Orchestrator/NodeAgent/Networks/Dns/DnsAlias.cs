namespace Orchestrator.NodeAgent.Networks.Dns;

/// <summary>A response whose CNAME chain leads out of the cluster. Pure.</summary>
/// <remarks>C libraries do not follow the chain, so the response must include its last target's addresses.</remarks>
internal sealed record DnsAlias(DnsQuery Query, ImmutableArray<DnsRecord> Chain, int MaxBytes)
{
    private const int PointerBits = 0xc0;

    /// <summary>The client's query, for the last target instead of its own name.</summary>
    internal DnsQuery TargetQuery()
    {
        var message = Query.Message.Span;
        return DnsQuery.Parse(
            (byte[])[.. message[..DnsQuery.HeaderBytes], .. Chain[^1].Data, .. message[(Query.End - 4)..]])!;
    }

    /// <summary>The upstream server's own CNAME records are left out, because their names are compressed.</summary>
    /// <param name="upstream">the response to <see cref="TargetQuery"/></param>
    internal byte[] Complete(byte[] upstream)
    {
        var rcode = upstream[3] & DnsReply.RcodeMask;
        if (rcode is not (0 or DnsReply.NxDomain))
            return DnsReply.Fail(Query.Message.Span, Query, rcode);
        var reply = DnsReply.Answer(Query, Chain.Concat(Addresses(upstream)), MaxBytes);
        reply[2] |= (byte)(upstream[2] & DnsReply.TruncatedBit);
        reply[3] |= (byte)rcode;
        return reply;
    }

    /// <summary>The A or AAAA answers (RFC 1035, section 4.1). Stops at the first malformed record.</summary>
    private IEnumerable<DnsRecord> Addresses(byte[] reply)
    {
        var at = NameEnd(reply, DnsQuery.HeaderBytes) + 4; // after the question's type and class
        for (var left = DnsQuery.ReadUInt16(reply, 6); left > 0; left--) // ANCOUNT
        {
            at = NameEnd(reply, at);
            if (at + DnsRecord.HeaderBytes > reply.Length)
                yield break;
            var (type, start) = (DnsQuery.ReadUInt16(reply, at), at + DnsRecord.HeaderBytes);
            var ttl = Math.Max((DnsQuery.ReadUInt16(reply, at + 4) << 16) | DnsQuery.ReadUInt16(reply, at + 6), 0);
            at = start + DnsQuery.ReadUInt16(reply, at + 8); // RDLENGTH
            if (at <= reply.Length && type == Query.Type && at - start == (type == DnsReply.TypeA ? 4 : 16))
                yield return new DnsRecord(type, ttl, reply[start..at]) { Owner = Chain[^1].Data };
        }
    }

    private static int NameEnd(byte[] reply, int at)
    {
        while (at < reply.Length && reply[at] is > 0 and < PointerBits)
            at += reply[at] + 1;
        return at < reply.Length && reply[at] >= PointerBits ? at + 2 : at + 1;
    }
}
