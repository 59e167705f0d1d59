using RecordMap = System.Collections.Generic.Dictionary<string, Orchestrator.NodeAgent.Networks.Dns.NamedAddresses>;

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
        var shared = new SharedNetworkNames(table, view);
        var kubeEndpoints = view.Names.IsEmpty ? null : new NameBackends(view); // null without Kubernetes Services
        foreach (var network in local.Values)
            table.Networks[network.Number] = new NamedNetwork
            {
                Name = network.Name.ToLowerInvariant(),
                Internal = network.Internal,
                Names = network.IsShared
                    ? shared.QualifiedNamesOn(network)
                    : NamesOn(network, view.Services.Values, view.Tasks.Values),
                Namespace = network.IsShared || network.Ingress ? null : Namespaces.FromStored(network.Namespace),
                ServiceNames = kubeEndpoints is null ? null : ServiceNameRecords.On(network, view, kubeEndpoints),
            };
        AddResolverSettings(table, view, local, shared, prepared);
        return table;
    }

    private static void AddResolverSettings(
        DnsTable table, NetworkView view, Dictionary<NetworkId, RoutedNetwork> local, SharedNetworkNames shared,
        IEnumerable<TaskNetworks> prepared)
    {
        var (searchOrderByIp, upstreamsByIp, hasKubeServices) = (table.Askers, table.Clients, !view.Names.IsEmpty);
        // Prefer the node's own upstream DNS settings for a task, because managers of version 0.2 send none.
        var upstreams = prepared.ToDictionary(task => task.Task, task => UpstreamsOf(
            task.Dns?.Nameservers ?? [], task.Networks.Any(joined => joined.Network.EngineDriver.Length > 0),
            task.IsStandalone));
        var ownServices = new OwnServices(view, local); // the records for a task that looks up its own service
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
            // A network that namespaces share has a separate view of its names for each namespace.
            var searchOrder = localAddresses.Select(address => local[address.Network])
                .OrderByDescending(network => stack.Length > 0 && network.Stack == stack) // own stack's networks first
                .Select(network => shared.ViewKeyOf(network, isStandalone ? network.Namespace : ns)).ToArray();
            foreach (var ip in IpsOf(localAddresses))
            {
                searchOrderByIp[ip] = searchOrder;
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

    internal static RecordMap NamesOn(
        RoutedNetwork network, IEnumerable<RoutedService> services, IEnumerable<RoutedTask> candidates)
    {
        var zone = new RecordMap(StringComparer.Ordinal);

        // Tasks join the ingress network only to publish ports, so it has no service discovery.
        if (network.Ingress)
            return zone;
        var tasks = candidates
            .Select(task => (Task: task, Address: task.Addresses.FirstOrDefault(at => at.Network == network.Id)))
            .Where(pair => pair.Address is not null)
            .Select(pair => new TaskOnNetwork(pair.Task, pair.Address!)).ToArray();
        AddTaskRecords(zone, network, tasks);
        var unreadyIps = AddServiceRecords(zone, network, services, tasks);
        // Add host names after service names: a host name that shadowed a service would bypass its load balancer.
        AddHostnameRecords(zone, network, tasks);
        AddStandaloneRecords(zone, network, tasks);

        // A virtual IP without ready tasks refuses connections, so add it only if the name has no other address.
        foreach (var ips in unreadyIps)
            if (zone[ips.Key] is { V4: [], V6: [] } empty)
                zone[ips.Key] =
                    ToDnsAddresses(ips, network, empty.IsVirtual) with { IsService = true, Owner = empty.Owner };
        return zone;
    }

    private static void AddTaskRecords(RecordMap zone, RoutedNetwork network, TaskOnNetwork[] tasks)
    {
        foreach (var (task, address) in tasks.Where(pair => !pair.Task.IsStandalone).OrderBy(pair => Rank(pair.Task)))
        {
            var named = ToDnsAddresses([address], network, isTask: true) with { Hostname = HostnameOf(task) };
            zone.TryAdd(task.Name.ToLowerInvariant(), named);
            // The value of {{.Task.Name}} in templates, which is also the container's name in the engine.
            zone.TryAdd($"{task.Name}.{task.Id}".ToLowerInvariant(), ToDnsAddresses([address], network));
        }
    }

    /// <returns>by name, the virtual IPs that were left out because their services have no ready task</returns>
    private static ILookup<string, NetworkAddress> AddServiceRecords(
        RecordMap zone, RoutedNetwork network, IEnumerable<RoutedService> services, TaskOnNetwork[] tasks)
    {
        var unreadyIps = new List<(string Name, NetworkAddress Address)>();
        var byService = tasks.ToLookup(pair => pair.Task.Service);
        foreach (var service in services)
            foreach (var endpoint in service.Endpoints.Where(endpoint => endpoint.Network == network.Id))
                AddEndpointRecords(zone, network, service, endpoint, [.. byService[service.Id]], unreadyIps);
        return unreadyIps.ToLookup(entry => entry.Name, entry => entry.Address);
    }

    /// <summary>Adds <c>NAME</c>, <c>tasks.NAME</c> and <c>primary.NAME</c> for a service and its aliases.</summary>
    private static void AddEndpointRecords(
        RecordMap zone, RoutedNetwork network, RoutedService service, RoutedEndpoint endpoint,
        TaskOnNetwork[] tasks, List<(string Name, NetworkAddress Address)> unreadyIps)
    {
        var taskIps = tasks.Where(pair => IsListed(service, pair.Task)).Select(pair => pair.Address).ToArray();
        var isVirtual = endpoint.Address.Length > 0; // Docker's endpoint mode vip, as opposed to dnsrr
        var isUnready = isVirtual && !tasks.Any(pair => pair.Task.IsReady);
        var vip = new NetworkAddress { Network = network.Id, Address = endpoint.Address, Address6 = endpoint.Address6 };
        var addresses = isVirtual
            ? ToDnsAddresses(isUnready ? [] : [vip], network, isVirtual: true)
            : ToDnsAddresses(taskIps, network);
        foreach (var name in endpoint.Aliases.Prepend(service.Name).Select(name => name.ToLowerInvariant()).Distinct())
        {
            Merge(zone, name, addresses with { IsService = true, Owner = service.Id.Value });
            if (isUnready)
                unreadyIps.Add((name, vip));
            Merge(zone, $"tasks.{name}", ToDnsAddresses(taskIps, network));
            if (endpoint.PrimaryAddress is { } primary)
                Merge(zone, $"primary.{name}",
                    ToDnsAddresses([primary], network, isVirtual: true) with { IsService = true });
        }
    }

    /// <summary>Whether DNS lists the task's address. It lists ready tasks, or the task <c>service.Starting</c> while
    /// none is ready. With publishNotReadyAddresses, it lists every task that should be running.</summary>
    private static bool IsListed(RoutedService service, RoutedTask task) =>
        task.IsReady || task.Id == service.Starting || (service.PublishesNotReady && task.IsDesired);

    private static void AddHostnameRecords(RecordMap zone, RoutedNetwork network, TaskOnNetwork[] tasks)
    {
        var hosts = tasks.Where(pair => !pair.Task.IsStandalone)
            .SelectMany(pair => pair.Task.Aliases, (pair, alias) => (Alias: alias, Owner: pair))
            .GroupBy(host => host.Alias.ToLowerInvariant(), host => host.Owner);
        foreach (var host in hosts)
        {
            var best = host.Min(pair => Rank(pair.Task));
            zone.TryAdd(host.Key,
                ToDnsAddresses(host.Where(pair => Rank(pair.Task) == best).Select(pair => pair.Address), network));
        }
    }

    private static void AddStandaloneRecords(RecordMap zone, RoutedNetwork network, TaskOnNetwork[] tasks)
    {
        foreach (var (container, address) in tasks.Where(pair => pair.Task is { IsStandalone: true, Name.Length: > 0 }))
        {
            Merge(zone, container.Name.ToLowerInvariant(), ToDnsAddresses([address], network, isTask: true));
            foreach (var alias in container.Aliases)
                Merge(zone, alias.ToLowerInvariant(), ToDnsAddresses([address], network));
        }
    }

    /// <summary>Adds addresses to a name. A name that several owners share is no longer a stable virtual IP.</summary>
    private static void Merge(RecordMap zone, string name, NamedAddresses addresses) =>
        zone[name] = zone.TryGetValue(name, out var others)
            ? new NamedAddresses(
                [.. others.V4.Union(addresses.V4)], [.. others.V6.Union(addresses.V6)],
                IsVirtual: false, others.IsTask && addresses.IsTask, others.IsService || addresses.IsService)
            : addresses;

    /// <summary>The host name is the last alias. Null if that is only the task ID or the short container ID.</summary>
    private static string? HostnameOf(RoutedTask task)
    {
        if (task.Aliases is not [.., var name] || name == task.Id.Value)
            return null;
        var isContainerId = task.Aliases.Length == 1 && name.Length == 12 && name.All(char.IsAsciiHexDigitLower);
        return isContainerId ? null : name.ToLowerInvariant();
    }

    /// <summary>Among tasks with the same name, such as a task and its replacement, the lowest rank wins.</summary>
    internal static int Rank(RoutedTask task) => task.IsReady ? 0 : task.IsDesired ? 1 : 2;

    internal static NamedAddresses ToDnsAddresses(
        IEnumerable<NetworkAddress> addresses, RoutedNetwork network, bool isVirtual = false, bool isTask = false) =>
        new(
            [.. addresses.Select(address => address.Address).Where(text => text.Length > 0)],
            [.. addresses.Select(address => address.Address6).Where(text => text.Length > 0 && !network.HidesIpv6)],
            isVirtual, isTask);

    private readonly record struct TaskOnNetwork(RoutedTask Task, NetworkAddress Address);
}
