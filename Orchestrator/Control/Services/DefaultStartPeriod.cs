using Orchestrator.Control.Volumes;

namespace Orchestrator.Control.Services;

/// <summary>Decides which tasks get a database's long default start period. That period protects a first import and a
/// crash recovery, but delays an automatic rollback. So an update with such a rollback skips it for each replica that
/// has been healthy on the same data. Pure.</summary>
public static class DefaultStartPeriod
{
    /// <summary>The health check for a container that is created now. An existing container keeps its check.</summary>
    public static HealthCheck? HealthCheckOf(StateSnapshot state, ServiceTask task)
    {
        var check = state.SpecOf(task).Template.Container.Health;
        if (check is null || state.DefaultsOf(task).StartPeriod is not { } period || IsSkippedFor(state, task))
            return check;
        return check with { StartPeriod = period, StartInterval = StartIntervalOf(check) };
    }

    /// <param name="service">with its new spec and update status, which need not be stored yet</param>
    public static bool IsSkippedByUpdate(StateSnapshot state, Service service, ResolvedDefaults defaults) =>
        MaySkip(service, defaults)
        && state.TasksOf(service.Id).Values.Any(old => WasHealthyOnData(state, old, service, defaults));

    /// <summary>Whether the task history must keep an old task, because its replacement has yet to start.</summary>
    internal static bool NeedsAsEvidence(StateSnapshot state, ServiceTask old, IEnumerable<ServiceTask> activeInSlot) =>
        state.Service(old.ServiceId) is { } service && MaySkip(service, state.DefaultsOf(service))
        && activeInSlot.Any(task => task.Restart?.Replaces == old.Id && task.Status.State < TaskState.Starting);

    /// <summary>During the start period, the engine checks at the start interval, where zero means 5 s. That default
    /// must not slow down a check with a shorter regular interval.</summary>
    private static TimeSpan StartIntervalOf(HealthCheck check)
    {
        if (check.StartInterval > TimeSpan.Zero)
            return check.StartInterval;
        return check.Interval < TimeSpan.FromSeconds(5) ? check.Interval : TimeSpan.Zero;
    }

    private static bool IsSkippedFor(StateSnapshot state, ServiceTask task)
    {
        if (state.Service(task.ServiceId) is not { } service || task.Revision != service.TemplateRevision)
            return false;
        var defaults = state.DefaultsOf(service);
        if (!defaults.HasStartPeriodInUpdates)
            return IsUpdating(service);
        return MaySkip(service, defaults) && state.TasksOf(service.Id).Values.Any(old => old.SlotKey == task.SlotKey
            && old.NodeId == task.NodeId && WasHealthyOnData(state, old, service, defaults));
    }

    private static bool IsUpdating(Service service) =>
        service.UpdateStatus?.State == UpdateState.Updating && service.UpdateChangesTemplate();

    private static bool MaySkip(Service service, ResolvedDefaults defaults) => defaults.HasStartPeriodInUpdates
        && IsUpdating(service) && service.Spec.Update?.FailureAction == FailureAction.Rollback;

    /// <summary>Whether the task was healthy on the data that the service's spec gives to its slot and node.</summary>
    private static bool WasHealthyOnData(
        StateSnapshot state, ServiceTask old, Service service, ResolvedDefaults defaults)
    {
        if (old.RunningSince is not { } since)
            return false;
        var container = state.SpecOf(old).Template.Container;
        // Without a health check, a task is reported as running during its first import.
        var ranUntil = old.Status.State.IsTerminal() ? old.Meta.UpdatedAt : service.UpdateStatus!.StartedAt;
        if (container.Health is not { Test: [not "NONE", ..] } && ranUntil - since < defaults.StartPeriod)
            return false;
        var data = DataOf(service.Spec, defaults);
        if (data.Count == 0 || !data.IsSubsetOf(DataOf(state.SpecOf(old), state.DefaultsOf(old))))
            return false;
        // A reset or a restore gives a volume other data under the same name.
        return !VolumeMounts.Of(state, old).Where(volume => data.Any(item => item.Source == volume.Mount.Source))
            .SelectMany(volume => state.CopiesOn(volume.Name, old.NodeId))
            .Any(copy => copy.IsActive && copy.Generation > since.ToUnixTimeMilliseconds());
    }

    /// <summary>The data that outlives a task. If the data directory is unknown, any mount may have it.</summary>
    private static HashSet<(string Source, string Path)> DataOf(ServiceSpec spec, ResolvedDefaults defaults)
    {
        var (template, data) = (spec.Template, RevisionDefaults.DataOf(spec, defaults));
        var known = defaults.Claims.FirstOrDefault(claim => claim is { Server: not DatabaseKind.None, Container: "" });
        var mounts = known is null
            ? data.DataOf(template.Container).Where(mount => data.Find(mount)?.Content != MountContent.Configuration)
            : SingleWriter.MountsOf(template, known);
        var directories = mounts.Select(mount => new DataDirectory(mount, known?.Path ?? ""));
        return [.. directories.Where(item => !VolumeMounts.IsPerTask(item.Mount)).Select(item => item.Location())];
    }
}
