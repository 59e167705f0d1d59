using Orchestrator.Core.Options;
using Orchestrator.NodeAgent.Gateway;
using Orchestrator.NodeAgent.Networks;
using Orchestrator.NodeAgent.Runtime;

namespace Orchestrator.NodeAgent.Tasks;

/// <summary>The agent's built-in check that a starting task listens on its ports before it gets traffic. It is separate
/// from the user's health check and readiness probe, and runs once those have passed. Pure.</summary>
/// <remarks>The first rule that applies chooses the ports:
/// 1. A task into which a database dump will be loaded must listen on any port that its image exposes.
/// 2. A task without an overlay address is not checked, because no load balancer sends it traffic.
/// 3. For 2 minutes, it must listen on its peer ports: those on which the service's other replicas listen.
/// 4. With a check of the user's, or after 10 s, it is checked only if it has minReadySeconds.
/// 5. It must listen on all ports that get traffic or, without any, for 3 s on one that its image exposes.</remarks>
internal static class StartupPortCheck
{
    /// <summary>How long after its start a container may take to listen. It then counts as running anyway.</summary>
    private static readonly TimeSpan ListenTimeout = TimeSpan.FromSeconds(10);

    /// <summary>The listen timeout for exposed ports: an image may expose ports that are never used.</summary>
    private static readonly TimeSpan ExposedTimeout = TimeSpan.FromSeconds(3);

    /// <summary>The listen timeout for peer ports, which a new version may not open.</summary>
    private static readonly TimeSpan PeerPortTimeout = TimeSpan.FromMinutes(2);

    private static readonly TimeSpan SocketPollInterval = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan ScaleFromZeroPollInterval = TimeSpan.FromMilliseconds(10);

    /// <returns>the check to run; null if the task needs none now</returns>
    public static Step.Probe? For(TaskRecord task, InspectResult.Present observed, DateTimeOffset now)
    {
        var running = observed.Container;
        var age = task.AgeOf(running, now);
        if (!task.IsStarting || observed.IsListening || running.Pid == 0 || age < TimeSpan.Zero)
            return null;
        if (running.Health == ContainerHealth.Starting || AwaitsReadinessProbe(task))
            return null;
        // While a database initializes, a temporary server passes health checks but listens only locally.
        if (task.Assignment.MustListen && !running.Exposed.IsEmpty)
            return AnyExposedPort();
        if (!LocalPorts.HasOverlayAddress(task.Assignment))
            return null;
        if (AwaitedPeerPorts(task, running, now) is { IsEmpty: false } peerPorts)
            return new Step.Probe(running, peerPorts, now);
        if (HasUserCheck(task, running) || age >= ListenTimeout)
            return task.Assignment.MinReady is null ? null : AllOf(PortDetector.ExpectedPorts(task, running));
        return AllOf(PortsWithTraffic(task, running)) ?? (AwaitsExposedPort(task, age) ? AnyExposedPort() : null);

        Step.Probe? AllOf(IEnumerable<uint> ports) => ports.Any() ? new(running, [.. ports.Distinct()], now) : null;

        Step.Probe? AnyExposedPort() =>
            running.Exposed.IsEmpty ? null : new(running, running.Exposed, now) { AnyPortSuffices = true };
    }

    /// <summary>The peer ports that the task's image exposes. Empty if the task has a check of the user's.</summary>
    public static ImmutableArray<uint> AwaitedPeerPorts(
        TaskRecord task, ContainerObservation running, DateTimeOffset now)
    {
        var peerPorts = task.Assignment.PeerPorts;
        if (peerPorts.IsEmpty || HasUserCheck(task, running) || task.AgeOf(running, now) >= PeerPortTimeout)
            return [];
        return running.Exposed.RemoveAll(port => !peerPorts.Contains((int)port));
    }

    /// <summary>The published TCP ports, and those to which the HTTP proxy sends requests.</summary>
    private static IEnumerable<uint> PortsWithTraffic(TaskRecord task, ContainerObservation running) =>
        task.Assignment.HostPorts.Concat(task.Assignment.IngressPorts)
            .Where(port => port.Protocol == PortProtocol.Tcp)
            .Select(port => port.Target)
            .Concat(PortDetector.ExpectedPorts(task, running));

    /// <summary>A task with a domain must listen, so it gets the whole <see cref="ListenTimeout"/>.</summary>
    private static bool AwaitsExposedPort(TaskRecord task, TimeSpan age) =>
        age < ExposedTimeout || task.Assignment.ServiceLabels.ContainsKey(GatewayOptions.Domains.Label);

    public static bool IsOverdue(TaskRecord task, Step.Probe check) =>
        task.AgeOf(check.Container, check.At) >= ListenTimeout;

    public static bool HasUserCheck(TaskRecord task, ContainerObservation running) =>
        running.Health != ContainerHealth.None || HasReadinessProbe(task);

    public static bool AwaitsReadinessProbe(TaskRecord task) =>
        task.IsStarting && !task.IsReady && HasReadinessProbe(task);

    private static bool HasReadinessProbe(TaskRecord task) =>
        ProbeOptions.DelaysReadiness(task.Assignment.ServiceLabels);

    /// <summary>Polls at a tenth of the container's age, because most programs listen soon. The interval is capped for
    /// a service that scales to zero, because requests may be waiting for the task.</summary>
    public static TimeSpan Interval(TaskRecord task, ContainerObservation running, DateTimeOffset now)
    {
        var ticks = task.AgeOf(running, now).Ticks / 10;
        return TimeSpan.FromTicks(ActivationOptions.ScalesToZero(task.Assignment.ServiceLabels)
            ? Math.Clamp(ticks, ScaleFromZeroPollInterval.Ticks, SocketPollInterval.Ticks)
            : Math.Max(ticks, SocketPollInterval.Ticks));
    }
}
