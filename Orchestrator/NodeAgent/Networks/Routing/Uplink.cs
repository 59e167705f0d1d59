using System.Net;
using System.Net.Sockets;
using Orchestrator.Core.Primitives.Linux;
using Orchestrator.NodeAgent.Networks.Linux;

namespace Orchestrator.NodeAgent.Networks.Routing;

/// <summary>Assigns addresses to the veth pair between the host (<c>sn0</c>) and the router (<c>up0</c>), which is the
/// network namespace of the overlay networks.</summary>
/// <remarks>An address range holds the two ends of the pair, and the DNAT targets of published ports. Users' firewall
/// rules may refer to the default range, so the fallback range is used only if the host routes or blocks the default
/// one. The fallback then stays until the router is recreated. The router's rules accept both ranges.</remarks>
/// <param name="router">path of the router's namespace</param>
internal sealed class Uplink(NetworkTools tools, NodeNetworkSettings settings, string router)
{
    /// <summary>Wider routes, such as 0.0.0.0/0, are no conflict: they are catch-alls, or cover both ranges.</summary>
    private const int ShortestPrefix4 = 8;
    private const int ShortestPrefix6 = 32;

    private const int DiscardPort = 9;

    /// <summary>Default ranges that the host keeps only for established connections.</summary>
    private readonly HashSet<UplinkRange> _draining = [];

    /// <summary>Outlasts <see cref="ReleaseAsync"/>, which clears <see cref="_draining"/> even if a range is still in
    /// use. The next <see cref="ApplyAsync"/> then finds that range again.</summary>
    private bool _wasDraining;

    internal UplinkRange Range4 { get; private set; } = UplinkRange.Default4;

    internal UplinkRange Range6 { get; private set; } = UplinkRange.Default6;

    /// <summary>Whether <see cref="ApplyAsync"/> has nothing to do unless routes change. If false, the caller must
    /// poll: the kernel reports neither the end of a connection nor a change of iptables-legacy rules.</summary>
    internal bool IsConverged() => !_wasDraining && !IsBlocked(Range4);

    /// <summary>Chooses and configures the ranges. Idempotent.</summary>
    /// <param name="assigned">the addresses that <c>sn0</c> has</param>
    internal async Task ApplyAsync(ImmutableArray<IPAddress> assigned, CancellationToken ct)
    {
        _draining.Clear();
        Range4 = await ChooseAsync(UplinkRange.Default4, assigned, ct);
        if (settings.HasIpv6)
            Range6 = await ChooseAsync(UplinkRange.Default6, assigned, ct);
        _wasDraining = _draining.Count > 0;
        UplinkRange[] ranges = settings.HasIpv6 ? [Range4, Range6] : [Range4];
        await tools.BatchAsync(settings.HostNetns, "ip", string.Concat(ranges.Select(HostCommands)), ct);
        await tools.BatchAsync(router, "ip", string.Concat(ranges.Select(RouterCommands)), ct);
    }

    /// <summary>Removes replaced ranges that no connection uses anymore. Call it only after the host's firewall rules
    /// have switched to the new ranges.</summary>
    internal async Task ReleaseAsync(CancellationToken ct)
    {
        foreach (var range in _draining)
        {
            var flows = await new Conntrack(tools, router).ListAsync(range.IsIpv6 ? "ipv6" : "ipv4", ct);
            if (flows.Any(flow => Uses(flow, range)))
                continue;
            await tools.RunAsync(
                settings.HostNetns, ["ip", range.IsIpv6 ? "-6" : "-4", "-batch", "-"],
                $"route flush {range.DnatTargets} dev sn0\naddr del {range.Host}/{range.LinkPrefix} dev sn0\n", ct);
        }
        _draining.Clear();
    }

    private static bool Uses(Flow flow, UplinkRange range)
    {
        // A task's outbound connection uses the range as its SNAT source, and an inbound one as its DNAT target.
        var address = flow.Mark == RouterRules.OutboundMark ? flow.ReplyDestination.Address : flow.Destination;
        return range.IsDnatTarget(address) && flow.State is not ("TIME_WAIT" or "CLOSE");
    }

