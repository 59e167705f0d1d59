using Orchestrator.Control.Services;

namespace Orchestrator.Control.Gateway;

/// <summary>Finds the routes and gateway options of one revision's tasks. They are those of the last spec that had the
/// same version, and then every later change of labels alone, which reaches the tasks of all revisions. Pure.</summary>
internal static class RevisionRouting
{
    /// <summary>These options describe the program. A later change of them is meant for the newest program.</summary>
    public static readonly ImmutableArray<ServiceOption> ProgramOptions =
        [GatewayOptions.Port, GatewayOptions.StripPrefix, RouteOptions.BackendTls];

    private static readonly ImmutableArray<ServiceOption> SharedOptions =
    [
        .. GatewayOptions.All.Except(ProgramOptions)
            .Except([GatewayOptions.Domains, GatewayOptions.Redirects, RouteOptions.Overrides]),
    ];

    public static ServiceSpec SpecOf(StateSnapshot state, ServiceId service, ulong revision)
    {
        var last = LastOf(state, service, revision);
        var routed = SameVersion(state, service, revision).Select(other => other.Spec)
            .LastOrDefault(spec => GatewayOptions.Domains.IsSet(spec), last.Spec);
        return LabelChangesAfter(state, last)
            .Aggregate(last.Spec, (spec, change) => Apply(spec, routed, change.Before.Spec, change.After.Spec));
    }

    /// <summary>The last revision with the same version as this one.</summary>
    public static ServiceRevision LastOf(StateSnapshot state, ServiceId service, ulong revision) =>
        SameVersion(state, service, revision).Last();

    /// <summary>The last revision of this version that had a domain. For a version that never had one, it is that of
    /// the version which it replaced.</summary>
    public static ServiceRevision? LastWithDomains(StateSnapshot state, ServiceId service, ulong revision) =>
        state.RevisionsOf(service).Where(other => other.Number <= revision).Reverse()
            .SelectMany(version => SameVersion(state, service, version.Number).Reverse())
            .FirstOrDefault(other => GatewayOptions.Domains.IsSet(other.Spec));

    /// <summary>The revisions that determine this one's routing. They must not be pruned while it has tasks.</summary>
    public static IEnumerable<ulong> SourcesOf(StateSnapshot state, ServiceId service, ulong revision)
    {
        var last = LastOf(state, service, revision);
        ulong[] own = LastWithDomains(state, service, revision) is { } routed ? [routed.Number, last.Number] : [];
        return own.Concat(LabelChangesAfter(state, last).SelectMany(step => new[] { step.Before, step.After })
            .Select(source => source.Number));
    }

    /// <summary>Gives a route that a revision takes from another spec the revision's port for the same listener. In the
    /// examples, <c>a=80</c> is a route with the name a and the port 80.</summary>
    public static HttpRoute Adopt(HttpRoute route, ServiceSpec from, ServiceSpec own)
    {
        var (routes, ownRoutes) = (GatewayOptions.Domains.Of(from), GatewayOptions.Domains.Of(own));
        if (route.RedirectTo.Length > 0)
            return route;
        if (ownRoutes.IsEmpty)
            return route with { Port = 0 }; // nothing states the port of this program, so it is inferred
        // Routes with one port share a listener: b=90 of a=90,b=90 becomes b=80 in a revision with a=80.
        var ownByName = ownRoutes.ToLookup(GatewayOptions.NameOf);
        var shared = routes.Where(other => other.Port == route.Port).Prepend(route)
            .SelectMany(other => ownByName[GatewayOptions.NameOf(other)]).FirstOrDefault();
        var eachHasOnePort = routes.DistinctBy(other => other.Port).Count() == 1
            && ownRoutes.All(other => other.Port == ownRoutes[0].Port);
        return route with { Port = shared?.Port ?? (eachHasOnePort ? ownRoutes[0].Port : route.Port) };
    }

    private static IEnumerable<ServiceRevision> SameVersion(StateSnapshot state, ServiceId service, ulong revision)
    {
        var original = state.Revision(service, revision)!.Spec;
        return state.RevisionsOf(service).Where(other => TemplateIdentity.AreSameVersion(original, other.Spec));
    }

