using Orchestrator.Model;
using Orchestrator.Networking.Routing;

namespace Orchestrator.Networking.Proxying;

/// <summary>Derives the configuration of a node's proxy from what the node knows. Pure.</summary>
internal static class ProxyConfigs
{
    /// <returns>a configuration without services if the node needs no proxy</returns>
    internal static ProxyConfig Of(NetworkWishes wishes)
    {
        var view = wishes.View;
        var services = ServicesOf(wishes);
        if (services.IsEmpty)
            return new ProxyConfig();
        var serving = view.Tasks.Values.Where(task => task.Serves && !task.Addresses.IsEmpty)
            .ToLookup(task => task.Service);
        return new ProxyConfig
        {
            SourceAddress = OverlayAddresses.Hop4(view.Self),
            Settings = view.Proxy ?? new ProxySettings(),
            Services = [.. services.Select(service => service with { Tasks = [.. serving[service.Id].Select(RowOf)] })],
            Callers = MeshTargets(services).Any() ? [.. CallersOf(view)] : [],
            Certificates = [.. view.Certificates.Values],
        };
    }

    /// <summary>Those with a domain, and those with a mesh port that a local container can call. Without tasks.
    /// </summary>
    internal static ImmutableArray<ProxyService> ServicesOf(NetworkWishes wishes)
    {
        var services = wishes.View.Services.Values.Where(service => service.Http is not null).ToArray();
        if (services.Length == 0)
            return [];
        var local = LocalNetworks(wishes);
        return
        [
            .. services.Select(service => RowOf(service, local))
                .Where(service => !service.Http.Routes.IsEmpty || !service.VirtualAddresses.IsEmpty),
        ];
    }

    internal static IEnumerable<MeshTarget> MeshTargets(ImmutableArray<ProxyService> services) =>
        from service in services
        from address in service.VirtualAddresses
        from port in service.Http.MeshPorts
        select new MeshTarget(address, port);

    /// <summary>Without the ingress network, whose tasks cannot call each other.</summary>
    private static HashSet<NetworkId> LocalNetworks(NetworkWishes wishes)
    {
        var local = wishes.View.Tasks.Values.Where(task => task.Node == wishes.View.Self)
            .SelectMany(task => task.Addresses).Select(address => address.Network)
            .Concat(wishes.Joining.Values.SelectMany(task => task.Networks).Select(joined => joined.Network.Id))
            .ToHashSet();
        local.IntersectWith(wishes.Networks.Where(network => !network.Ingress).Select(network => network.Id));
        return local;
    }

    private static ProxyService RowOf(RoutedService service, HashSet<NetworkId> local) => new()
    {
        Id = service.Id,
        Name = service.Name,
        Namespace = service.Namespace,
        Http = service.Http!,
        VirtualAddresses = service.Http!.MeshPorts.IsEmpty ? [] :
        [
            .. service.Endpoints.Where(endpoint => local.Contains(endpoint.Network))
                .SelectMany(endpoint => Both(endpoint.Address, endpoint.Address6)),
        ],
        Policy = service.Policy,
        BySource = service.BySource,
    };

    private static ProxyTask RowOf(RoutedTask task) => new()
    {
        Id = task.Id,
        Name = task.Name,
        Address = task.Addresses[0].Address,
        HttpPort = task.HttpPort,
        Revision = task.Revision,
    };

    /// <summary>Also the tasks that are starting or stopping, and those of a removed service.</summary>
    private static IEnumerable<ProxyCaller> CallersOf(NetworkView view) =>
        from task in view.Tasks.Values
        where task.Node == view.Self && !task.IsGuest
        select new ProxyCaller
        {
            Service = task.Service,
            Name = view.Services.GetValueOrDefault(task.Service.Value)?.Name
                ?? task.Name[..Math.Max(task.Name.LastIndexOf('.'), 0)],
            Namespace = task.Namespace,
            Addresses = [.. task.Addresses.SelectMany(address => Both(address.Address, address.Address6))],
        };

    private static IEnumerable<string> Both(string address, string address6) =>
        new[] { address, address6 }.Where(text => text.Length > 0);
}
