using Orchestrator.Core.Options;

namespace Orchestrator.Client.Kubernetes.Translation;

/// <summary>Translates the annotations of the Ingress routes to one workload. A value that all routes share becomes a
/// service label. A value that differs becomes a route override, or is reported if the option allows none.</summary>
/// <remarks>A route override sets an option for one host and path, and for the longer paths below it.</remarks>
internal static class IngressOptions
{
    public static void Apply(Workload workload, IngressRoute[] routes, IngressAuthUrls authUrls)
    {
        // A route without a path has no prefix to strip, so it can share the other routes' setting.
        var allStripPrefix = routes.All(route => route.StripsPrefix || route.Path.Length == 0)
            && routes.Any(route => route.Path.Length > 0);
        var labels = routes.ToDictionary(route => route.Name, route => LabelsOf(route, allStripPrefix, authUrls));
        var overrides = new List<string>();
        foreach (var label in labels.Values.SelectMany(map => map.Keys).Distinct().Order(StringComparer.Ordinal))
        {
            string? ValueOf(IngressRoute route) => labels[route.Name].GetValueOrDefault(label);
            var differing = Array.Find(routes, route => ValueOf(route) != ValueOf(routes[0]));
            var perRouteOption = Array.Find(RouteOptions.PerRoute, option => option.Label == label);
            if (label == RouteOptions.Overrides.Label) // the user's own overrides
                overrides.AddRange(routes.Select(ValueOf).OfType<string>().Distinct());
            else if (differing is null)
                workload.Options.Labels[label] = ValueOf(routes[0])!;
            else if (perRouteOption is not null)
                overrides.AddRange(routes.SelectMany(route => OverridesOf(route, routes, perRouteOption, ValueOf)));
            else
                ReportDifference(workload.Source, label, routes[0], differing);
        }
        if (overrides.Count == 0)
            return;
        workload.Options.Set(RouteOptions.Overrides, string.Join('\n', overrides), routes[0].Field);
        if (workload.Source.Annotations[RouteOptions.Overrides.Label] is { Exists: true } annotation)
            annotation.Error("would replace the options of the Ingress routes: move it to an Ingress");
    }

    private static Dictionary<string, string> LabelsOf(IngressRoute route, bool allStripPrefix, IngressAuthUrls urls)
    {
        var labels = route.Options.Labels.ToDictionary();
        if (allStripPrefix || route is { StripsPrefix: true, Path.Length: > 0 })
            labels.TryAdd(GatewayOptions.StripPrefix.Label, "true");
        if (urls.Resolve(route) is { } url)
            labels[RouteOptions.ForwardAuth.Label] = url;
        return labels;
    }

    private static void ReportDifference(KubernetesObject target, string label, IngressRoute first, IngressRoute other)
    {
        if (label == HttpOptions.RateLimit.Label)
            other.Field.Warn($"the rate limit has no effect unless all routes to {target.Name} have it");
        else
            other.Field.Error($"the annotations differ from those of the route at {first.Field.Location}, but all "
                + $"routes to {target.Kind} {target.Name} share the option {label}");
    }

    /// <summary>In the gateway, /admin/public inherits the options of its parent /admin, but in an Ingress it does not.
    /// A route therefore needs overrides if its value differs from its parent's, even if it has no value.</summary>
    private static IEnumerable<string> OverridesOf(
        IngressRoute route, IngressRoute[] routes, ServiceOption option, Func<IngressRoute, string?> valueOf)
    {
        var parent = routes.Where(other => other.Name != route.Name && RouteOverrides.IsUnder(route.Name, other.Name))
            .MaxBy(other => other.Name.Length); // a route's name is its host followed by its path
        var (value, inherited) = (valueOf(route), parent is null ? null : valueOf(parent));
        if (value == inherited)
            return [];
        if (inherited is not null && RestrictsAccess(option) && route.Field["pathType"].Text == "Exact")
            route.Field.Error($"the paths below this one would lose the restriction of {parent!.Name}, because "
                + "Exact is served as a prefix: use the type Prefix if that is intended");
        return OverrideValues(option, value, isInherited: inherited is not null)
            .Select(text => new RouteOverride(route.Host, route.Path, option, text).ToString());
    }

    /// <returns>the value of each override; null resets the option</returns>
    private static string?[] OverrideValues(ServiceOption option, string? value, bool isInherited)
    {
        if (value is null)
            return [null];
        var items = OptionTypes.SplitItems(value, allowsCommas: true);
        if (!option.Type.AllowsCommas)
            return [string.Join(',', items)];
        // Items that may contain commas need one override each. These add to the inherited items, so reset those first.
        return isInherited ? [null, .. items] : [.. items];
    }

    private static bool RestrictsAccess(ServiceOption option) => option == GatewayOptions.BasicAuth
        || option == GatewayOptions.AllowedClients || option == RouteOptions.ForwardAuth;
}
