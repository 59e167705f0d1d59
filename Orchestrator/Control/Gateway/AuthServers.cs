using System.Runtime.CompilerServices;
using Orchestrator.Control.Networks;

namespace Orchestrator.Control.Gateway;

/// <summary>Forward authentication, as in Traefik: the gateway's proxy checks each request to a protected service (the
/// backend) with an auth server. The proxy can reach every task, and passes a denial's body to the client, so namespace
/// isolation and <c>--allow-from</c> are enforced here, when the server's address is resolved. Pure.</summary>
/// <remarks>An address names a swarmnet service or a "service name", which is a Kubernetes Service.</remarks>
public static class AuthServers
{
    /// <summary>Memoizes <see cref="ReferencesOf"/>: every resolved address of a snapshot, by its server.</summary>
    private static readonly ConditionalWeakTable<StateSnapshot, ILookup<ServiceId, AuthReference>> ReferenceCache = [];

    public static (AuthServer? Server, string? Problem) Resolve(
        StateSnapshot state, Service backend, AuthAddress address)
    {
        state = state.AllNamespaces;
        var ns = NamespaceOf(backend, address);
        var (service, port) = Find(state.In(ns), address);

        // Both cases share one message, so that it does not reveal which services the other namespace has.
        if (ns != backend.Namespace && (service is null || !ShareNetwork(state, backend, service)))
            return (null, $"no service {address.Name} of namespace {address.Namespace} shares a network with this "
                + "service: attach both to a shared network");
        if (service is null)
            return (null, address.IsServiceName
                ? $"port {address.Port} of the name {address.Name} must lead to exactly one service"
                : $"service {address.Name} not found: create it, or correct the name");
        if (state.NetworksOf(service.Spec).IsEmpty)
            return (null, $"the gateway cannot reach service {address.Name}: give it an overlay network or a domain");
        if (NetworkPolicies.Of(state, service)?.Allows(backend.Id, port) == false)
            return (null, $"service {address.Name} does not accept this caller: add it to its --allow-from");
        if (AutoscaleOptions.Policy.Of(service.Spec) is { Min: 0 })
            return (null, $"authentication requests cannot wake service {address.Name}: set its --autoscale min=1");
        return (new AuthServer { Service = service.Id, Port = port }, null);
    }

    /// <returns>why the gateway rejects the requests that need forward authentication, or null</returns>
    public static string? Problem(StateSnapshot state, Service backend)
    {
        foreach (var address in GatewayOptions.AuthAddressesOf(backend.Spec.Labels))
        {
            var (server, problem) = Resolve(state, backend, address);
            if (server is null)
                return problem;
            if (!IsReady(state, server))
                return $"service {address.Name} has no ready task";
        }
        return null;
    }

    /// <summary>A task that has not reported its ports is assumed to listen.</summary>
    public static bool IsReady(StateSnapshot state, AuthServer server) => state.AllNamespaces.TasksOf(server.Service)
        .Values.Any(task => task.Status.IsServing && task.Status.Detected?.Listening.Contains(server.Port) != false);

    /// <summary>Validates the newly added addresses that point to another namespace. An auth server in the same
    /// namespace need not exist yet, because the stack may create it later.</summary>
    public static string? Validate(StateSnapshot state, Service desired, Service? old) => (
        from address in GatewayOptions.AuthAddressesOf(desired.Spec.Labels)
            .Except(GatewayOptions.AuthAddressesOf(old?.Spec.Labels ?? StringMap.Empty))
        let ns = NamespaceOf(desired, address)
        where ns != desired.Namespace
        let service = Find(state.AllNamespaces.In(ns), address).Service
        where service is null || !ShareNetwork(state.AllNamespaces, desired, service)
        select $"--domain-forward-auth: {Resolve(state, desired, address).Problem}").FirstOrDefault();

    /// <returns>why a rollback must not return to an earlier auth server, or null</returns>
    public static string? RollbackProblem(StateSnapshot state, Service restored, Service current) => (
        from address in GatewayOptions.AuthAddressesOf(restored.Spec.Labels)
            .Except(GatewayOptions.AuthAddressesOf(current.Spec.Labels))
        let problem = Resolve(state, restored, address).Problem
        where problem is not null
        select $"the earlier --domain-forward-auth would fail all requests: {problem}").FirstOrDefault();

    public static bool IsServer(StateSnapshot state, ServiceId id) => ReferencesOf(state).Contains(id);

    /// <summary>Whether the backend names the service as an auth server, even if that does not work yet.</summary>
    public static bool IsServerOf(StateSnapshot state, Service backend, Service server) =>
        GatewayOptions.AuthAddressesOf(backend.Spec.Labels).Any(address =>
            Find(state.AllNamespaces.In(NamespaceOf(backend, address)), address).Service?.Id == server.Id);

