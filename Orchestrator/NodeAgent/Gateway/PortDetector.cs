using MessagePack;
using Orchestrator.Core.Options;
using Orchestrator.NodeAgent.Runtime;
using Orchestrator.NodeAgent.Tasks;

namespace Orchestrator.NodeAgent.Gateway;

/// <summary>A step of the agent's task loop: reads the ports on which a running container listens.</summary>
public sealed record ScanPorts(ContainerObservation Container, DateTimeOffset At) : Step.Call;

/// <summary>The progress of a task's port detection, from the first scan that found a port.</summary>
[MessagePackObject]
public sealed record PortScan
{
    [Key(0)] public ImmutableArray<int> Listening { get; init; } = [];

    /// <summary>When <see cref="Listening"/> last changed; null once it is stable.</summary>
    [Key(1)] public DateTimeOffset? ChangedAt { get; init; }

    /// <summary>When scanning ends; null after the last scan.</summary>
    [Key(2)] public DateTimeOffset? WatchUntil { get; init; }
}

/// <summary>Infers the container port that receives a domain's requests, from the container's exposed ports or from
/// periodic scans of its listening sockets. Pure.</summary>
/// <remarks>A task's <c>Scan</c> is null until a scan finds a port. Whenever the ports are stable, they are copied
/// to <c>Status.Detected</c>, which the managers read. Scanning ends after <see cref="WatchTime"/>.</remarks>
internal static class PortDetector
{
    /// <summary>Programs open their ports one by one, so a set of ports must be stable for this long.</summary>
    private static readonly TimeSpan StableTime = TimeSpan.FromSeconds(2);

    /// <summary>Scanning ends this long after the first port opens, to ignore late ports like a debugger's.</summary>
    private static readonly TimeSpan WatchTime = TimeSpan.FromMinutes(1);

    /// <summary>How long a task that is not a replacement waits for its port before it counts as running.</summary>
    private static readonly TimeSpan MaxPortWait = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan MaxStartTime = TimeSpan.FromMinutes(5);
    private static readonly TimeSpan MinInterval = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan MaxInterval = TimeSpan.FromSeconds(5);

    public static bool IsScanning(TaskRecord task)
    {
        // With peers, the reported ports may come from the startup check instead of a scan.
        var hasScanned = task.Status.Detected is { Listening.IsEmpty: false } && task.Assignment.PeerPorts.IsEmpty;
        var isFinished = task.Scan is null ? hasScanned : task.Scan.WatchUntil is null;
        return task.Assignment.PortDetection != PortDetection.None && !isFinished;
    }

    /// <summary>The ports that receive the proxy's requests, if they are known before the task listens.</summary>
    public static IEnumerable<uint> ExpectedPorts(TaskRecord task, ContainerObservation running)
    {
        var isPortKnown = task.Assignment.PortDetection == PortDetection.Observed; // scans are only diagnostic
        var inferred = !isPortKnown && IsScanning(task) ? ExposedPort(running) : 0;
        return task.Assignment.HttpPorts.Append(inferred).Where(port => port > 0).Select(port => (uint)port);
    }

    /// <summary>Adds the detected ports to the status, and keeps the task Starting until its port is known.</summary>
    public static TaskStatus Apply(
        TaskRecord task, InspectResult.Present observed, TaskStatus status, DateTimeOffset now)
    {
        var (running, previous, mode) = (observed.Container, task.Status, task.Assignment.PortDetection);
        if (mode == PortDetection.None)
            return status with { Detected = previous.Detected };
        var exposed = previous.Detected?.Exposed ?? ExposedPort(running);
        var reported = previous.Detected?.Listening ?? [];
        var listening = task.Scan is { ChangedAt: null } stableScan ? stableScan.Listening : reported;
        // An update starts the next replica before a scan is stable, and that replica must know which ports to await.
        if (listening.IsEmpty && observed.IsActive)
            listening = Normalize(StartupPortCheck.AwaitedPeerPorts(task, running, now));
        status = status with
        {
            Detected = exposed == 0 && listening.IsEmpty ? null : new() { Exposed = exposed, Listening = listening },
        };
        var awaitsPort = exposed == 0 && AwaitsPort(mode, listening, AgeOf(task, running, now));
        var becomesRunning = status.State == TaskState.Running && previous.State < TaskState.Running;
        return awaitsPort && becomesRunning ? KeepStarting(status, previous, listening) : status;
    }

