namespace Orchestrator.NodeAgent.Networks.Dns;

/// <summary>Builds one network's DNS zone, which maps each name to its A and AAAA records. Pure; single use.</summary>
/// <remarks>Names can collide. Services and standalone containers add their addresses to an existing name, whereas a
/// task's name or host name is added only if it is still free.</remarks>
internal sealed class DnsZoneBuilder(RoutedNetwork network)
{
    private readonly Dictionary<string, AddressRecords> _zone = new(StringComparer.Ordinal);
    private readonly List<(string Name, NetworkAddress Address)> _unreadyVips = []; // of services without ready tasks
    private readonly List<(string Name, NetworkAddress Address)> _hostnameVips = [];

    public Dictionary<string, AddressRecords> Build(
        IEnumerable<RoutedService> services, IEnumerable<RoutedTask> candidates)
    {
        // Tasks join the ingress network only to publish ports, so it has no service discovery.
        if (network.Ingress)
            return _zone;
        var tasks = candidates
            .Select(task => (Task: task, Address: task.Addresses.FirstOrDefault(at => at.Network == network.Id)))
            .Where(pair => pair.Address is not null)
            .Select(pair => new TaskOnNetwork(pair.Task, pair.Address!)).ToArray();
        AddTaskRecords(tasks);
        var tasksByService = tasks.ToLookup(pair => pair.Task.Service);
        var readyByService = candidates.Where(task => task.IsReady).ToLookup(task => task.Service);
        foreach (var service in services)
            foreach (var endpoint in service.Endpoints.Where(endpoint => endpoint.Network == network.Id))
                AddServiceRecords(
                    service, endpoint, [.. tasksByService[service.Id]], OtherNetworksOf(readyByService[service.Id]));
        // Add host names after service names: a host name that shadowed a service would bypass its load balancer.
        AddHostnameRecords(tasks);
        AddStandaloneRecords(tasks);

        // A virtual IP without ready tasks refuses connections, so add it only if the name has no other address.
        foreach (var ips in _unreadyVips.ToLookup(entry => entry.Name, entry => entry.Address))
            if (_zone[ips.Key] is { V4: [], V6: [] } empty)
                _zone[ips.Key] = Records(ips, empty.IsVirtual) with
                {
                    IsService = true, Owner = empty.Owner, ReadyOn = empty.ReadyOn,
                };
        return _zone;
    }

    /// <summary>Among tasks with the same name, such as a task and its replacement, the lowest rank wins.</summary>
    public static int Rank(RoutedTask task) => task switch
    {
        { IsReady: true } => 0,
        { IsDesired: true } => 1,
        _ => 2,
    };

    private void AddTaskRecords(TaskOnNetwork[] tasks)
    {
        foreach (var (task, address) in tasks.Where(pair => !pair.Task.IsStandalone).OrderBy(pair => Rank(pair.Task)))
        {
            var record = Records([address], isTask: true) with { Hostname = HostnameOf(task) };
            _zone.TryAdd(task.Name.ToLowerInvariant(), record);
            // The value of {{.Task.Name}} in templates, which is also the container's name in the engine.
            _zone.TryAdd($"{task.Name}.{task.Id}".ToLowerInvariant(), Records([address]));
        }
    }

    /// <summary>Adds <c>NAME</c>, <c>tasks.NAME</c> and <c>primary.NAME</c> for a service and its aliases.</summary>
    private void AddServiceRecords(
        RoutedService service, RoutedEndpoint endpoint, TaskOnNetwork[] tasks, string[]? readyOn)
    {
        var taskIps = tasks.Where(pair => IsListed(service, pair.Task)).Select(pair => pair.Address).ToArray();
        var isVirtual = endpoint.Address.Length > 0; // Docker's endpoint mode vip, as opposed to dnsrr
        var isUnready = isVirtual && !tasks.Any(pair => pair.Task.IsReady);
        var vip = new NetworkAddress { Network = network.Id, Address = endpoint.Address, Address6 = endpoint.Address6 };
        if (isVirtual && service.Hostname.Length > 0)
            _hostnameVips.Add((service.Hostname.ToLowerInvariant(), vip));
        var addresses = isVirtual
            ? Records(isUnready ? [] : [vip], isVirtual: true)
            : Records(taskIps);
        foreach (var name in endpoint.Aliases.Prepend(service.Name).Select(name => name.ToLowerInvariant()).Distinct())
        {
            Merge(name, addresses with { IsService = true, Owner = service.Id.Value, ReadyOn = readyOn });
            if (isUnready)
                _unreadyVips.Add((name, vip));
            Merge($"tasks.{name}", Records(taskIps) with { ReadyOn = readyOn });
            if (endpoint.PrimaryAddress is { } primary)
                Merge($"primary.{name}", Records([primary], isVirtual: true) with
                {
                    IsService = true, ReadyOn = readyOn,
                });
        }
    }

    /// <returns>null if there is no task, or if one is on this network</returns>
    private string[]? OtherNetworksOf(IEnumerable<RoutedTask> tasks)
    {
        var networks = tasks.SelectMany(task => task.Addresses).Select(address => address.Network).ToHashSet();
        return networks.Count == 0 || networks.Contains(network.Id) ? null : [.. networks.Select(id => id.Value)];
    }

    /// <summary>DNS lists ready tasks. It also lists a single replica that is still starting, so that its peers can
    /// reach it. With publishNotReadyAddresses, it lists every task that should be running.</summary>
    private static bool IsListed(RoutedService service, RoutedTask task) =>
        task.IsReady || task.Id == service.Starting || (service.PublishesNotReady && task.IsDesired);

    private void AddHostnameRecords(TaskOnNetwork[] tasks)
    {
        var shared = new HashSet<string>(StringComparer.Ordinal);
        foreach (var vips in _hostnameVips.ToLookup(entry => entry.Name, entry => entry.Address))
            if (_zone.TryAdd(vips.Key, Records(vips)))
                shared.Add(vips.Key);
        var hosts = tasks.Where(pair => !pair.Task.IsStandalone)
            .SelectMany(pair => pair.Task.Aliases, (pair, alias) => (Alias: alias, Owner: pair))
            .GroupBy(host => host.Alias.ToLowerInvariant(), host => host.Owner);
        foreach (var host in hosts)
        {
            var best = host.Min(pair => Rank(pair.Task));
            // Reverse lookups return HOSTNAME.NETWORK, and servers verify that it leads back to the client.
            var name = shared.Contains(host.Key) ? $"{host.Key}.{network.Name.ToLowerInvariant()}" : host.Key;
            _zone.TryAdd(name, Records(host.Where(pair => Rank(pair.Task) == best).Select(pair => pair.Address)));
        }
    }

    private void AddStandaloneRecords(TaskOnNetwork[] tasks)
    {
        foreach (var (container, address) in tasks.Where(pair => pair.Task is { IsStandalone: true, Name.Length: > 0 }))
        {
            Merge(container.Name.ToLowerInvariant(), Records([address], isTask: true));
            foreach (var alias in container.Aliases)
                Merge(alias.ToLowerInvariant(), Records([address]));
        }
    }

    private AddressRecords Records(IEnumerable<NetworkAddress> ips, bool isVirtual = false, bool isTask = false) =>
        AddressRecords.Of(ips, network, isVirtual, isTask);

    /// <summary>Adds addresses to a name. A name that several owners share is no longer a stable virtual IP.</summary>
    private void Merge(string name, AddressRecords addresses) =>
        _zone[name] = _zone.TryGetValue(name, out var others)
            ? new AddressRecords(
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

    private readonly record struct TaskOnNetwork(RoutedTask Task, NetworkAddress Address);
}
