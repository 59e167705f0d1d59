using Orchestrator.Control.Volumes;

namespace Orchestrator.Control.Services;

/// <summary>Decides which tasks get a database's long default start period. That period protects a first import and a
/// crash recovery, but delays an automatic rollback. So an update with such a rollback skips it for each replica that
/// has been healthy on the same data. Pure.</summary>
public static class DefaultStartPeriod
{
    private const string InitScripts = "/docker-entrypoint-initdb.d";

    /// <summary>The health check for a container that is created now. An existing container keeps its check.</summary>
    public static HealthCheck? HealthCheckOf(StateSnapshot state, ServiceTask task)
    {
        var container = state.SpecOf(task).Template.Container;
        return IsSkippedFor(state, task) ? container.Health : DatabaseImages.WithStartPeriod(container);
    }

    /// <param name="service">with its new spec and update status, which need not be stored yet</param>
    public static bool IsSkippedByUpdate(StateSnapshot state, Service service) =>
        MaySkip(service) && state.TasksOf(service.Id).Values.Any(old => WasHealthyOnData(state, old, service));

    /// <summary>Whether the task history must keep an old task, because its replacement has yet to start.</summary>
    internal static bool NeedsAsEvidence(StateSnapshot state, ServiceTask old, IEnumerable<ServiceTask> activeInSlot) =>
        state.Service(old.ServiceId) is { } service && MaySkip(service)
        && activeInSlot.Any(task => task.Restart?.Replaces == old.Id && task.Status.State < TaskState.Starting);

    private static bool IsSkippedFor(StateSnapshot state, ServiceTask task)
    {
        if (state.Service(task.ServiceId) is not { } service || task.Revision != service.TemplateRevision)
            return false;
        return MaySkip(service) && state.TasksOf(service.Id).Values.Any(
            old => old.SlotKey == task.SlotKey && old.NodeId == task.NodeId && WasHealthyOnData(state, old, service));
    }

    private static bool MaySkip(Service service)
    {
        var container = service.Spec.Template.Container;
        return service.UpdateStatus?.State == UpdateState.Updating && service.UpdateChangesTemplate()
            && service.Spec.Update?.FailureAction == FailureAction.Rollback
            && container.Health is not { Test: ["NONE", ..] }
            && DatabaseImages.WithStartPeriod(container) != container.Health;
    }

    /// <summary>Whether the task was healthy on the data that the service's spec gives to its slot and node.</summary>
    private static bool WasHealthyOnData(StateSnapshot state, ServiceTask old, Service service)
    {
        if (old.RunningSince is not { } since)
            return false;
        var container = state.SpecOf(old).Template.Container;
        // Without a health check, a task is reported as running during its first import.
        var ranUntil = old.Status.State.IsTerminal() ? old.Meta.UpdatedAt : service.UpdateStatus!.StartedAt;
        if (container.Health is not { Test: [not "NONE", ..] } && ranUntil - since < DatabaseImages.StartPeriod)
            return false;
        var data = DataOf(service.Spec.Template.Container);
        if (data.Count == 0 || !data.IsSubsetOf(DataOf(container)))
            return false;
        // A reset or a restore gives a volume other data under the same name.
        return !VolumeMounts.Of(state, old).Where(volume => data.Any(item => item.Source == volume.Mount.Source))
            .SelectMany(volume => state.CopiesOn(volume.Name, old.NodeId))
            .Any(copy => copy.IsActive && copy.Generation > since.ToUnixTimeMilliseconds());
    }

    /// <summary>The data that outlives a task. If the data directory is unknown, any mount may have it.</summary>
    private static HashSet<(string Source, string Path)> DataOf(ContainerSpec container)
    {
        IEnumerable<DataDirectory> directories = DataDirectory.Of(container) is { } known
            ? [known]
            : WritableMounts.Of(container).Where(mount => !MountSources.IsWithin(mount.Target, InitScripts))
                .Select(mount => new DataDirectory(mount, ""));
        return [.. directories.Where(item => !VolumeMounts.IsPerTask(item.Mount)).Select(item => item.Location())];
    }
}
