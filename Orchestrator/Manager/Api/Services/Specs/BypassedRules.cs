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

    /// <summary>Warns about a new route that takes requests from a protected one. For example, a deployment moves
    /// <c>a.com</c> to a service without its login. <see cref="UnprotectedRoutes"/> covers rules that stay.</summary>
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
            var paths = RouteOverrides.PathsUnder(owner.Spec, route.Path)
                .Where(path => RouteNames.Longer(route, path).All(longer => RouteNames.OwnerOf(state, longer) is null));
            foreach (var rule in Rules)
                if (paths.FirstOrDefault(path =>
                    rule.Protects(owner.Spec, host, path) && !rule.IsStated(spec, route.Host, path)) is { } exposed)
                    yield return $"the new route {GatewayOptions.NameOf(route)} of {spec.Name} has no {rule.Name}: "
                        + $"requests for {route.Host}{exposed} no longer pass that of {host}{exposed} of "
                        + owner.Spec.Name;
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

        public bool IsStated(ServiceSpec spec, string host, string path) =>
            Options.Any(option => AccessRules.IsStated(spec, host, path, option));
    }
}
