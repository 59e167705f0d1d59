using Orchestrator.NodeAgent.Networks.Linux;

namespace Orchestrator.NodeAgent.Networks.Routing;

/// <summary>Gives running tasks and containers routes to subnets that their networks gained afterwards.</summary>
/// <remarks>Otherwise a task on several networks would follow its default route into the wrong network. A
/// network's extra subnets are only ever appended to, so a count tells which of them a task has.</remarks>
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
        var links = await NetworkLink.ListAsync(tools, router, ["type", "veth"], ct);
        var added = new Dictionary<int, int>();
        var namespaces = new Lazy<Dictionary<int, string>>(() => PeerNamespaces.Of(router));
        foreach (var link in links)
        {
            // A link's alias stores the task's attachment: its network, and the subnets that it got when it joined.
            if (Attachment.Parse(link.Alias) is not { } joined)
                continue;
            var subnets = grown.GetValueOrDefault(joined.Network, []);
            if (joined.ExtraSubnets.Length >= subnets.Length)
                continue;
            var hasRoutes = _added.GetValueOrDefault(link.Index) == subnets.Length;
            if (!hasRoutes && link.PeerNetnsId is { } id && namespaces.Value.TryGetValue(id, out var netns))
                hasRoutes = await TryAddAsync(netns, joined, subnets, ct);
            if (hasRoutes)
                added[link.Index] = subnets.Length;
        }
        _added = added;
    }

    /// <summary>A new interface starts out in the host's namespace. Specifying <c>src</c> makes the command fail there,
    /// so routes are added only in the task's. The metric avoids collisions with the engine's routes.</summary>
    private async Task<bool> TryAddAsync(
        string netns, Attachment joined, ImmutableArray<string> subnets, CancellationToken ct)
    {
        var routes = subnets.Skip(joined.ExtraSubnets.Length)
            .Select(subnet => $"route replace {subnet} via {joined.Gateway} src {joined.Address} metric 1\n");
        return await tools.TryRunAsync(netns, ["ip", "-batch", "-"], string.Concat(routes), ct) is not null;
    }
}
