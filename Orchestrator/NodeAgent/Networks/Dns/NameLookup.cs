using System.Net;
using Orchestrator.Core.Names;

namespace Orchestrator.NodeAgent.Networks.Dns;

/// <summary>Finds what a name or an address stands for, as one client sees it. Pure.</summary>
internal static class NameLookup
{
    private const string ShortSuffix = ".svc";
    private const string FullSuffix = $"{ShortSuffix}.{ClusterDomain.Zone}";

    private static readonly string[] Suffixes = [FullSuffix, ShortSuffix, $".{SharedNetworkNames.Domain}"];

    /// <summary><c>NAME.NAMESPACE</c> comes last: any other meaning of these labels is older. It is limited to the
    /// client's own namespace, or a namespace named like a top-level domain could capture others' external names.
    /// </summary>
    internal static FoundName? Find(DnsOrigin origin, string name) =>
        (Array.Find(Suffixes, suffix => name.EndsWith(suffix, StringComparison.Ordinal)) is { } zone
            ? InNamespace(origin, name[..^zone.Length])
            : null)
        ?? origin.Networks.Select(network => Plain(origin, network, name)).FirstOrDefault(found => found is not null)
        ?? origin.Networks.Select(network => OnNetwork(origin, network, name)).FirstOrDefault(one => one is not null)
        ?? (origin.Networks.Any(network => name.EndsWith($".{network.Namespace}", StringComparison.Ordinal))
            ? InNamespace(origin, name)
            : null)
        ?? OfDnsServer(name);

    /// <summary>No upstream server can know the name, even with a search domain that the client has added.</summary>
    internal static bool IsInZone(DnsOrigin origin, string name) =>
        name.EndsWith(FullSuffix, StringComparison.Ordinal)
        || name.Contains($"{FullSuffix}.", StringComparison.Ordinal)
        || (name.EndsWith(ShortSuffix, StringComparison.Ordinal) && origin.Networks.Any(
            network => name.EndsWith($".{network.Namespace}{ShortSuffix}", StringComparison.Ordinal)));

    /// <summary>The name that leads to the address again; null if there is none.</summary>
    internal static string? NameOf(DnsOrigin origin, IPAddress address)
    {
        var text = address.ToString();
        if (origin.Caller?.Self is { } self && Has(self.Addresses))
            return self.Name + FullSuffix;
        string? headless = null;
        foreach (var network in origin.Networks)
            foreach (var key in network.ServiceNames?.Keys.AsEnumerable() ?? [])
            {
                var name = Choose(origin, network, key)!;
                if (name.Addresses.IsVirtual && Has(name.Addresses))
                    return key + FullSuffix;
                foreach (var (label, host) in name.Hosts.Where(host => Has(host.Value.Addresses)))
                    if (host.HasSubdomain)
                        return $"{label}.{key}{FullSuffix}";
                    else if (!name.Addresses.IsVirtual)
                        headless ??= $"{label}.{key}{FullSuffix}";
            }
        return headless ?? (
            from network in origin.Networks
            from named in network.Names
            where named.Value.IsTask && Has(named.Value)
            let host = named.Value.Hostname
            select host?.Contains('.') == true ? host : $"{host ?? named.Key}.{network.Name}").FirstOrDefault();

        bool Has(NamedAddresses addresses) => addresses.V4.Contains(text) || addresses.V6.Contains(text);
    }

    private static FoundName? OfDnsServer(string name) =>
        name is ClusterDomain.DnsServer or ClusterDomain.DnsServer + ShortSuffix or ClusterDomain.DnsServer + FullSuffix
            ? new FoundName(new NamedAddresses([$"{ResolverRedirect.Address}"], []))
            : null;

    /// <summary>A service name hides a service, but its hosts do not hide names such as <c>tasks.web</c>.</summary>
    private static FoundName? Plain(DnsOrigin origin, NamedNetwork network, string name)
    {
        var named = network.Names.GetValueOrDefault(name);
        if (origin.Caller?.Service is { } own && named?.Owner == own.Id)
            named = own.Addresses.GetValueOrDefault(network.Name, named);
        var ordinary = named is null ? null : new FoundName(named);
        if (network.Namespace is not { } space || (ordinary is not null && name.Contains('.')))
            return ordinary;
        return Self(origin, $"{name}.{space}") ?? OfServiceName(origin, network, name, space) ?? ordinary;
    }

    private static FoundName? OnNetwork(DnsOrigin origin, NamedNetwork network, string name) =>
        name.Length > network.Name.Length + 1 && name[^(network.Name.Length + 1)] == '.'
        && name.EndsWith(network.Name, StringComparison.OrdinalIgnoreCase)
            ? Plain(origin, network, name[..^(network.Name.Length + 1)])
            : null;

    /// <param name="qualified"><c>NAME.NAMESPACE</c></param>
    private static FoundName? InNamespace(DnsOrigin origin, string qualified)
    {
        var dot = qualified.LastIndexOf('.');
        if (dot < 0)
            return null;
        var (name, space) = (qualified[..dot], qualified[(dot + 1)..]);
        if (Self(origin, qualified) is { } self)
            return self;
        foreach (var network in origin.Networks)
        {
            if (OfServiceName(origin, network, name, space) is { } found)
                return found;
            var key = network.Namespace == space ? name : $"{qualified}.{SharedNetworkNames.Domain}";
            if (network.Names.GetValueOrDefault(key) is { IsService: true } service)
                return new FoundName(service);
        }
        return null;
    }

    private static FoundName? Self(DnsOrigin origin, string qualified) =>
        origin.Caller?.Self is { } self && self.Name == qualified ? new FoundName(self.Addresses) : null;

    /// <param name="name"><c>NAME</c>, <c>HOST.NAME</c> or <c>_PORT._PROTOCOL.NAME</c></param>
    private static FoundName? OfServiceName(DnsOrigin origin, NamedNetwork network, string name, string space)
    {
        if (network.ServiceNames is null)
            return null;
        var dot = name.LastIndexOf('.');
        var key = $"{name[(dot + 1)..]}.{space}";
        if (Choose(origin, network, key) is not { } chosen)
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

    /// <summary>The client's own stack comes first. Another namespace may have a stack of the same name.</summary>
    private static DnsServiceName? Choose(DnsOrigin origin, NamedNetwork network, string key)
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
        from target in name.ExternalName.Length > 0 ? [name.ExternalName]
            : name.Addresses.IsVirtual ? [key + FullSuffix]
            : name.Hosts.Where(host => host.Value.IsListed).Select(host => $"{host.Key}.{key}{FullSuffix}")
        from port in ports.DefaultIfEmpty()
        select new DnsEndPoint(target, port);
}

/// <summary>The records of one name.</summary>
internal sealed record FoundName(NamedAddresses Addresses)
{
    /// <summary>The target of its CNAME record; empty if it has none.</summary>
    public string Alias { get; init; } = "";

    /// <summary>Its SRV records; null unless it belongs to a service name.</summary>
    public IEnumerable<DnsEndPoint>? Endpoints { get; init; }
}
