namespace Orchestrator.NodeAgent.Networks.Dns;

/// <summary>DNS answers for a task that looks up its own service. As under Compose, a task can bind to or dial that
/// name before it is ready. If the task is the only replica, the name resolves to the task itself. Otherwise, it
/// resolves to the starting replicas until one is ready. Pure.</summary>
internal sealed class OwnServices(NetworkView view, Dictionary<NetworkId, RoutedNetwork> networks)
{
    /// <summary>Keeps the node's DNS table small while a large service starts.</summary>
    private const int MaxPeers = 16;

    private readonly ILookup<ServiceId, RoutedTask> _tasks = view.Tasks.Values.ToLookup(task => task.Service);

    /// <param name="own">the addresses of the task that sends the query</param>
    /// <returns>null if the task gets the same DNS answers as any other client</returns>
    public DnsOwnService? Of(ServiceId? id, NetworkAddress[] own)
    {
        if (view.Services.GetValueOrDefault(id?.Value ?? "") is not { } service)
            return null;
        if (!service.IsSingle && (service.PublishesNotReady || _tasks[service.Id].Any(task => task.IsReady)))
            return null; // the ordinary records already list replicas
        var peers = _tasks[service.Id].Where(task => task.IsDesired) // desired to run, whether ready or not
            .Take(service.IsSingle ? 0 : MaxPeers).SelectMany(task => task.Addresses);
        var addresses = new Dictionary<string, AddressRecords>(StringComparer.Ordinal);
        foreach (var group in own.UnionBy(peers, address => address.Address).GroupBy(address => address.Network))
            if (networks.TryGetValue(group.Key, out var network))
                addresses.TryAdd(network.Name.ToLowerInvariant(), AddressRecords.Of(group, network));
        return new DnsOwnService(service.Id.Value, addresses);
    }

    /// <param name="own">the addresses of the task</param>
    public DnsCheckNames? CheckNamesOf(TaskId task, ServiceId? id, NetworkAddress[] own)
    {
        if (view.Services.GetValueOrDefault(id?.Value ?? "") is not { } service)
            return null;
        var byNetwork = new Dictionary<string, DnsOwnNames>(StringComparer.Ordinal);
        foreach (var endpoint in service.Endpoints)
            if (networks.TryGetValue(endpoint.Network, out var network) && !network.Ingress
                && Array.Find(own, joined => joined.Network == network.Id) is { } address)
                byNetwork.TryAdd(network.Name.ToLowerInvariant(), new(
                    [.. endpoint.Aliases.Prepend(service.Name).Select(name => name.ToLowerInvariant())],
                    AddressRecords.Of([address], network)));
        return byNetwork.Count == 0 ? null : new(task.Value, byNetwork, service.PublishesNotReady);
    }
}
