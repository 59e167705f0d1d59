using Orchestrator.Core.StoredData;

namespace Orchestrator.Control.Store;

/// <summary>Reads the defaults that are stored with revisions.</summary>
public static class RevisionDefaults
{
    public static ResolvedDefaults Of(ServiceRevision revision) =>
        revision.StoredDefaults ?? UnstoredDefaults.Of(revision.Spec);

    public static DataValues DataOf(ServiceRevision revision) => DataOf(revision.Spec, Of(revision));

    public static DataValues DataOf(ServiceSpec spec, ResolvedDefaults defaults) =>
        defaults.Data ?? UnstoredMounts.Of(spec, defaults);

    /// <summary>The table's values. <see cref="Volumes.EffectiveValues"/> adds the stated ones.</summary>
    public static DataValues DataOf(this StateSnapshot state, Service service) =>
        DataOf(state.AllNamespaces.Revision(service.Id, service.Revision)!);

    /// <inheritdoc cref="DataOf(StateSnapshot, Service)"/>
    public static DataValues DataOf(this StateSnapshot state, ServiceTask task) => DataOf(RevisionOf(state, task));

    /// <param name="service">must be stored</param>
    public static ResolvedDefaults DefaultsOf(this StateSnapshot state, Service service) =>
        Of(state.AllNamespaces.Revision(service.Id, service.Revision)!);

    public static ResolvedDefaults DefaultsOf(this StateSnapshot state, ServiceTask task) =>
        Of(RevisionOf(state, task));

    /// <summary>A task refers to the oldest revision with its template, but the current one has the newest defaults.
    /// </summary>
    private static ServiceRevision RevisionOf(StateSnapshot state, ServiceTask task) => state.AllNamespaces.Revision(
        task.ServiceId,
        state.AllNamespaces.Service(task.ServiceId) is { } service && service.TemplateRevision == task.Revision
            ? service.Revision
            : task.Revision)!;
}
