using System.Net;
using System.Text.Json;
using Orchestrator.NodeAgent.Networks.Linux;

namespace Orchestrator.NodeAgent.Networks.Routing;

/// <summary>Finds out how far packets of tasks get on the ways to other nodes.</summary>
/// <param name="router">path of the router's namespace</param>
internal sealed class ConnectivityCheck(
    NetworkPrograms programs, NodeNetworkSettings settings, string router, TimeProvider time)
{
    private const string Table = "inet swarmnet_doctor";

    /// <summary>Every way carries packets of this length.</summary>
    private const int LeastMtu = 576;

    private const int Tries = 2;

    /// <summary>Lengths that are tried at once; the second time between two of the first.</summary>
    private const int Lengths = 16;

    /// <param name="mtu">longest packet of a task</param>
    /// <exception cref="NetworkException">this host cannot look</exception>
    internal async Task<ImmutableArray<WayFacts>> RunAsync(NetworkView view, int mtu, CancellationToken ct)
    {
        // Others have no router, or are lost.
        var nodes = view.Tasks.Values.Select(task => task.Node).Distinct()
            .Where(number => number != view.Self && view.Nodes.ContainsKey(number))
            .Select(number => view.Nodes[number]).ToArray();
        var answered = await AskAsync(nodes.Select(node => new Echo(node.Number, RouterPing.Shortest)), Tries, ct);
        var silent = nodes.Where(node => !answered.ContainsKey(node.Number)).ToArray();
        var heard = silent.Length == 0 ? [] : await HeardAsync(silent, view, ct);
        var whole = await AskAsync(answered.Keys.Select(node => new Echo(node, mtu)), Tries, ct);
        var longest = await LongestAsync([.. answered.Keys.Except(whole.Keys)], LeastMtu, mtu, ct);
        return
        [
            .. nodes.Select(node => new WayFacts(
                node.Address,
                whole.GetValueOrDefault(node.Number, longest.GetValueOrDefault(node.Number)),
                answered.ContainsKey(node.Number) || heard.Contains(node.Address))),
        ];
    }

    private async Task<Dictionary<int, int>> LongestAsync(
        ImmutableArray<int> nodes, int least, int most, CancellationToken ct)
    {
        var step = Math.Max(1, (most - least) / Lengths);
        var found = await AskAsync(
            nodes.SelectMany(node => Enumerable.Range(0, Lengths + 1), (node, i) => new Echo(node, least + (i * step))),
            tries: 1, ct);
        if (step == 1)
            return found;
        foreach (var (node, length) in found.ToArray())
            foreach (var (_, longer) in await LongestAsync([node], length, length + step, ct))
                found[node] = longer;
        return found;
    }

    /// <returns>by node, the longest that was answered</returns>
    private async Task<Dictionary<int, int>> AskAsync(IEnumerable<Echo> questions, int tries, CancellationToken ct) =>
        (await RouterPing.AskAsync(router, questions, tries, time, ct))
        .GroupBy(echo => echo.Node).ToDictionary(node => node.Key, node => node.Max(echo => echo.Bytes));

    /// <summary>Notes who sends to the data port, before a firewall of the host drops it, and asks once more.</summary>
    /// <returns>addresses</returns>
    private async Task<HashSet<string>> HeardAsync(
        IEnumerable<RoutedNode> silent, NetworkView view, CancellationToken ct)
    {
        await NftAsync($$"""
            add table {{Table}}
            delete table {{Table}}
            table {{Table}} {
              set from4 { type ipv4_addr; size 65535; flags dynamic; }
              set from6 { type ipv6_addr; size 65535; flags dynamic; }
              chain arrive { type filter hook prerouting priority -310;
                udp dport { {{view.DataPort}}, {{DataPlan.PortOf(view)}} } add @from4 { ip saddr }
                udp dport { {{view.DataPort}}, {{DataPlan.PortOf(view)}} } add @from6 { ip6 saddr }
              }
            }

            """, ct);
        try
        {
            await AskAsync(silent.Select(node => new Echo(node.Number, RouterPing.Shortest)), tries: 1, ct);
            return [.. await ElementsAsync("from4", ct), .. await ElementsAsync("from6", ct)];
        }
        finally
        {
            await NftAsync($"delete table {Table}\n", CancellationToken.None);
        }
    }

    private Task<string> NftAsync(string text, CancellationToken ct) =>
        programs.RunAsync(settings.HostSpace, ["nft", "-f", "-"], text, ct);

    private async Task<IEnumerable<string>> ElementsAsync(string set, CancellationToken ct)
    {
        var listing = await programs.RunAsync(
            settings.HostSpace, ["nft", "-j", "list", "set", .. Table.Split(' '), set], "", ct);
        using var document = JsonDocument.Parse(listing);
        return
        [
            .. document.RootElement.GetProperty("nftables").EnumerateArray()
                .Where(item => item.TryGetProperty("set", out _)).Select(item => item.GetProperty("set"))
                .Where(item => item.TryGetProperty("elem", out _))
                .SelectMany(item => item.GetProperty("elem").EnumerateArray())
                .Select(address => $"{IPAddress.Parse(address.GetString()!)}"),
        ];
    }
}
