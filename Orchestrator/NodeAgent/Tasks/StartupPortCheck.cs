using Orchestrator.Core.Options;
using Orchestrator.NodeAgent.Gateway;
using Orchestrator.NodeAgent.Networks;
using Orchestrator.NodeAgent.Runtime;

namespace Orchestrator.NodeAgent.Tasks;

/// <summary>The agent's built-in check that a starting task listens on its ports before it gets traffic. It is separate
/// from the user's health check and readiness probe. Pure.</summary>
internal static class StartupPortCheck
{
    /// <summary>How long after its start a container may take to listen. It then counts as running anyway.</summary>
    private static readonly TimeSpan ListenTimeout = TimeSpan.FromSeconds(10);

    /// <summary>The listen timeout without published ports: an image may expose ports that are never used.</summary>
    private static readonly TimeSpan ExposedTimeout = TimeSpan.FromSeconds(3);

    /// <summary>The listen timeout for the other replicas' ports, which a new version may not open.</summary>
    private static readonly TimeSpan PeerPortTimeout = TimeSpan.FromMinutes(2);

    private static readonly TimeSpan SocketPollInterval = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan ScaleFromZeroPollInterval = TimeSpan.FromMilliseconds(10);

    /// <returns>the check to run; null if the task needs none now</returns>
    public static Step.Probe? For(TaskRecord task, InspectResult.Present observed, DateTimeOffset now)
    {
        var (running, isListening) = (observed.Container, observed.IsActive);
        var age = now - StartOf(task, running);
        if (!task.IsStarting || isListening || running.Pid == 0 || age < TimeSpan.Zero)
            return null;
        if (running.Health == ContainerHealth.Starting || (HasReadinessProbe(task) && !task.IsReady))
            return null; // the user's own checks must pass first
        // A database that is being restored from a dump passes health checks before it listens. Wait without a timeout.
        if (task.Assignment.MustListen && !running.Exposed.IsEmpty)
            return new Step.Probe(running, running.Exposed, now) { AnyPortSuffices = true };
        if (!LocalPorts.HasOverlayAddress(task.Assignment))
            return null;
        if (AwaitedPeerPorts(task, running, now) is [_, ..] awaited)
            return new Step.Probe(running, awaited, now);
        return HasUserCheck(task, running) || age >= ListenTimeout
            ? MinReadyPortCheck(task, running, now)
            : DefaultPortCheck(task, running, age, now);
    }

    /// <summary>The other replicas' ports, on all of which the task must listen now.</summary>
    public static ImmutableArray<uint> AwaitedPeerPorts(
        TaskRecord task, ContainerObservation running, DateTimeOffset now)
    {
        var peerPorts = task.Assignment.PeerPorts;
        if (peerPorts.IsEmpty || HasUserCheck(task, running) || now - StartOf(task, running) >= PeerPortTimeout)
            return [];
        return running.Exposed.RemoveAll(port => !peerPorts.Contains((int)port));
    }

    /// <summary>A task that has passed the user's check or the listen timeout normally needs no port check. With
    /// minReadySeconds, it must still listen on the ports to which the proxy sends requests.</summary>
    private static Step.Probe? MinReadyPortCheck(TaskRecord task, ContainerObservation running, DateTimeOffset now)
    {
        ImmutableArray<uint> required =
            task.Assignment.MinReady is null ? [] : [.. PortDetector.ExpectedPorts(task, running).Distinct()];
        return required.IsEmpty ? null : new Step.Probe(running, required, now);
    }

    /// <summary>Waits for all published ports or, without any, for one that the image exposes.</summary>
    private static Step.Probe? DefaultPortCheck(
        TaskRecord task, ContainerObservation running, TimeSpan age, DateTimeOffset now)
    {
        var published = PublishedPorts(task, running);
        if (!published.IsEmpty)
            return new Step.Probe(running, published, now);
        var mayWait = age < ExposedTimeout || task.Assignment.ServiceLabels.ContainsKey(GatewayOptions.Domains.Label);
        return mayWait && !running.Exposed.IsEmpty
            ? new(running, running.Exposed, now) { AnyPortSuffices = true }
            : null;
    }

    private static ImmutableArray<uint> PublishedPorts(TaskRecord task, ContainerObservation running) =>
    [
        .. task.Assignment.HostPorts.Concat(task.Assignment.IngressPorts)
            .Where(port => port.Protocol == PortProtocol.Tcp)
            .Select(port => port.Target)
            .Concat(PortDetector.ExpectedPorts(task, running))
            .Distinct(),
    ];

    public static bool IsOverdue(TaskRecord task, Step.Probe check) =>
        check.At - StartOf(task, check.Container) >= ListenTimeout;

    public static bool HasUserCheck(TaskRecord task, ContainerObservation running) =>
        running.Health != ContainerHealth.None || HasReadinessProbe(task);

    public static bool HasReadinessProbe(TaskRecord task) =>
        ProbeOptions.DelaysReadiness(task.Assignment.ServiceLabels);

    private static DateTimeOffset StartOf(TaskRecord task, ContainerObservation running) =>
        running.StartedAt ?? task.Status.Timestamp;

    /// <summary>Polls at a tenth of the container's age, because most programs listen soon. The interval is capped for
    /// a service that scales to zero, because requests may be waiting for the task.</summary>
    public static TimeSpan Interval(TaskRecord task, ContainerObservation running, DateTimeOffset now)
    {
        var ticks = (now - StartOf(task, running)).Ticks / 10;
        return TimeSpan.FromTicks(ActivationOptions.ScalesToZero(task.Assignment.ServiceLabels)
            ? Math.Clamp(ticks, ScaleFromZeroPollInterval.Ticks, SocketPollInterval.Ticks)
            : Math.Max(ticks, SocketPollInterval.Ticks));
    }
}
