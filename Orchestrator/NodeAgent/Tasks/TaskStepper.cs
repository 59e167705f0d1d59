using System.Diagnostics;
using Orchestrator.Core.Options;
using Orchestrator.NodeAgent.Gateway;
using Orchestrator.NodeAgent.Networks;
using Orchestrator.NodeAgent.Pods;
using Orchestrator.NodeAgent.Runtime;
using Orchestrator.NodeAgent.Volumes;

namespace Orchestrator.NodeAgent.Tasks;

/// <summary>A task's lifecycle on its node, as a pure function from the current state to the next step.
/// <c>task.Started</c> and <c>task.Stopped</c> mean that the runtime's start or stop call has succeeded.</summary>
public static class TaskStepper
{
    /// <summary>How long after its start a container may take to listen. It then counts as running anyway.</summary>
    private static readonly TimeSpan ListenTimeout = TimeSpan.FromSeconds(10);

    /// <summary>The listen timeout without published ports: an image may expose ports that are never used.</summary>
    private static readonly TimeSpan ExposedTimeout = TimeSpan.FromSeconds(3);

    private static readonly TimeSpan IdleDrainTimeout = TimeSpan.FromSeconds(2);

    private static readonly TimeSpan UnreadDrainTimeout = TimeSpan.FromSeconds(10);

    /// <summary>Time for all nodes to learn that a task accepts no new connections. 200 ms usually suffice.</summary>
    public static TimeSpan PropagationDelay { get; } = TimeSpan.FromSeconds(2);

    private static readonly TimeSpan SocketPollInterval = TimeSpan.FromMilliseconds(50);

    private static readonly TimeSpan ScaleFromZeroPollInterval = TimeSpan.FromMilliseconds(10);

    private static readonly TimeSpan LongRequestPollInterval = TimeSpan.FromMilliseconds(250);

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
            task.Stopped || MayDrain(task, now) ? Inspect(task) : Stop(task),
        InspectResult.NotInspected when task.Status.State >= TaskState.Preparing => Inspect(task),
        InspectResult.Present { Container.State: ContainerState.Running } running =>
            Drain(task, running, now) ?? Stop(task),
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

    /// <summary>Waits for open connections to finish, because many programs drop them on the stop signal. The managers
    /// have already stopped new connections. The longer the drain lasts, the fewer connections it waits for.</summary>
    /// <returns>null when the container may be stopped</returns>
    internal static Step? Drain(TaskRecord task, InspectResult.Present observed, DateTimeOffset now)
    {
        if (observed.Container.Pid == 0 || !MayDrain(task, now))
            return null;
        // One long request must not stall all others, so the task may rejoin load balancing until that request ends.
        if (LongRequests.Next(task, observed, now) is { } longRequestStep)
            return longRequestStep;
        var waited = now - (task.DrainingSince ?? now);
        var ignoresIdleConnections = waited >= IdleDrainTimeout;
        var connectionCheck = new Step.Drain(observed.Container, now, OnlyUnread: ignoresIdleConnections)
        {
            OnlyProxied = waited >= UnreadDrainTimeout, // then ignores connections with unread data too
            WaitsForProxies = waited < task.StopGracePeriod, // waits for proxied requests during the grace period
            ExceptPeers = task.LongRequests?.Peers ?? [], // ignores the long requests that were already waited for
        };
        if (task.DrainingSince is null || observed.ProbedAt is not { } lastCheck)
            return connectionCheck;
        if (!observed.IsActive) // the last check found no connection
            return null;
        var nextCheck = lastCheck + (connectionCheck.OnlyProxied ? LongRequestPollInterval : SocketPollInterval);
        return nextCheck > now ? new Step.Wait(nextCheck) { IsWatching = true } : connectionCheck;
    }

