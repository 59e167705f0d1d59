using System.Globalization;
using System.Net;
using Orchestrator.Primitives;

namespace Orchestrator.Networking.Dns;

/// <summary>What the cluster itself knows about a question, as a pure function.</summary>
internal static class ClusterResolver
{
    /// <summary>Tasks come and go.</summary>
    private const int TaskSeconds = 5;

    /// <summary>A service keeps its address as long as it lives.</summary>
    private const int VirtualSeconds = 600;

    private const int MailType = 15;
    private const int AnyType = 255;

    /// <param name="isStream">over TCP, where an answer may have any length</param>
    internal static NamesDecision Decide(DnsOrigin origin, ReadOnlyMemory<byte> message, bool isStream, Chance chance)
    {
        var bytes = message.Span;
        if (bytes.Length < DnsQuery.HeaderBytes || DnsQuery.IsReply(bytes))
            return default;
        if (!DnsQuery.IsUsual(bytes))
            return new NamesDecision(DnsReply.Fail(bytes, null, DnsReply.NotDone), null);
        if (DnsQuery.Parse(message) is not { } query)
            return new NamesDecision(DnsReply.Fail(bytes, null, DnsReply.Malformed), null);

        if (query.IsInternet && query.Name.Length > 0 && Records(origin.Networks, query, chance) is { } records)
            return new NamesDecision(
                DnsReply.Answer(query, records, isStream ? ushort.MaxValue : query.Room), null);

        // From an internal network, only servers that the client reaches itself may be queried.
        return origin is { IsInternal: true, Namespace: null }
            ? new NamesDecision(DnsReply.Fail(bytes, query, DnsReply.Refused), null)
            : new NamesDecision(null, query);
    }

    private static IEnumerable<DnsRecord>? Records(NamedNetwork[] networks, DnsQuery query, Chance chance)
    {
        if (query.Type is DnsReply.PointerType or AnyType && Reversed(query.Name) is { } address)
            return Owner(networks, address) is { } owner ? [owner] : null;

        // As in Docker, other types are forwarded: a host name may also be a public name, with TXT or CAA records.
        // The empty answer for MX makes a mail client use the name's address (RFC 5321, section 5.1).
        if (query.Type is not (DnsReply.AddressType or DnsReply.Address6Type or MailType or AnyType)
            || Find(networks, query.Name) is not { } named)
            return null;
        var seconds = named.IsVirtual ? VirtualSeconds : TaskSeconds;
        var texts = (query.Type is DnsReply.AddressType or AnyType ? named.V4 : [])
            .Concat(query.Type is DnsReply.Address6Type or AnyType ? named.V6 : []);
        return Shuffled([.. texts], chance).Select(text => DnsReply.Of(IPAddress.Parse(text), seconds));
    }

    /// <summary><c>a.b</c> is that name on any of the networks, or else <c>a</c> on the network <c>b</c>.</summary>
    private static NamedAddresses? Find(NamedNetwork[] networks, string name)
    {
        foreach (var network in networks)
            if (network.Names.TryGetValue(name, out var named))
                return named;
        foreach (var network in networks)
            if (name.Length > network.Name.Length + 1 && name[^(network.Name.Length + 1)] == '.'
                && name.EndsWith(network.Name, StringComparison.OrdinalIgnoreCase)
                && network.Names.TryGetValue(name[..^(network.Name.Length + 1)], out var named))
                return named;
        return null;
    }

    /// <summary>The task that has the address, by the name that leads to it again.</summary>
    private static DnsRecord? Owner(NamedNetwork[] networks, IPAddress address)
    {
        var text = address.ToString();
        foreach (var network in networks)
            foreach (var (name, named) in network.Names)
                if (named.IsTask && (named.V4.Contains(text) || named.V6.Contains(text)))
                    return DnsReply.Of($"{name}.{network.Name}", TaskSeconds);
        return null;
    }

    /// <summary>The address in <c>5.1.0.10.in-addr.arpa</c>, or in the 32 digits before <c>ip6.arpa</c>.</summary>
    private static IPAddress? Reversed(string name)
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

    /// <summary>Each task is the first one equally often; only as much is shuffled as is read.</summary>
    private static IEnumerable<string> Shuffled(string[] texts, Chance chance)
    {
        for (var i = 0; i < texts.Length; i++)
        {
            var other = i + (int)(chance.Next() * (texts.Length - i));
            (texts[i], texts[other]) = (texts[other], texts[i]);
            yield return texts[i];
        }
    }
}

/// <summary>What to do with a message; nothing, when both are null.</summary>
/// <param name="Reply">the cluster knows</param>
/// <param name="Elsewhere">an upstream server may know</param>
internal readonly record struct NamesDecision(byte[]? Reply, DnsQuery? Elsewhere);
