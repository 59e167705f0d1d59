using System.Net;
using Orchestrator.Control.Services;
using Orchestrator.Core.Options;

namespace Orchestrator.Control.Gateway;

/// <summary>Merges the authentication settings and client allow-lists of an earlier spec into the current one, so that
/// old tasks stay protected during a rolling update and after a rollback. Pure.</summary>
/// <remarks>An option's label applies to the whole service. A <see cref="RouteOverride"/> overrides the label for one
/// scope, which is a host, a path prefix, or both.</remarks>
public static class AccessRules
{
    public static readonly ImmutableArray<ServiceOption> AccessOptions =
        [GatewayOptions.AllowedClients, GatewayOptions.BasicAuth, RouteOptions.ForwardAuth];

    private static readonly ServiceOption[] Logins = [GatewayOptions.BasicAuth, RouteOptions.ForwardAuth];

    /// <summary>For an update: adds back the rules that were removed, also if their path now inherits another one. A
    /// changed rule keeps its new value.</summary>
    public static ServiceSpec KeepRemoved(ServiceSpec spec, ServiceSpec earlier) => Merge(
        spec, earlier, scope => IsOverridden(earlier, scope) && !IsOverridden(spec, scope), isSeparate: _ => false);

    private static bool IsOverridden(ServiceSpec spec, RouteOverride scope) => RouteOptions.Overrides.Of(spec)
        .Any(rule => (rule.Host, rule.Path) == (scope.Host, scope.Path) && rule.Option == scope.Option);

    /// <summary>Returns to the earlier address of each auth server that has changed.</summary>
    public static ServiceSpec KeepAuthServers(ServiceSpec spec, ServiceSpec earlier) => Merge(
        spec, earlier, scope => scope.Option == RouteOptions.ForwardAuth || scope.Option == RouteOptions.SignIn,
        isSeparate: _ => false);

    /// <summary>For a rollback: adds back the rules that were removed, and reverts the changes that came with new
    /// tasks. A change by a separate update stays, such as a revoked password. So does a narrowed allow-list.</summary>
    /// <param name="history">the specs from <paramref name="earlier"/> on, oldest first</param>
    public static ServiceSpec Restore(ServiceSpec spec, ServiceSpec earlier, IReadOnlyList<ServiceSpec> history)
    {
        var optionUpdates = history.Zip(history.Skip(1))
            .Where(step => TemplateIdentity.AreSameVersion(step.First, step.Second)).ToList();
        return Merge(spec, earlier, scope => !IsSeparate(scope) && !IsNarrowed(scope), IsSeparate);

        bool IsSeparate(RouteOverride scope) =>
            optionUpdates.Exists(step => ValueAt(step.First, scope) != ValueAt(step.Second, scope));

        bool IsNarrowed(RouteOverride scope) =>
            scope.Option == GatewayOptions.AllowedClients && AdmitsNoMore(spec, earlier, scope);
    }

    /// <param name="isSeparate">whether an update that kept the tasks has changed the rule</param>
    private static ServiceSpec Merge(
        ServiceSpec spec, ServiceSpec earlier, Func<RouteOverride, bool> revertsChange,
        Func<RouteOverride, bool> isSeparate)
    {
        if (!GatewayOptions.Domains.IsSet(spec) || !GatewayOptions.Domains.IsSet(earlier))
            return spec;
        var merged = AccessOptions.Aggregate(spec, (next, option) => MergeOption(next, earlier, option, RuleAt));
        if (!GatewayOptions.AuthAddressesOf(merged.Labels).Any())
            return merged;
        if (!GatewayOptions.AuthAddressesOf(merged.Labels).SequenceEqual(GatewayOptions.AuthAddressesOf(spec.Labels)))
            merged = MergeOption(merged, earlier, RouteOptions.SignIn, RuleAt);
        return MergeOption(merged, earlier, RouteOptions.AuthHeaders, IdentityHeadersAt);

        string? RuleAt(RouteOverride scope)
        {
            var (current, old) = (ValueAt(spec, scope), ValueAt(earlier, scope));
            if (current is null)
                return Logins.Contains(scope.Option) && isSeparate(scope) && HasNewLogin(scope) ? null : old;
            return old is not null && old != current && revertsChange(scope) ? old : current;
        }

        // Visitors of the new kind of login have no credentials for the one that it replaces.
        bool HasNewLogin(RouteOverride scope) => Logins.Select(login => scope with { Option = login })
            .Any(login => ValueAt(spec, login) is not null && ValueAt(earlier, login) is null);

        // The old tasks trust their headers, which a client could supply if they were no longer listed.
        string? IdentityHeadersAt(RouteOverride scope)
        {
            var current = ItemsAt(spec, scope);
            var all = current.Union(ItemsAt(earlier, scope), StringComparer.OrdinalIgnoreCase).ToList();
            return all.Count > current.Length ? string.Join(',', all) : ValueAt(spec, scope);
        }
    }

    private static bool AdmitsNoMore(ServiceSpec inner, ServiceSpec outer, RouteOverride scope)
    {
        return RangesOf(inner).All(admitted => RangesOf(outer)
            .Any(range => range.PrefixLength <= admitted.PrefixLength && range.Contains(admitted.BaseAddress)));

        IEnumerable<IPNetwork> RangesOf(ServiceSpec owner) => GatewayOptions.AllowedClients
            .Read(RouteOverrides.LabelsAt(owner, scope.Host, scope.Path)).Select(IPNetwork.Parse);
    }

    /// <returns>the same instance if no value changes</returns>
    private static ServiceSpec MergeOption(
        ServiceSpec spec, ServiceSpec earlier, ServiceOption option, Func<RouteOverride, string?> valueAt)
    {
        var overrides = RouteOptions.Overrides.Of(spec).Concat(RouteOptions.Overrides.Of(earlier))
            .Where(stored => stored.Option == option || (Logins.Contains(option) && Logins.Contains(stored.Option)))
            .ToList();
        var rules = ScopesOf(option, overrides).Select(scope => scope with { Text = valueAt(scope) }).ToList();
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

    private static string[] ItemsAt(ServiceSpec spec, RouteOverride scope) =>
        ValueAt(spec, scope) is { } text ? OptionTypes.SplitItems(text, allowsCommas: false) : [];
}
