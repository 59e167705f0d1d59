using Orchestrator.Control.Services;

namespace Orchestrator.Control.Gateway;

/// <summary>A rollback restores a service's old task template, but keeps its current labels. This class changes those
/// labels that would not work with the old tasks: the proxy options (<c>swarmnet.domain*</c>, which include the
/// domains, and <c>swarmnet.http.*</c>) and the network policy. Pure.</summary>
internal static class DomainRollback
{
    /// <param name="target">the revision whose task template is restored</param>
    /// <param name="spec">the current spec with that task template</param>
    public static ServiceSpec Adjust(StateSnapshot state, ServiceRevision target, ServiceSpec spec)
    {
        if (spec.Labels.Keys.Any(label => GatewayRules.IsProxyOption(label) || IsNetworkPolicy(label)))
        {
            var fallback = NewestSpecWithTemplateOf(state, target);
            // Restore only what the old tasks rely on. If that cannot work, take all proxy options from the fallback.
            var merged = EarlierRouting.Restore(state, target, spec);
            spec = ProxyOptionsWork(state, merged, fallback)
                ? merged
                : RouteLabels.CopyFrom(fallback, spec, GatewayRules.DependsOnProxy);
            spec = WithWorkingNetworkPolicy(state, spec, fallback);
        }
        return GatewayOptions.Domains.IsSet(spec) ? spec : UndoRemovalOfAllDomains(state, target, spec);
    }

    /// <summary>The spec with the last labels that were accepted together with the old task template. It can be newer
    /// than the target, because an update that changes only labels adds a revision with the same template.</summary>
    private static ServiceSpec NewestSpecWithTemplateOf(StateSnapshot state, ServiceRevision target)
    {
        var template = TemplateIdentity.Canonical(target.Spec);
        return state.RevisionsOf(target.ServiceId).Last(revision => HasTemplate(revision, template)).Spec;
    }

    /// <summary>The options are valid, and no domain needs an ingress network that the old tasks lack.</summary>
    private static bool ProxyOptionsWork(StateSnapshot state, ServiceSpec spec, ServiceSpec fallback) =>
        GatewayRules.Problem(spec) is null && RouteAdmission.NetworkProblem(state, spec) is null
        && (!GatewayOptions.JoinsIngressOnlyForDomain(spec) || GatewayOptions.JoinsIngressOnlyForDomain(fallback));

    /// <summary>Keeps the current network policy if it works with the old tasks, and else restores theirs.</summary>
    private static ServiceSpec WithWorkingNetworkPolicy(StateSnapshot state, ServiceSpec spec, ServiceSpec fallback)
    {
        if (NetworkPolicyWorks(state, spec))
            return spec;
        var withOldPolicy = RouteLabels.CopyFrom(fallback, spec, IsNetworkPolicy);
        if (NetworkPolicyWorks(state, withOldPolicy))
            return withOldPolicy;
        // A policy needs an overlay network, which the old tasks may have joined only through a proxy option.
        return RouteLabels.CopyFrom(fallback, withOldPolicy, GatewayRules.DependsOnProxy);
    }

    /// <summary>A node enforces network policies in its overlay router, so the tasks may use only overlays.</summary>
    private static bool NetworkPolicyWorks(StateSnapshot state, ServiceSpec spec) =>
        !OptionRules.Active(spec).Any(NetworkPolicyOptions.All.Contains) // there is no policy
        || (state.NetworksOf(spec) is { IsEmpty: false } overlays
            && spec.Template.Networks.All(joined => overlays.Any(network => network.Id.Value == joined.Network)));

    /// <summary>If one update both replaced the old tasks and removed the last domain, then the proxy options from just
    /// before that update return. Domains that a separate update has removed stay removed.</summary>
    private static ServiceSpec UndoRemovalOfAllDomains(StateSnapshot state, ServiceRevision target, ServiceSpec spec)
    {
        if (state.Service(target.ServiceId) is not { } service)
            return spec;
        var updateRevision = RevisionOfLastUpdate(state, service);
        var beforeUpdate = state.Revision(service.Id, updateRevision - 1)?.Spec;
        if (beforeUpdate is null || !TemplateIdentity.AreSameVersion(beforeUpdate, target.Spec))
            return spec; // the history does not show that this update replaced the target's tasks
        var updateRemovedDomains = GatewayOptions.Domains.IsSet(beforeUpdate)
            && !GatewayOptions.Domains.IsSet(state.Revision(service.Id, updateRevision)!.Spec);
        if (!updateRemovedDomains)
            return spec;
        var withDomains = RouteLabels.CopyFrom(beforeUpdate, spec, GatewayRules.DependsOnProxy);
        return RouteAdmission.Check(state, service with { Spec = withDomains }) is null ? withDomains : spec;
    }

    /// <summary>The revision in which the service last switched to its current task template. This is newer than
    /// <c>TemplateRevision</c> if that update returned to the template of an earlier revision.</summary>
    private static ulong RevisionOfLastUpdate(StateSnapshot state, Service service)
    {
        var template = TemplateIdentity.Canonical(state.Revision(service.Id, service.TemplateRevision)!.Spec);
        return state.RevisionsOf(service.Id).Reverse()
            .SkipWhile(revision => !HasTemplate(revision, template))
            .TakeWhile(revision => HasTemplate(revision, template)).Last().Number;
    }

    private static bool HasTemplate(ServiceRevision revision, byte[] template) =>
        TemplateIdentity.Canonical(revision.Spec).AsSpan().SequenceEqual(template);

    private static bool IsNetworkPolicy(string label) =>
        ServiceOptions.Find(label) is { } option && NetworkPolicyOptions.All.Contains(option);
}
