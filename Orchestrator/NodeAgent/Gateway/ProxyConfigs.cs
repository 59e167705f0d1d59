using Orchestrator.NodeAgent.Networks;
using Orchestrator.NodeAgent.Networks.Routing;

namespace Orchestrator.NodeAgent.Gateway;

/// <summary>Derives the configuration of a node's HTTP proxy from its desired network state. The proxy routes domains,
/// like an Ingress. It also implements the service mesh: nftables redirects a local task (the caller) to the proxy if
/// it connects to a service's virtual IP and HTTP port (a <see cref="MeshTarget"/>). A Kubernetes Service has its own
/// virtual IP, so each of its ports is an additional target (a <see cref="MeshAlias"/>). Pure.</summary>
/// <remarks>When a service loses its mesh ports, its open connections still pass through the proxy. Its virtual IPs
/// therefore stay configured until it is removed, this node leaves its networks or the proxy ends.</remarks>
internal static class ProxyConfigs
{
    /// <param name="desired">the cluster state, and the tasks that this node is preparing to start</param>
    internal static ProxyConfig Of(DesiredNetworkState desired, ProxyConfig? before = null)
    {
        var view = desired.View;
        var previouslyInMesh = (before?.Services ?? []).Where(service => !service.VirtualAddresses.IsEmpty)
            .Select(service => service.Id).ToHashSet();
        if (previouslyInMesh.Count == 0 && view.Services.Values.All(service => service.Http is null))
            return new ProxyConfig();
        var services = WithRemovedAliases(ServicesOf(view, LocalNetworks(desired), previouslyInMesh), view, before);
        if (services.IsEmpty)
            return new ProxyConfig();
        // The proxy uses a task as soon as it is ready, without waiting for minReadySeconds.
        var ready = view.Tasks.Values.Where(task => (task.IsReady || task.AwaitsMinReady) && !task.Addresses.IsEmpty)
            .ToLookup(task => task.Service);
        var withTasks = services.Select(service =>
            service with { Tasks = [.. ready[service.Id].Select(task => ConfigOf(task, view))] });
        return new ProxyConfig
        {
            SourceAddress = OverlayAddresses.NextHop4(view.Self),
            Settings = WithTrustedSources(view.Proxy ?? new ProxySettings()),
            Services = [.. withTasks],
            Callers = services.Any(service => !service.VirtualAddresses.IsEmpty) ? [.. CallersOf(view)] : [],
            Certificates = [.. view.Certificates.Values],
            Networks = NetworksOf(desired),
        };
    }

    /// <summary>False if the configuration has services only to drain their open connections.</summary>
    internal static bool NeedsProxy(ProxyConfig config) =>
        config.Services.Any(service => !service.Http.Routes.IsEmpty) || MeshTargets(config.Services).Any();

    /// <summary>The mesh traffic that can be redirected to a proxy with this configuration.</summary>
    internal static MeshRedirect RedirectOf(ProxyConfig config) =>
        new([.. MeshTargets(config.Services)], HasSocketMatch: false) // an nftables feature that is detected later
        {
            Callers = [.. config.Callers.SelectMany(caller => caller.Addresses, (caller, at) => (caller.Service, at))],
        };

    /// <summary>Whether the mesh would intercept a starting task's first connection and identify the task.</summary>
    /// <param name="mesh">the redirection that the node's nftables rules currently implement</param>
    internal static bool IsMeshReady(DesiredNetworkState desired, MeshRedirect mesh, TaskId id)
    {
        if (mesh.HasFailed || desired.PreparedTasks.GetValueOrDefault(id) is not { } prepared)
            return true; // a proxy that cannot start must not keep tasks from starting
        var networks = WithoutIngress(desired, prepared.Networks.Select(attachment => attachment.Network.Id));
        var targets = MeshTargets(ServicesOf(desired.View, networks, previouslyInMesh: [])).ToArray();
        if (targets.Length == 0)
            return true;
        var task = desired.View.Tasks.GetValueOrDefault(id.Value);
        // Only this node's tasks are registered as callers, so a standalone container need not wait for that.
        var isCallerReady = task is null || !IsCaller(task, desired.View)
            || AddressesOf(task).All(address => mesh.Callers.Contains((task.Service, address)));
        return isCallerReady && targets.All(mesh.Targets.Contains);
    }

