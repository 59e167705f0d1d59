using System.Net;
using Orchestrator.NodeAgent.Networks.Linux;
using Orchestrator.NodeAgent.Networks.Routing;

namespace Orchestrator.NodeAgent.Networks.Firewall;

/// <summary>
/// Deletes the host's conntrack entries that contradict its published UDP ports. NAT is decided by a flow's first
/// datagram, so a sender that never pauses would not notice that a port was published or withdrawn.
/// </summary>
internal sealed class HostUdpFlows(NetworkTools tools, NodeNetworkSettings settings)
{
    /// <summary>The published ports and exceptions for which the conntrack table was last cleaned.</summary>
    private HashSet<LocalPortKey> _published = [];
    private HashSet<LocalPortKey> _excepted = [];

    /// <param name="excepted">addresses at which a program on the host already uses a published port</param>
    /// <param name="rulesWereLost">flows may have started while the host had no rules</param>
    internal async Task ResetAsync(
        IEnumerable<LocalPortKey> published, IEnumerable<LocalPortKey> excepted, bool rulesWereLost,
        CancellationToken ct)
    {
        var (ports, exceptions) = (UdpOf(published), UdpOf(excepted));
        if (ports.SetEquals(_published) && exceptions.SetEquals(_excepted) && (!rulesWereLost || ports.Count == 0))
            return;
        var devices = await HostDevice.ListAsync(tools, settings.HostNetns, ct);
        var hostAddresses = devices.SelectMany(device => device.Addresses).ToHashSet();
        var table = new Conntrack(tools, settings.HostNetns);
        foreach (var family in Conntrack.Families(settings.HasIpv6))
        {
            var stale = (await table.ListAsync(family, ct)).Where(IsStale)
                .Select(flow => $"-p udp --orig-dst {flow.Destination} --dport {flow.Port} --reply-src {flow.Server}");
            await table.DeleteMatchingAsync(family, stale, ct);
        }
        (_published, _excepted) = (ports, exceptions);

        bool IsStale(Flow flow)
        {
            var port = new LocalPortKey(PortProtocol.Udp, flow.Destination, flow.Port);
            var isPublished =
                ports.Contains(port) || (ports.Contains(port with { Address = null }) && !exceptions.Contains(port));
            return flow.IsUdp && (hostAddresses.Contains(flow.Destination) || IPAddress.IsLoopback(flow.Destination))
                && isPublished != OverlayAddresses.IsDnatTarget(flow.Server);
        }
    }

    private static HashSet<LocalPortKey> UdpOf(IEnumerable<LocalPortKey> ports) =>
        [.. ports.Where(port => port.Protocol == PortProtocol.Udp)];
}
