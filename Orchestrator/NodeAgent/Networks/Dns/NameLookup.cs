using System.Net;
using Orchestrator.Core.Names;

namespace Orchestrator.NodeAgent.Networks.Dns;

/// <summary>Resolves cluster names and addresses for a DNS client. A network's <c>Names</c> are Docker's service and
/// task names. Its <c>ServiceNames</c> are Kubernetes Services, with a host record for each task. Pure.</summary>
internal static class NameLookup
{
    private const string ShortSuffix = ".svc";
    private const string FullSuffix = $"{ShortSuffix}.{ClusterDomain.Zone}";

    private static readonly string[] Suffixes = [FullSuffix, ShortSuffix, $".{SharedNetworkNames.Domain}"];

    /// <summary>During an update that adds a network, a service has no ready task there. A client that also shares
    /// the old tasks' network finds the name on that one.</summary>
    internal static FoundName? Find(DnsOrigin origin, string name)
    {
        var found = FindFirst(origin, name);
        if (found?.Addresses.ReadyOn is not { } readyOn)
            return found;
        return FindFirst(origin with { Networks = [.. origin.Networks.Where(zone => readyOn.Contains(zone.Id))] }, name)
            ?? found;
    }

    /// <summary>Tries each form of name in order of precedence, and the client's networks in search order.</summary>
    private static FoundName? FindFirst(DnsOrigin origin, string name) =>
        ResolveWithZoneSuffix(origin, name) // web.shop.svc.cluster.local
        ?? FirstFound(origin, network => ResolveUnqualified(origin, network, name)) // web, tasks.web
        ?? FirstFound(origin, network => ResolveWithNetwork(origin, network, name)) // web.backend
        ?? ResolveWithOwnNamespace(origin, name) // web.shop; after Docker's forms, so that those keep their meaning
        ?? ResolveDnsServer(name);

    /// <summary>Whether the name is in the cluster's zone, even with a search domain appended by the client.</summary>
    internal static bool IsInZone(DnsOrigin origin, string name) =>
        name.EndsWith(FullSuffix, StringComparison.Ordinal)
        || name.Contains($"{FullSuffix}.", StringComparison.Ordinal)
        || (name.EndsWith(ShortSuffix, StringComparison.Ordinal) && origin.Networks.Any(
            network => name.EndsWith($".{network.Namespace}{ShortSuffix}", StringComparison.Ordinal)));

    /// <summary>Reverse lookup: a name that resolves to the address; null if there is none.</summary>
    internal static string? NameOf(DnsOrigin origin, IPAddress address)
    {
        var text = address.ToString();
        if (origin.Caller?.Self is { } ownHost && ContainsAddress(ownHost.Addresses, text))
            return ownHost.Name + FullSuffix;
        return ReverseLookupKubeService(origin, text) ?? ReverseLookupTask(origin, text);
    }

    /// <summary>Finds the Kubernetes Service with this virtual IP, or the host record of a task that has this address
    /// and uses the Service as its subdomain.</summary>
    private static string? ReverseLookupKubeService(DnsOrigin origin, string address)
    {
        string? headless = null; // a host record of a headless service, used only if there is no other match
        var services = origin.Networks.SelectMany(
            network => network.KubeServices?.Keys.AsEnumerable() ?? [],
            (network, key) => (key, ChooseKubeService(origin, network, key)!));
        foreach (var (key, service) in services)
        {
            if (service.Addresses.IsVirtual && ContainsAddress(service.Addresses, address))
                return key + FullSuffix;
            foreach (var (name, host) in service.Hosts.Where(pair => ContainsAddress(pair.Value.Addresses, address)))
                if (host.HasSubdomain)
                    return $"{name}.{key}{FullSuffix}";
                else if (!service.Addresses.IsVirtual)
                    headless ??= $"{name}.{key}{FullSuffix}";
        }
        return headless;
    }

    private static string? ReverseLookupTask(DnsOrigin origin, string address) => (
        from network in origin.Networks
        from named in network.Records
        where named.Value.IsTask && ContainsAddress(named.Value, address)
        let host = named.Value.Hostname
        select host?.Contains('.') == true ? host : $"{host ?? named.Key}.{network.Name}").FirstOrDefault();

