using Orchestrator.NodeAgent.Networks.Linux;

namespace Orchestrator.NodeAgent.Networks.Dns;

/// <summary>Derives the DNS records of service names, which correspond to Kubernetes Services. Pure.</summary>
internal static class ServiceNameRecords
{
    /// <summary>Groups the network's service names by <c>DNSNAME.NAMESPACE</c>, in order of precedence: first an object
    /// whose own name is the DNS name, then the oldest.</summary>
    internal static Dictionary<string, DnsServiceName[]> On(
        RoutedNetwork network, NetworkView view, NameBackends backends) =>
        view.Names.Values.Where(name => name.Spec.Network == network.Id)
            .OrderByDescending(name => name.Spec.Name.Equals(name.Spec.DnsName, StringComparison.OrdinalIgnoreCase))
            .ThenBy(name => name.CreatedAt)
            .GroupBy(name => $"{name.Spec.DnsName.ToLowerInvariant()}.{Namespaces.FromStored(name.Namespace)}")
            .ToDictionary(group => group.Key, group => group.Select(name => Of(name, network, backends)).ToArray());

    /// <summary>A task's host name is its last alias. Without one, its address is used, as in Kubernetes.</summary>
    internal static string HostOf(RoutedTask task, NetworkAddress address) =>
        task.Aliases.LastOrDefault()?.ToLowerInvariant() ?? address.Address.Replace('.', '-');

    /// <summary>The virtual IPs that lead to the primary database replica of each of the name's services.</summary>
    private static NetworkAddress[] PrimariesOf(RoutedName name, NameBackends backends) =>
    [
        .. backends.ServicesOf(name).SelectMany(service => service.Endpoints)
            .Where(endpoint => endpoint.Network == name.Spec.Network)
            .Select(endpoint => endpoint.PrimaryAddress).OfType<NetworkAddress>(),
    ];

    /// <summary>If a task and its replacement share the host name, the record prefers the one that serves.</summary>
    private static DnsHost HostRecord(IEnumerable<NameBackend> tasks, RoutedName name, RoutedNetwork network)
    {
        var best = tasks.GroupBy(task => DnsTables.Rank(task.Task)).MinBy(ranked => ranked.Key)!;
        return new DnsHost(
            DnsTables.ToDnsAddresses(best.Select(task => task.Address), network), best.First().IsPublished,
            best.First().Task.Subdomain.Equals(name.Spec.DnsName, StringComparison.OrdinalIgnoreCase));
    }

    /// <summary>The name resolves to its virtual IP or, if it is headless, to tasks that accept connections.</summary>
    private static DnsServiceName Of(RoutedName name, RoutedNetwork network, NameBackends backends)
    {
        var tasks = backends.TasksOf(name).ToArray();
        var hosts = tasks.Where(task => task.IsPublished || name.Spec.PublishNotReady)
            .GroupBy(task => HostOf(task.Task, task.Address))
            .ToDictionary(group => group.Key, group => HostRecord(group, name, network));
        if (PrimariesOf(name, backends) is [var primary]) // with several, clients must name the service
            hosts.TryAdd("primary", new DnsHost(
                DnsTables.ToDnsAddresses([primary], network, isVirtual: true), IsListed: false, HasSubdomain: false));
        var addresses = name.Address is { } address
            ? DnsTables.ToDnsAddresses([address], network, isVirtual: true)
            : DnsTables.ToDnsAddresses(tasks.Where(task => task.IsPublished).Select(task => task.Address), network);
        var srvPorts = name.Spec.Ports.Select(port => new DnsPort(
            $"_{port.Name.ToLowerInvariant()}._{ProtocolName.Of(port.Protocol)}",
            name.Spec.Headless ? port.TargetPort : port.Port));
        return new DnsServiceName(
            name.Stack, addresses, hosts, [.. srvPorts], name.Spec.ExternalName.TrimEnd('.').ToLowerInvariant());
    }
}
