using System.Net;

namespace Orchestrator.NodeAgent.Networks.Linux;

/// <summary>The IPv4 prefixes that a host has routes or addresses in. Automatic subnets avoid them.</summary>
public static class HostRoutes
{
    /// <summary>Shorter prefixes are default routes, such as the two halves that a VPN installs.</summary>
    private const int ShortestPrefix = 8;

    /// <summary>Bounds for a host with a full BGP table.</summary>
    private const int MaxRoutes = 256;
    private const int MaxLines = 20_000;

    /// <summary>No network can have these addresses, and swarmnet's own routes are among them.</summary>
    private static readonly ImmutableArray<IPNetwork> Ignored =
        [IPNetwork.Parse("0.0.0.0/8"), IPNetwork.Parse("127.0.0.0/8"), IPNetwork.Parse("169.254.0.0/16")];

    /// <summary>Reads all routing tables. Needs neither root nor a program.</summary>
    /// <param name="netns">the path of the host's network namespace; empty for the current one</param>
    /// <returns>empty if the kernel does not show them</returns>
    public static ImmutableArray<string> Read(string netns = "") =>
        Parse(NamespaceThread.ReadText(netns, "/proc/thread-self/net/fib_trie", MaxLines));

    /// <param name="trie">a line <c>|-- 10.0.0.0</c> is followed by one <c>/24 link UNICAST</c> for each route</param>
    private static ImmutableArray<string> Parse(string trie)
    {
        var (address, routes) = ("", new HashSet<IPNetwork>());
        foreach (var line in trie.Split('\n'))
        {
            var fields = line.Split(' ', StringSplitOptions.RemoveEmptyEntries);
            if (fields is ["|--", var leaf])
                address = leaf;
            else if (fields is [var length, _, "UNICAST" or "LOCAL", ..]
                && IPNetwork.TryParse(address + length, out var route) && route.PrefixLength >= ShortestPrefix
                && !Ignored.Any(ignored => ignored.Contains(route.BaseAddress)))
                routes.Add(route);
        }
        return [.. routes.OrderBy(route => route.PrefixLength).Take(MaxRoutes).Select(route => $"{route}")];
    }
}
