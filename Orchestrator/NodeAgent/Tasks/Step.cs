using Orchestrator.NodeAgent.Gateway;
using Orchestrator.NodeAgent.Pods;
using Orchestrator.NodeAgent.Runtime;

namespace Orchestrator.NodeAgent.Tasks;

/// <summary>The next thing that a <see cref="TaskRunner"/> does for its task.</summary>
public abstract record Step
{
    private Step()
    {
    }

    /// <summary>A runtime call. It may be queued by the concurrency limit, and may fail.</summary>
    public closed record Call : Step;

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

        /// <summary>Unless this is empty, the container must also listen on one of these ports.</summary>
        public ImmutableArray<uint> AlsoOneOf { get; init; } = [];

        /// <summary>Unless this is null, the container must also have this listener.</summary>
        public DomainListener? Domain { get; init; }

        public bool IsPassedBy(ImmutableArray<ListeningSocket> sockets)
        {
            var listening = ListeningPorts.BeyondLoopback(sockets).ToHashSet();
            return (AnyPortSuffices ? Ports.Any(listening.Contains) : Ports.All(listening.Contains))
                && (AlsoOneOf.IsEmpty || AlsoOneOf.Any(listening.Contains)) && Domain?.IsAmong(sockets) != false;
        }
    }

    /// <summary>One poll of a <see cref="ConnectionDrain"/>: checks for inbound connections, and closes none.</summary>
    /// <remarks>Two kinds of connection keep the drain waiting, and each has its own filters:
    /// 1. HTTP requests from a proxy, if <see cref="WaitsForProxies"/>. The two lists of peers filter them.
    /// 2. Any open connection, unless <see cref="OnlyProxied"/>. <see cref="OnlyUnread"/> filters them.</remarks>
    /// <param name="OnlyUnread">count only unaccepted or unread connections; others may stay idle forever</param>
    public sealed record Drain(ContainerObservation Container, DateTimeOffset At, bool OnlyUnread) : Call
    {
        public bool OnlyProxied { get; init; }

        public bool WaitsForProxies { get; init; } // their connections look idle while the task works on a request

        /// <summary>Unless it is empty, only the proxied requests from these remote addresses count.</summary>
        public ImmutableArray<string> OnlyPeers { get; init; } = [];

        public ImmutableArray<string> ExceptPeers { get; init; } = []; // remote addresses that do not count
    }

    /// <summary>Find the container whose id is not known, if there is one.</summary>
    public sealed record Locate : Call;

    /// <summary>Adopt this status and report it to the managers. Each property that is not null replaces the property
    /// of the same name in the <see cref="TaskRecord"/>.</summary>
    public sealed record Report(TaskStatus Status) : Step
    {
        public DateTimeOffset? RestartAt { get; init; }

        public int? ShortRuns { get; init; } // consecutive early exits, for the restart backoff

        public LongRequests? LongRequests { get; init; } // the long requests that the drain waits for

        public DateTimeOffset? DrainingSince { get; init; }
    }

    /// <summary>Wait for an event, or until the given time.</summary>
    public sealed record Wait(DateTimeOffset? Until) : Step
    {
        /// <summary>The runtime is responsive, so a container event ends the wait with an inspection.</summary>
        public bool IsWatching { get; init; }

        public bool EndsOnContainerEvent() => Until is null || IsWatching;
    }

    public sealed record Forget : Step; // the task is deleted and nothing is left to clean up, so its runner ends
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

    public bool HasStarted => this is Present { Container.State: not ContainerState.Created };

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
        public DateTimeOffset? CheckedAt { get; init; }

        /// <summary>That check's result, which the next two properties name for each kind of check.</summary>
        public bool CheckResult { private get; init; }

        public bool IsListening => CheckResult;

        public bool HasConnections => CheckResult;

        /// <summary>The sockets that the last port check has found.</summary>
        public ImmutableArray<ListeningSocket> Sockets { get; init; } = [];

        /// <summary>The remote addresses of the proxied requests that the last connection check has found.</summary>
        public ImmutableArray<string> Requests { get; init; } = [];
    }

    public sealed record NotInspected : InspectResult;

    public sealed record None : InspectResult;
}
