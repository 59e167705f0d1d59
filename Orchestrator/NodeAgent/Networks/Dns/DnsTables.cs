namespace Orchestrator.NodeAgent.Networks.Dns;

/// <summary>Builds a node's DNS table: a zone for each network, and resolver settings for each local task or standalone
/// container. A zone maps each name to its A and AAAA records (<see cref="NamedAddresses"/>). Pure.</summary>
internal static class DnsTables
{
    /// <param name="view">the cluster's networks, services and tasks, as the managers last sent them</param>
    /// <param name="networks">the networks of this node's tasks; those of the Docker engine are skipped</param>
    /// <param name="prepared">tasks that this node has prepared, which the view may not list yet</param>
    internal static DnsTable Of(
        NetworkView view, IEnumerable<RoutedNetwork> networks, IEnumerable<TaskNetworks> prepared)
    {
        var local = networks.Where(network => network.EngineDriver.Length == 0).ToDictionary(network => network.Id);
        var table = new DnsTable();
        var sharedZones = new SharedNetworkNames(table, view);
        var kubeServices = view.Names;
        var kubeEndpoints = kubeServices.IsEmpty ? null : new NameBackends(view);
        foreach (var network in local.Values)
            table.Networks[network.Number] = new NamedNetwork
            {
                Name = network.Name.ToLowerInvariant(),
                Internal = network.Internal,
                Names = network.IsShared
                    ? sharedZones.QualifiedNamesOn(network)
                    : NamesOn(network, view.Services.Values, view.Tasks.Values),
                Namespace = network.IsShared || network.Ingress ? null : Namespaces.FromStored(network.Namespace),
                ServiceNames = kubeEndpoints is null ? null : ServiceNameRecords.On(network, view, kubeEndpoints),
            };
        AddResolverSettings(table, view, local, sharedZones, prepared);
        return table;
    }

    /// <summary>Stores three settings for each local IP that sends queries: the zones to search, the upstream servers
    /// for external names, and the identity of the task.</summary>
    private static void AddResolverSettings(
        DnsTable table, NetworkView view, Dictionary<NetworkId, RoutedNetwork> local, SharedNetworkNames sharedZones,
        IEnumerable<TaskNetworks> prepared)
    {
        var (zonesByIp, upstreamsByIp, hasKubeServices) = (table.Askers, table.Clients, !view.Names.IsEmpty);
        // Prefer the node's own upstream DNS settings for a task, because managers of version 0.2 send none.
        var upstreams = prepared.ToDictionary(task => task.Task, task => UpstreamsOf(
            task.Dns?.Nameservers ?? [], task.Networks.Any(joined => joined.Network.EngineDriver.Length > 0),
            task.IsStandalone));
        var ownServices = new OwnServices(view, local); // lets an unready task resolve its own service to itself
        foreach (var task in prepared)
        {
            var addresses = task.Addresses.ToArray();
            AddSettings(addresses, stack: "", ns: null, task.IsStandalone, upstreams[task.Task]);
            SetIdentity(table, addresses, new(Stack: "", Self: null, ownServices.Of(task.Service, addresses)));
        }
        // The managers' tasks are added last and win, because `prepared` may list a stopped task whose IP was reused.
        foreach (var task in view.Tasks.Values.Where(task => task.Node == view.Self && task.Node > 0)) // 0: unknown
        {
            var stack = view.Services.GetValueOrDefault(task.Service.Value ?? "")?.Stack ?? "";
            AddSettings(
                task.Addresses, stack, task.Namespace, task.IsStandalone,
                upstreams.GetValueOrDefault(task.Id)
                    ?? UpstreamsOf(task.Nameservers, task.HasEngineNetwork, task.IsStandalone));
            var own = ownServices.Of(task.Service, [.. task.Addresses]);
            SetIdentity(table, task.Addresses, new(hasKubeServices ? stack : "", FqdnOf(task, local), own));
        }

        void AddSettings(
            IEnumerable<NetworkAddress> addresses, string stack, string? ns, bool isStandalone, DnsClient? upstream)
        {
            var localAddresses = addresses.Where(address => local.ContainsKey(address.Network)).ToArray();
            // A network that namespaces share has a separate zone for each namespace (split-horizon DNS).
            var zoneKeys = localAddresses.Select(address => local[address.Network])
                .OrderByDescending(network => stack.Length > 0 && network.Stack == stack) // own stack's networks first
                .Select(network => sharedZones.ViewKeyOf(network, isStandalone ? network.Namespace : ns)).ToArray();
            foreach (var ip in IpsOf(localAddresses))
            {
                zonesByIp[ip] = zoneKeys;
                if (upstream is null) // it uses the host's DNS servers
                    upstreamsByIp.Remove(ip);
                else
                    upstreamsByIp[ip] = upstream;
            }
        }
    }

    /// <summary>Stores a task's own stack, FQDN and service, because some names resolve differently for it.</summary>
    private static void SetIdentity(DnsTable table, IEnumerable<NetworkAddress> addresses, DnsCaller identity)
    {
        foreach (var ip in IpsOf(addresses))
            if (identity is { Stack: "", Self: null, Service: null })
                table.Callers.Remove(ip);
            else
                table.Callers[ip] = identity;
    }

    private static IEnumerable<string> IpsOf(IEnumerable<NetworkAddress> addresses) =>
        addresses.SelectMany(address => new[] { address.Address, address.Address6 }).Where(ip => ip.Length > 0);

    /// <summary>The record for the task's own FQDN, with its address on its first network, as in /etc/hosts.</summary>
    private static DnsSelf? FqdnOf(RoutedTask task, Dictionary<NetworkId, RoutedNetwork> local) =>
        task is { Subdomain.Length: > 0, Addresses: [var address, ..] }
        && local.TryGetValue(address.Network, out var network)
            ? new DnsSelf(
                $"{ServiceNameRecords.HostOf(task, address)}.{task.Subdomain.ToLowerInvariant()}."
                    + Namespaces.FromStored(task.Namespace),
                ToDnsAddresses([address], network))
            : null;

    /// <summary>The forwarding settings. Omits 127.0.0.11, which Compose files often list: it is this server.</summary>
    private static DnsClient? UpstreamsOf(ImmutableArray<string> servers, bool hasEngineNetwork, bool isStandalone) =>
        servers.IsEmpty && !hasEngineNetwork && !isStandalone
            ? null
            : new([.. servers.Except([$"{ResolverRedirect.Address}"])], hasEngineNetwork || isStandalone, isStandalone);

    /// <summary>Builds a network's zone from those of the services and tasks that are attached to it.</summary>
    internal static Dictionary<string, NamedAddresses> NamesOn(
        RoutedNetwork network, IEnumerable<RoutedService> services, IEnumerable<RoutedTask> candidates) =>
        new DnsZoneBuilder(network).Build(services, candidates);

    /// <summary>Among tasks with the same name, such as a task and its replacement, the lowest rank wins.</summary>
    internal static int Rank(RoutedTask task) => task.IsReady ? 0 : task.IsDesired ? 1 : 2;

    internal static NamedAddresses ToDnsAddresses(
        IEnumerable<NetworkAddress> addresses, RoutedNetwork network, bool isVirtual = false, bool isTask = false) =>
        new(
            [.. addresses.Select(address => address.Address).Where(text => text.Length > 0)],
            [.. addresses.Select(address => address.Address6).Where(text => text.Length > 0 && !network.HidesIpv6)],
            isVirtual, isTask);
}
