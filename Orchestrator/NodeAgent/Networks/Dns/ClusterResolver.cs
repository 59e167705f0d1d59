using System.Globalization;
using System.Net;

namespace Orchestrator.NodeAgent.Networks.Dns;

/// <summary>Answers a DNS query from the cluster's own names, or decides to forward it upstream. Pure.</summary>
internal static class ClusterResolver
{
    private const int TaskTtl = 5; // short: task addresses change often

    private const int VirtualIpTtl = 600; // stable for the service's lifetime

    /// <summary>The maximum CNAME records in one response; more are treated as a loop.</summary>
    private const int MaxCnames = 8;

    private const int MxType = 15;
    private const int AnyType = 255;

    internal static DnsDecision Decide(DnsOrigin origin, ReadOnlyMemory<byte> message, bool isTcp, Randomness random)
    {
        var bytes = message.Span;
        if (bytes.Length < DnsQuery.HeaderBytes || DnsQuery.IsReply(bytes))
            return default;
        if (!DnsQuery.IsStandardQuery(bytes))
            return new DnsDecision(Reply: DnsReply.Fail(bytes, query: null, DnsReply.NotImp));
        if (DnsQuery.Parse(message) is not { } query)
            return new DnsDecision(Reply: DnsReply.Fail(bytes, query: null, DnsReply.FormErr));

        var maxBytes = isTcp ? ushort.MaxValue : query.MaxUdpReplyBytes;
        if (!query.IsInternet || query.Name.Length == 0)
            return Forward(origin, query);
        if (query.Type is DnsReply.TypePtr or AnyType && ParseReverseName(query.Name) is { } address)
            return NameLookup.NameOf(origin, address) is { } owner && DnsReply.Of(owner, TaskTtl) is { } record
                ? Answer(query, [record], maxBytes)
                : Forward(origin, query);
        var decision = Resolve(origin, query, maxBytes, random);
        return DiffersForChecks(origin, query)
            ? decision with { CheckReply = Resolve(origin with { IsCheck = true }, query, maxBytes, random).Reply }
            : decision;
    }

    private static bool DiffersForChecks(DnsOrigin origin, DnsQuery query)
    {
        if (origin.Caller?.Checks is null || query.Type is not (DnsReply.TypeA or DnsReply.TypeAaaa or AnyType)
            || NameLookup.Find(origin with { IsCheck = true }, query.Name) is not { } forChecks)
            return false;
        var addresses = AddressesOf(forChecks, query.Type);
        return (forChecks.IsOrdered && addresses.Length > 1)
            || !addresses.SequenceEqual(AddressesOf(NameLookup.Find(origin, query.Name), query.Type));
    }

    /// <summary>Follows the cluster's CNAME records, then answers or forwards the query for the last name.</summary>
    private static DnsDecision Resolve(DnsOrigin origin, DnsQuery query, int maxBytes, Randomness random)
    {
        var (name, chain) = (query.Name, ImmutableArray<DnsRecord>.Empty);
        byte[]? encodedName = null; // the owner of the next record; null for the name in the question
        var found = NameLookup.Find(origin, name);
        while (found is { Alias.Length: > 0 })
        {
            if (chain.Length == MaxCnames || DnsReply.Of(found.Alias, TaskTtl, DnsReply.TypeCname) is not { } cname)
                return Fail(query, DnsReply.ServFail);
            chain = chain.Add(cname with { Owner = encodedName });
            (name, encodedName) = (found.Alias, cname.Data);
            if (query.Type is not (DnsReply.TypeA or DnsReply.TypeAaaa))
                return Answer(query, chain, maxBytes);
            found = NameLookup.Find(origin, name);
        }

        if (found is not null && Records(found, query.Type, random) is { } records)
            return Answer(query, chain.Concat(records.Select(record => record with { Owner = encodedName })), maxBytes);
        // A name in the cluster's zone is never forwarded: it does not exist, or has no record of this type.
        if (NameLookup.IsInZone(origin, name))
            return found is null ? Fail(query, DnsReply.NxDomain) : Answer(query, chain, maxBytes);
        var decision = Forward(origin, query);
        if (chain.IsEmpty || decision.Upstream is null)
            return decision;
        var alias = new DnsAlias(query, chain, maxBytes);
        return new DnsDecision(Upstream: alias.TargetQuery()) { Alias = alias };
    }

