using System.Net;

namespace Orchestrator.Core.Primitives.Firewalls;

/// <summary>The rules of ufw or firewalld on a host, and the commands that add what a node needs. Pure.</summary>
public abstract class ActiveFirewall
{
    /// <summary>Prints the report for <see cref="Parse"/>. It needs root and changes nothing.</summary>
    public const string Script = """
        export LC_ALL=C PATH="$PATH:/usr/sbin:/sbin"
        exec 2>/dev/null
        ufw status verbose | sed 's/^/ufw=/'
        if zone=$(firewall-cmd --get-default-zone); then
            echo "default-zone=$zone"
            firewall-cmd --list-all-zones | sed 's/^/zones=/'
        fi
        { ip -4 route; ip -6 route; } | sed 's/^/route=/'
        """;

    private readonly string[][] _routes;

    private protected ActiveFirewall(ILookup<string, string> report) =>
        _routes = [.. report["route"].Select(line => line.Split(' '))];

    public abstract string Name { get; }

    public static IEnumerable<ActiveFirewall> Parse(string report)
    {
        var lines = report.Split('\n').Select(line => line.Split('=', 2)).Where(pair => pair.Length == 2)
            .ToLookup(pair => pair[0], pair => pair[1]);
        if (lines["ufw"].Contains("Status: active"))
            yield return new Ufw(lines);
        if (lines.Contains("zones"))
            yield return new Firewalld(lines);
    }

    /// <returns>empty if the firewall allows everything that is needed</returns>
    public IReadOnlyList<string> CommandsFor(RequiredPorts required)
    {
        // Unencrypted overlay traffic has no authentication, so its ports are opened only to nodes.
        var needed = required.Peers.Select(peer => new Inbound(peer, required.DataPort, "udp"))
            .Concat(required.UnencryptedPeers.Select(peer => new Inbound(peer, required.DataPort + 1, "udp")));
        if (required.ClusterPort is { } port)
            needed = required.Peers.DefaultIfEmpty().Select(peer => new Inbound(peer, port, "tcp")).Concat(needed);
        return [.. CommandsToUnblock([.. needed.Where(traffic => !Allows(traffic))]).Distinct()];
    }

    /// <summary>If the source is unknown, a rule for any source counts, because it may cover the next node.</summary>
    private protected abstract bool Allows(Inbound traffic);

    /// <summary>The cluster's TCP port is opened to all sources, because it authenticates its clients and new nodes
    /// join through it.</summary>
    private protected abstract IEnumerable<string> CommandsToUnblock(IReadOnlyList<Inbound> blocked);

    /// <summary>The interface of the most specific route to the source.</summary>
    private protected string? InterfaceOf(Inbound traffic)
    {
        var route = _routes.Where(fields => traffic.Source is not null && traffic.IsFrom(fields[0]))
            .MaxBy(fields => IPNetwork.TryParse(fields[0], out var subnet) ? subnet.PrefixLength : 128)
            ?? Array.Find(_routes, fields => fields[0] == "default");
        return route?.SkipWhile(token => token != "dev").ElementAtOrDefault(1);
    }
}
