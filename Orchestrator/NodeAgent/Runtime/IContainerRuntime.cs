namespace Orchestrator.NodeAgent.Runtime;

/// <summary>
/// Runs tasks on a host. Calls are idempotent by task ID and container name (a pod has several), so a daemon can repeat
/// them after a crash. The runtime only sees and changes containers labelled as this cluster's tasks.
/// </summary>
public interface IContainerRuntime : IAsyncDisposable
{
    /// <summary><c>docker</c> or <c>process</c>.</summary>
    string Kind { get; }

    /// <summary>Null for a runtime without an engine.</summary>
    IEngineAttachments? Attachments => null;

    /// <summary>Resources, version and plugins. The caller adds hostname, engine labels and daemon version.</summary>
    /// <exception cref="RuntimeException">Unavailable: the engine does not respond</exception>
    Task<NodeDescription> DescribeAsync(CancellationToken ct);

    /// <summary>Pulls the image according to <see cref="RuntimeTask.Pull"/>, and creates the volumes and the container
    /// without starting it. Returns the container ID.</summary>
    /// <exception cref="RuntimeException">Pending: a task whose network or volumes it shares is not running</exception>
    Task<string> PrepareAsync(RuntimeTask task, CancellationToken ct);

    /// <summary>Pulls the image as <see cref="PrepareAsync"/> would, and returns its <c>VOLUME</c> paths.</summary>
    Task<ImmutableArray<string>> ReadImageVolumesAsync(RuntimeTask task, CancellationToken ct) =>
        Task.FromResult(ImmutableArray<string>.Empty);

    /// <summary>Does nothing if the container is already running.</summary>
    Task StartAsync(string containerId, CancellationToken ct);

    /// <summary>Restarts an exited container, keeping its ID, mounts and log.</summary>
    Task RestartAsync(string containerId, CancellationToken ct);

    /// <summary>Sends the stop signal, kills after the grace period, and awaits the exit. No-op if exited.</summary>
    Task StopAsync(string containerId, TimeSpan grace, CancellationToken ct);

    /// <summary>Kills the container and removes all but its named and retained volumes. No-op if it is gone.</summary>
    Task RemoveAsync(string containerId, CancellationToken ct);

    /// <summary>Runs a command as the container's user, in its environment. Kills it on timeout, if possible.</summary>
    /// <param name="timeout">measured from the start of the command</param>
    /// <exception cref="RuntimeException">the exec request failed; this does not imply a container failure</exception>
    Task<ExecResult> ExecuteAsync(
        string containerId, ImmutableArray<string> command, TimeSpan timeout, CancellationToken ct);

    /// <summary>Like <see cref="ExecuteAsync"/>, for a command that counts as a check while it runs.</summary>
    Task<ExecResult> ProbeAsync(
        string containerId, ImmutableArray<string> command, TimeSpan timeout, CancellationToken ct) =>
        ExecuteAsync(containerId, command, timeout, ct);

    /// <summary>Whether a running health check or probe, or one of its descendants, has bound the port.</summary>
    Task<bool> IsOfCheckAsync(TaskPort port, CancellationToken ct) => Task.FromResult(false);

    /// <summary>Null if there is no such container.</summary>
    Task<ContainerObservation?> InspectAsync(string containerId, CancellationToken ct);

    /// <summary>Lists all containers of this cluster's tasks, running or not. Running ones may lack the PID and
    /// timestamps; use <see cref="InspectAsync"/> for those.</summary>
    Task<IReadOnlyList<ContainerObservation>> ListAsync(CancellationToken ct);

    /// <summary>The containers of one task, each as <see cref="InspectAsync"/> returns it.</summary>
    async Task<IReadOnlyList<ContainerObservation>> InspectTaskAsync(TaskId task, CancellationToken ct) =>
        [.. (await ListAsync(ct)).Where(container => container.TaskId == task)];

    /// <summary>Streams hints, coalesced and possibly spurious, about which containers to inspect. Reconnects without
    /// losing a change, and ends only on cancellation.</summary>
    IAsyncEnumerable<RuntimeEvent> WatchAsync(CancellationToken ct);

    /// <summary>Streams log lines in order. Ends at the log's end, or with the container when following.</summary>
    IAsyncEnumerable<LogLine> LogsAsync(ContainerObservation container, LogOptions options, CancellationToken ct);