    private static string HostCommands(UplinkRange range) => $"""
        addr replace {range.Host}/{range.LinkPrefix} dev sn0{(range.IsIpv6 ? " nodad" : "")}
        route replace {range.DnatTargets} via {range.Router} dev sn0 onlink

        """;

    /// <summary>Policy routing uses table 101 for the packets that the router's rules mark for the host.</summary>
    private static string RouterCommands(UplinkRange range)
    {
        var commands = $"""
            addr replace {range.Router}/{range.LinkPrefix} dev up0{(range.IsIpv6 ? " nodad" : "")}
            route replace default via {range.Host} dev up0
            route replace default via {range.Host} dev up0 table 101

            """;

        // The HTTP proxy listens on the router's address in the default range, so keep that address. Deprecate it, so
        // that masquerading does not use it. IPv4 masquerading takes its source from the route, and needs no such step.
        if (range == UplinkRange.Fallback6)
            commands += $"addr replace {OverlayAddresses.Router6}/{range.LinkPrefix} dev up0 nodad preferred_lft 0\n";
        return commands;
    }

    /// <summary>A preferred range that <c>sn0</c> has, and that the fallback replaces, starts to drain.</summary>
    private async Task<UplinkRange> ChooseAsync(
        UplinkRange preferred, ImmutableArray<IPAddress> assigned, CancellationToken ct)
    {
        var fallback = UplinkRange.FallbackOf(preferred.Host);
        var hasFallback = assigned.Contains(fallback.Host);
        if (!hasFallback && !await IsRoutedAsync(preferred, ct) && !FallbackAvoidsFirewall(preferred, fallback))
            return preferred;
        if (assigned.Contains(preferred.Host))
            _draining.Add(preferred);
        return fallback;
    }

    private bool FallbackAvoidsFirewall(UplinkRange preferred, UplinkRange fallback) =>
        !preferred.IsIpv6 && IsBlocked(preferred) && !IsBlocked(fallback);

    /// <summary>Whether an address, a route or the default gateway of another interface overlaps the range.</summary>
    private async Task<bool> IsRoutedAsync(UplinkRange range, CancellationToken ct)
    {
        var routes = await tools.RunAsync(
            settings.HostNetns, ["ip", range.IsIpv6 ? "-6" : "-4", "-batch", "-"],
            $"route show table all match {range.Block}\nroute show table all root {range.Block}\n", ct);
        return routes.Split('\n').Select(route => route.Split(' '))
            .Any(fields => !fields.Contains("sn0") && fields.Any(Overlaps));

        bool Overlaps(string text)
        {
            if (!IPNetwork.TryParse(text, out var prefix))
                return IPAddress.TryParse(text, out var address) && range.Block.Contains(address);
            return prefix.PrefixLength >= (range.IsIpv6 ? ShortestPrefix6 : ShortestPrefix4)
                && (prefix.Contains(range.Block.BaseAddress) || range.Block.Contains(prefix.BaseAddress));
        }
    }

    /// <summary>Probes the host's firewall with a UDP datagram. Sending fails with EPERM if any firewall drops it. The
    /// datagram can leave only through <c>sn0</c>, and its TTL expires in the router.</summary>
    private bool IsBlocked(UplinkRange range)
    {
        using var socket = NamespaceThread.OpenSocket(settings.HostNetns, SocketType.Dgram);
        try
        {
            socket.SetRawSocketOption(LibC.SOL_SOCKET, LibC.SO_BINDTODEVICE, "sn0"u8);
            socket.Ttl = 1;
            socket.SendTo(new byte[1], new IPEndPoint(range.Router, DiscardPort));
            return false;
        }
        catch (SocketException e)
        {
            return e.SocketErrorCode == SocketError.AccessDenied;
        }
    }
}
