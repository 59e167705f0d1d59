namespace Orchestrator.Control.StoredData;

/// <summary>Version 0.5 reused a revision for a spec that stated its image's default grace period. Such a service keeps
/// that revision while its template is unchanged, so that no task is replaced. Pure.</summary>
internal static class ReusedRevisions
{
    /// <param name="hasTemplate">whether a spec has the same task template as <paramref name="spec"/></param>
    /// <returns>null unless the service has such a revision</returns>
    public static ServiceRevision? Find(
        StateSnapshot state, ServiceId service, ServiceSpec spec, Predicate<ServiceSpec> hasTemplate) =>
        state.Service(service) is { } stored && hasTemplate(stored.Spec)
        && state.Revision(service, stored.TemplateRevision) is { } current
        && current.Spec.Template.Container.StopGracePeriod != spec.Template.Container.StopGracePeriod
            ? current
            : null;
}
