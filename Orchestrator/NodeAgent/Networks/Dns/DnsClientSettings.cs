namespace Orchestrator.NodeAgent.Networks.Dns;

/// <summary>Builds the DNS server's settings for each client, which is a local task or standalone container. The server
/// identifies a client by its source IP address. Pure; single use.</summary>
/// <param name="overlays">the networks that have a zone on this node</param>
internal sealed class DnsClientSettings(
    NetworkView view, Dictionary<NetworkId, RoutedNetwork> overlays, SharedNetworkNames sharedZones)
{
    private readonly OwnServices _ownServices = new(view, overlays);

    /// <summary>The keys of the zones that the client may query, in search order.</summary>
    public Dictionary<string, int[]> ZonesByIp { get; } = [];

    /// <summary>Where queries for external names go. Omits the clients that use the host's DNS servers.</summary>
    public Dictionary<string, DnsForwarding> UpstreamsByIp { get; } = [];

    /// <summary>The task's own stack, FQDN and service, if some names resolve differently for it.</summary>
    public Dictionary<string, DnsIdentity> TasksByIp { get; } = [];

    /// <param name="prepared">tasks that this node has prepared, which the view may not list yet</param>
    public void AddAll(IEnumerable<TaskNetworks> prepared)
    {
        var preparedUpstreams = new Dictionary<TaskId, DnsForwarding?>();
        foreach (var task in prepared)
        {
            var hasEngineNetwork = task.Networks.Any(joined => joined.Network.EngineDriver.Length > 0);
            var upstreams = UpstreamsOf(task.Dns?.Nameservers ?? [], hasEngineNetwork, task.IsStandalone);
            preparedUpstreams.Add(task.Task, upstreams);
            var addresses = task.Addresses.ToArray();
            SetZonesAndUpstreams(addresses, stack: "", ns: null, task.IsStandalone, upstreams);
            SetTask(addresses, new(Stack: "", Self: null, _ownServices.Of(task.Service, addresses))
            {
                Checks = _ownServices.CheckNamesOf(task.Task, task.Service, addresses),
            });
        }

        // The view's tasks are added last and win, because `prepared` may list a stopped task whose IP was reused.
        foreach (var task in view.Tasks.Values.Where(task => task.Node == view.Self && task.Node > 0)) // 0: unknown
        {
            // Prefer the node's own upstream settings for the task, because an older saved view has none.
            var upstreams = preparedUpstreams.GetValueOrDefault(task.Id)
                ?? UpstreamsOf(task.Nameservers, task.HasEngineNetwork, task.IsStandalone);
            var stack = view.Services.GetValueOrDefault(task.Service.Value ?? "")?.Stack ?? "";
            NetworkAddress[] addresses = [.. task.Addresses];
            SetZonesAndUpstreams(addresses, stack, task.Namespace, task.IsStandalone, upstreams);
            var kubeStack = view.Names.IsEmpty ? "" : stack; // only lookups of Kubernetes Services use it
            SetTask(addresses, new(kubeStack, FqdnOf(task), _ownServices.Of(task.Service, addresses))
            {
                Checks = _ownServices.CheckNamesOf(task.Id, task.Service, addresses),
            });
        }
    }

    /// <param name="ns">the task's namespace; null if it is unknown. A standalone container uses its network's.</param>
    private void SetZonesAndUpstreams(
        NetworkAddress[] addresses, string stack, string? ns, bool isStandalone, DnsForwarding? upstreams)
    {
        var onOverlays = Array.FindAll(addresses, address => overlays.ContainsKey(address.Network));
        var zoneKeys = onOverlays.Select(address => overlays[address.Network])
            .OrderByDescending(network => stack.Length > 0 && network.Stack == stack) // own stack's networks first
            .Select(network => sharedZones.ZoneKeyOf(network, isStandalone ? network.Namespace : ns)).ToArray();
        foreach (var ip in IpsOf(onOverlays))
        {
            ZonesByIp[ip] = zoneKeys;
            if (upstreams is null)
                UpstreamsByIp.Remove(ip);
            else
                UpstreamsByIp[ip] = upstreams;
        }
    }

    private void SetTask(NetworkAddress[] addresses, DnsIdentity task)
    {
        foreach (var ip in IpsOf(addresses))
            if (task is { Stack: "", Self: null, Service: null, Checks: null })
                TasksByIp.Remove(ip);
            else
                TasksByIp[ip] = task;
    }

    /// <summary>The record for the task's own FQDN, with its address on its first network, as in /etc/hosts.</summary>
    private DnsSelf? FqdnOf(RoutedTask task)
    {
        if (task is not { Subdomain.Length: > 0, Addresses: [var address, ..] }
            || !overlays.TryGetValue(address.Network, out var network))
            return null;
        var host = ServiceNameRecords.HostOf(task, address);
        var name = $"{host}.{task.Subdomain.ToLowerInvariant()}.{Namespaces.FromStored(task.Namespace)}";
        return new DnsSelf(name, AddressRecords.Of([address], network));
    }

    /// <returns>null for a client that uses the host's DNS servers</returns>
    private static DnsForwarding? UpstreamsOf(ImmutableArray<string> servers, bool hasEngineNetwork, bool isStandalone)
    {
        var usesEngineDns = hasEngineNetwork || isStandalone;
        if (servers.IsEmpty && !usesEngineDns)
            return null;
        // Compose files often list 127.0.0.11, which is this server.
        return new([.. servers.Except([$"{ResolverRedirect.Address}"])], usesEngineDns, IsStandalone: isStandalone);
    }

    private static IEnumerable<string> IpsOf(NetworkAddress[] addresses) =>
        addresses.SelectMany(address => new[] { address.Address, address.Address6 }).Where(ip => ip.Length > 0);
}
