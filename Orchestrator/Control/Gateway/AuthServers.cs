using System.Runtime.CompilerServices;
using Orchestrator.Control.Networks;
using Orchestrator.Control.Store;
using Orchestrator.Core.Options;

namespace Orchestrator.Control.Gateway;

/// <summary>Forward authentication, as in Traefik: the gateway's proxy checks each request to a protected service (a
/// "site") with an auth server. The proxy can reach every task, and passes a denial's body to the client, so namespace
/// isolation and <c>--allow-from</c> are enforced here, when the server's address is resolved. Pure.</summary>
public static class AuthServers
{
    private static readonly ConditionalWeakTable<StateSnapshot, ILookup<ServiceId, AuthReference>> ReferencesByServer =
        [];

    public static (AuthServer? Server, string? Problem) Resolve(StateSnapshot state, Service site, AuthAddress address)
    {
        state = state.AllNamespaces;
        var ns = NamespaceOf(site, address);
        var (service, port) = Find(state.In(ns), address);

        // Both cases share one message, so that it does not reveal which services the other namespace has.
        if (ns != site.Namespace && (service is null || !ShareNetwork(state, site, service)))
            return (null, $"no service {address.Name} of namespace {address.Namespace} shares a network with this "
                + "service: attach both to a shared network");
        if (service is null)
            return (null, address.IsServiceName
                ? $"port {address.Port} of the name {address.Name} must lead to exactly one service"
                : $"service {address.Name} not found: create it, or correct the name");
        if (state.NetworksOf(service.Spec).IsEmpty)
            return (null, $"the gateway cannot reach service {address.Name}: give it an overlay network or a domain");
        if (NetworkPolicies.Of(state, service)?.Allows(site.Id, port) == false)
            return (null, $"service {address.Name} does not accept this caller: add it to its --allow-from");
        if (AutoscaleOptions.Policy.Of(service.Spec) is { Min: 0 })
            return (null, $"authentication requests cannot wake service {address.Name}: set its --autoscale min=1");
        return (new AuthServer { Service = service.Id, Port = port }, null);
    }

    /// <returns>why the gateway refuses the requests that need forward authentication, or null</returns>
    public static string? Problem(StateSnapshot state, Service site)
    {
        foreach (var address in GatewayOptions.AuthAddressesOf(site.Spec.Labels))
        {
            var (server, problem) = Resolve(state, site, address);
            if (server is null)
                return problem;
            if (!state.AllNamespaces.TasksOf(server.Service).Values.Any(task => task.Status.IsServing))
                return $"service {address.Name} has no ready task";
        }
        return null;
    }

    /// <summary>Validates the newly added addresses that point to another namespace. An auth server in the same
    /// namespace need not exist yet, because the stack may create it later.</summary>
    public static string? Validate(StateSnapshot state, Service desired, Service? old) =>
    (
        from address in GatewayOptions.AuthAddressesOf(desired.Spec.Labels)
            .Except(GatewayOptions.AuthAddressesOf(old?.Spec.Labels ?? StringMap.Empty))
        let ns = NamespaceOf(desired, address)
        where ns != desired.Namespace
        let service = Find(state.AllNamespaces.In(ns), address).Service
        where service is null || !ShareNetwork(state.AllNamespaces, desired, service)
        select $"--domain-forward-auth: {Resolve(state, desired, address).Problem}").FirstOrDefault();

    public static bool IsServer(StateSnapshot state, ServiceId id) => ReferencesOf(state).Contains(id);

    /// <summary>The services of all namespaces that authenticate through this server.</summary>
    public static IEnumerable<Service> ProtectedServicesOf(StateSnapshot state, ServiceId server) =>
        ReferencesOf(state)[server].Where(reference => !reference.IsFromOldSpec).Select(reference => reference.Site)
            .Distinct().Select(id => state.AllNamespaces.Service(id)!);

