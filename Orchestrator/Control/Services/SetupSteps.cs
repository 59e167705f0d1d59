namespace Orchestrator.Control.Services;

/// <summary>Decides whether a service with <see cref="ServiceSpec.MayFinish"/> is a setup step, which is not restarted
/// after an exit with 0, or a server, which is. A short first run makes it a step, and any long run makes it a server
/// for good. A short attempt that fails or is interrupted is retried, and decides nothing: a step often fails until its
/// database is up. Pure.</summary>
public static class SetupSteps
{
    /// <summary>A worker that exits to renew itself runs for longer.</summary>
    public static readonly TimeSpan MaxRun = TimeSpan.FromMinutes(5);

    /// <summary>Whether the spec has nothing that marks a server, and leaves its restarts to the managers.</summary>
    public static bool Allows(ServiceSpec spec) =>
        spec is { Mode.Kind: ModeKind.Replicated, Template.Restart: null or { Condition: null } }
        && spec.Endpoint is null or { Ports.IsEmpty: true } && !GatewayOptions.Domains.IsSet(spec)
        && spec.Template.Container.Health is null or { Test: ["NONE", ..] } && DataDefaults.ApplyTo(spec);

    /// <summary>The service is a step, or its first run has not decided yet.</summary>
    public static bool MayBe(Service service) =>
        service is { Spec.MayFinish: true, IsServer: false } && Allows(service.Spec);

    /// <summary>A step has the records of a one-shot from its first completion on.</summary>
    public static bool Is(Service service) => service.OneShot is not null && MayBe(service);

    /// <summary>Whether the task has completed a step, and so is not restarted.</summary>
    public static bool HasFinished(Service service, ServiceTask task) =>
        task.Status is { State: TaskState.Complete, WasSignaled: false } && MayBe(service)
        && (IsRecorded(service, task) || !RanLong(task, task.Meta.UpdatedAt));

    /// <summary>The reconciler calls this before it replaces or removes a task, so no timer is needed.</summary>
    /// <returns>the change that marks the service as a server; null if its tasks do not show that</returns>
    internal static Change? MarkServer(StateSnapshot state, Service service, DateTimeOffset now)
    {
        if (service is not { Spec.MayFinish: true, IsServer: false } || service.IsHeld)
            return null;
        var tasks = state.TasksOf(service.Id).Values;
        if (service.OneShot is not null)
            return MayBe(service) && tasks.Any(OutlastsStep)
                ? Change.Update(service with { IsServer = true, OneShot = null })
                : null;
        var upToDate = new UpToDate(state, service);
        return tasks.Any(Serves) ? Change.Update(service with { IsServer = true }) : null;

        bool OutlastsStep(ServiceTask task) => task.IsDesiredToRun() && !IsRecorded(service, task)
            && task.Status.State != TaskState.Orphaned
            && RanLong(task, task.Status.State == TaskState.Running ? now : task.Meta.UpdatedAt);

        // An update of a running program replaces a server: a new version that exits at once must fail that update.
        bool Serves(ServiceTask task) => task.Status.State == TaskState.Running
            ? task.IsDesiredToRun()
                && (RanLong(task, now) || (!upToDate.Includes(task) && task.Restart is not { Failures: > 0 }))
            : RanLong(task, task.Meta.UpdatedAt) && task.Status.State != TaskState.Orphaned;
    }

    /// <summary>The task belongs to a completed run. Later writes to such a task hide when it has ended.</summary>
    private static bool IsRecorded(Service service, ServiceTask task) => task.Status.State.IsTerminal()
        && (service.OneShot?.Runs ?? [])
            .Any(run => run.Outcome == JobOutcome.Complete && run.EndedAt >= task.RunningSince);

    private static bool RanLong(ServiceTask task, DateTimeOffset end) => end - task.RunningSince > MaxRun;
}
