using System.Net;
using System.Net.Sockets;

namespace Orchestrator.NodeAgent.Networks.Dns;

/// <summary>The host's own name servers, as resolv.conf(5) writes them.</summary>
internal static class DnsServers
{
    /// <summary>The C library asks no more either.</summary>
    private const int Most = 3;

    internal const int Port = 53;

    /// <summary>Without a line in the file it is the one on the host itself.</summary>
    internal static ImmutableArray<IPEndPoint> Default { get; } = [new IPEndPoint(IPAddress.Loopback, Port)];

    internal static ImmutableArray<IPEndPoint> Read(Stream file) =>
        Parse(HostDns.ReadResolver(file).Nameservers) is { IsEmpty: false } servers ? servers : Default;

    /// <summary>An unreadable file gives <see cref="Default"/>, as in the C library.</summary>
    internal static ImmutableArray<IPEndPoint> ReadFile(string path)
    {
        try
        {
            using var file = File.OpenRead(path);
            return Read(file);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return Default;
        }
    }

    internal static ImmutableArray<IPEndPoint> Parse(IEnumerable<string> addresses) =>
    [
        .. addresses.Select(text => IPAddress.TryParse(text, out var server) ? new IPEndPoint(server, Port) : null)
            .OfType<IPEndPoint>().Take(Most),
    ];

    /// <summary>Name servers that are asked over the network, for <c>nft -f</c> in the router.</summary>
    /// <param name="path">of the host's resolv.conf; a host without one has none</param>
    internal static string Elements(string path)
    {
        var servers = ReadFile(path).Select(server => server.Address)
            .Where(server => server.AddressFamily == AddressFamily.InterNetwork && !IPAddress.IsLoopback(server));
        return "flush set inet sn names4\n"
            + string.Concat(servers.Select(server => $"add element inet sn names4 {{ {server} }}\n"));
    }
}