    /// <summary>Like <see cref="LogsAsync"/>, for a reader that is always open. A runtime that polls may delay the
    /// lines of a quiet log by a few seconds. Set the signal when the container may have stopped.</summary>
    IAsyncEnumerable<LogLine> FollowLazilyAsync(
        ContainerObservation container, LogOptions options, Signal changed, CancellationToken ct) =>
        LogsAsync(container, options, ct);

    /// <summary>Whether a followed log silently omits a file that was rotated before its reader reached it.</summary>
    bool MaySkipLogFiles(ContainerObservation container, bool isLazy) => false;

    Task<ContainerStats> StatsAsync(string containerId, CancellationToken ct);

    /// <summary>
    /// Called on every change with all networks known to this node: its tasks' networks, and attachable networks,
    /// which standalone containers can join even without a task here. Other cluster networks are removed once no task
    /// container uses them. An empty list (the node is leaving) removes all of them.
    /// </summary>
    /// <param name="networks">their attachments do not matter</param>
    /// <exception cref="RuntimeException">Unavailable: retry later</exception>
    Task ReconcileNetworksAsync(ImmutableArray<RuntimeNetwork> networks, CancellationToken ct);

    /// <summary>Maps an engine network ID to the cluster network; null if it is not a cluster network.</summary>
    Task<NetworkId?> FindNetworkAsync(string engineId, CancellationToken ct);
}

/// <summary>A task ready for a runtime: templates expanded.</summary>
public sealed record RuntimeTask(
    TaskId TaskId,
    ClusterId ClusterId,
    NodeId NodeId,
    ServiceId ServiceId,
    string ServiceName,
    string Name,
    ContainerSpec Container)
{
    public string Namespace { get; init; } = "";

    public ResourceLimits Limits { get; init; } = new();

    public ResourceTuning Tuning { get; init; }

    /// <summary>Host ports that the runtime binds for the task. Empty for a task with networks.</summary>
    public ImmutableArray<PortConfig> HostPorts { get; init; } = [];

    /// <summary>A task with networks listens on these target ports itself; the runtime publishes none.</summary>
    public ImmutableArray<PortConfig> NetworkPorts { get; init; } = [];

    public ImmutableArray<string> Devices { get; init; } = [];

    public DriverConfig? LogDriver { get; init; }

    public ImmutableArray<SharedSource> Shared { get; init; } = [];

    /// <summary>The first provides external access, if any does. Empty: <see cref="NodeNetwork"/> applies.</summary>
    public ImmutableArray<RuntimeNetwork> Networks { get; init; } = [];

    /// <summary>One of <see cref="NodeNetworks"/>; empty for the runtime's default.</summary>
    public string NodeNetwork { get; init; } = "";

    /// <summary>The host file to mount as <c>/etc/resolv.conf</c>; empty for the runtime's own.</summary>
    public string ResolverFile { get; init; } = "";

    /// <summary>Where a runtime may keep the task's <c>/etc/hosts</c>, so that both are deleted together.</summary>
    public static string HostsFileBeside(string resolverFile) => $"{resolverFile}.hosts";

    /// <summary>The domain part of the fully qualified host name; empty for none.</summary>
    public string Domain { get; init; } = "";

    /// <summary>The task's secrets and configs; null if it has none.</summary>
    public TaskFolder? Files { get; init; }

    /// <summary>The uploaded files that the task mounts read-only; null if it has none.</summary>
    public TaskFolder? Uploaded { get; init; }

    public TaskPrivileges Privileges { get; init; } = new();

    /// <summary>Null for a task with one container.</summary>
    public PodRole? Pod { get; init; }

    /// <summary>Like emptyDir. Not among the container's mounts: the agent manages their directories.</summary>
    public ImmutableArray<ScratchMount> Scratch { get; init; } = [];

    /// <summary>A secret: never logged.</summary>
    public string RegistryAuth { get; init; } = "";

    public PullPolicy Pull { get; init; }

    public bool OffersPeerImages { get; init; }

    public ImmutableArray<VolumeReference> RequiredVolumes { get; init; } = [];

    /// <summary>The replica for which the managers may keep the unnamed volume at a normalized path, or null if they
    /// will not. Null for a container that keeps no volume.</summary>
    public Func<string, ImageVolumeOwner?>? VolumeOwnerAt { get; init; }

    /// <summary>The single-writer claims on this container's mounts.</summary>
    public ImmutableArray<WriterClaim> Claims { get; init; } = [];

    /// <summary>No label replaces the claim that the container's configuration may give it.</summary>
    public bool HasDefaultClaims { get; init; }

    /// <summary>Requests <see cref="EngineUse.SecondServers"/> from the leader.</summary>
    public Func<EngineUseRequest, CancellationToken, Task<EngineUse?>> QueryLeader { get; init; } =
        (_, _) => Task.FromResult<EngineUse?>(null);

    /// <summary>The targets of the mounts that have <see cref="MountContent.System"/>.</summary>
    public ImmutableArray<string> SystemTargets { get; init; } = [];

    /// <inheritdoc cref="DataValues.DataOf(ContainerSpec)"/>
    internal IEnumerable<Mount> DataMounts =>
        WritableMounts.Of(Container).Where(mount => !SystemTargets.Contains(mount.Target));

    /// <summary>If set, the runtime records the container's <see cref="NewMount"/>s.</summary>
    public StartGrace? StartGrace { get; init; }

    /// <summary>Receives user-visible notices about non-fatal problems during preparation.</summary>
    public Action<string> Notify { get; init; } = _ => { };

    /// <summary>Receives the created container if the runtime has inspected it, which saves another call.</summary>
    public Action<ContainerObservation> Inspected { get; init; } = _ => { };

    /// <summary>The values of a field of the networks' attachments, which have the form <c>name@value</c>.</summary>
    internal IEnumerable<string> AttachmentValues(string name) =>
        Networks.SelectMany(network => network.Attachment.Split(' '))
            .Where(entry => entry.StartsWith($"{name}@", StringComparison.Ordinal))
            .Select(entry => entry[(name.Length + 1)..]);
}