    /// <summary>For each address that resolves differently after a change, the IDs of its site and server.</summary>
    public static IEnumerable<string> Affected(StateSnapshot before, StateSnapshot after)
    {
        if (!SitesIn(before).Any() && !SitesIn(after).Any())
            return [];
        if (ReferenceEquals(before.Services, after.Services) && ReferenceEquals(before.Networks, after.Networks)
            && ReferenceEquals(before.All(StoredKinds.ServiceNames), after.All(StoredKinds.ServiceNames)))
        {
            // Most changes concern tasks, and need not resolve the addresses again.
            ReferencesByServer.TryAdd(after, ReferencesOf(before));
            return [];
        }
        var changed = ReferencesOf(before).SelectMany(references => references).ToHashSet();
        changed.SymmetricExceptWith(ReferencesOf(after).SelectMany(references => references));
        return changed.SelectMany(reference => new[] { reference.Site.Value, reference.Server.Service.Value });
    }

    private static ILookup<ServiceId, AuthReference> ReferencesOf(StateSnapshot snapshot) =>
        ReferencesByServer.GetValue(snapshot.AllNamespaces, static state => (
            from site in SitesIn(state)
            let current = GatewayOptions.AuthAddressesOf(site.Spec.Labels).ToList()
            from address in current.Union(OldSpecAddressesOf(state, site))
            let server = Resolve(state, site, address).Server
            where server is not null
            select new AuthReference(site.Id, address.Url, server, !current.Contains(address)))
            .ToLookup(reference => reference.Server.Service));

    private static IEnumerable<Service> SitesIn(StateSnapshot state) => RouteIndexKeys
        .ServicesWithPrefix(state, RouteIndexKeys.OnForwardAuth)
        .UnionBy(RouteIndexKeys.ServicesWithPrefix(state, RouteIndexKeys.OnEarlierRules), service => service.Id);

    /// <summary>The auth addresses of old specs, which still apply during a rolling update. The result must not depend
    /// on tasks, because <see cref="Affected"/> reuses the cached references when only tasks have changed.</summary>
    private static IEnumerable<AuthAddress> OldSpecAddressesOf(StateSnapshot state, Service site) =>
        state.IndexEntries.ContainsKey(RouteIndexKeys.OnEarlierRules + site.Key)
            ? state.RevisionsOf(site.Id).Select(revision => revision.Spec.Labels)
                .Append(site.FormerRoutes?.Labels ?? StringMap.Empty).SelectMany(GatewayOptions.AuthAddressesOf)
            : [];

    private static string NamespaceOf(Service site, AuthAddress address) =>
        address.Namespace is null ? site.Namespace : Namespaces.ToStored(address.Namespace);

    /// <summary>Finds the target service. A service name (like a Kubernetes Service) must select exactly one.</summary>
    private static (Service? Service, int Port) Find(StateSnapshot view, AuthAddress address)
    {
        if (!address.IsServiceName)
            return (view.ServiceNamed(address.Name), address.Port);
        var names = view.All(StoredKinds.ServiceNames).Values.Select(name => name.Spec)
            .Where(name => name.DnsName.Equals(address.Name, StringComparison.OrdinalIgnoreCase));
        if (names.ToArray() is not [{ Services: [var only] } spec])
            return default;
        if (spec.Ports.IsEmpty || spec.Headless)
            return (view.ServiceNamed(only), address.Port);
        var port = spec.Ports.FirstOrDefault(entry => (entry.Protocol, entry.Port) == (PortProtocol.Tcp, address.Port))
            ?.TargetPort;
        return port is null ? default : (view.ServiceNamed(only), port.Value);
    }

    /// <summary>Checks both namespaces, because a network may no longer be shared with one of them.</summary>
    private static bool ShareNetwork(StateSnapshot state, Service site, Service server) =>
        state.In(site.Namespace).NetworksOf(site.Spec).Where(network => !network.Spec.Ingress)
            .IntersectBy(state.In(server.Namespace).NetworksOf(server.Spec).Select(n => n.Id), n => n.Id).Any();

    /// <param name="IsFromOldSpec">only an old spec has the address; see <see cref="EffectiveSpecs"/></param>
    private sealed record AuthReference(ServiceId Site, string Url, AuthServer Server, bool IsFromOldSpec);
}
