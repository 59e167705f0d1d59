using Orchestrator.Control.Certificates;
using Orchestrator.Control.Gateway;
using Orchestrator.Core.Options;
using Orchestrator.Core.Primitives.Collections;
using Orchestrator.Core.Serialization;

namespace Orchestrator.Manager.Sessions.Networks;

/// <summary>The settings and TLS certificates for all ingress proxies, updated incrementally. Pure.</summary>
internal sealed record GatewayRoutes
{
    private const string AnyDomainKey = "domain ";
    private const string OldTasksKey = "old tasks ";

    public static GatewayRoutes None { get; } = new();

    /// <summary>Null while no service has a domain.</summary>
    public ProxySettings? Settings { get; private init; }

    /// <summary>By host. If services share a host, the one with the lowest ID that has a certificate wins.</summary>
    public SortedMap<ServedCertificate> Certificates { get; private init; } = SortedMap<ServedCertificate>.Empty;

    /// <summary>The nodes that receive no routes and no certificates.</summary>
    public ImmutableHashSet<NodeId> Excluded { get; private init; } = [];

    /// <summary>A reverse index from an input of the routes, such as a host or a secret, to the services that use it.
    /// For example, the key <c>"host a.test SERVICE_ID"</c> has the value <c>SERVICE_ID</c>.</summary>
    private SortedMap<string> ServicesByInput { get; init; } = SortedMap<string>.Empty;

    /// <summary>The service's index key prefixes: one for having any domain, one per host and secret, and one if its
    /// old tasks may have a route or port that another service can take.</summary>
    public static ImmutableArray<string> IndexPrefixesOf(BackendRouting routing, HttpService? http, bool holdsPorts)
    {
        ImmutableArray<string> ofOldTasks = holdsPorts || routing.HasOldRoutes ? [OldTasksKey] : [];
        if (http is not { Routes.IsEmpty: false })
            return ofOldTasks;
        var specs = routing.Revisions.Select(revision => revision.Spec).Prepend(routing.Union.Spec);
        return
        [
            AnyDomainKey,
            .. ofOldTasks,
            .. http.Routes.Select(route => HostKey(route.Host)).Distinct(StringComparer.Ordinal),
            .. specs.SelectMany(GatewayOptions.SecretsOf).Select(name => SecretKey(routing.Union.Namespace, name))
                .Distinct(StringComparer.Ordinal),
        ];
    }

    /// <summary>Services whose routes may change although the services themselves did not.</summary>
    public IEnumerable<string> AffectedBy(StateSnapshot before, StateSnapshot after)
    {
        if (ServicesByInput.IsEmpty)
            return [];
        var withOldTasks = ServicesUsing(OldTasksKey).Any() && MayChangeOwners(before, after)
            ? ServicesUsing(OldTasksKey)
            : [];
        if (!ReferenceEquals(CertificateSources.SettingsOf(before), CertificateSources.SettingsOf(after)))
            return ServicesUsing(AnyDomainKey).Concat(withOldTasks);
        return MapDifference.Between(before.Secrets, after.Secrets)
            .SelectMany(change => new[] { change.Before, change.After }).OfType<Secret>()
            .Select(secret => SecretKey(secret.Namespace, secret.Name))
            .Concat(MapDifference.Between(before.All(StoredKinds.Certificates), after.All(StoredKinds.Certificates))
                .Select(change => HostKey(change.Key)))
            .SelectMany(ServicesUsing).Concat(withOldTasks);
    }

    /// <returns>this object if nothing has changed</returns>
    public GatewayRoutes WithServices(
        StateSnapshot state, SortedMap<ServiceRoutes> before, SortedMap<ServiceRoutes> after)
    {
        var (index, hosts) = (ServicesByInput.ToBuilder(), new HashSet<string>(StringComparer.Ordinal));
        foreach (var service in MapDifference.Between(before, after))
        {
            var (old, now) = (service.Before ?? ServiceRoutes.None, service.After ?? ServiceRoutes.None);
            if (!old.Certificates.SequenceEqual(now.Certificates))
                hosts.UnionWith(old.Certificates.Concat(now.Certificates).Select(certificate => certificate.Host));
            if (old.IndexPrefixes.SequenceEqual(now.IndexPrefixes))
                continue;
            foreach (var input in old.IndexPrefixes)
                index.Remove(input + service.Key);
            foreach (var input in now.IndexPrefixes)
                index[input + service.Key] = service.Key;
        }
        var nextIndex = index.ToImmutable(); // the same object if nothing has changed
        var next = ReferenceEquals(nextIndex, ServicesByInput) ? this : this with { ServicesByInput = nextIndex };
        return next.WithCertificates(hosts, after).WithSettings(state);
    }

    /// <returns>this object if nothing has changed</returns>
    public GatewayRoutes WithNodes(StateSnapshot before, StateSnapshot after, IEnumerable<string> changedNodes)
    {
        var (gateway, excluded) = (GatewayPorts.PlacementOf(after), Excluded);
        if (!ReferenceEquals(gateway, GatewayPorts.PlacementOf(before)))
            changedNodes = changedNodes.Concat(after.Nodes.Keys);
        foreach (var id in changedNodes.Select(key => new NodeId(key)))
            excluded = after.Node(id) is not { } node || gateway.Includes(node)
                ? excluded.Remove(id)
                : excluded.Add(id);
        return ReferenceEquals(excluded, Excluded) ? this : this with { Excluded = excluded };
    }

    private GatewayRoutes WithCertificates(HashSet<string> hosts, SortedMap<ServiceRoutes> services)
    {
        if (hosts.Count == 0)
            return this;
        var certificates = Certificates.ToBuilder();
        foreach (var host in hosts)
        {
            var served = ServicesUsing(HostKey(host)).SelectMany(id => services[id].Certificates)
                .FirstOrDefault(certificate => certificate.Host == host);
            if (served is null)
                certificates.Remove(host);
            else if (served != Certificates.GetValueOrDefault(host))
                certificates[host] = served;
        }
        return this with { Certificates = certificates.ToImmutable() };
    }

    private GatewayRoutes WithSettings(StateSnapshot state)
    {
        if (!ServicesUsing(AnyDomainKey).Any())
            return Settings is null ? this : this with { Settings = null };
        var stored = GatewayPorts.SettingsOf(state);
        var settings = new ProxySettings
        {
            TrustedProxies = stored?.TrustedProxies ?? [],
            ProxyProtocolPeers = stored?.ProxyProtocolPeers ?? [],
            Placement = stored?.Placement,
            AcmeThumbprint = ServedCertificates.Thumbprint(state),
        };
        return Settings is not null && Canonical.Same(Settings, settings) ? this : this with { Settings = settings };
    }

    /// <summary>Whether a route or a published port may have been taken or released.</summary>
    private static bool MayChangeOwners(StateSnapshot before, StateSnapshot after) =>
        !ReferenceEquals(GatewayPorts.PlacementOf(before), GatewayPorts.PlacementOf(after))
        || !ReferenceEquals(before.Containers, after.Containers)
        || MapDifference.Between(before.Services, after.Services).Any(change =>
            change.Before?.Revision != change.After?.Revision
            || !change.Before!.IngressPorts.SequenceEqual(change.After!.IngressPorts));

    private IEnumerable<string> ServicesUsing(string input) =>
        ServicesByInput.StartingWith(input).Select(pair => pair.Value);

    private static string HostKey(string host) => $"host {host} ";

    private static string SecretKey(string ns, string name) =>
        $"secret {Namespaces.Qualify(ns, name).ToLowerInvariant()} ";
}
