using Orchestrator.Core.StoredData;

namespace Orchestrator.Control.Store;

/// <summary>Reads the defaults that are stored with revisions.</summary>
public static class RevisionDefaults
{
    public static ResolvedDefaults Of(ServiceRevision revision) =>
        revision.StoredDefaults ?? UnstoredDefaults.Of(revision.Spec);

    /// <param name="service">must be stored</param>
    public static ResolvedDefaults DefaultsOf(this StateSnapshot state, Service service) =>
        Of(state.AllNamespaces.Revision(service.Id, service.Revision)!);

    /// <summary>A task refers to the oldest revision with its template, but the current one has the newest defaults.
    /// </summary>
    public static ResolvedDefaults DefaultsOf(this StateSnapshot state, ServiceTask task) =>
        state.AllNamespaces.Service(task.ServiceId) is { } service && service.TemplateRevision == task.Revision
            ? state.DefaultsOf(service)
            : Of(state.AllNamespaces.Revision(task.ServiceId, task.Revision)!);
}