/// <param name="Name">the user-facing name; the engine may already have another network with this name</param>
/// <param name="Attachment">for the <c>swarmnet</c> driver when the container joins; empty for other drivers</param>
public sealed record RuntimeNetwork(NetworkId Id, string Name, string Attachment)
{
    public ImmutableArray<string> Aliases { get; init; } = [];

    /// <summary>The engine's driver for an engine-managed network; empty for an overlay network.</summary>
    public string EngineDriver { get; init; } = "";

    internal bool IsOverlay => EngineDriver.Length == 0;

    /// <summary>The engine network that holds the configuration of an engine-managed network.</summary>
    public string ConfigFrom { get; init; } = "";

    /// <summary>The user has not enabled IPv6, so names must not resolve to IPv6 addresses.</summary>
    public bool HidesIpv6 { get; init; }

    public ImmutableSortedDictionary<string, string> Options { get; init; } = StringMap.Empty;

    public ImmutableSortedDictionary<string, string> DriverOptions { get; init; } = StringMap.Empty;
}

/// <summary>A task on the same host whose container's network or volumes another one shares.</summary>
public sealed record SharedSource(TaskId TaskId, Dependency Dependency);

public enum ContainerState
{
    Created,
    Running,
    Exited,
}

public enum ContainerHealth
{
    None,
    Starting,
    Healthy,
    Unhealthy,
}

public sealed record ContainerObservation(string ContainerId, TaskId TaskId, ContainerState State)
{
    /// <summary>The container's name in the pod; empty for the task's main container.</summary>
    public string NameInPod { get; init; } = "";

    /// <summary>Set only by an inspection on Docker Engine.</summary>
    public Docker.JsonLogFiles? LogFiles { get; init; }

    public int Pid { get; init; }

    /// <summary>Null while the container runs, or if the code is unknown.</summary>
    public int? ExitCode { get; init; }

    /// <summary>A process in the container was OOM-killed. This is not always the cause of the exit.</summary>
    public bool OutOfMemory { get; init; }

    /// <summary>The time of the last such kill; null if it is unknown.</summary>
    public DateTimeOffset? OutOfMemoryAt { get; init; }

    public ContainerHealth Health { get; init; }