    /// <summary>The ports to which the proxy sends authentication requests; none unless this is a server.</summary>
    public static IEnumerable<int> PortsOf(StateSnapshot state, ServiceId server) => ReferencesOf(state)[server]
        .Where(reference => !reference.IsFromEarlierSpec).Select(reference => reference.Server.Port);

    /// <summary>The services of all namespaces that authenticate through this server.</summary>
    public static IEnumerable<Service> ProtectedServicesOf(StateSnapshot state, ServiceId server) =>
        ReferencesOf(state)[server].Where(reference => !reference.IsFromEarlierSpec)
            .Select(reference => reference.Backend).Distinct().Select(id => state.AllNamespaces.Service(id)!);

    /// <summary>For each address that resolves differently after a change, the IDs of its backend and server.</summary>
    public static IEnumerable<string> Affected(StateSnapshot before, StateSnapshot after)
    {
        if (!BackendsIn(before).Any() && !BackendsIn(after).Any())
            return [];
        if (ReferenceEquals(before.Services, after.Services) && ReferenceEquals(before.Networks, after.Networks)
            && ReferenceEquals(before.All(StoredKinds.ServiceNames), after.All(StoredKinds.ServiceNames)))
        {
            // Most changes concern tasks, and need not resolve the addresses again.
            ReferenceCache.TryAdd(after, ReferencesOf(before));
            return [];
        }
        var changed = ReferencesOf(before).SelectMany(references => references).ToHashSet();
        changed.SymmetricExceptWith(ReferencesOf(after).SelectMany(references => references));
        return changed.SelectMany(reference => new[] { reference.Backend.Value, reference.Server.Service.Value });
    }

    private static ILookup<ServiceId, AuthReference> ReferencesOf(StateSnapshot snapshot) =>
        ReferenceCache.GetValue(snapshot.AllNamespaces, static state => (
            from backend in BackendsIn(state)
            let current = GatewayOptions.AuthAddressesOf(backend.Spec.Labels).ToList()
            from address in current.Union(EarlierAddressesOf(state, backend))
            let server = Resolve(state, backend, address).Server
            where server is not null
            select new AuthReference(backend.Id, address.Url, server, !current.Contains(address)))
            .ToLookup(reference => reference.Server.Service));

    /// <summary>Looks up the services that use forward authentication, or whose earlier specs still apply.</summary>
    private static IEnumerable<Service> BackendsIn(StateSnapshot state) => RouteIndexKeys
        .ServicesWithPrefix(state, RouteIndexKeys.OnForwardAuth)
        .UnionBy(RouteIndexKeys.ServicesWithPrefix(state, RouteIndexKeys.OnEarlierRules), service => service.Id);

    /// <summary>Earlier specs still apply during a rolling update, and until the new owner of a moved route or a new
    /// auth server is ready. The result must not depend on tasks: <see cref="Affected"/> keeps the cache if only they
    /// change.</summary>
    private static IEnumerable<AuthAddress> EarlierAddressesOf(StateSnapshot state, Service backend) =>
        state.RevisionsOf(backend.Id).Select(revision => revision.Spec.Labels)
            .Append(backend.FormerRoutes?.Labels ?? StringMap.Empty).SelectMany(GatewayOptions.AuthAddressesOf);

    private static string NamespaceOf(Service backend, AuthAddress address) =>
        address.Namespace is null ? backend.Namespace : Namespaces.ToStored(address.Namespace);

    /// <summary>The address names a swarmnet service, or a Kubernetes Service that must select exactly one.</summary>
    private static (Service? Service, int Port) Find(StateSnapshot view, AuthAddress address)
    {
        if (!address.IsServiceName)
            return (view.ServiceNamed(address.Name), address.Port);
        var matches = view.All(StoredKinds.ServiceNames).Values.Select(record => record.Spec)
            .Where(candidate => candidate.DnsName.Equals(address.Name, StringComparison.OrdinalIgnoreCase));
        if (matches.ToArray() is not [{ Services: [var selected] } spec])
            return default;
        if (spec.Ports.IsEmpty || spec.Headless)
            return (view.ServiceNamed(selected), address.Port);
        var port = spec.Ports.FirstOrDefault(entry => (entry.Protocol, entry.Port) == (PortProtocol.Tcp, address.Port))
            ?.TargetPort;
        return port is null ? default : (view.ServiceNamed(selected), port.Value);
    }

    /// <summary>Checks both namespaces, because a network may no longer be shared with one of them.</summary>
    private static bool ShareNetwork(StateSnapshot state, Service backend, Service server) =>
        state.In(backend.Namespace).NetworksOf(backend.Spec).Where(network => !network.Spec.Ingress)
            .IntersectBy(state.In(server.Namespace).NetworksOf(server.Spec).Select(n => n.Id), n => n.Id).Any();

    private sealed record AuthReference(ServiceId Backend, string Url, AuthServer Server, bool IsFromEarlierSpec);
}
