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
            var oldSpec = NewestSpecWithTemplateOf(state, target);
            spec = WithWorkingProxyOptions(state, target, spec, oldSpec);
            spec = WithWorkingNetworkPolicy(state, spec, oldSpec);
        }
        // The steps above add routes only to a service that still has a domain.
        return GatewayOptions.Domains.IsSet(spec) ? spec : RemovedDomains.Restore(state, target, spec);
    }

    /// <summary>The spec with the last labels that were accepted together with the old task template. It can be newer
    /// than the target, because an update that changes only labels adds a revision with the same template.</summary>
    private static ServiceSpec NewestSpecWithTemplateOf(StateSnapshot state, ServiceRevision target)
    {
        var hasTemplate = TemplateIdentity.Matches(target.Spec);
        return state.RevisionsOf(target.ServiceId).Last(revision => hasTemplate(revision.Spec)).Spec;
    }

    /// <summary>Restores only the options that the old tasks rely on. If the result cannot work, restores all the
    /// options that depend on the proxy.</summary>
    private static ServiceSpec WithWorkingProxyOptions(
        StateSnapshot state, ServiceRevision target, ServiceSpec spec, ServiceSpec oldSpec)
    {
        var merged = EarlierRouting.Restore(state, target, spec);
        var isValid = GatewayRules.Problem(merged) is null && RouteAdmission.NetworkProblem(state, merged) is null;
        // A first domain puts tasks without a network on the ingress network, which the old tasks have not joined.
        var lacksIngress =
            GatewayOptions.JoinsIngressOnlyForDomain(merged) && !GatewayOptions.JoinsIngressOnlyForDomain(oldSpec);
        return isValid && !lacksIngress ? merged : RouteLabels.CopyFrom(oldSpec, spec, GatewayRules.DependsOnProxy);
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
