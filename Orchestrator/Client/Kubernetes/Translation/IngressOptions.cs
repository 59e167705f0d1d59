using Orchestrator.Core.Options;

namespace Orchestrator.Client.Kubernetes.Translation;

/// <summary>Translates the annotations of the Ingress routes to one workload. A value that all routes share becomes a
/// service label. A value that differs becomes a route override, or is reported if the option allows none.</summary>
internal sealed class IngressOptions(string ns, ILookup<string, IngressRoute> allRoutesByHost)
{
    public void Apply(Workload workload, IngressRoute[] routes)
    {
        // A route without a path has no prefix to strip, so it can share the other routes' setting.
        var allStripPrefix = routes.All(route => route.StripsPrefix || route.Path.Length == 0)
            && routes.Any(route => route.Path.Length > 0);
        var labels = routes.ToDictionary(route => route.Name, route => LabelsOf(route, allStripPrefix));
        var lines = new List<string>();
        foreach (var label in labels.Values.SelectMany(map => map.Keys).Distinct().Order(StringComparer.Ordinal))
            lines.AddRange(ApplyLabel(workload, routes, label, route => labels[route.Name].GetValueOrDefault(label)));
        if (lines.Count == 0)
            return;
        workload.Options.Set(RouteOptions.Overrides, string.Join('\n', lines), routes[0].Field);
        if (workload.Source.Annotations[RouteOptions.Overrides.Label] is { Exists: true } annotation)
            annotation.Error("would replace the options of the Ingress routes: move it to an Ingress");
    }

    /// <returns>the label as route overrides; empty if it was set on the service, or had a problem</returns>
    private static IEnumerable<string> ApplyLabel(
        Workload workload, IngressRoute[] routes, string label, Func<IngressRoute, string?> valueOf)
    {
        if (label == RouteOptions.Overrides.Label)
            return routes.Select(valueOf).OfType<string>().Distinct();
        var first = routes[0];
        if (Array.Find(routes, route => valueOf(route) != valueOf(first)) is not { } other)
            workload.Options.Labels[label] = valueOf(first)!;
        else if (Array.Find(RouteOptions.PerRoute, option => option.Label == label) is { } option)
            return OverridesOf(option, routes, valueOf).Select(item => item.ToString());
        else if (label == HttpOptions.RateLimit.Label)
            other.Field.Warn($"the rate limit has no effect unless all routes to {workload.Source.Name} have it");
        else
            other.Field.Error($"the annotations differ from those of the route at {first.Field.Location}, but all "
                + $"routes to {workload.Source.Kind} {workload.Source.Name} share the option {label}");
        return [];
    }

    /// <summary>Emits the option for each route that differs from its parent path. The gateway inherits options from a
    /// shorter path and an Ingress does not, so an inherited value is reset where needed.</summary>
    private static IEnumerable<RouteOverride> OverridesOf(
        ServiceOption option, IngressRoute[] routes, Func<IngressRoute, string?> valueOf)
    {
        var restrictsAccess = option == GatewayOptions.BasicAuth || option == GatewayOptions.AllowedClients
            || option == RouteOptions.ForwardAuth;
        foreach (var route in routes)
        {
            var parent = ParentOf(route, routes);
            var (value, inherited) = (valueOf(route), parent is null ? null : valueOf(parent));
            if (value == inherited)
                continue;
            if (restrictsAccess && inherited is not null && route.Field["pathType"].Text == "Exact")
                route.Field.Error($"the paths below this one would lose the restriction of {parent!.Name}, because "
                    + "Exact is served as a prefix: use the type Prefix if that is intended");
            // If items may contain commas, each needs its own override. Such overrides add to the inherited items, so
            // these are reset first. An override with a null value resets the option.
            var hasOverridePerItem = option.Type.AllowsCommas;
            if (inherited is not null && (value is null || hasOverridePerItem))
                yield return new RouteOverride(route.Host, route.Path, option, null);
            if (value is null)
                continue;
            var items = OptionTypes.SplitItems(value, allowsCommas: true);
            foreach (var text in hasOverridePerItem ? items : [string.Join(',', items)])
                yield return new RouteOverride(route.Host, route.Path, option, text);
        }
    }

    private static IngressRoute? ParentOf(IngressRoute route, IngressRoute[] routes) => routes
        .Where(other => other.Name != route.Name && RouteOverrides.IsUnder(route.Name, other.Name))
        .MaxBy(other => other.Name.Length); // a route's name is its host followed by its path

    private Dictionary<string, string> LabelsOf(IngressRoute route, bool allStripPrefix)
    {
        var labels = route.Options.Labels.ToDictionary();
        if (allStripPrefix || route is { StripsPrefix: true, Path.Length: > 0 })
            labels.TryAdd(GatewayOptions.StripPrefix.Label, "true");
        if (route.AuthUrl.Text is not { } url)
            return labels;
        if (AuthAddress.Parse(AuthBackendUrlOf(url, route) ?? "").Value is { } address)
            labels[RouteOptions.ForwardAuth.Label] = address.Url;
        else
            route.AuthUrl.Error("must lead to a Service, and the site would be open without it: use "
                + "http://NAME.NAMESPACE.svc.cluster.local:PORT/PATH, or a route of an Ingress in this namespace");
        return labels;
    }

    /// <summary>Resolves an auth URL, such as <c>https://$host/oauth2/auth</c>, to its backend's address.</summary>
    private string? AuthBackendUrlOf(string url, IngressRoute route)
    {
        if (url.Split('/', 4) is not [var scheme, "", var authority, .. var rest])
            return null;
        var (name, authPath) = (authority.Split(':')[0], $"/{rest.FirstOrDefault()}");
        var host = name is "$host" or "$http_host" ? route.Host : name;
        if (!allRoutesByHost.Contains(host)) // no Ingress has this host; a name without a dot is a local Service
            return name.Contains('.') ? url : $"{scheme}//{name}.{ns}.svc{authority[name.Length..]}{authPath}";

        // An application must not be its own auth server: if it returns 200 for every path, it approves every request.
        var authRoute = allRoutesByHost[host].Where(other => RouteOverrides.IsUnder(authPath.Split('?')[0], other.Path))
            .MaxBy(other => other.Path.Length);
        var isRootRoute = authRoute?.Name == route.Host; // the name has no path after the host
        if (authRoute is null || isRootRoute || (authRoute.Backend, authRoute.Port) == (route.Backend, route.Port))
            return null;
        if (authRoute.StripsPrefix)
            authPath = $"/{authPath[authRoute.Path.Length..].TrimStart('/')}";
        var usesTls = RouteOptions.BackendTls.Read(authRoute.Options.Labels);
        return $"{(usesTls ? "https" : "http")}://{authRoute.Backend.ServiceName}:{authRoute.Port}{authPath}";
    }
}