    private static bool ContainsAddress(AddressRecords addresses, string address) =>
        addresses.V4.Contains(address) || addresses.V6.Contains(address);

    private static FoundName? FirstFound(DnsOrigin origin, Func<DnsZone, FoundName?> find) =>
        origin.Networks.Select(find).FirstOrDefault(found => found is not null);

    private static FoundName? ResolveWithZoneSuffix(DnsOrigin origin, string name) =>
        Array.Find(Suffixes, suffix => name.EndsWith(suffix, StringComparison.Ordinal)) is { } zone
            ? ResolveInNamespace(origin, name[..^zone.Length])
            : null;

    /// <summary>Resolves <c>NAME.NAMESPACE</c> only for the client's own namespace. Otherwise a namespace named
    /// <c>com</c> could hijack external names.</summary>
    private static FoundName? ResolveWithOwnNamespace(DnsOrigin origin, string name)
    {
        var isOwn = origin.Networks.Any(network => name.EndsWith($".{network.Namespace}", StringComparison.Ordinal));
        return isOwn ? ResolveInNamespace(origin, name) : null;
    }

    private static FoundName? ResolveDnsServer(string name) =>
        name is ClusterDomain.DnsServer or ClusterDomain.DnsServer + ShortSuffix or ClusterDomain.DnsServer + FullSuffix
            ? new FoundName(new AddressRecords([$"{ResolverRedirect.Address}"], []))
            : null;

    /// <summary>Precedence: a Docker name with a dot (<c>tasks.web</c>), the client's own host name, a Kubernetes
    /// Service, any other Docker name.</summary>
    private static FoundName? ResolveUnqualified(DnsOrigin origin, DnsZone network, string name)
    {
        var named = network.Records.GetValueOrDefault(name);
        // A task may get other addresses for its own service, so that it finds itself and its peers before it is ready.
        if (origin.Caller?.Service is { } ownService && named?.Owner == ownService.Id)
            named = ownService.Addresses.GetValueOrDefault(network.Name, named);
        var dockerName = ResolveForCheck(origin, network, name) ?? (named is null ? null : new FoundName(named));
        if (network.Namespace is not { } ns || (dockerName is not null && name.Contains('.')))
            return dockerName;
        return ResolveOwnHostName(origin, $"{name}.{ns}")
            ?? ResolveKubeService(origin, network, name, ns) ?? dockerName;
    }

    /// <summary>Leads a check from its own service's names to its own task, because another replica would pass it. A
    /// list of starting peers stays complete, since a check may count them. The task then comes first.</summary>
    /// <returns>null for other clients and names</returns>
    private static FoundName? ResolveForCheck(DnsOrigin origin, DnsZone network, string name)
    {
        if (origin is not { IsCheck: true, Caller.Checks: { } checks }
            || !checks.Networks.TryGetValue(network.Name, out var own)
            || !own.Names.Any(ownName => name == ownName || name == $"tasks.{ownName}"))
            return null;
        if (!checks.ListsStartingPeers || network.Records.GetValueOrDefault(name) is not { IsVirtual: false } peers)
            return new FoundName(own.Addresses);
        return new FoundName(new([.. own.Addresses.V4.Union(peers.V4)], [.. own.Addresses.V6.Union(peers.V6)]))
        {
            IsOrdered = true,
        };
    }

    /// <param name="name"><c>NAME.NETWORK</c></param>
    private static FoundName? ResolveWithNetwork(DnsOrigin origin, DnsZone network, string name) =>
        name.Length > network.Name.Length + 1 && name[^(network.Name.Length + 1)] == '.'
        && name.EndsWith(network.Name, StringComparison.OrdinalIgnoreCase)
            ? ResolveUnqualified(origin, network, name[..^(network.Name.Length + 1)])
            : null;

