using Orchestrator.Core.Options;

namespace Orchestrator.Control.Gateway;

/// <summary>Merges the authentication settings and client allow-lists of an earlier spec into the current one, so that
/// old tasks stay protected during a rolling update and after a rollback. Pure.</summary>
/// <remarks>An option's label applies to the whole service. A <see cref="RouteOverride"/> overrides the label for one
/// scope, which is a host, a path prefix, or both.</remarks>
internal static class AccessRules
{
    private static readonly ServiceOption[] AccessOptions =
        [GatewayOptions.AllowedClients, GatewayOptions.BasicAuth, RouteOptions.ForwardAuth];

    private static readonly ServiceOption[] ForwardAuthOptions = [RouteOptions.AuthHeaders, RouteOptions.SignIn];

    /// <summary>For an update: adds back the rules that were removed. A changed rule keeps its new value.</summary>
    public static ServiceSpec KeepRemoved(ServiceSpec spec, ServiceSpec earlier) =>
        Merge(spec, earlier, prefersEarlier: false);

    /// <summary>For a rollback: restores the rules that were removed or changed. An added rule stays.</summary>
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
        var overrides = RouteOptions.Overrides.Of(spec).Concat(RouteOptions.Overrides.Of(earlier))
            .Where(stored => stored.Option == option).ToList();
        var rules = ScopesOf(option, overrides)
            .Select(scope => scope with { Text = ValueAt(preferred, scope) ?? ValueAt(fallback, scope) }).ToList();
        return rules.TrueForAll(rule => rule.Text == ValueAt(spec, rule)) ? spec : WithRules(spec, option, rules);
    }

    /// <summary>Lists each host and path combination as a rule without a value. Wider scopes come first.</summary>
    private static IEnumerable<RouteOverride> ScopesOf(ServiceOption option, List<RouteOverride> overrides) =>
        from path in overrides.Select(stored => stored.Path).Prepend("").Distinct().OrderBy(path => path.Length)
        from host in overrides.Select(stored => stored.Host).Prepend("").Distinct()
        select new RouteOverride(host, path, option, Text: null);

    /// <summary>Stores the first rule, which is service-wide, as the option's label. Any other rule is stored as an
    /// override, unless its scope already inherits the right value.</summary>
    private static ServiceSpec WithRules(ServiceSpec spec, ServiceOption option, List<RouteOverride> rules)
    {
        var labels = spec.Labels.Remove(option.Label);
        var merged = RouteOverrides.WithItems(
            spec with { Labels = rules[0].Text is { } text ? labels.Add(option.Label, text) : labels },
            RouteOptions.Overrides.Of(spec).Where(stored => stored.Option != option));
        foreach (var rule in rules.Skip(1))
            if (rule.Text != ValueAt(merged, rule))
                merged = RouteOverrides.WithItems( // an override is stored as one line
                    merged, RouteOptions.Overrides.Of(merged).Add(rule with { Text = rule.Text?.Replace('\n', ',') }));
        return merged;
    }

    private static string? ValueAt(ServiceSpec spec, RouteOverride scope) =>
        RouteOverrides.LabelsAt(spec, scope.Host, scope.Path).GetValueOrDefault(scope.Option.Label);
}