    private static bool MayDrain(TaskRecord task, DateTimeOffset now)
    {
        var isServing = task is { Stopped: false, Unhealthy: false, Status.State: TaskState.Running };
        if (!isServing || !LocalPorts.HasOverlayAddress(task.Assignment))
            return false;
        if (task.DrainingSince is not { } since || task.Status.AwaitsLongRequest)
            return true; // the drain has not begun, or LongRequests enforces its own timeout
        var timeout = task.StopGracePeriod > UnreadDrainTimeout ? task.StopGracePeriod : UnreadDrainTimeout;
        return now >= since && now < since + timeout;
    }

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
        InspectResult.Present { Container.State: ContainerState.Running } running => Supervise(task, running, now),
        InspectResult.Present { Container: { } ended } => new Step.Report(TerminalStatus.OnExit(task, ended, now)),
        _ => Inspect(task),
    };

    private static Step Supervise(TaskRecord task, InspectResult.Present observed, DateTimeOffset now)
    {
        var running = observed.Container;
        if (task.Unhealthy || task.LivenessError.Length > 0 || running.Health == ContainerHealth.Unhealthy)
            return LeaveLoadBalancing(task, now) ?? Stop(task) with { Unhealthy = true }; // this sets task.Unhealthy
        if (running is { Pid: 0, StartedAt: null } && NeedsDetails(task))
            return Inspect(task);
        var portCheck = PortCheck(task, observed, now);
        var isFirstCheck = observed.ProbedAt is null; // check once before reporting that the task waits
        return portCheck is not null && isFirstCheck ? portCheck : ReportOrWait(task, observed, portCheck, now);
    }

    /// <summary>A running container counts as starting until it is healthy, ready and listening.</summary>
    private static Step ReportOrWait(
        TaskRecord task, InspectResult.Present observed, Step.Probe? portCheck, DateTimeOffset now)
    {
        var awaitsReadiness = !task.IsReady && HasReadinessProbe(task) && task.IsStarting;
        var awaitsHealth = observed.Container.Health == ContainerHealth.Starting;
        var state = awaitsHealth || portCheck is not null || awaitsReadiness ? TaskState.Starting : TaskState.Running;
        var reported = task.Status;
        if (state < reported.CurrentState) // unlike State, CurrentState returns to Starting during an in-place restart
            return new Step.Wait(null);
        var status = StatusOf(task, observed, state, MessageOf(state, awaitsReadiness, portCheck), portCheck, now);
        var isSameState = status.State == reported.State && status.OutOfMemoryAt == reported.OutOfMemoryAt;
        if (!isSameState || !task.AddsNothingTo(status)) // the latter compares details, such as the message
            return new Step.Report(status);
        if (portCheck is null) // wake for the next scan for the HTTP port, or at the end of minReadySeconds
            return TaskMinReady.LimitWait(task, PortDetector.NextScan(task, observed, now) ?? new Step.Wait(null), now);
        var next = observed.ProbedAt!.Value + PortCheckInterval(task, now - StartOf(task, observed.Container));
        return next > now ? new Step.Wait(next) { IsWatching = true } : portCheck;
    }

    /// <summary>Port checks and probes need the PID and the start time, which a container listing lacks.</summary>
    private static bool NeedsDetails(TaskRecord task) => task.IsStarting || PortDetector.IsScanning(task)
        || task.Assignment.ServiceLabels.Keys.Any(ProbeOptions.IsProbeLabel);

    private static string MessageOf(TaskState state, bool awaitsReadiness, Step.Probe? portCheck)
    {
        if (state == TaskState.Running)
            return "started";
        if (awaitsReadiness)
            return "waiting for the readiness probe";
        if (portCheck is null)
            return "waiting for the health check";
        return "waiting for the task to listen on port "
            + string.Join(portCheck.AnyPortSuffices ? " or " : ", ", portCheck.Ports);
    }

    private static TaskStatus StatusOf(
        TaskRecord task, InspectResult.Present observed, TaskState state, string message, Step.Probe? portCheck,
        DateTimeOffset now)
    {
        var (running, known) = (observed.Container, task.Status);
        var status = new TaskStatus
        {
            State = state,
            Timestamp = state == known.CurrentState ? known.Timestamp : task.NextTimestamp(now),
            Message = message,
            Container = new ContainerStatus
            {
                // A listing has less detail than an inspection, so keep the known values for missing fields.
                ContainerId = running.ContainerId, Pid = running.Pid > 0 ? running.Pid : known.Container?.Pid ?? 0,
            },
            Suspension = known.Suspension,
            Restarts = known.Restarts,
            IsPrimary = task.IsPrimary,
            OutOfMemoryAt = known.OutOfMemoryAt ?? (running.OutOfMemory ? now : null), // a child process was killed
            ImageVolumes = UnmountedVolumes.Of(task, observed), // the image's VOLUME paths that have no mount
            Ports = running.Ports.IsEmpty ? known.Ports : running.Ports,
        };
        // Load balancers send no new connections to a running task that has an error.
        if (ReadinessError(task, portCheck) is { Length: > 0 } unready)
            status = status.WithError(unready, TaskError.Of(TaskErrorKind.NotReady));
        // During an in-place restart, State must stay Running, so an error keeps the task out of the load balancer.
        if (state < known.State)
            status = status with
            {
                State = known.State,
                Error = status.Error.Length > 0 ? status.Error : $"not ready: {status.Message}",
            };
        status = PodView.AddPodStatus(task, observed, PortDetector.Apply(task, running, status, now));
        var hasOwnCheck = running.Health != ContainerHealth.None || HasReadinessProbe(task);
        return TaskMinReady.Apply(task, status, hasOwnCheck, now);
    }

    private static string ReadinessError(TaskRecord task, Step.Probe? portCheck)
    {
        if (task.ReadinessError.Length > 0)
            return $"not ready: {task.ReadinessError}";
        return portCheck is not null && portCheck.At - StartOf(task, portCheck.Container) >= ListenTimeout
            ? $"not ready: the task does not listen on port {string.Join(", ", portCheck.Ports)}, or only on localhost"
            : "";
    }

    /// <summary>Reports an error and waits for the load balancers to stop sending new connections.</summary>
    /// <returns>null when the container may be stopped</returns>
    private static Step? LeaveLoadBalancing(TaskRecord task, DateTimeOffset now)
    {
        var (current, reason) = (task.Status, TerminalStatus.UnhealthyReason(task));
        if (task.Unhealthy || !LocalPorts.MayServe(task)) // the stop has already begun, or the task gets no traffic
            return null;
        if (current.Error != reason)
            return new Step.Report(current.WithError(reason) with { IsPrimary = false, Timestamp = now });
        var end = current.Timestamp + PropagationDelay;
        return now >= current.Timestamp && now < end ? new Step.Wait(end) : null;
    }

    /// <summary>Checks that a task listens before it gets traffic as Running. Null if no check is needed.</summary>
    private static Step.Probe? PortCheck(TaskRecord task, InspectResult.Present observed, DateTimeOffset now)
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
        var hasOwnCheck = running.Health != ContainerHealth.None || HasReadinessProbe(task);
        return hasOwnCheck || age >= ListenTimeout
            ? MinReadyPortCheck(task, running, now)
            : DefaultPortCheck(task, running, age, now);
    }

    /// <summary>After a passed health check or the listen timeout, only minReadySeconds requires open ports.</summary>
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

    private static bool HasReadinessProbe(TaskRecord task) =>
        ProbeOptions.DelaysReadiness(task.Assignment.ServiceLabels);

    private static DateTimeOffset StartOf(TaskRecord task, ContainerObservation running) =>
        running.StartedAt ?? task.Status.Timestamp;

    /// <summary>Polls at a tenth of the container's age, because most programs listen soon. The interval is capped for
    /// a service that scales to zero, because requests may be waiting for the task.</summary>
    private static TimeSpan PortCheckInterval(TaskRecord task, TimeSpan age)
    {
        var ticks = age.Ticks / 10;
        return TimeSpan.FromTicks(ActivationOptions.ScalesToZero(task.Assignment.ServiceLabels)
            ? Math.Clamp(ticks, ScaleFromZeroPollInterval.Ticks, SocketPollInterval.Ticks)
            : Math.Max(ticks, SocketPollInterval.Ticks));
    }

    private static Step.Stop Stop(TaskRecord task) => new(task.ContainerId, task.StopGracePeriod, Unhealthy: false);

    private static Step Inspect(TaskRecord task) =>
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

