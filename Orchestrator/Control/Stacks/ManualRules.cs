using System.Net;
using Orchestrator.Control.Gateway;

namespace Orchestrator.Control.Stacks;

/// <summary>Keeps the access rules that commands have added or narrowed, when a deployment or a rollback replaces a
/// service's spec. It is a three-way merge with the <see cref="RuleBaseline"/>, for each host and path. Pure.</summary>
public static class ManualRules
{
    /// <summary>Stands for an override such as <c>no-basic-auth</c>, which differs from an absent rule.</summary>
    private const string Exempt = "";

    /// <summary>The options after the rules are kept only if those need them.</summary>
    private static readonly ServiceOption[] Options =
    [
        .. AccessRules.AccessOptions, RouteOptions.AuthHeaders, RouteOptions.SignIn, GatewayOptions.UnprotectedPorts,
        NetworkPolicyOptions.AllowFrom,
    ];

    /// <returns>null if both specs have the same rules</returns>
    public static RuleBaseline? BaselineOf(ServiceSpec deployed, ServiceSpec actual) =>
        RulesOf(deployed) is var rules && !rules.SequenceEqual(RulesOf(actual))
            ? new() { Files = rules, Applied = rules }
            : null;

    public static Service AfterCommand(Service old, Service next) =>
        old.RuleBaseline is null && StackObjects.StackOf(old) is not null
            ? next with { RuleBaseline = BaselineOf(old.Spec, next.Spec) }
            : next;

    public static Service AfterDeployment(Service old, ServiceSpec desired)
    {
        var spec = old.RuleBaseline is { } baseline ? Merge(old, desired, With(old.Spec, baseline.Files)) : desired;
        return old with { Spec = spec, RuleBaseline = BaselineOf(desired, spec) };
    }

    /// <summary><c>docker stack deploy</c> states the files' rules. A rule that it leaves unchanged stays a command's,
    /// because <c>docker service scale</c> sends the same request, with the stored labels.</summary>
    public static Service AfterDockerDeployment(Service old, Service next)
    {
        if (old.RuleBaseline is not { } baseline || RulesOf(old.Spec).SequenceEqual(RulesOf(next.Spec)))
            return next;
        return next with
        {
            RuleBaseline = new() { Files = WithChanges(baseline.Files), Applied = WithChanges(baseline.Applied) },
        };

        ImmutableSortedDictionary<string, string> WithChanges(ImmutableSortedDictionary<string, string> rules)
        {
            var stated = With(old.Spec, rules);
            return RulesOf(Options.Aggregate(next.Spec, (spec, option) => ScopedOption.SetAll(
                spec, ScopesOf(option, stated, old.Spec, next.Spec),
                rule => rule.ValueIn(rule.ValueIn(next.Spec) == rule.ValueIn(old.Spec) ? stated : next.Spec))));
        }
    }

    /// <summary>Whether a deployment of the spec, or a rollback to it, would have a rule to keep.</summary>
    internal static bool AreMissingIn(Service old, ServiceSpec spec, bool isRollback)
    {
        if (old.RuleBaseline is null)
            return false;
        var merged = (isRollback ? AfterRollback(old, spec) : AfterDeployment(old, spec)).Spec;
        return Options.Except([RouteOptions.SignIn, GatewayOptions.UnprotectedPorts]) // these restrict nobody
            .SelectMany(option => ScopesOf(option, merged, spec))
            .Where(rule => rule.ValueIn(spec) is not { } value || value != rule.ValueIn(old.Spec)) // else unchanged
            .Any(rule => rule.ValueIn(merged) != rule.ValueIn(spec));
    }

    /// <summary>A rollback changes no file, so the next deployment is still compared with the last one.</summary>
    public static Service AfterRollback(Service old, ServiceSpec target)
    {
        var baseline = AfterCommand(old, old with { Spec = target }).RuleBaseline;
        old = old with { RuleBaseline = baseline };
        return baseline is null ? old with { Spec = target } : old with
        {
            Spec = Merge(old, target, target),
            RuleBaseline = baseline with { Applied = RulesOf(Merge(old, target, target, undoes: true)) },
        };
    }

    /// <param name="service">after a deployment or rollback</param>
    /// <returns>null if no rule was kept</returns>
    public static string? Describe(Service service) => RemovalCommand(service) is { } command
        ? $"kept the access rules that a command has set for service {service.Spec.Name}. Add them to the files, or "
            + $"drop them: {command}"
        : null;

    /// <returns>the command that undoes what commands have changed in the rules; null if they have changed none
    /// </returns>
    internal static string? RemovalCommand(Service service)
    {
        var spec = service.Spec;
        var applied = With(spec, service.RuleBaseline?.Applied ?? RulesOf(spec));
        var (now, before) = (OverridesOf(spec), OverridesOf(applied));
        // An option for a domain that a command has removed would be refused.
        before.RemoveAll(item => !RouteOverrides.IsServed(item, GatewayOptions.Domains.Of(spec)));
        var flags = string.Concat(Options.Where(option => option.TextIn(spec) != option.TextIn(applied))
            .Select(option => option.TextIn(applied) is { } text
                ? Flag("label-add", $"{option.Label}={text}")
                : Flag("label-rm", option.Label))
            .Concat(now.ExceptBy(before.Select(item => (item.Route, item.Option)), item => (item.Route, item.Option))
                .Select(item => Flag("domain-option-rm", $"{item}")))
            .Concat(before.Except(now).Select(item => Flag("domain-option-add", $"{item}"))));
        return flags.Length == 0
            ? null
            : $"swarmnet service update{flags} {spec.Name}{Namespaces.Flag(spec.Namespace)}";

        static string Flag(string name, string value) => $" --{name} {ShellWords.Quote(value)}";
    }

