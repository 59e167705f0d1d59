namespace Orchestrator.Control.Gateway;

/// <summary>A route that an update adds also leads to the old tasks, whose access rules may name only the earlier host
/// or path. This class extends those rules to the new routes, for <see cref="AccessRules"/> to merge. Pure.</summary>
/// <remarks>A new route may be the new name of any route that the update drops, so it is protected if one of those was.
/// It is also protected if the old tasks had no public route to that path and port.</remarks>
internal sealed class RenamedRoutes
{
    private static readonly ImmutableArray<ServiceOption> Options =
        [.. AccessRules.AccessOptions, RouteOptions.SignIn, RouteOptions.AuthHeaders];

    private readonly ServiceSpec _earlier;
    private readonly ImmutableArray<HttpRoute> _routes;
    private readonly List<HttpRoute> _dropped;

    private RenamedRoutes(ServiceSpec earlier, ServiceSpec spec)
    {
        (_earlier, _routes) = (earlier, GatewayOptions.Domains.Of(earlier));
        _dropped = RoutesOnlyIn(earlier, spec);
    }

    /// <param name="spec">as stored, before any route is added back</param>
    /// <returns>the earlier spec, with the new routes and their rules</returns>
    public static ServiceSpec ExtendRules(ServiceSpec earlier, ServiceSpec spec)
    {
        // Rules for the whole service cover every route already.
        if (!RouteOptions.Overrides.Of(earlier).Any(item => AccessRules.AccessOptions.Contains(item.Option)))
            return earlier;
        var (renamed, added) = (new RenamedRoutes(earlier, spec), RoutesOnlyIn(spec, earlier));
        var extended = RouteLabels.WithRoutes(earlier, renamed._routes.Concat(added));
        foreach (var route in added.OrderBy(route => route.Path.Length))
            foreach (var path in renamed.PathsWithRules(route))
            {
                var source = renamed.SourceOf(route, path);
                foreach (var rule in Options.Select(option => new ScopedOption(route.Host, path, option)))
                {
                    var hasOwnValue = rule.HasOverrideIn(spec) && rule.ValueIn(spec) is not null;
                    var inherited = rule with { Host = source.Host, Path = source.Path };
                    extended = rule.Override(extended, (hasOwnValue ? rule : inherited).ValueIn(earlier));
                }
            }
        return extended;
    }

    private static List<HttpRoute> RoutesOnlyIn(ServiceSpec spec, ServiceSpec other) =>
    [
        .. GatewayOptions.Domains.Of(spec)
            .ExceptBy(GatewayOptions.Domains.Of(other).Select(GatewayOptions.NameOf), GatewayOptions.NameOf),
    ];

    /// <summary>The paths of a new route at which its rules can change, shortest first.</summary>
    private IEnumerable<string> PathsWithRules(HttpRoute route)
    {
        var paths = RouteOptions.Overrides.Of(_earlier).Select(item => item.Path)
            .Union(_routes.Select(old => old.Path)).ToList();
        var moved = from prefix in _routes.Select(old => old.Path).Distinct()
                    from path in paths
                    where RouteOverrides.IsUnder(path, prefix)
                    select route.Path + path[prefix.Length..];
        return moved.Union(paths.Where(path => RouteOverrides.IsUnder(path, route.Path))).OrderBy(path => path.Length);
    }

    /// <summary>The earlier scope whose rules a path of a new route gets.</summary>
    private Scope SourceOf(HttpRoute route, string path)
    {
        var own = new Scope(route.Host, path);
        if (WasServed(own))
            return own;
        var wildcard = own with { Host = $"*.{route.Host.Split('.', 2)[^1]}" };
        if (WasServed(wildcard))
            return wildcard;
        // A rule for one host or path is normally stricter than the one that the new route inherits.
        var renamed = _dropped.Select(ProtectedCounterpart).OfType<Scope>()
            .MinBy(scope => RulesAt(scope).SequenceEqual(RulesAt(own)));
        if (renamed is not null || IsProtected(own))
            return renamed ?? own;
        var isKnownPort = _routes.Any(old => old.Port == route.Port);
        var others = _routes.Where(old => old.Port == route.Port || !isKnownPort).Select(ProtectedCounterpart).ToList();
        return others.Contains(null) ? own : others[0]!;

        // With strip-prefix, /new/admin reaches the page that /old/admin did. Without it, the same path does.
        Scope? ProtectedCounterpart(HttpRoute old) => Array.Find<Scope>(
            [new(old.Host, path), new(old.Host, old.Path + path[route.Path.Length..])],
            scope => RouteOverrides.IsUnder(scope.Path, old.Path) && IsProtected(scope));
    }

    private bool WasServed(Scope scope) =>
        _routes.Any(old => old.Host == scope.Host && RouteOverrides.IsUnder(scope.Path, old.Path));

    private bool IsProtected(Scope scope) => RulesAt(scope).Any(value => value is not null);

    private IEnumerable<string?> RulesAt(Scope scope)
    {
        var labels = RouteOverrides.LabelsAt(_earlier, scope.Host, scope.Path);
        return AccessRules.AccessOptions.Select(option => labels.GetValueOrDefault(option.Label));
    }

    private sealed record Scope(string Host, string Path);
}
