using System.Net;
using System.Net.Sockets;

namespace Orchestrator.NodeAgent.Networks.Dns;

/// <summary>The host's name servers, from resolv.conf(5).</summary>
internal static class DnsServers
{
    /// <summary>The same limit as in the C library.</summary>
    private const int MaxServers = 3;

    internal const int Port = 53;

    /// <summary>Without a nameserver line, the local host is used.</summary>
    internal static ImmutableArray<IPEndPoint> Default { get; } = [new IPEndPoint(IPAddress.Loopback, Port)];

    internal static ImmutableArray<IPEndPoint> Read(Stream file) => OrDefault(HostDns.ReadResolver(file));

    /// <summary>An unreadable file gives <see cref="Default"/>, as in the C library.</summary>
    internal static ImmutableArray<IPEndPoint> ReadFile(string path) =>
        OrDefault(HostDns.Load(path, HostDns.ReadResolver));

    private static ImmutableArray<IPEndPoint> OrDefault(DnsConfig config) =>
        Parse(config.Nameservers) is { IsEmpty: false } servers ? servers : Default;

    internal static ImmutableArray<IPEndPoint> Parse(IEnumerable<string> addresses) =>
    [
        .. addresses.Select(text => IPAddress.TryParse(text, out var server) ? new IPEndPoint(server, Port) : null)
            .OfType<IPEndPoint>().Take(MaxServers),
    ];

    /// <summary>The non-loopback IPv4 name servers, as input for <c>nft -f</c> in the router.</summary>
    /// <param name="path">the host's resolv.conf; a missing file yields no servers</param>
    internal static string NftSetScript(string path)
    {
        var servers = ReadFile(path).Select(server => server.Address)
            .Where(server => server.AddressFamily == AddressFamily.InterNetwork && !IPAddress.IsLoopback(server));
        return "flush set inet sn names4\n"
            + string.Concat(servers.Select(server => $"add element inet sn names4 {{ {server} }}\n"));
    }
}