    /// <summary>The last line that a failed health check wrote. It may contain secrets.</summary>
    public string HealthOutput { get; init; } = "";

    public string Error { get; init; } = "";

    /// <summary>The host or engine event that ended the container, whatever its exit code; otherwise null.</summary>
    public TaskErrorKind? Interruption { get; init; }

    /// <inheritdoc cref="TaskStatus.WasSignaled"/>
    public bool WasSignaled { get; init; }

    /// <summary>The last output of a failed init container or health check, as the agent redacted it.</summary>
    public string LastLine { get; init; } = "";

    public DateTimeOffset? StartedAt { get; init; }

    public DateTimeOffset? FinishedAt { get; init; }

    /// <summary>Host-mode ports with the numbers that are bound.</summary>
    public ImmutableArray<PortConfig> Ports { get; init; } = [];

    /// <summary>TCP ports exposed by the image. The container does not necessarily listen on them.</summary>
    public ImmutableArray<uint> Exposed { get; init; } = [];

    /// <summary>TCP ports that accept external connections; set only by the agent's port scan.</summary>
    public ImmutableArray<uint> Listening { get; init; } = [];

    /// <summary>Set only by the agent's port check, unless the daemon lacks the permission to list them.</summary>
    public ImmutableArray<ListeningSocket>? Sockets { get; init; }

    /// <summary>The engine's name of the OCI runtime. Empty for a process, and in a listing.</summary>
    public string Runtime { get; init; } = "";

    /// <summary>The peer addresses of proxied requests. Set only in the result of a connection drain.</summary>
    public ImmutableArray<string> Requests { get; init; } = [];

    /// <summary>A user-visible notice from preparation; empty if there is none, and after a plain inspection.</summary>
    public string Notice { get; init; } = "";

    /// <summary>After a start: a volume keeps the files of another upload. <see cref="Notice"/> names it.</summary>
    public bool HasUnappliedUploads { get; init; }

    /// <summary>Includes disposable ones.</summary>
    public ImmutableArray<ImageVolume> Volumes { get; init; } = [];

    /// <summary>Null without a writable mount, and in a listing.</summary>
    public ContainerFacts? Facts { get; init; }

    /// <summary>Like <see cref="Hostname"/>, it may be missing in a listing.</summary>
    public ImmutableArray<NewMount> NewMounts { get; init; } = [];

    public string Hostname { get; init; } = "";

    /// <summary>The container's log is one raw stream without frames.</summary>
    public bool Tty { get; init; }
}

/// <summary>A hint to inspect a container; a null <see cref="ContainerId"/> means all containers.</summary>
public readonly record struct RuntimeEvent(string? ContainerId);

/// <param name="ExitCode">null if the command timed out</param>
public sealed record ExecResult(int? ExitCode, string LastLine);

public enum RuntimeFailure
{
    /// <summary>The runtime does not respond. Retry later; the task is not at fault.</summary>
    Unavailable,

    /// <summary>A permanent failure on this node: missing image, invalid mount or settings, port in use.</summary>
    Rejected,

    NotFound,

    /// <summary>A dependency of the task is not ready. Retry soon; the runtime is healthy.</summary>
    Pending,
}

/// <summary>A runtime call failed; the message is fit for a user to read.</summary>
public sealed class RuntimeException(RuntimeFailure failure, string message, Exception? inner = null)
    : Exception(message, inner)
{
    public RuntimeFailure Failure { get; } = failure;

    public TaskError Details { get; init; } = TaskError.Other;

    internal static RuntimeException Unavailable(string message, Exception? inner = null) =>
        new(RuntimeFailure.Unavailable, message, inner);

    internal static RuntimeException Rejected(string message, Exception? inner = null) =>
        new(RuntimeFailure.Rejected, message, inner);

    internal static RuntimeException Pending(string message, Exception? inner = null) =>
        new(RuntimeFailure.Pending, message, inner);

    internal static RuntimeException WaitingFor(Dependency dependency) =>
        Pending($"waiting for {dependency.Service} to run on this node: this task shares its {dependency.Description}");

    /// <param name="prefix">precedes the message of the file system's error</param>
    internal static void RejectOnIoError(string prefix, Action work) =>
        FileErrors.OrThrow(work, e => Rejected(prefix + e.Message, e));
}
