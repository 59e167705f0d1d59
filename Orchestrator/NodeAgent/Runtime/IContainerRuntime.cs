namespace Orchestrator.NodeAgent.Runtime;

/// <summary>
/// What starts tasks on a host. Calls are idempotent by task id and member, so that a daemon that was killed at any
/// moment can call again.
/// It sees and touches only what carries the label of this cluster's tasks.
/// </summary>
public interface IContainerRuntime : IAsyncDisposable
{
    /// <summary><c>docker</c> or <c>process</c>.</summary>
    string Kind { get; }

    /// <summary>Null for a runtime without an engine.</summary>
    IEngineAttachments? Attachments => null;

    /// <summary>Resources, version, plugins. Hostname, engine labels and daemon version are the caller's.</summary>
    /// <exception cref="RuntimeException">Unavailable: the engine does not answer</exception>
    Task<NodeDescription> DescribeAsync(CancellationToken ct);

    /// <summary>
    /// Everything short of starting: image (as <see cref="RuntimeTask.Pull"/> says), volumes, container. Returns the
    /// container id.
    /// </summary>
    /// <exception cref="RuntimeException">NotYet: a task that it shares something of does not run here</exception>
    Task<string> PrepareAsync(RuntimeTask task, CancellationToken ct);

    /// <summary>Starts it; does nothing when it runs already.</summary>
    Task StartAsync(string containerId, CancellationToken ct);

    /// <summary>Starts it again after it has exited. It keeps its id, its mounts and its log.</summary>
    Task RestartAsync(string containerId, CancellationToken ct);

    /// <summary>
    /// Stop signal, then kill after the grace period; does nothing when it has ended. Completes when it has.
    /// </summary>
    Task StopAsync(string containerId, TimeSpan grace, CancellationToken ct);

    /// <summary>Kills it and removes every trace but named volumes; does nothing when it is gone.</summary>
    Task RemoveAsync(string containerId, CancellationToken ct);

    /// <summary>
    /// Runs a command in the container, as its user and with its environment. One that takes longer is killed, as far
    /// as the runtime lets that be done.
    /// </summary>
    /// <param name="limit">from the moment at which the command runs</param>
    /// <exception cref="RuntimeException">it could not be asked; that says nothing of the container</exception>
    Task<CommandEnd> ExecuteAsync(
        string containerId, ImmutableArray<string> command, TimeSpan limit, CancellationToken ct);

    /// <summary>null when there is no such container.</summary>
    Task<ContainerObservation?> InspectAsync(string containerId, CancellationToken ct);

    /// <summary>
    /// Every container of this cluster's tasks, running or not. Of those that run, process id and times may be left
    /// out:
    /// <see cref="InspectAsync"/> tells them.
    /// </summary>
    Task<IReadOnlyList<ContainerObservation>> ListAsync(CancellationToken ct);

    /// <summary>The containers of one task, each as <see cref="InspectAsync"/> returns it.</summary>
    async Task<IReadOnlyList<ContainerObservation>> InspectTaskAsync(TaskId task, CancellationToken ct) =>
        [.. (await ListAsync(ct)).Where(container => container.TaskId == task)];

    /// <summary>
    /// Names containers that changed, as hints to look: coalesced, perhaps more than did. Resumes by itself after a
    /// drop
    /// of the connection without losing a change; ends only by cancellation.
    /// </summary>
    IAsyncEnumerable<RuntimeEvent> WatchAsync(CancellationToken ct);

    /// <summary>
    /// The container's log, one line an item, in order. Ends at the log's end, or with the container when following.
    /// </summary>
    IAsyncEnumerable<LogLine> LogsAsync(ContainerObservation container, LogOptions options, CancellationToken ct);

    Task<ContainerStats> StatsAsync(string containerId, CancellationToken ct);

    /// <summary>
    /// Told at each change all networks that this node knows: those of its tasks, and attachable ones, which people's
    /// containers find here also without a task. Others of the cluster go as soon as no task's container is on them;
    /// with none at all (the node leaves) every one.
    /// </summary>
    /// <param name="networks">their attachments do not matter</param>
    /// <exception cref="RuntimeException">Unavailable: tell it again later</exception>
    Task KeepNetworksAsync(ImmutableArray<RuntimeNetwork> networks, CancellationToken ct);