    /// <param name="qualified"><c>NAME.NAMESPACE</c></param>
    private static FoundName? ResolveInNamespace(DnsOrigin origin, string qualified)
    {
        var dot = qualified.LastIndexOf('.');
        if (dot < 0)
            return null;
        var (name, ns) = (qualified[..dot], qualified[(dot + 1)..]);
        if (ResolveOwnHostName(origin, qualified) is { } ownHost)
            return ownHost;
        foreach (var network in origin.Networks)
        {
            if (ResolveKubeService(origin, network, name, ns) is { } found)
                return found;
            // A service of another namespace is listed as NAME.NAMESPACE under the domain for shared networks.
            var key = network.Namespace == ns ? name : $"{qualified}.{SharedNetworkNames.Domain}";
            if (network.Records.GetValueOrDefault(key) is { IsService: true } service)
                return ResolveForCheck(origin, network, key) ?? new FoundName(service);
        }
        return null;
    }

    private static FoundName? ResolveOwnHostName(DnsOrigin origin, string qualified) =>
        origin.Caller?.Self is { } ownHost && ownHost.Name == qualified ? new FoundName(ownHost.Addresses) : null;

    /// <param name="name"><c>NAME</c>, <c>HOST.NAME</c> or <c>_PORT._PROTOCOL.NAME</c></param>
    private static FoundName? ResolveKubeService(DnsOrigin origin, DnsZone network, string name, string ns)
    {
        if (network.KubeServices is null)
            return null;
        var dot = name.LastIndexOf('.');
        var key = $"{name[(dot + 1)..]}.{ns}";
        if (ChooseKubeService(origin, network, key) is not { } chosen)
            return null;
        if (dot < 0)
            return new FoundName(chosen.Addresses)
            {
                Alias = chosen.ExternalName,
                Endpoints = SrvRecords(chosen, key, [.. chosen.Ports.Select(port => port.Number).Distinct()]),
            };
        var prefix = name[..dot];
        if (Array.Find(chosen.Ports, port => port.Label == prefix) is { } named)
            return new FoundName(new AddressRecords([], [])) { Endpoints = SrvRecords(chosen, key, [named.Number]) };
        return chosen.Hosts.TryGetValue(prefix, out var host) ? new FoundName(host.Addresses) : null;
    }

    /// <summary>If several stacks define the Service, prefers the client's own stack. This applies only within the
    /// client's namespace, because another namespace may reuse the stack's name.</summary>
    private static KubeServiceRecords? ChooseKubeService(DnsOrigin origin, DnsZone network, string key)
    {
        if (network.KubeServices?.GetValueOrDefault(key) is not { } candidates)
            return null;
        return origin.Caller is { Stack: { Length: > 0 } stack }
            && key.EndsWith($".{network.Namespace}", StringComparison.Ordinal)
            ? Array.Find(candidates, candidate => candidate.Stack == stack) ?? candidates[0]
            : candidates[0];
    }

    /// <summary>A service without ports gets port 0, because clients such as peer-finder need only the hosts.</summary>
    private static IEnumerable<DnsEndPoint> SrvRecords(KubeServiceRecords service, string key, int[] ports) =>
        from target in SrvTargetsOf(service, key)
        from port in ports.DefaultIfEmpty()
        select new DnsEndPoint(target, port);

    private static IEnumerable<string> SrvTargetsOf(KubeServiceRecords service, string key)
    {
        if (service.ExternalName.Length > 0)
            return [service.ExternalName];
        if (service.Addresses.IsVirtual)
            return [key + FullSuffix];
        return service.Hosts.Where(host => host.Value.HasSrvRecords) // normally the ready tasks
            .Select(host => $"{host.Key}.{key}{FullSuffix}");
    }
}

internal sealed record FoundName(AddressRecords Addresses)
{
    /// <summary>The addresses must not be shuffled.</summary>
    public bool IsOrdered { get; init; }

    /// <summary>The target of its CNAME record; empty if it has none.</summary>
    public string Alias { get; init; } = "";

    /// <summary>Its SRV records; null unless the name belongs to a Kubernetes Service.</summary>
    public IEnumerable<DnsEndPoint>? Endpoints { get; init; }
}
