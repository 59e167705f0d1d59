using System.Globalization;
using Orchestrator.Core.StoredData;
using Orchestrator.NodeAgent.Runtime;

namespace Orchestrator.NodeAgent.Tasks;

internal static class TerminalStatus
{
    /// <summary>Why a running task is to be replaced.</summary>
    public static string UnhealthyReason(TaskRecord task) =>
        task.LivenessError.Length > 0 ? $"liveness probe failed: {task.LivenessError}" : "unhealthy container";

    /// <summary>The exit code tells how the stop went, so a container that ended with its host has none.</summary>
    /// <param name="container">null when there never was one</param>
    public static TaskStatus OnShutdown(ContainerObservation? container, DateTimeOffset now) => Status(
        TaskState.Shutdown, "shutdown",
        container is { Interruption: not null } ? container with { ExitCode = null } : container, now);

    /// <param name="stopped">the status of a task that the node has stopped</param>
    public static TaskStatus OnHostShutdown(TaskStatus stopped) =>
        (stopped with { State = TaskState.Failed, Message = "failed" })
            .WithError(TextOf(TaskErrorKind.HostEvent), TaskError.Of(TaskErrorKind.HostEvent));

    /// <summary>For a task that its node had to stop. The managers replace it as if the node were lost.</summary>
    /// <param name="container">null when there never was one</param>
    public static TaskStatus OnFenced(TaskRecord task, ContainerObservation? container, DateTimeOffset now) =>
        Status(TaskState.Orphaned, "stopped", container, now) with { Error = task.Fenced };

    /// <summary>The process exited on its own, or was stopped after a failed health check.</summary>
    public static TaskStatus OnExit(TaskRecord task, ContainerObservation ended, DateTimeOffset now)
    {
        if (task.Unhealthy)
            return Failed(ended, now)
                .WithError(UnhealthyReason(task) + (task.LivenessError.Length > 0 ? "" : Suffix(ended.LastLine)));
        if (Interrupted(ended, now) is { } interrupted)
            return interrupted;
        if (ended.ExitCode == 0)
            return Status(TaskState.Complete, "finished", ended, now) with
            {
                WasSignaled = ended.WasSignaled,
                OutOfMemoryAt = KillTimes.Latest(task.Status.OutOfMemoryAt, [ended], now),
            };
        var reason = $"task: non-zero exit ({CodeOf(ended)}){Details(ended)}";
        return Failed(ended, now).WithError(reason, new() { IsOutOfMemory = ended.OutOfMemory });
    }

    /// <returns>null unless the host or the engine has ended the container</returns>
    public static TaskStatus? Interrupted(ContainerObservation? ended, DateTimeOffset now) =>
        ended?.Interruption is { } kind
            ? Failed(ended, now).WithError(TextOf(kind) + Suffix(ended.Error), TaskError.Of(kind))
            : null;

    /// <summary>The error for a call that a host or engine shutdown has made impossible.</summary>
    public static RuntimeException ErrorFor(TaskErrorKind interruption) =>
        new(RuntimeFailure.Rejected, TextOf(interruption)) { Details = TaskError.Of(interruption) };

    public static bool IsOomKill(ContainerObservation ended) =>
        ended is { OutOfMemory: true, ExitCode: ContainerStatus.SigkillExitCode };

    public static TaskStatus NotStarted(ContainerObservation created, DateTimeOffset now) => Interrupted(created, now)
        ?? Failed(created, now).WithError("the runtime did not start the container" + Suffix(created.Error));

    public static TaskStatus Vanished(TaskRecord task, DateTimeOffset now) =>
        Failed("container was removed outside of swarmnet", now)
            with { Container = new ContainerStatus { ContainerId = task.ContainerId } };

    public static TaskStatus Failed(string error, DateTimeOffset now) =>
        new() { State = TaskState.Failed, Timestamp = now, Message = "failed", Error = error };

    /// <summary>A permanent runtime error: the task is Rejected before its start, and Failed afterwards.</summary>
    public static TaskStatus OnError(TaskRecord task, RuntimeException error, DateTimeOffset now) => new()
    {
        State = task.Status.State < TaskState.Starting ? TaskState.Rejected : TaskState.Failed,
        Timestamp = now,
        Message = task.Status.State < TaskState.Starting ? "preparing failed" : "starting failed",
        Error = error.Message,
        StoredDetails = error.Details,
        Container = task.Status.Container,
    };

    /// <summary>Describes the exit of an init container or sidecar.</summary>
    public static string DescribeExit(ContainerObservation ended) => $"exit code {CodeOf(ended)}{Details(ended)}";

    private static TaskStatus Failed(ContainerObservation ended, DateTimeOffset now) =>
        Status(TaskState.Failed, "failed", ended, now);

    private static string TextOf(TaskErrorKind interruption) =>
        interruption == TaskErrorKind.HostEvent ? StoredMessages.HostShutdown : StoredMessages.EngineShutdown;

    private static string CodeOf(ContainerObservation ended) =>
        ended.ExitCode?.ToString(CultureInfo.InvariantCulture) ?? "unknown";

    private static string Details(ContainerObservation ended)
    {
        if (!ended.OutOfMemory)
            return Suffix(ended.Error);
        var memory = IsOomKill(ended) ? ": out of memory" : ": one of its processes was killed for lack of memory";
        return memory + Suffix(ended.Error);
    }

    private static string Suffix(string error) => error.Length > 0 ? $": {error}" : "";

    private static TaskStatus Status(
        TaskState state, string message, ContainerObservation? container, DateTimeOffset now) => new()
        {
            State = state,
            Timestamp = now,
            Message = message,
            Container = container is null
                ? null
                : new ContainerStatus { ContainerId = container.ContainerId, ExitCode = container.ExitCode },
        };
}
