namespace Orchestrator.NodeAgent.Networks.Dns;

/// <summary>Builds the table from which a node's DNS server responds. It has a zone for each network, and settings for
/// each local task or standalone container. Pure.</summary>
internal static class DnsTables
{
    /// <param name="view">the cluster's networks, services and tasks, as the managers last sent them</param>
    /// <param name="networks">the networks of this node's tasks; those of the Docker engine are skipped</param>
    /// <param name="prepared">tasks that this node has prepared, which the view may not list yet</param>
    internal static DnsTable Of(
        NetworkView view, IEnumerable<RoutedNetwork> networks, IEnumerable<TaskNetworks> prepared)
    {
        var overlays = networks.Where(network => network.EngineDriver.Length == 0).ToDictionary(network => network.Id);
        var table = new DnsTable();
        var sharedZones = new SharedNetworkNames(table.Zones, view);
        var hasKubeServices = !view.Names.IsEmpty;
        var kubeBackends = hasKubeServices ? new NameBackends(view) : null;
        var members = new NetworkMembers(view);
        foreach (var network in overlays.Values)
        {
            table.Zones[network.Number] = new DnsZone
            {
                Id = network.Id.Value,
                Name = network.Name.ToLowerInvariant(),
                Internal = network.Internal,
                Records = network.IsShared
                    ? sharedZones.QualifiedNamesOn(network)
                    : new DnsZoneBuilder(network).Build(members.ServicesOn(network.Id), members.TasksFor(network.Id)),
                Namespace = network.IsShared || network.Ingress ? null : Namespaces.FromStored(network.Namespace),
                KubeServices = kubeBackends is null ? null : ServiceNameRecords.On(network, view, kubeBackends),
            };
        }
        var clients = new DnsClientSettings(view, overlays, sharedZones);
        clients.AddAll(prepared);
        return table with
        {
            ZonesByIp = clients.ZonesByIp, UpstreamsByIp = clients.UpstreamsByIp, TasksByIp = clients.TasksByIp,
        };
    }

    /// <summary>Indexes the view once, so that a zone's cost does not depend on the node's other networks.</summary>
    private sealed class NetworkMembers(NetworkView view)
    {
        private readonly ILookup<NetworkId, RoutedService> _services = view.Services.Values
            .SelectMany(service => service.Endpoints, (service, endpoint) => (endpoint.Network, Service: service))
            .ToLookup(member => member.Network, member => member.Service);

        private readonly ILookup<NetworkId, RoutedTask> _tasks = view.Tasks.Values
            .SelectMany(task => task.Addresses, (task, address) => (address.Network, Task: task))
            .ToLookup(member => member.Network, member => member.Task);

        private readonly ILookup<ServiceId, RoutedTask> _byService = view.Tasks.Values.ToLookup(task => task.Service);

        public IEnumerable<RoutedService> ServicesOn(NetworkId network) =>
            _services[network].DistinctBy(service => service.Id);

        /// <summary>The network's tasks, and those of its services that have not joined it yet.</summary>
        public RoutedTask[] TasksFor(NetworkId network) =>
            [.. _tasks[network].UnionBy(ServicesOn(network).SelectMany(one => _byService[one.Id]), task => task.Id)];
    }
}
