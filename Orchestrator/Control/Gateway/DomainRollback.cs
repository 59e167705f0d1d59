using Orchestrator.Control.Services;
using Orchestrator.Control.Store;
using Orchestrator.Core.Options;

namespace Orchestrator.Control.Gateway;

/// <summary>Adjusts a service's network policy and proxy options (the labels <c>swarmnet.domain*</c> and
/// <c>swarmnet.http.*</c>) for a rollback. A rollback restores only the task template, but the labels must suit the
/// restored tasks. As many current labels as possible are kept. Pure.</summary>
/// <remarks>For example, if an update changed both the image and the domain's port, the port is restored too.</remarks>
internal static class DomainRollback
{
    /// <param name="target">the revision whose task template is restored</param>
    /// <param name="spec">the current spec with that task template</param>
    public static ServiceSpec Adjust(StateSnapshot state, ServiceRevision target, ServiceSpec spec)
    {
        if (spec.Labels.Keys.Any(label => GatewayRules.IsProxyOption(label) || IsNetworkPolicy(label)))
            spec = AdjustOptions(state, target, spec);
        return GatewayOptions.Domains.IsSet(spec) ? spec : RestoreDomains(state, target, spec);
    }

    private static ServiceSpec AdjustOptions(StateSnapshot state, ServiceRevision target, ServiceSpec spec)
    {
        // Labels can change without new tasks, so several revisions share the restored template. The newest applies.
        var template = TemplateIdentity.Canonical(target.Spec);
        var lastWithTemplate = state.RevisionsOf(target.ServiceId)
            .Last(revision => TemplateIdentity.Canonical(revision.Spec).AsSpan().SequenceEqual(template)).Spec;
        // 1. Always restore the routing that the tasks rely on.
        var adjusted = RestoreRouting(state, target, spec);
        // 2. If the result cannot work, discard it and restore all proxy options, with the canary options.
        if (!ProxyOptionsWork(state, adjusted, lastWithTemplate))
            adjusted = RouteLabels.CopyFrom(lastWithTemplate, spec, GatewayRules.DependsOnProxy);
        if (NetworkPolicyWorks(state, adjusted))
            return adjusted;
        // 3. The current network policy cannot work with the restored tasks, so restore their policy.
        adjusted = RouteLabels.CopyFrom(lastWithTemplate, adjusted, IsNetworkPolicy);
        // 4. A policy needs an overlay network, which the restored tasks may have joined only through a proxy option.
        return NetworkPolicyWorks(state, adjusted)
            ? adjusted
            : RouteLabels.CopyFrom(lastWithTemplate, adjusted, GatewayRules.DependsOnProxy);
    }

    /// <summary>Restores the routing from the last spec in which the target's tasks had domains, if any did.</summary>
    private static ServiceSpec RestoreRouting(StateSnapshot state, ServiceRevision target, ServiceSpec spec)
    {
        var service = state.Service(target.ServiceId);
        var lastRouted = EffectiveSpecs.NewestSpecOf(state, target.ServiceId, target.Number);
        var specsSinceThen = state.RevisionsOf(target.ServiceId).Select(revision => revision.Spec)
            .SkipWhile(other => !ReferenceEquals(other, lastRouted)).ToList();
        // Undo the next update's changes to headers and redirects, and return the routes it took from other services.
        if (service is not null && specsSinceThen is [_, var nextSpec, ..])
            spec = new RoutingRevert(before: lastRouted, after: nextSpec).ForRollback(state, service, spec);
        spec = EarlierPorts.Restore(spec, lastRouted);
        if (service is not null && GatewayOptions.Domains.IsSet(spec))
            spec = EarlierPaths.WithStripPrefixOf(RestoreRoutes(state, service, spec, lastRouted), lastRouted);
        return AccessRules.Restore(spec, lastRouted, history: specsSinceThen); // allow-lists and logins
    }

    /// <summary>Adds back the removed paths and hosts. If the hosts would be rejected, for example because another
    /// namespace uses one of them now, then only the paths are added back.</summary>
    private static ServiceSpec RestoreRoutes(
        StateSnapshot state, Service service, ServiceSpec spec, ServiceSpec earlier)
    {
        var withPaths = EarlierPaths.WithRoutes(state, service, spec, earlier);
        var withHosts = EarlierPaths.WithRoutes(state, service, spec, earlier, includesHosts: true);
        if (HostsOf(withHosts).Except(HostsOf(withPaths)).Any())
            withHosts = RouteLabels.WithCertificatesOf(state, withHosts, earlier);
        return IsAdmitted(state, service, withHosts) ? withHosts : withPaths;

        static IEnumerable<string> HostsOf(ServiceSpec owner) =>
            GatewayOptions.Domains.Of(owner).Select(route => route.Host);
    }

    /// <summary>For a spec without domains: restores all proxy options if the update that is rolled back has removed
    /// the last domain. A domain that a separate update has removed stays removed.</summary>
    private static ServiceSpec RestoreDomains(StateSnapshot state, ServiceRevision target, ServiceSpec spec)
    {
        if (state.Service(target.ServiceId) is not { } service)
            return spec;
        // The update stored the revision TemplateRevision, so the one before it has the labels before the update.
        var beforeUpdate = state.Revision(service.Id, service.TemplateRevision - 1)?.Spec;
        if (beforeUpdate is null || !TemplateIdentity.AreSameVersion(beforeUpdate, target.Spec))
            return spec;
        var updateRemovedDomains = GatewayOptions.Domains.IsSet(beforeUpdate)
            && !GatewayOptions.Domains.IsSet(state.Revision(service.Id, service.TemplateRevision)!.Spec);
        if (!updateRemovedDomains)
            return spec;
        var withDomains = RouteLabels.CopyFrom(beforeUpdate, spec, GatewayRules.DependsOnProxy);
        return IsAdmitted(state, service, withDomains) ? withDomains : spec;
    }

    private static bool IsAdmitted(StateSnapshot state, Service service, ServiceSpec spec) =>
        RouteAdmission.Check(state, service with { Spec = spec }) is null;

    /// <summary>The options are valid, and no domain needs an ingress network that the earlier tasks lack.</summary>
    private static bool ProxyOptionsWork(StateSnapshot state, ServiceSpec spec, ServiceSpec earlier) =>
        GatewayRules.Problem(spec) is null && RouteAdmission.NetworkProblem(state, spec) is null
        && (!GatewayOptions.JoinsIngressOnlyForDomain(spec) || GatewayOptions.JoinsIngressOnlyForDomain(earlier));

    /// <summary>A node enforces network policies in its overlay router, so the tasks may use only overlays.</summary>
    private static bool NetworkPolicyWorks(StateSnapshot state, ServiceSpec spec) =>
        !OptionRules.Active(spec).Any(NetworkPolicyOptions.All.Contains)
        || (state.NetworksOf(spec) is { IsEmpty: false } overlays
            && spec.Template.Networks.All(joined => overlays.Any(network => network.Id.Value == joined.Network)));

    private static bool IsNetworkPolicy(string label) =>
        ServiceOptions.Find(label) is { } option && NetworkPolicyOptions.All.Contains(option);
}
