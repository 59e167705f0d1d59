using Orchestrator.Core.Options;

namespace Orchestrator.Control.Gateway;

/// <summary>Merges the authentication settings and client allow-lists of two specs. Pure.</summary>
/// <remarks>An option's label applies to the whole service. A <see cref="RouteOverride"/> overrides the label for one
/// scope, which is a host, a path prefix, or both.</remarks>
internal static class AccessRules
{
    private static readonly ServiceOption[] AccessOptions =
        [GatewayOptions.AllowedClients, GatewayOptions.BasicAuth, RouteOptions.ForwardAuth];

    private static readonly ServiceOption[] ForwardAuthOptions = [RouteOptions.AuthHeaders, RouteOptions.SignIn];

    /// <summary>Adds the rules that were removed since the earlier spec. A changed rule keeps its new value.</summary>
    public static ServiceSpec KeepRemoved(ServiceSpec spec, ServiceSpec earlier) =>
        Merge(spec, earlier, prefersEarlier: false);

    /// <summary>Restores the rules that were removed or changed since the earlier spec. An added rule stays.</summary>
    public static ServiceSpec Restore(ServiceSpec spec, ServiceSpec earlier) =>
        Merge(spec, earlier, prefersEarlier: true);

    private static ServiceSpec Merge(ServiceSpec spec, ServiceSpec earlier, bool prefersEarlier)
    {
        if (!GatewayOptions.Domains.IsSet(spec) || !GatewayOptions.Domains.IsSet(earlier))
            return spec;
        foreach (var option in AccessOptions)
        {
            var merged = MergeOption(spec, earlier, option, prefersEarlier);
            // If forward auth has changed, also merge the options that configure it.
            if (option == RouteOptions.ForwardAuth && !ReferenceEquals(merged, spec))
                merged = ForwardAuthOptions.Aggregate(
                    merged, (next, other) => MergeOption(next, earlier, other, prefersEarlier));
            spec = merged;
        }
        return spec;
    }

    /// <returns>the same instance if no value changes</returns>
    private static ServiceSpec MergeOption(
        ServiceSpec spec, ServiceSpec earlier, ServiceOption option, bool prefersEarlier)
    {
        var (preferred, fallback) = prefersEarlier ? (earlier, spec) : (spec, earlier);
        var desired = ScopesOf(option, RouteOptions.Overrides.Of(spec).Concat(RouteOptions.Overrides.Of(earlier)))
            .Select(scope => scope with { Text = TextAt(preferred, scope) ?? TextAt(fallback, scope) }).ToList();
        return desired.TrueForAll(item => item.Text == TextAt(spec, item)) ? spec : WithValues(spec, option, desired);
    }

    /// <summary>All combinations of the overrides' hosts and paths, widest first. The first is service-wide.</summary>
    private static IEnumerable<RouteOverride> ScopesOf(ServiceOption option, IEnumerable<RouteOverride> allItems)
    {
        var items = allItems.Where(item => item.Option == option).ToList();
        return from path in items.Select(item => item.Path).Prepend("").Distinct().OrderBy(path => path.Length)
               from host in items.Select(item => item.Host).Prepend("").Distinct()
               select new RouteOverride(host, path, option, Text: null);
    }

    /// <summary>Stores the first value as the label. Scopes that would inherit a wrong value get an override.</summary>
    private static ServiceSpec WithValues(ServiceSpec spec, ServiceOption option, List<RouteOverride> values)
    {
        var labels = spec.Labels.Remove(option.Label);
        var merged = RouteOverrides.WithItems(
            spec with { Labels = values[0].Text is { } text ? labels.Add(option.Label, text) : labels },
            RouteOptions.Overrides.Of(spec).Where(item => item.Option != option));
        foreach (var item in values.Skip(1))
            if (item.Text != TextAt(merged, item))
                merged = RouteOverrides.WithItems( // an override is stored as one line
                    merged, RouteOptions.Overrides.Of(merged).Add(item with { Text = item.Text?.Replace('\n', ',') }));
        return merged;
    }

    private static string? TextAt(ServiceSpec spec, RouteOverride scope) =>
        RouteOverrides.LabelsAt(spec, scope.Host, scope.Path).GetValueOrDefault(scope.Option.Label);
}