    /// <summary>The host source-NATs connections from trusted proxies, so the SNAT address is trusted too.</summary>
    private static ProxySettings WithTrustedSources(ProxySettings settings) => settings with
    {
        TrustedProxies = WithSnatAddresses(settings.TrustedProxies),
        ProxyProtocolPeers = WithSnatAddresses(settings.ProxyProtocolPeers),
    };

    private static ImmutableArray<string> WithSnatAddresses(ImmutableArray<string> ranges) => ranges.IsEmpty
        ? ranges
        : [.. ranges, .. UplinkRange.All.Select(range => $"{range.TrustedSnatAddress}/{(range.IsIpv6 ? 128 : 32)}")];

    /// <summary>The services, without tasks, that are in the mesh, have a domain or authenticate requests.</summary>
    private static ImmutableArray<ProxyService> ServicesOf(
        NetworkView view, HashSet<NetworkId> networks, HashSet<ServiceId> previouslyInMesh)
    {
        var aliases = AliasesOf(view, networks);
        List<ProxyService> configs = [];
        foreach (var service in view.Services.Values)
        {
            var isInMesh = service.Http is { MeshPorts.IsEmpty: false } || previouslyInMesh.Contains(service.Id);
            if (!isInMesh && service.Http is null)
                continue;
            var config = ConfigOf(service, meshNetworks: isInMesh ? networks : []);
            if (!config.VirtualAddresses.IsEmpty || !config.Http.Routes.IsEmpty || config.Http.IsAuthServer)
                configs.Add(config with { Aliases = [.. aliases[service.Id]] });
        }
        return [.. configs];
    }

    private static ILookup<ServiceId, MeshAlias> AliasesOf(NetworkView view, HashSet<NetworkId> networks)
    {
        var backends = new Lazy<NameBackends>(() => new NameBackends(view));
        return (
            from kubeService in view.Names.Values
            where kubeService.Address is not null && networks.Contains(kubeService.Spec.Network)
            from service in backends.Value.ServicesOf(kubeService)
            from port in NameBackends.MeshPortsOf(kubeService, service)
            from address in BothFamilies(kubeService.Address!.Address, kubeService.Address.Address6)
            select (service.Id, Alias: new MeshAlias
            {
                Address = address, Port = port.Port, TargetPort = port.TargetPort,
                BySource = kubeService.Spec.BySource, // sessionAffinity: ClientIP
            })).ToLookup(pair => pair.Id, pair => pair.Alias);
    }

    /// <summary>Keeps each removed alias, so that its open connections continue. The alias is dropped when no
    /// Kubernetes Service has its IP any more, or when another target takes its IP and port.</summary>
    private static ImmutableArray<ProxyService> WithRemovedAliases(
        ImmutableArray<ProxyService> services, NetworkView view, ProxyConfig? before)
    {
        if (before is null || view.Names.IsEmpty)
            return services;
        var current = MeshTargets(services).ToHashSet();
        var addresses = view.Names.Values.Select(kubeService => kubeService.Address).OfType<NetworkAddress>()
            .SelectMany(address => BothFamilies(address.Address, address.Address6)).ToHashSet();
        var kept = (
            from service in before.Services
            from alias in service.Aliases
            where addresses.Contains(alias.Address) && !current.Contains(new MeshTarget(alias.Address, alias.Port))
            select (service.Id, Alias: alias with { IsFormer = true })).ToLookup(pair => pair.Id, pair => pair.Alias);
        return [.. services.Select(service => service with { Aliases = service.Aliases.AddRange(kept[service.Id]) })];
    }

