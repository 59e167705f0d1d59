using Orchestrator.Control.Gateway;
using Orchestrator.Core.Options;

namespace Orchestrator.Manager.Api.Services.Specs;

/// <summary>Warns about HTTP requests that bypass an access rule or a certificate, because a more specific route gets
/// them. A route is a host and a path prefix, and the longest matching prefix wins. Only the options of the winning
/// route's service apply to a request. The messages call authentication "login". Pure.</summary>
internal static class BypassedRules
{
    private static readonly Rule[] Rules =
    [
        new("login", [GatewayOptions.BasicAuth, RouteOptions.ForwardAuth]),
        new("allow-list", [GatewayOptions.AllowedClients]),
    ];

    /// <summary>Warns about a new route that takes requests from a protected one. For example, <c>a.com/api</c> has no
    /// authentication, and is added while <c>a.com</c> requires it.</summary>
    /// <param name="state">the view of the spec's namespace, before the spec is stored</param>
    public static IEnumerable<string> Of(ServiceSpec spec, StateSnapshot state)
    {
        var index = RouteIndex.Of(state);
        foreach (var route in GatewayOptions.Domains.Of(spec))
        {
            // Find the existing route that receives these requests now, and the service that owns it.
            var (name, owner) = RouteNames.Matching(route)
                .Select(key => (key, Owner: index.OwnerOf(RouteNames.HostOf(key), RouteNames.PathOf(key))))
                .FirstOrDefault(pair => pair.Owner is not null);
            if (owner is null || owner.Namespace != state.Scope || IsAuthServerOf(owner.Spec, spec))
                continue;
            var host = RouteNames.HostOf(name);
            if (owner.Spec.Name == spec.Name && host == route.Host)
                continue; // the service's own options still apply; a separate warning covers their removal
            foreach (var rule in Rules)
                if (PathsToCheck(owner.Spec, route).FirstOrDefault(path =>
                    rule.Protects(owner.Spec, host, path) && !rule.Protects(spec, route.Host, path)) is { } exposed)
                    yield return $"the new route {GatewayOptions.NameOf(route)} of {spec.Name} has no {rule.Name}: "
                        + $"requests for {route.Host}{exposed} no longer pass that of {host}{exposed} of "
                        + owner.Spec.Name;
        }
    }

    /// <summary>Warns about a new rule for requests that another service gets. For example, authentication is added to
    /// <c>a.com</c> while another service has the route <c>a.com/api</c>.</summary>
    public static IEnumerable<string> OfNewRules(ServiceSpec spec, StateSnapshot state)
    {
        var stored = state.ServiceNamed(spec.Name)?.Spec;
        var hasOverrides = RouteOptions.Overrides.Of(spec).Any();
        foreach (var rule in Rules.Where(rule => hasOverrides || rule.Options.Any(option => option.IsSet(spec))))
            foreach (var (other, route) in RoutesOfOthers(spec, state))
            {
                var newlyProtected = PathsToCheck(spec, route).Where(path => rule.Protects(spec, route.Host, path)
                    && (stored is null || !rule.Protects(stored, route.Host, path)));
                var exposed = newlyProtected.FirstOrDefault(
                    path => TakesRequestsFrom(spec, route, path) && !rule.Protects(other, route.Host, path));
                if (exposed is not null)
                    yield return $"the {rule.Name} of {spec.Name} does not protect {route.Host}{exposed}: {other.Name} "
                        + "gets those requests, so set it there";
            }
    }

    /// <summary>Warns if <c>old.com</c> is replaced by <c>new.com</c>, and a rule was set only for <c>old.com</c>. The
    /// new host reaches the new and the unchanged tasks without that rule.</summary>
    public static IEnumerable<string> OfRenamedHosts(ServiceSpec stored, ServiceSpec spec)
    {
        var hosts = HostsOf(spec);
        var ofRemovedHosts = RouteOptions.Overrides.Of(stored)
            .Where(item => item.Host.Length > 0 && !hosts.Contains(item.Host));
        foreach (var rule in Rules)
            foreach (var added in hosts.Except(HostsOf(stored)))
                if (ofRemovedHosts.FirstOrDefault(item =>
                    rule.Protects(stored, item.Host, item.Path) && !rule.Protects(spec, added, item.Path)) is { } lost)
                    yield return $"the new host {added} of {spec.Name} lacks the {rule.Name} of "
                        + $"{lost.Host}{lost.Path}, which now protects only the tasks that this update replaces";
    }

    /// <summary>Warns if <c>a.example.com</c> is added while <c>*.example.com</c> has a user's certificate. The exact
    /// host gets a certificate of its own, even if only one of its paths is routed.</summary>
    public static IEnumerable<string> OfCertificates(ServiceSpec spec, StateSnapshot state) =>
        from host in GatewayOptions.Certificates.IsSet(spec) ? [] : HostsOf(spec)
        where !RouteIndex.Of(state).OwnersOf(host).Any()
        let wildcard = $"*.{host.Split('.', 2)[^1]}"
        from owner in RouteIndex.Of(state).OwnersOf(wildcard)
        where owner.Namespace == state.Scope && GatewayOptions.Certificates.IsSet(owner.Spec)
        select $"{host} no longer uses the certificate of {wildcard}, for any path: to keep it, give {spec.Name} the "
            + $"{GatewayOptions.Certificates.Flag} of {owner.Spec.Name}";

    /// <summary>The routes that other services of the namespace have on the spec's hosts.</summary>
    private static IEnumerable<(ServiceSpec Owner, HttpRoute Route)> RoutesOfOthers(
        ServiceSpec spec, StateSnapshot state) =>
        from host in HostsOf(spec)
        from other in RouteIndex.Of(state).OwnersOf(host).Select(owner => owner.Spec)
        where other.Namespace == state.Scope && other.Name != spec.Name && !IsAuthServerOf(spec, other)
        from route in GatewayOptions.Domains.Of(other).Where(candidate => candidate.Host == host)
        select (other, route);

    /// <summary>The route's own path, and the paths below it for which the spec has separate options.</summary>
    private static IEnumerable<string> PathsToCheck(ServiceSpec spec, HttpRoute route) =>
        RouteOptions.Overrides.Of(spec).Select(item => item.Path)
            .Where(path => RouteOverrides.IsUnder(path, route.Path)).Prepend(route.Path).Distinct();

    /// <summary>Whether the spec has routes that match the path, but the other route has a longer prefix.</summary>
    private static bool TakesRequestsFrom(ServiceSpec spec, HttpRoute other, string path)
    {
        var matching = GatewayOptions.Domains.Of(spec)
            .Where(own => own.Host == other.Host && RouteOverrides.IsUnder(path, own.Path)).ToList();
        return matching.Count > 0 && matching.TrueForAll(own => own.Path.Length < other.Path.Length);
    }

    private static List<string> HostsOf(ServiceSpec spec) =>
        [.. GatewayOptions.Domains.Of(spec).Select(route => route.Host).Distinct()];

    /// <summary>The paths of an authentication server must be reachable without a login.</summary>
    private static bool IsAuthServerOf(ServiceSpec protectedSpec, ServiceSpec spec) =>
        GatewayOptions.AuthAddressesOf(protectedSpec.Labels).Any(address => address.Name == spec.Name);

    /// <param name="Options">any of them provides the rule</param>
    private sealed record Rule(string Name, ServiceOption[] Options)
    {
        public bool Protects(ServiceSpec spec, string host, string path) =>
            Options.Any(option => LostAccessRule.IsSetAt(spec, (host, path), option));
    }
}
