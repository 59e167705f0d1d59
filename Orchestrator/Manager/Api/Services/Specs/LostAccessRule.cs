using Orchestrator.Core.Options;
using Scope = (string Host, string Path);

namespace Orchestrator.Manager.Api.Services.Specs;

/// <summary>Warns that an update removes an access rule, such as the allow-list, from a scope. A scope is a host and a
/// path prefix with options of their own. An empty host means all hosts, and an empty path all paths. Pure.</summary>
/// <param name="substitute">an option that protects equally, as forward auth does for basic auth</param>
internal sealed class LostAccessRule(
    ServiceSpec stored, ServiceSpec spec, ServiceOption option, ServiceOption? substitute = null)
{
    public static string?[] Warnings(ServiceSpec stored, ServiceSpec spec)
    {
        var (basicAuth, forwardAuth) = (GatewayOptions.BasicAuth, RouteOptions.ForwardAuth);
        return
        [
            new LostAccessRule(stored, spec, GatewayOptions.AllowedClients).Warning("accept every client address"),
            new LostAccessRule(stored, spec, basicAuth, substitute: forwardAuth).Warning("require no login"),
            new LostAccessRule(stored, spec, forwardAuth, substitute: basicAuth).Warning("require no login"),
        ];
    }

    public static bool IsSetAt(ServiceSpec spec, Scope scope, ServiceOption option) =>
        RouteOverrides.LabelsAt(spec, scope.Host, scope.Path).ContainsKey(option.Label);

    /// <summary>Names the first scope that loses the rule, and whose requests are then really unprotected.</summary>
    private string? Warning(string effect)
    {
        var scopes = RouteOverrides.ScopesOf(stored).Union(RouteOverrides.ScopesOf(spec)).ToList();
        var index = scopes.FindIndex(scope => LosesRule(scope) && RoutedPartsOf(scope).Any(LosesRule));
        if (index < 0)
            return null;
        var lost = scopes[index];
        var area = lost is ("", "") ? "its domains" : $"the paths under {lost.Host}{lost.Path}";
        // Narrower scopes may still be protected by their own options.
        var stillProtected = scopes.Where(inner => Contains(lost, inner) && IsProtected(inner))
            .Select(inner => inner.Host + inner.Path).ToArray();
        var exception = stillProtected.Length == 0 ? "" : $", except under {string.Join(", ", stillProtected)}";
        return $"{spec.Name} no longer has {option.Flag}: {area} {effect}{exception}";
    }

    private bool LosesRule(Scope scope) => IsSetAt(stored, scope, option) && !IsProtected(scope);

    private bool IsProtected(Scope scope) => IsSetAt(spec, scope, option) || IsSetAt(spec, scope, substitute ?? option);

    private static bool Contains(Scope outer, Scope inner) =>
        (outer.Host.Length == 0 || outer.Host == inner.Host) && RouteOverrides.IsUnder(inner.Path, outer.Path);

    /// <summary>Intersects the scope with each route. Of two nested path prefixes, that is the longer one.</summary>
    private IEnumerable<Scope> RoutedPartsOf(Scope scope) =>
        from route in GatewayOptions.Domains.Of(spec)
        where scope.Host.Length == 0 || scope.Host == route.Host
        where RouteOverrides.IsUnder(route.Path, scope.Path) || RouteOverrides.IsUnder(scope.Path, route.Path)
        select (route.Host, route.Path.Length > scope.Path.Length ? route.Path : scope.Path);
}
