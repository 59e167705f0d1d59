using MessagePack;
using Orchestrator.Core.Options;
using Orchestrator.NodeAgent.Networks;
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

/// <summary>Schedules the periodic scans of a container's listening ports, and records their results in the task's
/// <see cref="PortScan"/>. <see cref="PortDetector"/> reports the ports whenever they are stable. Pure.</summary>
internal static class PortScanner
{
    /// <summary>Programs open their ports one by one, so a set of ports must be stable for this long.</summary>
    private static readonly TimeSpan StableTime = TimeSpan.FromSeconds(2);

    /// <summary>Scanning ends this long after the first port opens, to ignore late ports like a debugger's.</summary>
    private static readonly TimeSpan WatchTime = TimeSpan.FromMinutes(1);

    private static readonly TimeSpan MaxStartTime = TimeSpan.FromMinutes(5);
    private static readonly TimeSpan MinInterval = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan MaxInterval = TimeSpan.FromSeconds(5);

    private enum Phase
    {
        NoPortYet,
        Changing,
        Stable,
        Finished,
    }

    public static bool IsScanning(TaskRecord task) =>
        task.Assignment.PortDetection != PortDetection.None && PhaseOf(task) != Phase.Finished;

    /// <returns>the next scan, or the wait for it; null if no further scan is needed</returns>
    public static Step? NextScan(TaskRecord task, InspectResult.Present observed, DateTimeOffset now)
    {
        var (running, phase) = (observed.Container, PhaseOf(task));
        if (!IsScanning(task) || running.Pid == 0)
            return null;
        if (phase == Phase.NoPortYet && IsBackgroundWorker(task, observed, now))
            return null;
        var interval = phase switch
        {
            Phase.NoPortYet => TimeSpan.FromTicks( // backs off to a tenth of the container's age
                Math.Clamp(task.AgeOf(running, now).Ticks / 10, MinInterval.Ticks, MaxInterval.Ticks)),
            Phase.Changing => StableTime,
            _ => MaxInterval,
        };
        return observed.CheckedAt is { } lastScan && lastScan <= now && now < lastScan + interval
            ? new Step.Wait(lastScan + interval) { IsWatching = true } // a container event also ends the wait
            : new ScanPorts(running, now);
    }

    public static TaskAndContainer WithScanResult(TaskAndContainer view, ScanPorts call, IEnumerable<uint> ports)
    {
        var (before, at) = (view.Task.Scan, call.At);
        var scan = Debounce(before, PortsToReport(view.Task, call.Container, ports), at);
        if (at >= scan?.WatchUntil)
            scan = scan with { ChangedAt = null, WatchUntil = null }; // this was the last scan
        return new TaskAndContainer(
            scan == before ? view.Task : view.Task with { Scan = scan },
            view.Observed is InspectResult.Present observed ? observed with { CheckedAt = at } : view.Observed);
    }

    public static ImmutableArray<int> Normalize(IEnumerable<uint> ports) =>
        [.. ports.Select(port => (int)port).Distinct().Order().Take(DetectedPorts.MaxListening)];

    /// <summary>The ports with traffic have priority within the limit. A task without an address may use the host's
    /// network, where any other port may belong to another program.</summary>
    private static ImmutableArray<int> PortsToReport(
        TaskRecord task, ContainerObservation running, IEnumerable<uint> ports)
    {
        var isUsed = ports.Distinct().Order().ToLookup(StartupPortCheck.PortsWithTraffic(task, running).Contains);
        var others = LocalPorts.HasOverlayAddress(task.Assignment) ? isUsed[false] : [];
        return Normalize(isUsed[true].Concat(others).Take(DetectedPorts.MaxListening));
    }

    private static Phase PhaseOf(TaskRecord task)
    {
        if (task.Scan is { WatchUntil: null })
            return Phase.Finished;
        if (task.Scan is { } scan)
            return scan.ChangedAt is null ? Phase.Stable : Phase.Changing;
        // The status can outlive the agent's record of a scan. Its ports prove that a scan has run, unless the task may
        // have reported the ports of its service's other replicas instead (see PortDetector).
        var hasScanned = task.Status.Detected is { Listening.IsEmpty: false } && task.Assignment.PeerPorts.IsEmpty;
        return hasScanned ? Phase.Finished : Phase.NoPortYet;
    }

    /// <summary>Marks the ports as stable once they have not changed for <see cref="StableTime"/>. An empty scan is
    /// ignored, because a program that restarts its server briefly has no open port.</summary>
    private static PortScan? Debounce(PortScan? before, ImmutableArray<int> ports, DateTimeOffset at)
    {
        if (before is null)
            return ports.IsEmpty ? null : new() { Listening = ports, ChangedAt = at, WatchUntil = at + WatchTime };
        if (!ports.IsEmpty && !ports.SequenceEqual(before.Listening))
            return before with { Listening = ports, ChangedAt = at };
        var hasChangedRecently = before.ChangedAt <= at && at < before.ChangedAt + StableTime;
        return hasChangedRecently ? before : before with { ChangedAt = null };
    }

    /// <summary>Whether further scans for a first port are pointless. A task with a domain must listen.</summary>
    private static bool IsBackgroundWorker(TaskRecord task, InspectResult.Present observed, DateTimeOffset now)
    {
        var running = observed.Container;
        var isPublished = StartupPortCheck.PortsWithTraffic(task, running).Any();
        if (isPublished && observed.CheckedAt is null) // even an old task must tell its successor where to listen
            return false;
        var getsNoRequests = task.Assignment is { PortDetection: PortDetection.Observed, HttpPorts.IsEmpty: true }
            && !task.Assignment.ServiceLabels.ContainsKey(GatewayOptions.Domains.Label);
        var mayListenSoon = isPublished || !running.Exposed.IsEmpty || running.Health == ContainerHealth.Starting;
        return getsNoRequests && (!mayListenSoon || task.AgeOf(running, now) > MaxStartTime);
    }
}