    /// <summary>Which network of the cluster an engine's network stands for; null when it is none of them.</summary>
    /// <param name="engineId">the engine's id of it</param>
    Task<NetworkId?> FindNetworkAsync(string engineId, CancellationToken ct);
}

/// <summary>A task ready for a runtime: templates expanded.</summary>
/// <param name="ClusterId">only containers of this cluster are ours</param>
/// <param name="Name">name of the container</param>
/// <param name="Container">with expanded templates</param>
public sealed record RuntimeTask(
    TaskId TaskId,
    ClusterId ClusterId,
    NodeId NodeId,
    ServiceId ServiceId,
    string ServiceName,
    string Name,
    ContainerSpec Container)
{
    /// <inheritdoc cref="INamespaced.Namespace"/>
    public string Namespace { get; init; } = "";

    public ResourceLimits Limits { get; init; } = new();

    /// <summary>Ports of the host that the runtime binds for it. Empty for a task with networks.</summary>
    public ImmutableArray<PortConfig> HostPorts { get; init; } = [];

    /// <summary>
    /// Ports of a task with networks: it listens on the target at its own addresses, and who publishes them is not the
    /// runtime's business.
    /// </summary>
    public ImmutableArray<PortConfig> OwnPorts { get; init; } = [];

    /// <summary>Paths of devices of the host that are this task's own.</summary>
    public ImmutableArray<string> Devices { get; init; } = [];

    public DriverConfig? LogDriver { get; init; }

    public ImmutableArray<SharedSource> Shared { get; init; } = [];

    /// <summary>The first one leads outside, when any does. Empty: <see cref="NodeNetwork"/> says.</summary>
    public ImmutableArray<RuntimeNetwork> Networks { get; init; } = [];

    /// <summary>One of <see cref="NodeNetworks"/>; empty: what the runtime gives by itself.</summary>
    public string NodeNetwork { get; init; } = "";

    /// <summary>The host's file that is to be its <c>/etc/resolv.conf</c>; empty: the runtime's own.</summary>
    public string ResolverFile { get; init; } = "";

    /// <summary>What follows the host name in its full name; empty for nothing.</summary>
    public string Domain { get; init; } = "";

    /// <summary>Its secrets and configs; null when it has none.</summary>
    public TaskFolder? Files { get; init; }

    /// <summary>The uploaded files that it mounts read-only; null when it has no uploads.</summary>
    public TaskFolder? Uploaded { get; init; }

    public TaskPrivileges Privileges { get; init; } = new();

    /// <summary>Null for a task with one container.</summary>
    public PodRole? Pod { get; init; }

    /// <summary>They are not among the container's mounts. The agent creates and deletes their directories.</summary>
    public ImmutableArray<ScratchMount> Scratch { get; init; } = [];

    /// <summary>A secret: never logged.</summary>
    public string RegistryAuth { get; init; } = "";

    public PullPolicy Pull { get; init; }

    /// <inheritdoc cref="Assignment.OffersPeerImages"/>
    public bool OffersPeerImages { get; init; }

    /// <inheritdoc cref="Assignment.RequiredVolumes"/>
    public ImmutableArray<VolumeReference> RequiredVolumes { get; init; } = [];

    /// <summary>Told what the task's users should know of its preparation though it succeeds.</summary>
    public Action<string> Notify { get; init; } = _ => { };
}

/// <summary>A network that a container joins.</summary>
/// <param name="Name">as people know it; an engine may have another network of that name already</param>
/// <param name="Attachment">
/// what the driver <c>swarmnet</c> is told when the container joins; empty for a network of another driver
/// </param>
public sealed record RuntimeNetwork(NetworkId Id, string Name, string Attachment)
{
    public ImmutableArray<string> Aliases { get; init; } = [];

    /// <summary>Of the engine, for a network that it carries itself; empty for an overlay network.</summary>
    public string ForeignDriver { get; init; } = "";

    /// <summary>The engine's network that holds the settings of such a network.</summary>
    public string ConfigFrom { get; init; } = "";

