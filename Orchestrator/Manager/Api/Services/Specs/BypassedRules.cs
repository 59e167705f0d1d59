using Orchestrator.Control.Gateway;
using Orchestrator.Control.Store;
using Orchestrator.Core.Options;

namespace Orchestrator.Manager.Api.Services.Specs;

/// <summary>Warns about a route that bypasses the login, allow-list or certificate of another route. Pure.</summary>
internal static class BypassedRules
{
    private static readonly (string Name, ServiceOption[] Options)[] Rules =
    [
        ("login", [GatewayOptions.BasicAuth, RouteOptions.ForwardAuth]),
        ("allow-list", [GatewayOptions.AllowedClients]),
    ];

    /// <param name="state">the view of the spec's namespace, before the spec is stored</param>
    public static IEnumerable<string> Of(ServiceSpec spec, StateSnapshot state)
    {
        var index = RouteIndex.Of(state);
        foreach (var route in GatewayOptions.Domains.Of(spec))
        {
            // Find the existing route (host and path) that receives these requests now, and the service that owns it.
            var (name, owner) = RouteNames.Matching(route)
                .Select(key => (key, Owner: index.OwnerOf(RouteNames.HostOf(key), RouteNames.PathOf(key))))
                .FirstOrDefault(pair => pair.Owner is not null);
            if (owner is null || owner.Namespace != state.Scope || IsAuthServerOf(owner.Spec, spec))
                continue;
            var host = RouteNames.HostOf(name);
            if (owner.Spec.Name == spec.Name && host == route.Host)
                continue; // the service's own options still apply; a separate warning covers their removal
            // The owner may protect the route's path itself, or only a path below it.
            var paths = RouteOptions.Overrides.Of(owner.Spec).Select(item => item.Path)
                .Where(path => RouteOverrides.IsUnder(path, route.Path)).Prepend(route.Path).ToList();
            foreach (var (rule, options) in Rules)
                if (paths.Find(path => Protects(owner.Spec, host, path, options)
                    && !Protects(spec, route.Host, path, options)) is { } open)
                    yield return $"the new route {GatewayOptions.NameOf(route)} of {spec.Name} has no {rule}: requests "
                        + $"for {route.Host}{open} no longer pass that of {host}{open} of {owner.Spec.Name}";
        }
    }

    /// <summary>The reverse order: a rule is added for paths whose requests another service already gets.</summary>
    public static IEnumerable<string> OfNewRules(ServiceSpec spec, StateSnapshot state)
    {
        var (routes, stored) = (GatewayOptions.Domains.Of(spec), state.ServiceNamed(spec.Name)?.Spec);
        var rulePaths = RouteOptions.Overrides.Of(spec).Select(item => item.Path).Distinct().ToList();
        return
            from rule in Rules
            where rule.Options.Any(option => option.IsSet(spec)) || rulePaths.Count > 0
            from host in routes.Select(route => route.Host).Distinct()
            from other in RouteIndex.Of(state).OwnersOf(host).Select(owner => owner.Spec)
            where other.Namespace == state.Scope && other.Name != spec.Name && !IsAuthServerOf(spec, other)
            from route in GatewayOptions.Domains.Of(other).Where(candidate => candidate.Host == host)
            let open = rulePaths.Where(path => RouteOverrides.IsUnder(path, route.Path)).Prepend(route.Path)
                .FirstOrDefault(path => IsShadowed(route, path) && Protects(spec, host, path, rule.Options)
                    && !Protects(other, host, path, rule.Options)
                    && (stored is null || !Protects(stored, host, path, rule.Options)))
            where open is not null
            select $"the {rule.Name} of {spec.Name} does not protect {host}{open}: {other.Name} gets those requests, "
                + "so set it there";

        bool IsShadowed(HttpRoute by, string path) => routes
            .Where(own => own.Host == by.Host && RouteOverrides.IsUnder(path, own.Path))
            .Max(own => (int?)own.Path.Length) < by.Path.Length;
    }

    /// <summary>A rule for one host does not follow the host's new name.</summary>
    public static IEnumerable<string> OfRenamedHosts(ServiceSpec stored, ServiceSpec spec)
    {
        var (before, after) = (HostsOf(stored), HostsOf(spec));
        return
            from rule in Rules
            from added in after.Except(before)
            let lost = RouteOptions.Overrides.Of(stored).FirstOrDefault(item => item.Host.Length > 0
                && !after.Contains(item.Host) && Protects(stored, item.Host, item.Path, rule.Options)
                && !Protects(spec, added, item.Path, rule.Options))
            where lost is not null
            select $"the new host {added} of {spec.Name} lacks the {rule.Name} of {lost.Host}{lost.Path}, and also "
                + "leads to the running tasks";
    }

    /// <summary>An exact host gets a certificate of its own, even if only one of its paths is routed.</summary>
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

    private static bool Protects(ServiceSpec spec, string host, string path, ServiceOption[] options) =>
        options.Any(option => RouteOverrides.LabelsAt(spec, host, path).ContainsKey(option.Label));
}
