namespace Orchestrator.Control.Gateway;

/// <summary>Requests that one service receives, although an access rule of another service covers their path.</summary>
/// <param name="Name">the host and the path</param>
/// <param name="Protector">the service with the rule</param>
public sealed record UnprotectedRoute(Service Service, string Name, Service Protector, ServiceOption Rule);

/// <summary>Finds the routes below another service's protected path that neither have that protection nor state its
/// absence. The gateway applies only the rules of the service with the longest matching route. Pure.</summary>
/// <remarks>Both services are in one namespace, because a host and its wildcard belong to one.</remarks>
public static class UnprotectedRoutes
{
    /// <summary>The labels that decide which routes a service has, and how they are protected.</summary>
    private static readonly ServiceOption[] Inputs =
        [GatewayOptions.Domains, RouteOptions.Overrides, .. AccessRules.AccessOptions];

    /// <param name="state">before the write</param>
    public static bool MayBeOpenedBy(StateSnapshot state, Service next) => GatewayOptions.Domains.IsSet(next.Spec)
        && (state.AllNamespaces.Service(next.Id) is not { } old
            || Array.Exists(Inputs, option => option.TextIn(old.Spec) != option.TextIn(next.Spec)));

    /// <summary>The unprotected routes that a write adds: its service's own, and those below its rules.</summary>
    /// <param name="written">as in <paramref name="after"/></param>
    public static IEnumerable<UnprotectedRoute> OpenedBy(StateSnapshot before, StateSnapshot after, Service written)
    {
        var hasRules = RouteOptions.Overrides.IsSet(written.Spec)
            || AccessRules.AccessOptions.Any(rule => rule.IsSet(written.Spec));
        var neighbors = GatewayOptions.Domains.Of(written.Spec).Select(route => route.Host).Distinct()
            .SelectMany(RouteIndex.Of(after).OwnersWithin);
        return from service in hasRules ? neighbors.DistinctBy(owner => owner.Id) : [written]
               let stored = before.AllNamespaces.Service(service.Id) is { } old ? Of(before, old) : []
               from found in Of(after, service)
               where found.Service.Id == written.Id || found.Protector.Id == written.Id
               where !stored.Any(known => known.Name == found.Name && known.Rule == found.Rule)
               select found;
    }

    public static IEnumerable<UnprotectedRoute> Of(StateSnapshot state, Service service) =>
        from route in GatewayOptions.Domains.Of(service.Spec)
        from broader in BroaderRoutes(state, service, route)
        where !AuthServers.IsServerOf(state, broader.Owner, service) // visitors need its paths to sign in
        from path in RouteOverrides.PathsUnder(broader.Owner.Spec, route.Path)
        from rule in AccessRules.AccessOptions
        where RouteOverrides.LabelsAt(broader.Owner.Spec, broader.Host, path).ContainsKey(rule.Label)
        where !AccessRules.IsStated(service.Spec, route.Host, path, rule)
        where !RouteNames.Longer(route, path).Any(name => RouteNames.OwnerOf(state, name) is not null)
        select new UnprotectedRoute(service, route.Host + path, broader.Owner, rule);

    /// <summary>For each other service, its longest route that covers this one.</summary>
    private static IEnumerable<(Service Owner, string Host)> BroaderRoutes(
        StateSnapshot state, Service service, HttpRoute route) => (
        from name in RouteNames.Matching(route).Skip(1)
        let owner = RouteNames.OwnerOf(state, name)
        where owner is not null && owner.Id != service.Id && owner.Namespace == service.Namespace
        where GatewayOptions.Domains.Of(owner.Spec).Any(own => GatewayOptions.NameOf(own) == name) // not a redirect
        select (Owner: owner, Host: RouteNames.HostOf(name))).DistinctBy(broader => broader.Owner.Id);
}
