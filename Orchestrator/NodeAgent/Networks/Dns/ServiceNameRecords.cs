namespace Orchestrator.NodeAgent.Networks.Dns;

/// <summary>Derives the DNS records of Kubernetes Services (<see cref="RoutedName"/>). Pure.</summary>
internal static class ServiceNameRecords
{
    /// <summary>Groups the network's Services by <c>DNSNAME.NAMESPACE</c>, in order of precedence: first a Service
    /// whose object name equals its DNS name, then the oldest.</summary>
    internal static Dictionary<string, KubeServiceRecords[]> On(
        RoutedNetwork network, NetworkView view, NameBackends backends) =>
        view.Names.Values.Where(svc => svc.Spec.Network == network.Id)
            .OrderByDescending(svc => svc.Spec.Name.Equals(svc.Spec.DnsName, StringComparison.OrdinalIgnoreCase))
            .ThenBy(svc => svc.CreatedAt)
            .GroupBy(svc => $"{svc.Spec.DnsName.ToLowerInvariant()}.{Namespaces.FromStored(svc.Namespace)}")
            .ToDictionary(group => group.Key, group => group.Select(svc => RecordOf(svc, network, backends)).ToArray());

    /// <summary>A task's host name is its last alias. Without one, its address is used, as in Kubernetes.</summary>
    internal static string HostOf(RoutedTask task, NetworkAddress address) =>
        task.Aliases.LastOrDefault()?.ToLowerInvariant() ?? address.Address.Replace('.', '-');

    /// <summary>The virtual IP of the primary database replica of each selected Swarm service.</summary>
    private static NetworkAddress[] PrimariesOf(RoutedName svc, NameBackends backends) =>
    [
        .. backends.ServicesOf(svc).SelectMany(service => service.Endpoints)
            .Where(endpoint => endpoint.Network == svc.Spec.Network)
            .Select(endpoint => endpoint.PrimaryAddress).OfType<NetworkAddress>(),
    ];

    /// <summary>If a task and its replacement share the host name, the record prefers the ready one.</summary>
    private static DnsHost HostRecord(IEnumerable<NameBackend> backends, RoutedName svc, RoutedNetwork network)
    {
        var readiest = backends.GroupBy(backend => DnsZoneBuilder.Rank(backend.Task)).MinBy(ranked => ranked.Key)!;
        var podSubdomain = readiest.First().Task.Subdomain; // reverse lookups prefer the Service with this name
        return new DnsHost(AddressRecords.Of(readiest.Select(backend => backend.Address), network),
            HasSrvRecords: readiest.First().IsReady, // only ready endpoints are listed in SRV records
            HasSubdomain: podSubdomain.Equals(svc.Spec.DnsName, StringComparison.OrdinalIgnoreCase));
    }

    /// <summary>A Service resolves to its virtual IP or, if it is headless, to its ready endpoints.</summary>
    private static KubeServiceRecords RecordOf(RoutedName svc, RoutedNetwork network, NameBackends backends)
    {
        var tasks = backends.TasksOf(svc).ToArray();
        var hosts = tasks.Where(backend => backend.IsReady || svc.Spec.PublishNotReady)
            .GroupBy(backend => HostOf(backend.Task, backend.Address))
            .ToDictionary(group => group.Key, group => HostRecord(group, svc, network));
        if (PrimariesOf(svc, backends) is [var primary]) // with several, the host name "primary" would be ambiguous
            hosts.TryAdd("primary", new DnsHost(
                AddressRecords.Of([primary], network, isVirtual: true), HasSrvRecords: false, HasSubdomain: false));
        var addresses = svc.Address is { } address
            ? AddressRecords.Of([address], network, isVirtual: true)
            : AddressRecords.Of(tasks.Where(task => task.IsReady).Select(task => task.Address), network);
        var srvPorts = svc.Spec.Ports.Select(port => new DnsPort(
            $"_{port.Name.ToLowerInvariant()}._{ProtocolName.Of(port.Protocol)}",
            svc.Spec.Headless ? port.TargetPort : port.Port));
        return new KubeServiceRecords(
            svc.Stack, addresses, hosts, [.. srvPorts], svc.Spec.ExternalName.TrimEnd('.').ToLowerInvariant());
    }
}
