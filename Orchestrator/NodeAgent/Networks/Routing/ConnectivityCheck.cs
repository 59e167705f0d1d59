using System.Net;
using Orchestrator.NodeAgent.Networks.Linux;

namespace Orchestrator.NodeAgent.Networks.Routing;

/// <summary>Diagnoses the overlay path to each other node: pings it, and finds the path MTU.</summary>
/// <remarks>For a node that does not respond, checks whether its packets at least arrive at this host.</remarks>
/// <param name="router">the path of the router: the network namespace that carries a node's overlay traffic</param>
internal sealed class ConnectivityCheck(
    NetworkTools tools, NodeNetworkSettings settings, string router, TimeProvider time)
{
    private const string Table = "inet swarmnet_doctor";

    /// <summary>Every path carries packets of this length.</summary>
    private const int MinMtu = 576;

    private const int Attempts = 2;

    private const int SearchSteps = 16;

    /// <param name="mtu">the MTU of tasks</param>
    /// <exception cref="NetworkException">the check cannot run on this host</exception>
    internal async Task<ImmutableArray<PeerPath>> RunAsync(NetworkView view, int mtu, CancellationToken ct)
    {
        var nodes = view.PeersWithTasks().Select(number => view.Nodes[number]).ToArray();
        var replied = await PingAsync(nodes.Select(node => new Echo(node.Number, RouterPing.MinBytes)), Attempts, ct);
        var failed = nodes.Where(node => !replied.ContainsKey(node.Number)).ToArray();
        var senders = failed.Length == 0 ? [] : await RecordSendersAsync(failed, view, ct);
        var atFullMtu = await PingAsync(replied.Keys.Select(node => new Echo(node, mtu)), Attempts, ct);
        var pathMtus = await FindPathMtuAsync([.. replied.Keys.Except(atFullMtu.Keys)], MinMtu, mtu, ct);
        return
        [
            .. nodes.Select(node => new PeerPath(
                node.Address,
                atFullMtu.GetValueOrDefault(node.Number, pathMtus.GetValueOrDefault(node.Number)),
                replied.ContainsKey(node.Number) || senders.Contains(node.Address))),
        ];
    }

    /// <summary>Probes evenly spaced sizes at once, then refines the range above the largest that passed.</summary>
    private async Task<Dictionary<int, int>> FindPathMtuAsync(
        ImmutableArray<int> nodes, int min, int max, CancellationToken ct)
    {
        var step = Math.Max(1, (max - min) / SearchSteps);
        var found = await PingAsync(
            nodes.SelectMany(_ => Enumerable.Range(0, SearchSteps + 1), (node, i) => new Echo(node, min + (i * step))),
            attempts: 1, ct);
        if (step == 1)
            return found;
        foreach (var (node, length) in found.ToArray())
            foreach (var (_, longer) in await FindPathMtuAsync([node], length, length + step, ct))
                found[node] = longer;
        return found;
    }

    /// <returns>by node, the size of the largest packet that got a reply</returns>
    private async Task<Dictionary<int, int>> PingAsync(IEnumerable<Echo> echoes, int attempts, CancellationToken ct) =>
        (await RouterPing.SendAsync(router, echoes, attempts, time, ct))
        .GroupBy(echo => echo.Node).ToDictionary(node => node.Key, node => node.Max(echo => echo.Bytes));

    /// <summary>Pings again, and returns the addresses whose packets arrive, even if the firewall drops them.</summary>
    private async Task<HashSet<string>> RecordSendersAsync(
        IEnumerable<RoutedNode> failed, NetworkView view, CancellationToken ct)
    {
        await tools.NftAsync(settings.HostNetns, $$"""
            add table {{Table}}
            delete table {{Table}}
            table {{Table}} {
              set from4 { type ipv4_addr; size 65535; flags dynamic; }
              set from6 { type ipv6_addr; size 65535; flags dynamic; }
              chain arrive { type filter hook prerouting priority -310;
                udp dport { {{view.DataPort}}, {{DataTransport.PortOf(view)}} } add @from4 { ip saddr }
                udp dport { {{view.DataPort}}, {{DataTransport.PortOf(view)}} } add @from6 { ip6 saddr }
              }
            }

            """, ct);
        try
        {
            await PingAsync(failed.Select(node => new Echo(node.Number, RouterPing.MinBytes)), attempts: 1, ct);
            return [.. await ElementsAsync("from4", ct), .. await ElementsAsync("from6", ct)];
        }
        finally
        {
            await tools.NftAsync(settings.HostNetns, $"delete table {Table}\n", CancellationToken.None);
        }
    }

    private async Task<IEnumerable<string>> ElementsAsync(string set, CancellationToken ct)
    {
        var listing = await tools.RunAsync(
            settings.HostNetns, ["nft", "-j", "list", "set", .. Table.Split(' '), set], ct);
        return Nftables.ElementsIn(listing).Select(address => $"{IPAddress.Parse(address.GetString()!)}");
    }
}
