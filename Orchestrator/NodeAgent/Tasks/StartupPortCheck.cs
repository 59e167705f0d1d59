using Orchestrator.Core.Options;
using Orchestrator.NodeAgent.Gateway;
using Orchestrator.NodeAgent.Networks;
using Orchestrator.NodeAgent.Runtime;

namespace Orchestrator.NodeAgent.Tasks;

/// <summary>The agent's built-in check that a starting task listens on its ports before it gets traffic. It is separate
/// from the user's health check and readiness probe, and runs once those have passed. Pure.</summary>
internal static class StartupPortCheck
{
    /// <summary>How long after its start a container may take to listen. It then counts as running anyway, unless
    /// it has <see cref="RequiredPorts"/> or needs a <see cref="DomainListener"/>.</summary>
    private static readonly TimeSpan ListenTimeout = TimeSpan.FromSeconds(10);

    /// <summary>The listen timeout for exposed ports: an image may expose ports that are never used.</summary>
    private static readonly TimeSpan ExposedTimeout = TimeSpan.FromSeconds(3);

    /// <summary>The listen timeout for the ports of the other replicas: a new version may not open them.</summary>
    private static readonly TimeSpan PeerPortTimeout = TimeSpan.FromMinutes(2);

    private static readonly TimeSpan SocketPollInterval = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan ScaleFromZeroPollInterval = TimeSpan.FromMilliseconds(10);
    private static readonly TimeSpan MaxPollInterval = TimeSpan.FromSeconds(1);

    /// <returns>the check to run; null if the task needs none now</returns>
    public static Step.Probe? For(TaskRecord task, InspectResult.Present observed, DateTimeOffset now)
    {
        var running = observed.Container;
        if (!task.IsStarting || observed.IsListening || running.Pid == 0 || task.AgeOf(running, now) < TimeSpan.Zero)
            return null;
        var awaitsUserCheck = running.Health is ContainerHealth.Starting or ContainerHealth.Unhealthy
            || AwaitsReadinessProbe(task);
        if (awaitsUserCheck)
            return null;
        var (check, required) = (ChoosePorts(task, running, now), RequiredPorts(task, running));
        if (!required.IsEmpty)
            check = check is null
                ? new(running, required, now) { AnyPortSuffices = true }
                : check with { AlsoOneOf = required };
        return DomainListener.RequiredOf(task, running) is { } listener
            ? (check ?? new(running, [], now)) with { Domain = listener }
            : check;
    }

    /// <summary>The task must listen on one of these, however long that takes: its predecessor in an update served
    /// traffic on them, and they still get traffic. A health check or readiness probe decides instead.</summary>
    private static ImmutableArray<uint> RequiredPorts(TaskRecord task, ContainerObservation running)
    {
        var earlier = task.Assignment.PredecessorPorts;
        return earlier.IsEmpty || HasUserCheck(task, running) || ContainerRuntimes.IsSandbox(running.Runtime)
            ? []
            : [.. PortsWithTraffic(task, running).Distinct().Where(port => earlier.Contains((int)port))];
    }

    private static Step.Probe? ChoosePorts(TaskRecord task, ContainerObservation running, DateTimeOffset now)
    {
        // A database dump will be loaded into the task. While a database initializes, a temporary server passes health
        // checks but listens only locally. This wait has no timeout.
        if (task.Assignment.MustListen && !running.Exposed.IsEmpty)
            return AnyExposedPort();
        if (!LocalPorts.HasOverlayAddress(task.Assignment))
            return null; // no load balancer sends it traffic
        if (AwaitedPeerPorts(task, running, now) is { IsEmpty: false } peerPorts)
            return new Step.Probe(running, peerPorts, now);

        // After a passed health check or probe, or the timeout, only minReadySeconds still requires the HTTP ports.
        var age = task.AgeOf(running, now);
        if (HasUserCheck(task, running) || age >= ListenTimeout)
            return task.Assignment.MinReady is null || !ContainerRuntimes.ShowsSockets(running.Runtime)
                ? null
                : AllOf(PortDetector.ExpectedPorts(task, running));
        if (AllOf(PortsWithTraffic(task, running)) is { } check)
            return check;
        // No port is known to get traffic, so wait briefly for any port that the image exposes.
        return AwaitsExposedPort(task, age) ? AnyExposedPort() : null;

        Step.Probe? AllOf(IEnumerable<uint> ports) => ports.Any() ? new(running, [.. ports.Distinct()], now) : null;

        Step.Probe? AnyExposedPort() =>
            running.Exposed.IsEmpty ? null : new(running, running.Exposed, now) { AnyPortSuffices = true };
    }

    /// <summary>The ports on which the service's other replicas listen, if this task's image exposes them too. Empty
    /// after the timeout, and if the task has a health check or a readiness probe.</summary>
    public static ImmutableArray<uint> AwaitedPeerPorts(
        TaskRecord task, ContainerObservation running, DateTimeOffset now)
    {
        var peerPorts = task.Assignment.PeerPorts;
        if (peerPorts.IsEmpty || HasUserCheck(task, running) || task.AgeOf(running, now) >= PeerPortTimeout)
            return [];
        return running.Exposed.RemoveAll(port => !peerPorts.Contains((int)port));
    }

    /// <summary>The published TCP ports, and those to which the HTTP proxy sends requests.</summary>
    public static IEnumerable<uint> PortsWithTraffic(TaskRecord task, ContainerObservation running) =>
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

    /// <summary>Polls at a tenth of the container's age, because most programs listen soon. The interval is shorter
    /// for a service that scales to zero, because requests may be waiting for the task.</summary>
    public static TimeSpan Interval(TaskRecord task, ContainerObservation running, DateTimeOffset now)
    {
        var ticks = task.AgeOf(running, now).Ticks / 10;
        return TimeSpan.FromTicks(ActivationOptions.ScalesToZero(task.Assignment.ServiceLabels)
            ? Math.Clamp(ticks, ScaleFromZeroPollInterval.Ticks, SocketPollInterval.Ticks)
            : Math.Clamp(ticks, SocketPollInterval.Ticks, MaxPollInterval.Ticks));
    }
}
