using System.Text.Json;
using Orchestrator.NodeAgent.Networks.Linux;

namespace Orchestrator.NodeAgent.Networks.Routing;

/// <summary>Gives running tasks and containers routes to subnets that their networks gained afterwards.</summary>
/// <remarks>Otherwise a task on several networks would follow its default route into the wrong network.</remarks>
/// <param name="router">the path of the network namespace that has the other end of each task's veth pair</param>
internal sealed class ExtraRoutes(NetworkTools tools, string router)
{
    /// <summary>For each router interface index, the number of extra subnets that its task has routes to.</summary>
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
            await tools.RunAsync(router, ["ip", "-j", "link", "show", "type", "veth"], "", ct));
        var added = new Dictionary<int, int>();
        var peers = new Lazy<Dictionary<int, string>>(() => PeerNamespaces.Of(router));
        foreach (var link in links.RootElement.EnumerateArray())
        {
            // A link's alias stores the task's attachment: its network, and the subnets that it got when it joined.
            if (!link.TryGetProperty("ifalias", out var alias) || Attachment.Parse(alias.GetString()!) is not { } joined
                || !grown.TryGetValue(joined.Network, out var subnets) || joined.ExtraSubnets.Length >= subnets.Length)
                continue;
            var index = link.GetProperty("ifindex").GetInt32();
            var isUpToDate = _added.GetValueOrDefault(index) == subnets.Length;
            if (isUpToDate || (TaskNamespaceOf(link) is { } netns && await TryAddAsync(netns, joined, subnets, ct)))
                added[index] = subnets.Length;
        }
        _added = added;

        string? TaskNamespaceOf(JsonElement veth) =>
            veth.TryGetProperty("link_netnsid", out var id) ? peers.Value.GetValueOrDefault(id.GetInt32()) : null;
    }

    /// <summary>A new interface starts out in the host's namespace. Specifying <c>src</c> makes the command fail there,
    /// so routes are added only in the task's. The metric avoids collisions with the engine's routes.</summary>
    private async Task<bool> TryAddAsync(
        string netns, Attachment joined, ImmutableArray<string> subnets, CancellationToken ct)
    {
        var routes = subnets.Skip(joined.ExtraSubnets.Length)
            .Select(subnet => $"route replace {subnet} via {joined.Gateway} src {joined.Address} metric 1\n");
        try
        {
            await tools.RunAsync(netns, ["ip", "-batch", "-"], string.Concat(routes), ct);
            return true;
        }
        catch (NetworkException)
        {
            return false;
        }
    }
}
