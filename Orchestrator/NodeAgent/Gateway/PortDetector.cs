using Orchestrator.Core.Options;
using Orchestrator.NodeAgent.Runtime;
using Orchestrator.NodeAgent.Tasks;

namespace Orchestrator.NodeAgent.Gateway;

/// <summary>Reports a container's exposed and listening ports in <c>Status.Detected</c>. The managers infer from them
/// the port that receives a domain's requests. Pure.</summary>
/// <remarks>The task's <see cref="PortDetection"/> mode decides whether it stays Starting until that port is known:
/// Observed: no. The service declares its ports, so detection only diagnoses a wrong one.
/// Reported: yes, until it listens on any port, but at most for <see cref="MaxPortWait"/>.
/// Required: yes, until it listens on exactly one port, because it replaces a task in an update.
/// Reported counts as Required if the task needs a <see cref="DomainListener"/>, and no route states a port.</remarks>
internal static class PortDetector
{
    private static readonly TimeSpan MaxPortWait = TimeSpan.FromSeconds(10);

    /// <summary>The ports that receive the proxy's requests, if they are known before the task listens.</summary>
    public static IEnumerable<uint> ExpectedPorts(TaskRecord task, ContainerObservation running)
    {
        var isPortDeclared = task.Assignment.PortDetection == PortDetection.Observed;
        var inferred = !isPortDeclared && PortScanner.IsScanning(task) ? ExposedPort(running) : 0;
        return task.Assignment.HttpPorts.Append(inferred).Where(port => port > 0).Select(port => (uint)port);
    }

    /// <summary>Adds the detected ports to the status, and keeps the task Starting until its port is known.</summary>
    public static TaskStatus Apply(
        TaskRecord task, InspectResult.Present inspected, TaskStatus status, DateTimeOffset now)
    {
        var previous = task.Status;
        if (task.Assignment.PortDetection == PortDetection.None)
            return status with { Detected = previous.Detected };
        var exposed = previous.Detected?.Exposed ?? ExposedPort(inspected.Container);
        var listening = ListeningPortsOf(task, inspected, now);
        status = status with
        {
            Detected = exposed == 0 && listening.IsEmpty ? null : new() { Exposed = exposed, Listening = listening },
        };
        var becomesRunning = status.State == TaskState.Running && previous.State < TaskState.Running;
        return becomesRunning && exposed == 0 && AwaitsPort(task, inspected.Container, listening, now)
            ? KeepStarting(status, previous, listening)
            : status;
    }

    /// <summary>The ports of a stable scan or, while they are changing, those that were last reported.</summary>
    private static ImmutableArray<int> ListeningPortsOf(
        TaskRecord task, InspectResult.Present inspected, DateTimeOffset now)
    {
        var ports = task.Scan is { ChangedAt: null } stable ? stable.Listening : task.Status.Detected?.Listening ?? [];
        // An update can begin before a scan is stable, and must know on which ports with traffic the task listens.
        var isPortKnown =
            task.Assignment.PortDetection == PortDetection.Observed || ExposedPort(inspected.Container) > 0;
        if (isPortKnown && task.Scan is { ChangedAt: not null } changing)
            return PortScanner.Normalize(StartupPortCheck.PortsWithTraffic(task, inspected.Container)
                .Where(port => changing.Listening.Contains((int)port)).Concat(ports.Select(port => (uint)port)));
        // An update starts the next replica before a scan is stable, and that replica must know which ports to await.
        // Until then, report the ports that this task has awaited itself, on which it is now known to listen.
        return ports.IsEmpty && inspected.IsListening
            ? PortScanner.Normalize(StartupPortCheck.AwaitedPeerPorts(task, inspected.Container, now))
            : ports;
    }

    private static bool AwaitsPort(
        TaskRecord task, ContainerObservation running, ImmutableArray<int> listening, DateTimeOffset now)
    {
        var age = task.AgeOf(running, now);
        var hasNoOtherPort = task.Assignment.DomainTarget is { Ports.IsEmpty: true }
            && DomainListener.RequiredOf(task, running) is not null;
        return task.Assignment.PortDetection switch
        {
            PortDetection.Observed => false,
            var mode when mode == PortDetection.Required || hasNoOtherPort => listening.Length != 1,
            _ => listening.IsEmpty && age >= TimeSpan.Zero && age < MaxPortWait,
        };
    }

    private static TaskStatus KeepStarting(TaskStatus status, TaskStatus previous, ImmutableArray<int> listening) =>
        status with
        {
            State = TaskState.Starting,
            Timestamp = previous.Timestamp,
            Message = "waiting for the task to listen on one port for its domains",
            Error = listening.IsEmpty ? status.Error : DetectedPorts.Ambiguity(listening),
            StoredDetails = listening.IsEmpty ? status.StoredDetails : new() { Kind = TaskErrorKind.NotReady },
        };

    /// <inheritdoc cref="DetectedPorts.Exposed"/>
    public static int ExposedPort(ContainerObservation container)
    {
        if (container.Exposed is [var only])
            return (int)only;
        return container.Exposed.Contains(GatewayRules.HttpPort) ? (int)GatewayRules.HttpPort : 0;
    }
}
