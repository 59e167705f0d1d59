using System.Diagnostics;
using Orchestrator.NodeAgent.Pods;
using Orchestrator.NodeAgent.Runtime;

namespace Orchestrator.NodeAgent.Tasks;

/// <summary>A task's lifecycle on its node, as a pure function from the current state to the next step.
/// <c>task.Started</c> and <c>task.Stopped</c> mean that the runtime's start or stop call has succeeded.</summary>
public static class TaskStepper
{
    /// <summary>Time for all nodes to learn that a task accepts no new connections. 200 ms usually suffice.</summary>
    public static TimeSpan PropagationDelay { get; } = TimeSpan.FromSeconds(2);

    /// <summary>In-place restarts and pods can override the main container's step. Failed calls back off.</summary>
    public static Step Next(TaskRecord task, InspectResult observed, DateTimeOffset now)
    {
        var step = Decide(task, observed, now);
        if (InPlaceStepper.Decide(task, observed, step, now) is { } inPlace)
            step = inPlace;
        else if (task.IsPod)
            step = PodStepper.Decide(task, observed, step, now);
        if (step is Step.Call && task.RetryAt is { } retry && retry > now && retry <= now + TaskProgress.MaxBackoff)
            return new Step.Wait(retry);
        return step;
    }

    /// <summary>Deletion overrides a terminal state, which overrides fencing and the desired state.</summary>
    private static Step Decide(TaskRecord task, InspectResult observed, DateTimeOffset now)
    {
        if (task.IsDeleted)
            return CleanUp(task, observed);
        if (task.Status.State.IsTerminal())
            return StayStopped(task, observed);
        if (task.Fenced.Length > 0)
            return Fence(task, observed, now);
        return task.Assignment.Desired >= TaskState.Shutdown
            ? ShutDown(task, observed, now)
            : Advance(task, observed, now);
    }

    private static Step CleanUp(TaskRecord task, InspectResult observed) => observed switch
    {
        InspectResult.None => new Step.Forget(),
        InspectResult.NotInspected when task.ContainerId.Length == 0 => new Step.Locate(),
        InspectResult.NotInspected when !task.Stopped && !task.Status.State.IsTerminal() => Stop(task),
        InspectResult.Present { Container.State: ContainerState.Running } when !task.Stopped => Stop(task),
        _ => new Step.Remove(task.ContainerId),
    };

    /// <summary>A terminal task keeps its container for the logs, but the container must not run.</summary>
    private static Step StayStopped(TaskRecord task, InspectResult observed) => observed switch
    {
        InspectResult.Present { Container.State: ContainerState.Running } => Stop(task),
        InspectResult.NotInspected when task.ContainerId.Length > 0 => Inspect(task), // a user may have started it
        _ => new Step.Wait(null),
    };

    private static Step ShutDown(TaskRecord task, InspectResult observed, DateTimeOffset now) => observed switch
    {
        InspectResult.NotInspected when task.ContainerId.Length > 0 =>
            task.Stopped || ConnectionDrain.MayWait(task, now) ? Inspect(task) : Stop(task),
        InspectResult.NotInspected when task.Status.State >= TaskState.Preparing => Inspect(task),
        InspectResult.Present { Container.State: ContainerState.Running } running =>
            ConnectionDrain.Next(task, running, now) ?? Stop(task),
        _ => new Step.Report(TerminalStatus.OnShutdown((observed as InspectResult.Present)?.Container, now)),
    };

    /// <summary>A fenced task stops whatever its desired state, without draining: a replacement may start.</summary>
    private static Step Fence(TaskRecord task, InspectResult observed, DateTimeOffset now) => observed switch
    {
        InspectResult.NotInspected when task.ContainerId.Length > 0 => task.Stopped ? Inspect(task) : Stop(task),
        InspectResult.NotInspected when task.Status.State >= TaskState.Preparing => Inspect(task),
        InspectResult.Present { Container.State: ContainerState.Running } => Stop(task),
        _ => new Step.Report(TerminalStatus.OnFenced(task, (observed as InspectResult.Present)?.Container, now)),
    };

    private static Step Advance(TaskRecord task, InspectResult observed, DateTimeOffset now) => task.Status.State switch
    {
        < TaskState.Accepted => Report(task, TaskState.Accepted, "accepted", now),
        TaskState.Accepted => Report(task, TaskState.Preparing, "preparing", now),
        TaskState.Preparing => Prepare(task, observed, now),
        TaskState.Ready => AwaitStart(task, observed, now),
        TaskState.Starting => Start(task, observed, now),
        TaskState.Running => Run(task, observed, now),
        _ => throw new UnreachableException($"a task in state {task.Status.State} does not advance"),
    };

    private static Step Prepare(TaskRecord task, InspectResult observed, DateTimeOffset now) => observed switch
    {
        InspectResult.None => new Step.Prepare(),
        InspectResult.Present => Report(task, TaskState.Ready, "prepared", now),
        _ => Inspect(task),
    };

    /// <summary>A replacement task is prepared early, and waits here until its desired state lets it start.</summary>
    private static Step AwaitStart(TaskRecord task, InspectResult observed, DateTimeOffset now) => observed switch
    {
        InspectResult.None => new Step.Report(TerminalStatus.Vanished(task, now)),
        InspectResult.NotInspected => Inspect(task),
        InspectResult.Present { Container.State: ContainerState.Created }
            when task.Assignment.Desired <= TaskState.Ready => new Step.Wait(null),
        _ => Report(task, TaskState.Starting, "starting", now),
    };

    private static Step Start(TaskRecord task, InspectResult observed, DateTimeOffset now) => observed switch
    {
        InspectResult.Present { Container: { State: ContainerState.Created } created } when task.Started =>
            new Step.Report(TerminalStatus.NotStarted(created, now)),
        InspectResult.Present { Container.State: ContainerState.Created } =>
            task.Assignment.Desired > TaskState.Ready ? new Step.Start(task.ContainerId) : new Step.Wait(null),
        _ => Run(task, observed, now),
    };

    private static Step Run(TaskRecord task, InspectResult observed, DateTimeOffset now) => observed switch
    {
        InspectResult.None => new Step.Report(TerminalStatus.Vanished(task, now)),
        InspectResult.Present { Container.State: ContainerState.Running } running =>
            new TaskSupervisor(task, running, now).Next(),
        InspectResult.Present { Container: { } ended } => new Step.Report(TerminalStatus.OnExit(task, ended, now)),
        _ => Inspect(task),
    };

    internal static Step.Stop Stop(TaskRecord task) => new(task.ContainerId, task.StopGracePeriod, Unhealthy: false);

    internal static Step Inspect(TaskRecord task) =>
        task.ContainerId.Length > 0 ? new Step.Inspect(task.ContainerId) : new Step.Locate();

    private static Step.Report Report(TaskRecord task, TaskState state, string message, DateTimeOffset now) =>
        new(new TaskStatus
        {
            State = state,
            Timestamp = now,
            Message = message,
            Container = task.ContainerId.Length > 0 ? new ContainerStatus { ContainerId = task.ContainerId } : null,
        });
}