public abstract record Step
{
    private Step()
    {
    }

    /// <summary>A runtime call. It may be queued by the concurrency limit, and may fail.</summary>
    public abstract record Call : Step;

    /// <summary>Create the container without starting it.</summary>
    public sealed record Prepare : Call;

    public sealed record Start(string ContainerId) : Call;

    /// <param name="Unhealthy">the stop is due to a failed health check, not to the desired state</param>
    /// <remarks>Stops all containers of a pod, as <see cref="Remove"/> deletes them all.</remarks>
    public sealed record Stop(string ContainerId, TimeSpan Grace, bool Unhealthy) : Call
    {
        /// <inheritdoc cref="PodRecord.FinalStatus"/>
        public TaskStatus? FinalStatus { get; init; }
    }

    /// <summary>Kill and delete the container.</summary>
    public sealed record Remove(string ContainerId) : Call;

    public sealed record Inspect(string ContainerId) : Call;

    /// <summary>The agent's own port check, which tests whether a running container is listening.</summary>
    /// <param name="Ports">TCP ports in its own network</param>
    public sealed record Probe(ContainerObservation Container, ImmutableArray<uint> Ports, DateTimeOffset At) : Call
    {
        public bool AnyPortSuffices { get; init; }
    }

    /// <summary>A cheap check whether a running container has inbound connections.</summary>
    /// <param name="OnlyUnread">count only unaccepted or unread connections; others may stay idle forever</param>
    public sealed record Drain(ContainerObservation Container, DateTimeOffset At, bool OnlyUnread) : Call
    {
        /// <summary>Only proxied requests count: the timeout for all other connections has expired.</summary>
        public bool OnlyProxied { get; init; }