    /// <param name="files">the spec in which the target's rules count as unchanged</param>
    /// <param name="undoes">gives each manual rule the value from before the command, instead of keeping it</param>
    private static ServiceSpec Merge(Service old, ServiceSpec target, ServiceSpec files, bool undoes = false)
    {
        var (current, applied) = (Renamed(old.Spec), Renamed(With(old.Spec, old.RuleBaseline!.Applied)));
        files = Renamed(files);
        // Even an exemption that removes none of the service's rules can remove those of another service.
        var revoked = OverridesOf(applied).Except(OverridesOf(current)).Where(item => item.Text is null);
        var merged = undoes
            ? target
            : RouteOverrides.WithItems(target, RouteOptions.Overrides.Of(target).Except(revoked));
        foreach (var option in Options.Where(Applies))
            merged = ScopedOption.SetAll(
                merged, ScopesOf(option, target, current),
                rule => Choose(rule) is { Length: > 0 } value ? value : null);
        return undoes ? RouteOverrides.WithItems(merged, RouteOptions.Overrides.Of(merged).Union(revoked)) : merged;

        ServiceSpec Renamed(ServiceSpec spec) => RenamedRoutes.ExtendRules(spec, target);

        bool Applies(ServiceOption option)
        {
            if (option == NetworkPolicyOptions.AllowFrom || !GatewayOptions.Domains.IsSet(target))
                return option == NetworkPolicyOptions.AllowFrom;
            if (undoes || AccessRules.AccessOptions.Contains(option))
                return true;
            return option == GatewayOptions.UnprotectedPorts
                ? !ReferenceEquals(merged, target)
                : GatewayOptions.AuthAddressesOf(merged.Labels)
                    .Except(option == RouteOptions.SignIn ? GatewayOptions.AuthAddressesOf(target.Labels) : []).Any();
        }

        string? Choose(ScopedOption rule)
        {
            var (now, before, desired) = (ValueIn(current), ValueIn(applied), ValueIn(target));
            // A change of the files for all paths does not override a command's rule for one path.
            var isOverridden = desired != ValueIn(files)
                && Math.Max(DepthIn(target), DepthIn(files)) >= DepthIn(current);
            if (isOverridden || now is null or Exempt || Narrow(rule, now, before) is not { } kept || kept == before)
                return desired;
            return undoes ? before : Narrow(rule, kept, desired) ?? kept;

            string? ValueIn(ServiceSpec spec) => rule.ValueIn(spec) ?? (DepthIn(spec) > 0 ? Exempt : null);

            int DepthIn(ServiceSpec spec) => OverridesOf(spec)
                .Where(item => item.Option == rule.Option && item.AppliesTo(rule.Host, rule.Path))
                .Max(item => (int?)(2 * item.Path.Length) + Math.Sign(item.Host.Length) + 1) ?? 0;
        }
    }

    /// <summary>The rule that admits only those whom both admit. Logins cannot be compared, so the manual one wins: it
    /// may have replaced revoked passwords.</summary>
    /// <returns>the other text itself if the manual rule restricts nothing more; null if they admit nobody</returns>
    private static string? Narrow(ScopedOption rule, string manual, string? other)
    {
        var (mine, theirs) = (ItemsOf(manual), ItemsOf(other ?? ""));
        if (rule.Option == RouteOptions.AuthHeaders && theirs.Length > 0) // a client cannot forge a listed header
            return mine.Except(theirs).Any() ? string.Join(',', theirs.Union(mine)) : other;
        var isList = rule.Option == GatewayOptions.AllowedClients || rule.Option == NetworkPolicyOptions.AllowFrom;
        if (!isList || theirs.Length == 0)
            return manual;
        if (Within(theirs, mine).Count == theirs.Length)
            return other;
        if (Within(mine, theirs).Count == mine.Length)
            return manual;
        return string.Join(',', Within(mine, theirs).Union(Within(theirs, mine))) is [_, ..] common ? common : null;

        static string[] ItemsOf(string text) => OptionTypes.SplitItems(text, allowsCommas: false);

        List<string> Within(string[] items, string[] list) => [.. items.Where(item => list.Any(one => Has(one, item)))];

        bool Has(string wide, string item) => rule.Option == GatewayOptions.AllowedClients
            ? IPNetwork.TryParse(GatewayOptions.ParseCidr(wide), out var range)
                && IPNetwork.TryParse(GatewayOptions.ParseCidr(item), out var part)
                && range.PrefixLength <= part.PrefixLength && range.Contains(part.BaseAddress)
            : CallerName.Parse(wide) is { } all && CallerName.Parse(item) is { } caller && (caller.IsNone
                || ((all.IsAnyone || all.Name == caller.Name) && (all.Port == 0 || all.Port == caller.Port)));
    }

    private static List<ScopedOption> ScopesOf(ServiceOption option, params ServiceSpec[] specs) =>
        ScopedOption.InScopesOf([.. specs.SelectMany(OverridesOf).Where(item => item.Option == option)], option);

    private static List<RouteOverride> OverridesOf(ServiceSpec spec) =>
        [.. RouteOptions.Overrides.Of(spec).Where(item => Options.Contains(item.Option))];

    private static bool IsRule(string label) => label == GatewayOptions.Domains.Label
        || label == RouteOptions.Overrides.Label || Array.Exists(Options, option => option.Label == label);

    internal static ImmutableSortedDictionary<string, string> RulesOf(ServiceSpec spec) =>
        StringMap.Empty.AddRange(spec.Labels.Where(label => IsRule(label.Key)));

    private static ServiceSpec With(ServiceSpec spec, ImmutableSortedDictionary<string, string> rules) =>
        RouteLabels.CopyFrom(spec with { Labels = rules }, spec, IsRule);
}