    private static IEnumerable<MeshTarget> MeshTargets(ImmutableArray<ProxyService> services) =>
        services.SelectMany(service => service.VirtualAddresses
            .SelectMany(_ => service.Http.MeshPorts, (address, port) => new MeshTarget(address, port))
            .Concat(service.Aliases.Where(alias => !alias.IsFormer)
                .Select(alias => new MeshTarget(alias.Address, alias.Port))));

    /// <summary>The networks from which clients reach the proxy: overlays, and the host's veth pair (uplink).</summary>
    private static ImmutableArray<ProxyNetwork> NetworksOf(DesiredNetworkState desired)
    {
        var withDomains = desired.View.Services.Values.Where(service => service.Http is { Routes.IsEmpty: false })
            .SelectMany(service => service.Endpoints, (service, endpoint) => (endpoint.Network, service.Id))
            .ToLookup(pair => pair.Network, pair => pair.Id);
        var overlays = desired.Networks.Select(network => new ProxyNetwork
        {
            Subnets = network.ExtraSubnets.Add(network.Subnet).Add(network.Subnet6).RemoveAll(string.IsNullOrEmpty),
            Namespace = network.Namespace,
            ReachableServices = network.Ingress ? [] : [.. withDomains[network.Id]],
        });
        var hostLinkSubnets = UplinkRange.All.Select(range => range.Block.ToString());
        return [.. overlays, new() { Subnets = [.. hostLinkSubnets], IsUplink = true }];
    }

    private static HashSet<NetworkId> LocalNetworks(DesiredNetworkState desired) => WithoutIngress(
        desired,
        desired.View.Tasks.Values.Where(task => task.Node == desired.View.Self)
            .SelectMany(task => task.Addresses).Select(address => address.Network)
            .Concat(desired.PreparedTasks.Values.SelectMany(task => task.Networks).Select(link => link.Network.Id)));

    /// <summary>Tasks cannot call each other on the ingress network.</summary>
    private static HashSet<NetworkId> WithoutIngress(DesiredNetworkState desired, IEnumerable<NetworkId> networks) =>
        [.. networks.Intersect(desired.Networks.Where(network => !network.Ingress).Select(network => network.Id))];

    private static ProxyService ConfigOf(RoutedService service, HashSet<NetworkId> meshNetworks) => new()
    {
        Id = service.Id,
        Name = service.Name,
        Namespace = service.Namespace,
        Http = service.Http ?? new HttpService(),
        VirtualAddresses =
        [
            .. service.Endpoints.Where(endpoint => meshNetworks.Contains(endpoint.Network))
                .SelectMany(endpoint => BothFamilies(endpoint.Address, endpoint.Address6)),
        ],
        Policy = service.Policy,
        BySource = service.BySource, // session affinity by client IP
    };

    private static ProxyTask ConfigOf(RoutedTask task, NetworkView view) => new()
    {
        Id = task.Id,
        Name = task.Name,
        Address = task.Addresses[0].Address,
        HttpPort = task.HttpPort,
        Revision = task.Revision,
        IsSuspended = task.IsSuspended,
        IsFallback = task.IsFallback, // an old task, which the proxy uses only as a last resort
        IsRemote = task.Node != view.Self,
    };

    /// <summary>All of this node's tasks, even those that are starting, stopping or of a removed service.</summary>
    private static IEnumerable<ProxyCaller> CallersOf(NetworkView view) =>
        from task in view.Tasks.Values
        where IsCaller(task, view)
        select new ProxyCaller
        {
            Service = task.Service,
            Name = view.Services.GetValueOrDefault(task.Service.Value)?.Name
                ?? task.Name[..Math.Max(task.Name.LastIndexOf('.'), 0)],
            Namespace = task.Namespace,
            Addresses = [.. AddressesOf(task)],
        };

    private static bool IsCaller(RoutedTask task, NetworkView view) => task.Node == view.Self && !task.IsStandalone;

    private static IEnumerable<string> AddressesOf(RoutedTask task) =>
        task.Addresses.SelectMany(address => BothFamilies(address.Address, address.Address6));

    private static IEnumerable<string> BothFamilies(string address, string address6) =>
        new[] { address, address6 }.Where(text => text.Length > 0);
}
