using System.Text.Json;
using Orchestrator.NodeAgent.Networks.Linux;

namespace Orchestrator.NodeAgent.Networks.Routing;

/// <summary>
/// Gives running tasks and containers routes to the subnets that their networks gained after they joined. Without
/// these, a task on several networks would follow its default route into the wrong network.
/// </summary>
/// <param name="router">path of the router's network namespace</param>
internal sealed class ExtraRoutes(NetworkPrograms programs, string router)
{
    /// <summary>The number of extra subnets that were added, by the index of the router's interface.</summary>
    private Dictionary<int, int> _added = [];

    /// <summary>Does nothing unless a network has grown. A container that is still starting is retried later.</summary>
    internal async Task AddAsync(IEnumerable<RoutedNetwork> networks, CancellationToken ct)
    {
        // Tasks on the ingress network do not reach each other.
        var grown = networks.Where(network => !network.ExtraSubnets.IsEmpty && !network.Ingress)
            .ToDictionary(network => network.Number, network => network.ExtraSubnets);
        if (grown.Count == 0)
            return;
        using var links = JsonDocument.Parse(
            await programs.RunAsync(router, ["ip", "-j", "link", "show", "type", "veth"], "", ct));
        var added = new Dictionary<int, int>();
        var peers = new Lazy<Dictionary<int, string>>(() => PeerNamespaces.Of(router));
        foreach (var link in links.RootElement.EnumerateArray())
        {
            if (!link.TryGetProperty("ifalias", out var alias) || Attachment.Parse(alias.GetString()!) is not { } joined
                || !grown.TryGetValue(joined.Network, out var subnets) || joined.ExtraSubnets.Length >= subnets.Length)
                continue;
            var index = link.GetProperty("ifindex").GetInt32();
            if (_added.GetValueOrDefault(index) == subnets.Length
                || (link.TryGetProperty("link_netnsid", out var id)
                    && peers.Value.TryGetValue(id.GetInt32(), out var netns)
                    && await TryAddAsync(netns, joined, subnets, ct)))
                added[index] = subnets.Length;
        }
        _added = added;
    }

    /// <summary>
    /// <c>src</c> makes the command fail in any namespace but the task's: a new interface is on the host at first. The
    /// metric keeps these routes from colliding with those that the engine adds.
    /// </summary>
    private async Task<bool> TryAddAsync(
        string netns, Attachment joined, ImmutableArray<string> subnets, CancellationToken ct)
    {
        var routes = subnets.Skip(joined.ExtraSubnets.Length)
            .Select(subnet => $"route replace {subnet} via {joined.Gateway} src {joined.Address} metric 1\n");
        try
        {
            await programs.RunAsync(netns, ["ip", "-batch", "-"], string.Concat(routes), ct);
            return true;
        }
        catch (NetworkException)
        {
            return false;
        }
    }
}