    private static IEnumerable<(ServiceRevision Before, ServiceRevision After)> LabelChangesAfter(
        StateSnapshot state, ServiceRevision first)
    {
        var later = state.RevisionsOf(first.ServiceId).Where(revision => revision.Number >= first.Number).ToList();
        return later.Zip(later.Skip(1)).Where(step => step.Second.Number == step.First.Number + 1
            && GatewayOptions.All.Any(option => option.TextIn(step.First.Spec) != option.TextIn(step.Second.Spec))
            && KeepsTasks(step.First.Spec, step.Second.Spec));
    }

    /// <summary>Tasks that joined the ingress network for a domain stay when the last domain is removed.</summary>
    private static bool KeepsTasks(ServiceSpec before, ServiceSpec after) => TemplateIdentity.AreSameVersion(
        GatewayOptions.Domains.IsSet(after) ? before : RouteLabels.WithOption(before, GatewayOptions.Domains, null),
        after);

    /// <param name="routed">the version's last spec with domains, which has its ports if it has lost them</param>
    private static ServiceSpec Apply(ServiceSpec own, ServiceSpec routed, ServiceSpec before, ServiceSpec after)
    {
        var hasDomain = GatewayOptions.Domains.IsSet(own);
        var routes = RoutesAfter(own, hasDomain ? own : routed, before, after);
        if (!GatewayOptions.Domains.IsSet(after) || routes.TrueForAll(route => route.RedirectTo.Length > 0))
            return RouteLabels.WithoutDomains(own);
        if (!hasDomain)
            before = own; // the revision's first route needs all of the options
        if (!routes.SequenceEqual(GatewayOptions.RoutesOf(own)))
            own = RouteLabels.WithRoutes(WithRulesForNewRoutes(own, before, routes), routes);
        if (!hasDomain)
            own = RouteLabels.WithOptionsOf(routed, own, [.. ProgramOptions]);
        foreach (var option in SharedOptions.Where(option => option.TextIn(before) != option.TextIn(after)))
            own = RouteLabels.WithOption(own, option, option.TextIn(after));
        own = RouteOverrides.WithItems(own, OverridesAfter(own, before, after));
        if (!hasDomain)
            own = AccessRules.KeepRemoved(own, routed); // no change has removed these rules, only their routes
        if (GatewayOptions.AuthAddressesOf(own.Labels).Any())
            return own;
        // These two options are invalid without forward authentication, which only a later revision may have.
        var labels = own.Labels.Remove(RouteOptions.SignIn.Label).Remove(RouteOptions.AuthHeaders.Label);
        return own with { Labels = labels };
    }

    private static List<HttpRoute> RoutesAfter(
        ServiceSpec own, ServiceSpec routed, ServiceSpec before, ServiceSpec after)
    {
        var known = GatewayOptions.RoutesOf(before).Select(Key);
        var changed = GatewayOptions.RoutesOf(after).ExceptBy(known, Key).ToList();
        var replaced = RouteNames.Of(before).Except(RouteNames.Of(after)).Concat(changed.Select(GatewayOptions.NameOf));
        return
        [
            .. GatewayOptions.RoutesOf(own).ExceptBy(replaced, GatewayOptions.NameOf),
            .. changed.Select(route => Adopt(route, after, routed)),
        ];

        static HttpRoute Key(HttpRoute route) => route with { Port = 0 };
    }

    /// <summary>A new route must not bypass a rule for one host or path that only this revision has.</summary>
    private static ServiceSpec WithRulesForNewRoutes(ServiceSpec own, ServiceSpec before, List<HttpRoute> routes) =>
        RouteOptions.Overrides.Of(own).Except(RouteOptions.Overrides.Of(before))
            .Any(item => AccessRules.AccessOptions.Contains(item.Option))
            ? RenamedRoutes.ExtendRules(own, RouteLabels.WithRoutes(own, routes))
            : own;

    private static IEnumerable<RouteOverride> OverridesAfter(ServiceSpec own, ServiceSpec before, ServiceSpec after)
    {
        var (old, next) = (RouteOptions.Overrides.Of(before), RouteOptions.Overrides.Of(after));
        var changed = old.Except(next).Concat(next.Except(old))
            .Where(item => !ProgramOptions.Contains(item.Option)).Select(Key).ToHashSet();
        return RouteOptions.Overrides.Of(own).Where(item => !changed.Contains(Key(item)))
            .Concat(next.Where(item => changed.Contains(Key(item))));

        static RouteOverride Key(RouteOverride item) => item with { Text = null };
    }
}
