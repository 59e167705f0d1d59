using Orchestrator.Model;
using Orchestrator.Model.Options;
using Orchestrator.Store;

namespace Orchestrator.Orchestration;

/// <summary>
/// A rollback of tasks keeps the service's later labels. This restores those options for domains and the mesh that
/// cannot work with the earlier tasks. Pure.
/// </summary>
internal static class DomainRollback
{
    /// <param name="tasks">the revision whose tasks are restored</param>
    /// <param name="merged">the current spec with the template of that revision</param>
    public static ServiceSpec Fit(StateSnapshot state, ServiceRevision tasks, ServiceSpec merged)
    {
        if (!merged.Labels.Keys.Any(GatewayRules.Owns))
            return merged;
        var template = TemplateIdentity.Canonical(tasks.Spec);
        var last = state.RevisionsOf(tasks.ServiceId)
            .Last(revision => TemplateIdentity.Canonical(revision.Spec).AsSpan().SequenceEqual(template)).Spec;
        var fitted = GatewayOptions.Domains.IsSet(last) && GatewayOptions.Domains.IsSet(merged)
            ? With(merged, last, label => label == GatewayOptions.Port.Label || label == HttpOptions.Ports.Label
                || (label == GatewayOptions.Domains.Label && RouteNames(last).SequenceEqual(RouteNames(merged))))
            : merged;
        return GatewayRules.Problem(fitted) is null
            && (!GatewayOptions.ChangesNetworks(fitted) || GatewayOptions.ChangesNetworks(last))
                ? fitted
                : With(merged, last, GatewayRules.DependsOnProxy);
    }

    private static IEnumerable<string> RouteNames(ServiceSpec spec) =>
        GatewayOptions.Domains.Of(spec).Select(GatewayOptions.NameOf);

    private static ServiceSpec With(ServiceSpec spec, ServiceSpec source, Func<string, bool> isRestored) => spec with
    {
        Labels = spec.Labels.RemoveRange(spec.Labels.Keys.Where(isRestored))
            .SetItems(source.Labels.Where(label => isRestored(label.Key))),
    };
}
