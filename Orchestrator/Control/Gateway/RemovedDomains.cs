using Orchestrator.Control.Services;

namespace Orchestrator.Control.Gateway;

/// <summary>Restores a service's domains when a rollback undoes an update that both replaced the tasks and removed the
/// last domain. Domains that a separate update has removed stay removed. Pure.</summary>
internal static class RemovedDomains
{
    /// <param name="target">the revision whose task template is restored</param>
    /// <param name="spec">the current spec with that task template, which has no domain</param>
    public static ServiceSpec Restore(StateSnapshot state, ServiceRevision target, ServiceSpec spec)
    {
        if (state.Service(target.ServiceId) is not { } service)
            return spec;
        var update = LastTemplateChange(state, service);
        var beforeUpdate = state.Revision(service.Id, update.Number - 1)?.Spec;
        if (beforeUpdate is null || !TemplateIdentity.AreSameVersion(beforeUpdate, target.Spec))
            return spec; // the history does not show that this update replaced the target's tasks
        if (!GatewayOptions.Domains.IsSet(beforeUpdate) || GatewayOptions.Domains.IsSet(update.Spec))
            return spec; // this update did not remove the last domain
        var withDomains = RouteLabels.CopyFrom(beforeUpdate, spec, GatewayRules.DependsOnProxy);
        return RouteAdmission.Check(state, service with { Spec = withDomains }) is null ? withDomains : spec;
    }

    /// <summary>The revision in which the service last switched to its current task template. If revisions 1 to 4 have
    /// the images v1, v2, v1 and v1, this is revision 3, whereas <c>TemplateRevision</c> is 1.</summary>
    private static ServiceRevision LastTemplateChange(StateSnapshot state, Service service)
    {
        var hasTemplate = TemplateIdentity.Matches(state.Revision(service.Id, service.TemplateRevision)!.Spec);
        return state.RevisionsOf(service.Id).Reverse()
            .SkipWhile(revision => !hasTemplate(revision.Spec))
            .TakeWhile(revision => hasTemplate(revision.Spec)).Last();
    }
}
