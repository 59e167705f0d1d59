using System.Net;
using Orchestrator.Control.Services;

namespace Orchestrator.Control.Gateway;

/// <summary>Merges the access rules of an earlier spec into the current one, so that old tasks stay protected during a
/// rolling update and after a rollback. Pure.</summary>
/// <remarks>A rule is a client allow-list or a login (basic or forward authentication) for the whole service, or for
/// one host or path. Each public method chooses between the current and the earlier value of every rule.</remarks>
public static class AccessRules
{
    public static readonly ImmutableArray<ServiceOption> AccessOptions =
        [GatewayOptions.AllowedClients, GatewayOptions.BasicAuth, RouteOptions.ForwardAuth];

    private static readonly ServiceOption[] Logins = [GatewayOptions.BasicAuth, RouteOptions.ForwardAuth];

    /// <summary>The spec's rules. Those for the whole service have neither a host nor a path.</summary>
    public static IEnumerable<RouteOverride> Of(ServiceSpec spec) => AccessOptions
        .Select(option => new RouteOverride("", "", option, option.TextIn(spec)))
        .Concat(RouteOptions.Overrides.Of(spec).Where(item => AccessOptions.Contains(item.Option)))
        .Where(rule => rule.Text is not null);

    /// <summary>Whether the spec decides on a rule for the path: it has the rule, another kind of login instead, or an
    /// override such as <c>no-basic-auth</c>.</summary>
    public static bool IsStated(ServiceSpec spec, string host, string path, ServiceOption rule)
    {
        var labels = RouteOverrides.LabelsAt(spec, host, path);
        return Array.Exists(Logins.Contains(rule) ? Logins : [rule], option => labels.ContainsKey(option.Label))
            || RouteOptions.Overrides.Of(spec).Any(item => item.Option == rule && item.AppliesTo(host, path));
    }

    /// <summary>For an update: a removed rule is added back, and a changed rule keeps its new value.</summary>
    public static ServiceSpec KeepRemoved(ServiceSpec spec, ServiceSpec earlier) => Merge(spec, earlier, rule =>
    {
        // If /admin has lost its own rule, that is a removal, even if /admin now inherits the service's rule.
        var hasLostOverride = rule.HasOverrideIn(earlier) && !rule.HasOverrideIn(spec);
        return ValueOf(rule, spec, earlier, prefersEarlier: hasLostOverride);
    });

    /// <summary>For a deployment whose new auth server does not listen yet: keeps the earlier auth servers and sign-in
    /// URLs. A removed rule is added back too.</summary>
    public static ServiceSpec KeepAuthServers(ServiceSpec spec, ServiceSpec earlier) => Merge(spec, earlier, rule =>
    {
        var namesAuthServer = rule.Option == RouteOptions.ForwardAuth || rule.Option == RouteOptions.SignIn;
        return ValueOf(rule, spec, earlier, prefersEarlier: namesAuthServer);
    });

    /// <summary>For a rollback: a removed or changed rule normally gets its earlier value.</summary>
    /// <param name="history">the specs from <paramref name="earlier"/> on, oldest first</param>
    public static ServiceSpec Restore(ServiceSpec spec, ServiceSpec earlier, IReadOnlyList<ServiceSpec> history)
    {
        // Suppose that one update changes the image, and a second one changes only a password. The second update
        // replaces no tasks, so it counts as separate: rolling back the image keeps the new password.
        var separateUpdates = history.Zip(history.Skip(1))
            .Where(step => TemplateIdentity.AreSameVersion(step.First, step.Second)).ToList();
        return Merge(spec, earlier, rule => ValueAfterRollback(rule, spec, earlier,
            changedSeparately: separateUpdates.Exists(step => rule.ValueIn(step.First) != rule.ValueIn(step.Second))));
    }

    /// <summary>The rule's value in the preferred spec, or in the other one if the preferred spec lacks it.</summary>
    private static string? ValueOf(ScopedOption rule, ServiceSpec spec, ServiceSpec earlier, bool prefersEarlier) =>
        prefersEarlier ? rule.ValueIn(earlier) ?? rule.ValueIn(spec) : rule.ValueIn(spec) ?? rule.ValueIn(earlier);