    private static TaskStatus KeepStarting(TaskStatus status, TaskStatus previous, ImmutableArray<int> listening) =>
        status with
        {
            State = TaskState.Starting,
            Timestamp = previous.Timestamp,
            Message = "waiting for the task to listen on one port for its domains",
            Error = listening.IsEmpty ? status.Error : DetectedPorts.Ambiguity(listening),
            StoredDetails = listening.IsEmpty ? status.StoredDetails : null,
        };

    /// <returns>null if no further scan is needed</returns>
    public static Step? NextScan(TaskRecord task, InspectResult.Present observed, DateTimeOffset now)
    {
        if (!IsScanning(task) || observed.Container.Pid == 0)
            return null;
        if (task.Scan is null && IsBackgroundWorker(task, observed.Container, now))
            return null;
        var interval = task.Scan switch
        {
            null => TimeSpan.FromTicks( // no port is open yet, so back off to a tenth of the container's age
                Math.Clamp(AgeOf(task, observed.Container, now).Ticks / 10, MinInterval.Ticks, MaxInterval.Ticks)),
            { ChangedAt: null } => MaxInterval, // the ports are stable
            _ => StableTime,
        };
        return observed.ProbedAt is { } lastScan && lastScan <= now && now < lastScan + interval
            ? new Step.Wait(lastScan + interval) { IsWatching = true } // a container event also ends the wait
            : new ScanPorts(observed.Container, now);
    }

    public static TaskAndContainer WithScanResult(TaskAndContainer view, ScanPorts call, IEnumerable<uint> ports)
    {
        var listening = Normalize(ports);
        var (before, at) = (view.Task.Scan, call.At);
        var scan = Debounce(before, listening, at);
        if (at >= scan?.WatchUntil)
            scan = scan with { ChangedAt = null, WatchUntil = null }; // this was the last scan
        return new TaskAndContainer(
            scan == before ? view.Task : view.Task with { Scan = scan },
            view.Observed is InspectResult.Present observed ? observed with { ProbedAt = at } : view.Observed);
    }

    private static ImmutableArray<int> Normalize(IEnumerable<uint> ports) =>
        [.. ports.Select(port => (int)port).Distinct().Order().Take(DetectedPorts.MaxListening)];

    /// <summary>Marks the ports as stable once they have not changed for <see cref="StableTime"/>. An empty scan is
    /// ignored, because a program that restarts its server briefly has no open port.</summary>
    private static PortScan? Debounce(PortScan? before, ImmutableArray<int> ports, DateTimeOffset at) => before switch
    {
        null => ports.IsEmpty ? null : new() { Listening = ports, ChangedAt = at, WatchUntil = at + WatchTime },
        _ when !ports.IsEmpty && !ports.SequenceEqual(before.Listening) =>
            before with { Listening = ports, ChangedAt = at },
        { ChangedAt: { } changed } when changed <= at && at < changed + StableTime => before, // not stable yet
        _ => before with { ChangedAt = null },
    };

    private static bool AwaitsPort(PortDetection mode, ImmutableArray<int> listening, TimeSpan age) => mode switch
    {
        PortDetection.Observed => false, // the service declares its ports, so detection only diagnoses a wrong one
        PortDetection.Required => listening.Length != 1, // the task is a replacement in an update
        _ => listening.IsEmpty && age >= TimeSpan.Zero && age < MaxPortWait, // Reported, the mode of any other task
    };

    /// <summary>Whether further scans for a first port are pointless. A task with a domain must listen.</summary>
    private static bool IsBackgroundWorker(TaskRecord task, ContainerObservation running, DateTimeOffset now) =>
        task.Assignment is { PortDetection: PortDetection.Observed, HttpPorts.IsEmpty: true }
        && !task.Assignment.ServiceLabels.ContainsKey(GatewayOptions.Domains.Label)
        && (AgeOf(task, running, now) > MaxStartTime
            || (running.Exposed.IsEmpty && running.Health != ContainerHealth.Starting));

    private static TimeSpan AgeOf(TaskRecord task, ContainerObservation running, DateTimeOffset now) =>
        now - (running.StartedAt ?? task.Status.Timestamp);

    private static int ExposedPort(ContainerObservation container)
    {
        if (container.Exposed is [var only])
            return (int)only;
        return container.Exposed.Contains(GatewayRules.HttpPort) ? (int)GatewayRules.HttpPort : 0;
    }
}
