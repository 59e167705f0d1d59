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
        foreach (var network in overlays.Values)
        {
            table.Zones[network.Number] = new DnsZone
            {
                Id = network.Id.Value,
                Name = network.Name.ToLowerInvariant(),
                Internal = network.Internal,
                Records = network.IsShared
                    ? sharedZones.QualifiedNamesOn(network)
                    : new DnsZoneBuilder(network).Build(view.Services.Values, view.Tasks.Values),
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
}
