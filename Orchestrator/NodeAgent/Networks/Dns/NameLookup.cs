using System.Net;
using Orchestrator.Core.Names;

namespace Orchestrator.NodeAgent.Networks.Dns;

/// <summary>
/// Resolves cluster names and addresses for one client (the origin). Services and tasks have DNS names as in Docker.
/// A <see cref="DnsServiceName"/> is like a Kubernetes Service; its hosts are the tasks behind it. Pure.
/// </summary>
internal static class NameLookup
{
    private const string ShortSuffix = ".svc";
    private const string FullSuffix = $"{ShortSuffix}.{ClusterDomain.Zone}";

    private static readonly string[] Suffixes = [FullSuffix, ShortSuffix, $".{SharedNetworkNames.Domain}"];

    /// <summary>Tries each form of name in order of precedence, and the client's networks in search order.</summary>
    internal static FoundName? Find(DnsOrigin origin, string name) =>
        WithZoneSuffix(origin, name) // web.shop.svc.cluster.local
        ?? FirstFound(origin, network => Unqualified(origin, network, name)) // web, tasks.web
        ?? FirstFound(origin, network => WithNetwork(origin, network, name)) // web.backend
        ?? WithOwnNamespace(origin, name) // web.shop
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
        if (origin.Caller?.Self is { } self && ContainsAddress(self.Addresses, text))
            return self.Name + FullSuffix;
        return ReverseLookupServiceName(origin, text) ?? ReverseLookupTask(origin, text);
    }

    /// <summary>Prefers a virtual IP, or a task with the name as its subdomain, to a headless name's others.</summary>
    private static string? ReverseLookupServiceName(DnsOrigin origin, string address)
    {
        string? headless = null;
        foreach (var network in origin.Networks)
            foreach (var key in network.ServiceNames?.Keys.AsEnumerable() ?? [])
            {
                var name = ChooseServiceName(origin, network, key)!;
                if (name.Addresses.IsVirtual && ContainsAddress(name.Addresses, address))
                    return key + FullSuffix;
                foreach (var (label, host) in name.Hosts.Where(host => ContainsAddress(host.Value.Addresses, address)))
                    if (host.HasSubdomain)
                        return $"{label}.{key}{FullSuffix}";
                    else if (!name.Addresses.IsVirtual)
                        headless ??= $"{label}.{key}{FullSuffix}";
            }
        return headless;
    }

    private static string? ReverseLookupTask(DnsOrigin origin, string address) => (
        from network in origin.Networks
        from named in network.Names
        where named.Value.IsTask && ContainsAddress(named.Value, address)
        let host = named.Value.Hostname
        select host?.Contains('.') == true ? host : $"{host ?? named.Key}.{network.Name}").FirstOrDefault();

    private static bool ContainsAddress(NamedAddresses addresses, string address) =>
        addresses.V4.Contains(address) || addresses.V6.Contains(address);

    private static FoundName? FirstFound(DnsOrigin origin, Func<NamedNetwork, FoundName?> find) =>
        origin.Networks.Select(find).FirstOrDefault(found => found is not null);

    private static FoundName? WithZoneSuffix(DnsOrigin origin, string name) =>
        Array.Find(Suffixes, suffix => name.EndsWith(suffix, StringComparison.Ordinal)) is { } zone
            ? InNamespace(origin, name[..^zone.Length])
            : null;

    /// <summary>
    /// <c>NAME.NAMESPACE</c> is tried after Docker's forms, such as <c>NAME.NETWORK</c>, so those keep their meaning.
    /// Only the client's own namespace counts, or a namespace named <c>com</c> could capture others' external names.
    /// </summary>
    private static FoundName? WithOwnNamespace(DnsOrigin origin, string name)
    {
        var isOwn = origin.Networks.Any(network => name.EndsWith($".{network.Namespace}", StringComparison.Ordinal));
        return isOwn ? InNamespace(origin, name) : null;
    }

    private static FoundName? ResolveDnsServer(string name) =>
        name is ClusterDomain.DnsServer or ClusterDomain.DnsServer + ShortSuffix or ClusterDomain.DnsServer + FullSuffix
            ? new FoundName(new NamedAddresses([$"{ResolverRedirect.Address}"], []))
            : null;

    /// <summary>
    /// In order: a Docker name with a dot (<c>tasks.web</c>), the client's own host name, a Kubernetes-style name, any
    /// other Docker name. The client's own service may have special addresses: see <see cref="DnsOwnService"/>.
    /// </summary>
    private static FoundName? Unqualified(DnsOrigin origin, NamedNetwork network, string name)
    {
        var named = network.Names.GetValueOrDefault(name);
        if (origin.Caller?.Service is { } own && named?.Owner == own.Id)
            named = own.Addresses.GetValueOrDefault(network.Name, named);
        var dockerName = named is null ? null : new FoundName(named);
        if (network.Namespace is not { } ns || (dockerName is not null && name.Contains('.')))
            return dockerName;
        return OwnHostName(origin, $"{name}.{ns}") ?? ResolveServiceName(origin, network, name, ns) ?? dockerName;
    }

    /// <param name="name"><c>NAME.NETWORK</c></param>
    private static FoundName? WithNetwork(DnsOrigin origin, NamedNetwork network, string name) =>
        name.Length > network.Name.Length + 1 && name[^(network.Name.Length + 1)] == '.'
        && name.EndsWith(network.Name, StringComparison.OrdinalIgnoreCase)
            ? Unqualified(origin, network, name[..^(network.Name.Length + 1)])
            : null;

    /// <param name="qualified"><c>NAME.NAMESPACE</c></param>
    private static FoundName? InNamespace(DnsOrigin origin, string qualified)
    {
        var dot = qualified.LastIndexOf('.');
        if (dot < 0)
            return null;
        var (name, ns) = (qualified[..dot], qualified[(dot + 1)..]);
        if (OwnHostName(origin, qualified) is { } self)
            return self;
        foreach (var network in origin.Networks)
        {
            if (ResolveServiceName(origin, network, name, ns) is { } found)
                return found;
            // A service of another namespace is listed as NAME.NAMESPACE under the domain for shared networks.
            var key = network.Namespace == ns ? name : $"{qualified}.{SharedNetworkNames.Domain}";
            if (network.Names.GetValueOrDefault(key) is { IsService: true } service)
                return new FoundName(service);
        }
        return null;
    }

    private static FoundName? OwnHostName(DnsOrigin origin, string qualified) =>
        origin.Caller?.Self is { } self && self.Name == qualified ? new FoundName(self.Addresses) : null;

    /// <param name="name"><c>NAME</c>, <c>HOST.NAME</c> or <c>_PORT._PROTOCOL.NAME</c></param>
    private static FoundName? ResolveServiceName(DnsOrigin origin, NamedNetwork network, string name, string ns)
    {
        if (network.ServiceNames is null)
            return null;
        var dot = name.LastIndexOf('.');
        var key = $"{name[(dot + 1)..]}.{ns}";
        if (ChooseServiceName(origin, network, key) is not { } chosen)
            return null;
        if (dot < 0)
            return new FoundName(chosen.Addresses)
            {
                Alias = chosen.ExternalName,
                Endpoints = Endpoints(chosen, key, [.. chosen.Ports.Select(port => port.Number).Distinct()]),
            };
        var prefix = name[..dot];
        if (Array.Find(chosen.Ports, port => port.Label == prefix) is { } named)
            return new FoundName(new NamedAddresses([], [])) { Endpoints = Endpoints(chosen, key, [named.Number]) };
        return chosen.Hosts.TryGetValue(prefix, out var host) ? new FoundName(host.Addresses) : null;
    }

    /// <summary>Prefers the client's own stack, but only in its own namespace: stack names may repeat.</summary>
    private static DnsServiceName? ChooseServiceName(DnsOrigin origin, NamedNetwork network, string key)
    {
        if (network.ServiceNames?.GetValueOrDefault(key) is not { } candidates)
            return null;
        return origin.Caller is { Stack: { Length: > 0 } stack }
            && key.EndsWith($".{network.Namespace}", StringComparison.Ordinal)
            ? Array.Find(candidates, candidate => candidate.Stack == stack) ?? candidates[0]
            : candidates[0];
    }

    /// <summary>Without ports the records have port 0: clients such as peer-finder only need the hosts.</summary>
    private static IEnumerable<DnsEndPoint> Endpoints(DnsServiceName name, string key, int[] ports) =>
        from target in TargetsOf(name, key)
        from port in ports.DefaultIfEmpty()
        select new DnsEndPoint(target, port);

    private static IEnumerable<string> TargetsOf(DnsServiceName name, string key)
    {
        if (name.ExternalName.Length > 0)
            return [name.ExternalName];
        if (name.Addresses.IsVirtual)
            return [key + FullSuffix];
        return name.Hosts.Where(host => host.Value.IsListed).Select(host => $"{host.Key}.{key}{FullSuffix}");
    }
}

/// <summary>The records of one name.</summary>
internal sealed record FoundName(NamedAddresses Addresses)
{
    /// <summary>The target of its CNAME record; empty if it has none.</summary>
    public string Alias { get; init; } = "";

    /// <summary>Its SRV records; null unless it belongs to a service name.</summary>
    public IEnumerable<DnsEndPoint>? Endpoints { get; init; }
}
