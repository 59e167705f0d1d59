using System.Net;
using Orchestrator.NodeAgent.Networks.Routing;

namespace Orchestrator.NodeAgent.Networks.Firewall;

/// <summary>The host's rules that drop unencrypted overlay traffic, which the VXLAN device would accept from anyone.
/// They follow <see cref="HostRules"/> in its transaction. Pure.</summary>
internal static class PlainFrameRules
{
    /// <summary>A node with plain peers drops only the traffic of the nodes that are cut off, because NAT may give the
    /// others any source address.</summary>
    internal static string Render(NetworkView view, string tunnel)
    {
        // @th,96,24 is the VNI. Other VXLAN devices of the host may share the port.
        var rule = $"add rule {HostRules.Table} {HostChains.InputChain} udp dport {DataTransport.PortOf(view)} "
            + $"@th,96,24 {OverlayAddresses.Vxlan} iifname != \"{tunnel}\"";
        string[] allowed = [.. DataTransport.PlainPeers(view).Select(node => node.Address)];
        if (allowed.Length == 0)
            return $"{rule} drop\n";
        // A host that has joined again shares its address with its former node. A rule cannot hold a link's zone.
        var refused = view.Nodes.Values.Where(node => DataTransport.IsCutOff(node, view)).Select(node => node.Address)
            .Except(allowed).Where(text => IPAddress.IsValid(text)).Select(IPAddress.Parse)
            .Where(address => !address.IsIPv6LinkLocal);
        return string.Concat(refused.GroupBy(address => address.NftKeyword())
            .Select(family => $"{rule} {family.Key} saddr {{ {string.Join(", ", family)} }} drop\n"));
    }
}
