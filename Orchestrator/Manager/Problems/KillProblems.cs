namespace Orchestrator.Manager.Problems;

/// <summary>Processes that were killed recently, for lack of memory or at the end of a grace period. Pure.</summary>
internal static class KillProblems
{
    public static IEnumerable<Problem> Of(StateSnapshot state, DateTimeOffset now) => state.Services.Values
        .Where(service => state.TasksOf(service.Id).CountWhere(WasKilled) > 0)
        .SelectMany(service => new[] { OfMemory(state, service, now), OfGracePeriod(state, service, now) })
        .OfType<Problem>();

    private static bool WasKilled(ServiceTask task) =>
        OutOfMemoryAt(task) is not null || LastStopOf(task) is { WasKilled: true };

    private static DateTimeOffset? OutOfMemoryAt(ServiceTask task) =>
        task.Status.OutOfMemoryAt ?? (task.Status.Details.IsOutOfMemory ? task.Meta.UpdatedAt : null);

    private static Problem? OfMemory(StateSnapshot state, Service service, DateTimeOffset now)
    {
        var resources = service.Spec.Template.Resources;
        var killed = state.TasksOf(service.Id).Values.FirstOrDefault(task =>
            OutOfMemoryAt(task) > now - Defaults.FailureWindow
            && MemoryOf(state.SpecOf(task).Template.Resources) == MemoryOf(resources));
        if (killed is null)
            return null;
        var limit = MemoryOf(resources).Limit;
        var doubled = 2 * (limit >> 20); // MiB
        var finding = new Finding(Severity.Warn, ServiceProblems.Check,
            $"a process of service {ServiceProblems.NameOf(service)} was killed for lack of memory",
            limit > 0
                ? $"{state.NameOf(killed)} has a limit of {Amounts.OfBytes(limit)}"
                : $"the node of {state.NameOf(killed)} ran out of memory",
            limit > 0
                ? ServiceAdvice.Set(
                    service, $"--limit-memory {doubled}m", $"\"deploy.resources.limits.memory: {doubled}M\"",
                    $"\"resources.limits.memory: {doubled}Mi\"")
                : "see swarmnet top -A, and set --reserve-memory and --limit-memory for the largest services");
        return Problem.Of(ProblemKind.OutOfMemory, service, finding) with { MayBeTransient = false };

        static (long Limit, long Reservation) MemoryOf(ResourceRequirements? resources) =>
            (resources?.Limits?.MemoryBytes ?? 0, resources?.Reservations?.MemoryBytes ?? 0);
    }

    private static Problem? OfGracePeriod(StateSnapshot state, Service service, DateTimeOffset now)
    {
        var container = service.Spec.Template.Container;
        var grace = container.StopGracePeriod ?? Defaults.StopGracePeriod;
        var last = state.TasksOf(service.Id).Values.Select(LastStopOf).MaxBy(stop => stop?.At);
        if (last is not { WasKilled: true } || now - last.At >= Defaults.FailureWindow)
            return null;
        var isKillIntended =
            grace <= TimeSpan.Zero || container.StopSignal.ToUpperInvariant() is "SIGKILL" or "KILL" or "9";
        if (isKillIntended || SettingsOf(state.SpecOf(last.Task).Template.Container) != SettingsOf(container))
            return null;
        var (initFlag, initKey) = container.Init == true ? ("", "") : ("--init ", "\"init: true\" and ");
        var seconds = $"{Math.Max(60, 2 * grace.TotalSeconds):0}";
        var finding = new Finding(Severity.Warn, ServiceProblems.Check,
            $"a task of service {ServiceProblems.NameOf(service)} was killed at the end of its stop grace period",
            $"{state.NameOf(last.Task)} did not exit within {grace.TotalSeconds:0} s, so it may have lost work",
            "make the program exit on its stop signal, or " + ServiceAdvice.Set(
                service, $"{initFlag}--stop-grace-period {seconds}s", $"{initKey}\"stop_grace_period: {seconds}s\"",
                $"\"terminationGracePeriodSeconds: {seconds}\""));
        return Problem.Of(ProblemKind.GracePeriod, service, finding) with { MayBeTransient = false };

        static (TimeSpan?, string, bool?) SettingsOf(ContainerSpec spec) =>
            (spec.StopGracePeriod, spec.StopSignal, spec.Init);
    }

    /// <summary>Includes a suspension, in which a backup stops the container without ending the task.</summary>
    private static Stop? LastStopOf(ServiceTask task) => task.Status switch
    {
        { State: TaskState.Shutdown, Container.ExitCode: { } code } =>
            new(task, task.Meta.UpdatedAt, code == ContainerStatus.SigkillExitCode),
        { Suspension: { Phase: not SuspensionPhase.Stopping } stop } => new(task, stop.Since, stop.WasKilled),
        _ => null,
    };

    private sealed record Stop(ServiceTask Task, DateTimeOffset At, bool WasKilled);
}
