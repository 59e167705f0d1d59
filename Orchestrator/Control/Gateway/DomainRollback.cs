using Orchestrator.Control.Services;

namespace Orchestrator.Control.Gateway;

/// <summary>A rollback restores a service's old task template, but keeps its current labels. This class changes those
/// labels that would not work with the old tasks: the proxy options (<c>swarmnet.domain*</c>, which include the
/// domains, and <c>swarmnet.http.*</c>) and the network policy. Pure.</summary>
internal static class DomainRollback
{
    private static readonly ServiceOption[] OptionsOfTasks =
        [.. RevisionRouting.ProgramOptions, GatewayOptions.Headers, RouteOptions.RequestHeaders];

    /// <param name="target">the revision whose task template is restored</param>
    /// <param name="spec">the current spec with that task template</param>
    public static ServiceSpec Adjust(StateSnapshot state, ServiceRevision target, ServiceSpec spec)
    {
        if (state.Service(target.ServiceId) is { } service)
            spec = WithRoutingOf(state, service, target, spec);
        if (!spec.Labels.Keys.Any(label => GatewayRules.IsProxyOption(label) || IsNetworkPolicy(label)))
            return spec;
        var oldSpec = NewestSpecWithTemplateOf(state, target);
        return WithWorkingNetworkPolicy(state, WithWorkingProxyOptions(state, spec, oldSpec), oldSpec);
    }

    /// <summary>Restores the routes that the old tasks serve, with their ports, headers and access rules.</summary>
    private static ServiceSpec WithRoutingOf(
        StateSnapshot state, Service service, ServiceRevision target, ServiceSpec current)
    {
        var own = RevisionRouting.SpecOf(state, service.Id, target.Number);
        var returning = MovingRoutes.Returning(service).ToList();
        own = MovingRoutes.AddTo(state, service, target.Number, own, returning);
        var (hasDomain, routes) = (GatewayOptions.Domains.IsSet(current), RoutesOf(state, service, own, current));
        var spec = current;
        if ((hasDomain && GatewayOptions.Domains.IsSet(own))
            || (HttpOptions.Ports.IsSet(current) && HttpOptions.Ports.IsSet(own)))
            spec = RouteLabels.WithOption(spec, HttpOptions.Ports, HttpOptions.Ports.TextIn(own));
        if (routes.TrueForAll(route => route.RedirectTo.Length > 0))
            return hasDomain ? RouteLabels.WithoutDomains(spec) : spec;
        if (!hasDomain)
        {
            var routed = WithRoutes(RouteLabels.CopyFrom(own, spec, GatewayRules.DependsOnProxy), own, routes);
            return RouteAdmission.Check(state, service with { Spec = routed }) is null ? routed : spec;
        }
        spec = RouteLabels.WithOptionsOf(own, WithRoutes(spec, own, routes), OptionsOfTasks);
        if (RouteLabels.HasOtherHosts(spec, current))
            spec = RouteLabels.WithCertificatesOf(state, spec, own);
        if (returning.Count > 0)
            spec = AccessRules.KeepRemoved(spec, own);
        var last = RevisionRouting.LastOf(state, service.Id, target.Number);
        var history = state.RevisionsOf(service.Id).Where(revision => revision.Number >= last.Number);
        return AccessRules.Restore(
            spec, RenamedRoutes.ExtendRules(last.Spec, spec), [.. history.Select(revision => revision.Spec)]);
    }

    /// <summary>A pending route stays pending, because its former service serves it only for that long.</summary>
    private static List<HttpRoute> RoutesOf(StateSnapshot state, Service service, ServiceSpec own, ServiceSpec current)
    {
        var restored = service with { Spec = GatewayOptions.Domains.IsSet(current) ? current : own };
        var pending = GatewayOptions.RoutesOf(current).IntersectBy(service.PendingRoutes, GatewayOptions.NameOf);
        return
        [
            .. GatewayOptions.RoutesOf(own).Where(route => RouteIndex.Of(state).IsFree(route, restored))
                .UnionBy(pending.Select(route => RevisionRouting.Adopt(route, current, own)), GatewayOptions.NameOf),
        ];
    }

    /// <summary>Keeps the spelling of the old labels if they have exactly these routes.</summary>
    private static ServiceSpec WithRoutes(ServiceSpec spec, ServiceSpec own, List<HttpRoute> routes)
    {
        if (!routes.SequenceEqual(GatewayOptions.RoutesOf(own)))
            return RouteLabels.WithRoutes(spec, routes);
        spec = RouteLabels.WithOptionsOf(own, spec, [GatewayOptions.Domains, GatewayOptions.Redirects]);
        return RouteOverrides.WithItems(spec, RouteOptions.Overrides.Of(spec));
    }

    /// <summary>The spec with the last labels that were accepted together with the old task template. It can be newer
    /// than the target, because an update that changes only labels adds a revision with the same template.</summary>
    private static ServiceSpec NewestSpecWithTemplateOf(StateSnapshot state, ServiceRevision target)
    {
        var hasTemplate = TemplateIdentity.Matches(target.Spec);
        return state.RevisionsOf(target.ServiceId).Last(revision => hasTemplate(revision.Spec)).Spec;
    }

    /// <summary>If the merged options cannot work, restores all the options that depend on the proxy.</summary>
    private static ServiceSpec WithWorkingProxyOptions(StateSnapshot state, ServiceSpec merged, ServiceSpec oldSpec)
    {
        var isValid = GatewayRules.Problem(merged) is null && RouteAdmission.NetworkProblem(state, merged) is null;
        // A first domain puts tasks without a network on the ingress network, which the old tasks have not joined.
        var lacksIngress =
            GatewayOptions.JoinsIngressOnlyForDomain(merged) && !GatewayOptions.JoinsIngressOnlyForDomain(oldSpec);
        return isValid && !lacksIngress ? merged : RouteLabels.CopyFrom(oldSpec, merged, GatewayRules.DependsOnProxy);
    }

    /// <summary>Keeps the current network policy if it works with the old tasks, and else restores theirs.</summary>
    private static ServiceSpec WithWorkingNetworkPolicy(StateSnapshot state, ServiceSpec spec, ServiceSpec oldSpec)
    {
        if (NetworkPolicyWorks(state, spec))
            return spec;
        var withOldPolicy = RouteLabels.CopyFrom(oldSpec, spec, IsNetworkPolicy);
        if (NetworkPolicyWorks(state, withOldPolicy))
            return withOldPolicy;
        // A policy needs an overlay network, which the old tasks may have joined only through a proxy option.
        return RouteLabels.CopyFrom(oldSpec, withOldPolicy, GatewayRules.DependsOnProxy);
    }

    /// <summary>A node enforces network policies in its overlay router, so the tasks may use only overlays.</summary>
    private static bool NetworkPolicyWorks(StateSnapshot state, ServiceSpec spec) =>
        !OptionRules.Active(spec).Any(NetworkPolicyOptions.All.Contains) // there is no policy
        || (state.NetworksOf(spec) is { IsEmpty: false } overlays
            && spec.Template.Networks.All(joined => overlays.Any(network => network.Id.Value == joined.Network)));

    private static bool IsNetworkPolicy(string label) =>
        ServiceOptions.Find(label) is { } option && NetworkPolicyOptions.All.Contains(option);
}
