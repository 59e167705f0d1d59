using Orchestrator.Control.Volumes;

namespace Orchestrator.Control.Services;

/// <summary>Chooses a task's <see cref="StartGrace"/>. Only its node can see which volumes are new. Pure.</summary>
public static class StartGraces
{
    private static readonly TimeSpan MinLimit = TimeSpan.FromMinutes(30);

    /// <summary>A start period of zero selects the default, so users state this one to have none.</summary>
    private static readonly TimeSpan NoStartPeriod = TimeSpan.FromSeconds(1);

    public static StartGrace? Of(StateSnapshot state, ServiceTask task)
    {
        var spec = state.SpecOf(task);
        var statedPeriod = spec.Template.Container.Health?.StartPeriod ?? TimeSpan.Zero;
        if (state.Service(task.ServiceId) is not { } service || spec.Labels.ContainsKey(WorkloadLabels.Origin)
            || (statedPeriod > TimeSpan.Zero && statedPeriod <= NoStartPeriod))
            return null;
        var deadline = ServiceOptions.UpdateDeadline.Of(service.Spec);
        var targets = TargetsOf(spec, state.DataOf(task));
        return new()
        {
            Limit = deadline > MinLimit ? deadline : MinLimit,
            Targets = [.. targets.Where(target => !IsAddedByUpdateWithRollback(state, service, target))],
            IsFirstOnNode = service.UpdateStatus is not { IsInProgress: true } && !HasRunOnNode(state, task),
            CoversResume = state.DefaultsOf(task).StartPeriod is not null,
        };
    }

    /// <summary>The task has not become healthy, and a default keeps its health check from stopping it.</summary>
    internal static bool IsSpared(StateSnapshot state, ServiceTask task) => task.Status.State == TaskState.Starting
        && (task.Status.Details.IsInStartGrace || state.DefaultsOf(task).StartPeriod is not null);

    private static IEnumerable<string> TargetsOf(ServiceSpec spec, DataValues data) => data.DataOf(spec.Template)
        .Where(mount => !VolumeMounts.IsPerTask(mount)).Select(mount => MountSources.Normalize(mount.Target));

    /// <summary>The service has worked without that volume, so a failing check more likely shows a broken version.
    /// </summary>
    private static bool IsAddedByUpdateWithRollback(StateSnapshot state, Service service, string target) =>
        service is { UpdateStatus: { IsInProgress: true, From: { } from } }
        && service.Spec.Update?.FailureAction == FailureAction.Rollback
        && state.Revision(service.Id, from) is { } former
        && !TargetsOf(former.Spec, RevisionDefaults.DataOf(former)).Contains(target);

    private static bool HasRunOnNode(StateSnapshot state, ServiceTask task) =>
        task.Restart is not null && state.TasksOn(task.NodeId!.Value).Values.Any(old =>
            old.ServiceId == task.ServiceId && old.SlotKey == task.SlotKey && old.RunningSince is not null);
}