    /// <summary>An internal network's query is forwarded only through the client's own network namespace.</summary>
    private static DnsDecision Forward(DnsOrigin origin, DnsQuery query) =>
        origin is { IsInternal: true, Namespace: null } ? Fail(query, DnsReply.Refused) : new(Upstream: query);

    private static DnsDecision Answer(DnsQuery query, IEnumerable<DnsRecord> records, int maxBytes) =>
        new(Reply: DnsReply.Answer(query, records, maxBytes));

    private static DnsDecision Fail(DnsQuery query, int reason) =>
        new(Reply: DnsReply.Fail(query.Message.Span, query, reason));

    /// <returns>null for a type that the cluster does not serve</returns>
    private static IEnumerable<DnsRecord>? Records(FoundName found, int type, Randomness random)
    {
        if (type == DnsReply.TypeSrv)
            return found.Endpoints?.Select(endpoint => DnsReply.Of(endpoint, TaskTtl)).OfType<DnsRecord>();

        // As in Docker, other types are forwarded: a host name may also be a public name, with TXT or CAA records.
        // The empty answer for MX makes a mail client use the name's address (RFC 5321, section 5.1).
        if (type is not (DnsReply.TypeA or DnsReply.TypeAaaa or MxType or AnyType))
            return null;

        // Only a Kubernetes-style Service has Endpoints. It can be removed or shadowed, so it gets the short TTL.
        var ttl = found.Addresses.IsVirtual && found.Endpoints is null ? VirtualIpTtl : TaskTtl;
        var addresses = AddressesOf(found, type);
        return (found.IsOrdered ? addresses : Shuffled(addresses, random))
            .Select(text => DnsReply.Of(IPAddress.Parse(text), ttl));
    }

    private static string[] AddressesOf(FoundName? found, int type) => found is null ? [] :
    [
        .. type is DnsReply.TypeA or AnyType ? found.Addresses.V4 : [],
        .. type is DnsReply.TypeAaaa or AnyType ? found.Addresses.V6 : [],
    ];

    /// <summary>The address in <c>5.1.0.10.in-addr.arpa</c>, or in the 32 digits before <c>ip6.arpa</c>.</summary>
    private static IPAddress? ParseReverseName(string name)
    {
        var parts = name.Split('.');
        Array.Reverse(parts);
        if (parts is ["arpa", "in-addr", .. { Length: 4 } bytes]
            && bytes.All(part => byte.TryParse(part, NumberStyles.None, CultureInfo.InvariantCulture, out _)))
            return new IPAddress([.. bytes.Select(part => byte.Parse(part, CultureInfo.InvariantCulture))]);
        return parts is ["arpa", "ip6", .. { Length: 32 } digits]
            && digits.All(digit => digit.Length == 1 && char.IsAsciiHexDigit(digit[0]))
            ? new IPAddress(Convert.FromHexString(string.Concat(digits)))
            : null;
    }

    /// <summary>A lazy Fisher-Yates shuffle, so that each task comes first equally often.</summary>
    private static IEnumerable<string> Shuffled(string[] addresses, Randomness random)
    {
        for (var i = 0; i < addresses.Length; i++)
        {
            var other = i + (int)(random.Next() * (addresses.Length - i));
            (addresses[i], addresses[other]) = (addresses[other], addresses[i]);
            yield return addresses[i];
        }
    }
}

/// <summary>How to handle a DNS message. It is dropped if both values are null.</summary>
internal readonly record struct DnsDecision(byte[]? Reply = null, DnsQuery? Upstream = null)
{
    /// <summary>Set if <see cref="Upstream"/> is about the target of a CNAME record.</summary>
    internal DnsAlias? Alias { get; init; }

    /// <summary>Replaces <see cref="Reply"/> if a health check or probe has sent the query; null if equal.</summary>
    internal byte[]? CheckReply { get; init; }
}