        /// <summary>Requests through a proxy count, although their connections look idle.</summary>
        public bool WaitsForProxies { get; init; }

        /// <summary>Unless it is empty, only the proxied requests from these remote addresses count.</summary>
        public ImmutableArray<string> OnlyPeers { get; init; } = [];

        public ImmutableArray<string> ExceptPeers { get; init; } = [];
    }

    /// <summary>Find the container whose id is not known, if there is one.</summary>
    public sealed record Locate : Call;

    /// <summary>Adopt this status and report it to the managers. Each property that is not null replaces the property
    /// of the same name in the <see cref="TaskRecord"/>.</summary>
    public sealed record Report(TaskStatus Status) : Step
    {
        public DateTimeOffset? RestartAt { get; init; }

        public int? ShortRuns { get; init; } // consecutive early exits, for the restart backoff

        public LongRequests? LongRequests { get; init; }

        public DateTimeOffset? DrainingSince { get; init; }
    }

    /// <summary>Wait for an event, or until the given time.</summary>
    public sealed record Wait(DateTimeOffset? Until) : Step
    {
        /// <summary>The runtime is responsive, so a container event ends the wait with an inspection.</summary>
        public bool IsWatching { get; init; }
    }

    public sealed record Forget : Step;
}

/// <summary>The last observation of a task's container.</summary>
public abstract record InspectResult
{
    private InspectResult()
    {
    }

    /// <summary>The container has not been inspected since it may have changed.</summary>
    public static InspectResult Unknown { get; } = new NotInspected();

    public static InspectResult Absent { get; } = new None();

    /// <summary>The other containers of a pod; null unless they were inspected together with the main one.</summary>
    public ImmutableArray<ContainerObservation>? PodContainers { get; init; }

    public bool AnyRunning => this is Present { Container.State: ContainerState.Running }
        || (PodContainers is { } others && others.Any(container => container.State == ContainerState.Running));

    public static InspectResult Of(ContainerObservation? container) =>
        container is null ? Absent : new Present(container);

    /// <param name="listed">a possibly stale list entry; a difference calls for an inspection</param>
    public bool DiffersFrom(ContainerObservation? listed) => this switch
    {
        Present { Container: var known } => listed is null
            || known.State != listed.State
            || known.Health != listed.Health
            || (listed.Pid != 0 && known.Pid != listed.Pid), // an engine lists no process ids
        None => listed is not null,
        _ => false, // the runner inspects it anyway
    };

    public sealed record Present(ContainerObservation Container) : InspectResult
    {
        /// <summary>The time of the last port check or connection check; null if there was none.</summary>
        public DateTimeOffset? ProbedAt { get; init; }

        /// <summary>That check's result: the container is listening or, while it drains, has connections.</summary>
        public bool IsActive { get; init; }

        /// <summary>The remote addresses of the proxied requests that the last connection check has found.</summary>
        public ImmutableArray<string> Requests { get; init; } = [];
    }

    public sealed record NotInspected : InspectResult;

    public sealed record None : InspectResult;
}