    private static string? ValueAfterRollback(
        ScopedOption rule, ServiceSpec spec, ServiceSpec earlier, bool changedSeparately)
    {
        var (current, old) = (rule.ValueIn(spec), rule.ValueIn(earlier));
        // An added or unchanged rule stays.
        if (old is null || old == current)
            return current;
        // A removed rule returns, unless a separate update has given visitors another kind of login instead.
        if (current is null)
            return changedSeparately && IsReplacedLogin(rule, spec, earlier) ? null : old;
        // A changed rule is reverted, unless that could restore revoked access, such as a password or an address.
        return changedSeparately || IsNarrowedAllowList(rule, spec, earlier) ? current : old;
    }

    /// <summary>Whether the rule is a login, and its scope has a kind of login that it did not have earlier.</summary>
    private static bool IsReplacedLogin(ScopedOption rule, ServiceSpec spec, ServiceSpec earlier) =>
        Logins.Contains(rule.Option) && Logins.Select(login => rule with { Option = login })
            .Any(login => login.ValueIn(spec) is not null && login.ValueIn(earlier) is null);

    /// <summary>Whether the rule is an allow-list whose current ranges all lie within earlier ones.</summary>
    private static bool IsNarrowedAllowList(ScopedOption rule, ServiceSpec spec, ServiceSpec earlier)
    {
        return rule.Option == GatewayOptions.AllowedClients && RangesOf(spec).All(current => RangesOf(earlier)
            .Any(old => old.PrefixLength <= current.PrefixLength && old.Contains(current.BaseAddress)));

        IEnumerable<IPNetwork> RangesOf(ServiceSpec owner) => GatewayOptions.AllowedClients
            .Read(RouteOverrides.LabelsAt(owner, rule.Host, rule.Path)).Select(IPNetwork.Parse);
    }

    /// <summary>Gives each rule the value that <paramref name="choose"/> returns. Null removes the rule.</summary>
    private static ServiceSpec Merge(ServiceSpec spec, ServiceSpec earlier, Func<ScopedOption, string?> choose)
    {
        if (!GatewayOptions.Domains.IsSet(spec) || !GatewayOptions.Domains.IsSet(earlier))
            return spec;
        var merged = spec;
        foreach (var option in AccessOptions)
            merged = MergeOption(merged, earlier, option, choose);

        // Forward authentication has two more options: the sign-in URL and the identity headers.
        var authServers = GatewayOptions.AuthAddressesOf(merged.Labels).ToList();
        if (authServers.Count == 0)
            return merged;
        var hasRestoredAuthServer = !authServers.SequenceEqual(GatewayOptions.AuthAddressesOf(spec.Labels));
        if (hasRestoredAuthServer) // a sign-in URL belongs to its auth server, so it returns only with that server
            merged = MergeOption(merged, earlier, RouteOptions.SignIn, choose);
        return MergeOption(merged, earlier, RouteOptions.AuthHeaders, scope => HeadersOfBoth(scope, spec, earlier));
    }

    /// <summary>Old tasks trust the identity headers that the earlier spec lists, such as X-User. A client could forge
    /// a header that is no longer listed, so the headers of both specs are kept.</summary>
    private static string? HeadersOfBoth(ScopedOption headers, ServiceSpec spec, ServiceSpec earlier)
    {
        var current = headers.ItemsIn(spec);
        var all = current.Union(headers.ItemsIn(earlier), StringComparer.OrdinalIgnoreCase).ToList();
        return all.Count > current.Length ? string.Join(',', all) : headers.ValueIn(spec);
    }

    private static ServiceSpec MergeOption(
        ServiceSpec merged, ServiceSpec earlier, ServiceOption option, Func<ScopedOption, string?> choose)
    {
        // One kind of login can replace the other, so a login is merged in the scopes of both kinds.
        ServiceOption[] related = Logins.Contains(option) ? Logins : [option];
        var overrides = RouteOptions.Overrides.Of(merged).Concat(RouteOptions.Overrides.Of(earlier))
            .Where(item => related.Contains(item.Option)).ToList();
        return ScopedOption.SetAll(merged, ScopedOption.InScopesOf(overrides, option), choose);
    }
}