    /// <summary>Options of such a network itself.</summary>
    public ImmutableSortedDictionary<string, string> Options { get; init; } = StringMap.Empty;

    /// <summary>What the service tells the driver of its tasks' ends.</summary>
    public ImmutableSortedDictionary<string, string> DriverOptions { get; init; } = StringMap.Empty;
}

/// <summary>A task on the same host whose container's network or volumes another one shares.</summary>
/// <param name="Dependency">what is shared of it</param>
public sealed record SharedSource(TaskId TaskId, Dependency Dependency);

public enum ContainerState
{
    Created,
    Running,
    Exited,
}

public enum ContainerHealth
{
    /// <summary>No health check.</summary>
    None,
    Starting,
    Healthy,
    Unhealthy,
}

/// <summary>What is the case with one container.</summary>
public sealed record ContainerObservation(string ContainerId, TaskId TaskId, ContainerState State)
{
    /// <summary>Its name in the pod; empty for the task's main container.</summary>
    public string Member { get; init; } = "";

    public int Pid { get; init; }

    /// <summary>null while it runs, and when it cannot be known.</summary>
    public int? ExitCode { get; init; }

    /// <summary>Some process of it was killed for lack of memory: not always why it ended.</summary>
    public bool OutOfMemory { get; init; }

    public ContainerHealth Health { get; init; }

    /// <summary>The last line that a failed health check wrote. It may contain secrets.</summary>
    public string HealthOutput { get; init; } = "";

    /// <summary>The runtime's own words when it could not run it.</summary>
    public string Error { get; init; } = "";

    /// <summary>The host or engine event that has ended it, whatever its exit code; otherwise null.</summary>
    public TaskErrorKind? Interruption { get; init; }

    /// <summary>The last output of a failed init container or health check, as the agent redacted it.</summary>
    public string LastLine { get; init; } = "";

    public DateTimeOffset? StartedAt { get; init; }

    public DateTimeOffset? FinishedAt { get; init; }

    /// <summary>Host-mode ports with the numbers that are bound.</summary>
    public ImmutableArray<PortConfig> Ports { get; init; } = [];

    /// <summary>TCP ports that its image says it listens on; a program that is no server may have such an image too.
    /// </summary>
    public ImmutableArray<uint> Exposed { get; init; } = [];

    /// <summary>TCP ports on which it accepts connections from others; set by the agent's port scan only.</summary>
    public ImmutableArray<uint> Listening { get; init; } = [];

    /// <summary>The peers of the requests through proxies. Only the result of a drain has them.</summary>
    public ImmutableArray<string> Requests { get; init; } = [];

    /// <summary>What its users should know of its preparation; empty for nothing, and when it is only looked at.
    /// </summary>
    public string Notice { get; init; } = "";

    /// <summary>The targets of its anonymous volumes.</summary>
    public ImmutableArray<string> AnonymousVolumes { get; init; } = [];

    /// <summary>Its log is one raw stream without frames.</summary>
    public bool Tty { get; init; }
}

/// <summary>Look at this container; a null <see cref="ContainerId"/> means: look at all of them.</summary>
public readonly record struct RuntimeEvent(string? ContainerId);

/// <param name="ExitCode">null: it did not end in time</param>
/// <param name="LastWords">the last line that it wrote</param>
public sealed record CommandEnd(int? ExitCode, string LastWords);

public enum RuntimeFailure
{
    /// <summary>The runtime does not answer: try again later, the task is not to blame.</summary>
    Unavailable,

    /// <summary>It will never work like this here: no such image, bad mount, port taken, bad settings.</summary>
    Rejected,

    /// <summary>The container is gone.</summary>
    NotFound,

    /// <summary>What the task needs is not there yet: try again soon, the runtime is well.</summary>
    NotYet,
}

/// <summary>A runtime call failed; the message is fit for a user to read.</summary>
public sealed class RuntimeException(RuntimeFailure failure, string message, Exception? inner = null)
    : Exception(message, inner)
{
    public RuntimeFailure Failure { get; } = failure;

    /// <summary>For the task's status, if the failure ends the task.</summary>
    public TaskError Details { get; init; } = TaskError.Other;
}
