using System.ComponentModel;
using Microsoft.Extensions.Logging;
using Orchestrator.Core.Primitives.Linux;
using Orchestrator.NodeAgent.Runtime.Docker;

namespace Orchestrator.NodeAgent.Runtime.Processes;

/// <summary>
/// The runtime for hosts without Docker: each task is a process group under a supervisor (<see cref="Shim"/>), started
/// from a <see cref="ProcessPlan"/>, which is like an OCI config and is stored in the file <c>spec</c>. All state is in
/// the task directories, so this object can be recreated at any time.
/// </summary>
public sealed partial class ProcessRuntime : IContainerRuntime, IVolumeRuntime
{
    private readonly ProcessRuntimeOptions _options;
    private readonly TimeProvider _time;
    private readonly ILogger _log;
    private readonly ProcessInspector _inspector;
    private readonly SandboxPlanner _sandboxes;
    private readonly ProcessVolumes _volumes;
    private readonly MountPlanner _mounts;
    private readonly TaskStopper _stopper;
    private readonly ChangeFeed _feed;
    private readonly HealthMonitor _health;
    private readonly ShimLauncher _launcher;
    private readonly Lazy<CgroupHost> _cgroups = new(() => CgroupHost.Detect());
    private readonly RunningChecks _checks = new();
    private readonly KeyedLock _locks = new();
    private readonly SemaphoreSlim _planning = new(1);
    private int _warned;

    public ProcessRuntime(ProcessRuntimeOptions options, TimeProvider time, ILogger log)
    {
        (_options, _time, _log) = (options, time, log);
        _inspector = new ProcessInspector(options);
        _sandboxes = new SandboxPlanner(_inspector);
        _volumes = new ProcessVolumes(options.VolumeRoot, time);
        _mounts = new MountPlanner(_volumes, _inspector);
        _stopper = new TaskStopper(_inspector, time);
        _feed = new ChangeFeed(options.Root, time);
        _health = new HealthMonitor(_feed, _checks, time);
        _launcher = new ShimLauncher(options, time);
    }

    public string Kind => "process";

    internal ProcessTaskAccess Access => new(_options, _inspector);

    public Task<NodeDescription> DescribeAsync(CancellationToken ct) =>
        Task.FromResult(HostInventory.Describe() with { Volumes = Inventory() });

    public async Task<string> PrepareAsync(RuntimeTask task, CancellationToken ct)
    {
        Invariant.Require(task.ClusterId == _options.ClusterId, "tasks come from this node's cluster");
        var original = task;
        task = PodProcesses.AsTask(task); // each container of a pod runs as a task of its own
        var id = task.TaskId.Value;
        await _mounts.ApplyGroupToExistingAsync(task, ct);

        // Serialized, so that two tasks cannot be assigned the same port.
        using var planning = await _planning.AcquireAsync(ct);
        try
        {
            if (_inspector.FindPlan(id) is null)
                CreateTask(task, original);
            return id;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw RuntimeException.Unavailable($"cannot save the state of task {id}: {e.Message}", e);
        }
    }

    public async Task StartAsync(string containerId, CancellationToken ct)
    {
        using var taskLock = await _locks.EnterAsync(containerId, ct);
        var plan = _inspector.RequirePlan(containerId);
        var observed = _inspector.Observe(plan);
        if (observed.State == ContainerState.Created)
        {
            _sandboxes.RequireOwner(plan.Sandbox);
            _volumes.Verify(plan.Sandbox.Mounts);
            var shimError = await _launcher.LaunchAsync(_inspector.DirectoryOf(containerId), plan, ct);
            observed = _inspector.Observe(plan);
            if (observed.State == ContainerState.Created)
                throw RuntimeException.Unavailable($"the supervisor of the task did not start: {shimError}");
            LogStarted(containerId, observed.Pid);
        }

        if (observed is { State: ContainerState.Exited, StartedAt: null, Error.Length: > 0 })
            throw RuntimeException.Rejected(observed.Error);
        _health.Track(plan, observed);
    }

    public async Task RestartAsync(string containerId, CancellationToken ct)
    {
        using (await _locks.EnterAsync(containerId, ct))
        {
            var plan = _inspector.RequirePlan(containerId);
            if (_inspector.Observe(plan).State == ContainerState.Exited)
            {
                await _health.RemoveAsync(containerId);
                await _stopper.WaitForShimAsync(plan, ct);
                TaskStopper.KillLeftovers(plan);
                new PodProcesses(_inspector).Reset(containerId);
            }
        }
        await StartAsync(containerId, ct);
    }

    public async Task StopAsync(string containerId, TimeSpan grace, CancellationToken ct)
    {
        // Wait for a start in progress, but do not hold the lock during the grace period.
        (await _locks.EnterAsync(containerId, ct)).Dispose();
        if (_inspector.FindPlan(containerId) is { } plan)
            await _stopper.StopAsync(plan, grace, ct);
    }

    public async Task RemoveAsync(string containerId, CancellationToken ct)
    {
        using var taskLock = await _locks.EnterAsync(containerId, ct);
        if (_inspector.FindPlan(containerId) is not { } plan)
            return;
        await _health.RemoveAsync(containerId);
        await _stopper.StopAsync(plan with { StopSignal = LibC.SIGKILL }, TimeSpan.Zero, ct);
        TaskStopper.KillLeftovers(plan);
        await _stopper.WaitForShimAsync(plan, ct);
        var directory = _inspector.DirectoryOf(containerId);
        try
        {
            // Delete the spec first, so that an interrupted removal leaves nothing that looks like a task.
            File.Delete(directory.SpecFile);
            Directory.Delete(directory.Path, recursive: true);
            File.Delete(directory.MarkerFile);
        }
        catch (IOException e)
        {
            throw RuntimeException.Unavailable($"cannot remove {directory.Path}: {e.Message}", e);
        }
    }

    public Task<ExecResult> ExecuteAsync(
        string containerId, ImmutableArray<string> command, TimeSpan timeout, CancellationToken ct) =>
        RunAsync(containerId, command, timeout, checks: null, ct);

    public Task<ExecResult> ProbeAsync(
        string containerId, ImmutableArray<string> command, TimeSpan timeout, CancellationToken ct) =>
        RunAsync(containerId, command, timeout, _checks, ct);

    public Task<bool> IsOfCheckAsync(TaskPort port, CancellationToken ct) => Task.FromResult(_checks.Hold(port));

    private async Task<ExecResult> RunAsync(
        string containerId, ImmutableArray<string> command, TimeSpan timeout, RunningChecks? checks,
        CancellationToken ct)
    {
        var plan = _inspector.RequirePlan(containerId);
        var observed = _inspector.Observe(plan);
        if (observed.State != ContainerState.Running)
            throw new RuntimeException(RuntimeFailure.NotFound, $"task {containerId} is not running");
        try
        {
            return await new TaskCommand(plan, observed.Pid, checks)
                .RunAsync(command, LongDelay.Capped(timeout), _time, ct);
        }
        catch (Exception e) when (e is Win32Exception or IOException or UnauthorizedAccessException)
        {
            throw RuntimeException.Unavailable($"cannot run {command[0]}: {e.Message}", e);
        }
    }

    public Task<ContainerObservation?> InspectAsync(string containerId, CancellationToken ct) =>
        Task.FromResult(_inspector.FindPlan(containerId) is { } plan ? Observe(plan) : null);

    public Task<IReadOnlyList<ContainerObservation>> ListAsync(CancellationToken ct) =>
        Task.FromResult<IReadOnlyList<ContainerObservation>>([.. _inspector.All().Select(Observe)]);

    /// <remarks>The ids of a pod's other containers begin with the task's.</remarks>
    public Task<IReadOnlyList<ContainerObservation>> InspectTaskAsync(TaskId task, CancellationToken ct) =>
        Task.FromResult<IReadOnlyList<ContainerObservation>>(
            [.. _inspector.All(task.Value).Where(plan => plan.Owner == task).Select(Observe)]);

    public IAsyncEnumerable<RuntimeEvent> WatchAsync(CancellationToken ct) =>
        _feed.WatchAsync(_options.SweepPeriod, new TaskSweep(_inspector, Observe).FindChanged, ct);

    public IAsyncEnumerable<LogLine> LogsAsync(
        ContainerObservation container, LogOptions options, CancellationToken ct) =>
        ReaderOf(container, changed: null).ReadAsync(options, ct);

    public IAsyncEnumerable<LogLine> FollowLazilyAsync(
        ContainerObservation container, LogOptions options, Signal changed, CancellationToken ct) =>
        ReaderOf(container, changed).ReadAsync(options, ct);

    private ProcessLogReader ReaderOf(ContainerObservation container, Signal? changed)
    {
        var directory = _inspector.DirectoryOf(container.ContainerId);
        return new ProcessLogReader(directory, HasEnded, _time) { Changed = changed };

        bool HasEnded() => _inspector.FindPlan(container.ContainerId) is not { } plan
            || _inspector.Observe(plan).State == ContainerState.Exited;
    }

    public Task<ContainerStats> StatsAsync(string containerId, CancellationToken ct)
    {
        var plan = _inspector.RequirePlan(containerId);
        return Task.FromResult(TaskUsage.Read(plan, _inspector.FindRun(containerId)));
    }

    /// <summary>This runtime has no network objects, only per-task namespaces.</summary>
    public Task ReconcileNetworksAsync(ImmutableArray<RuntimeNetwork> networks, CancellationToken ct) =>
        Task.CompletedTask;

    public Task<NetworkId?> FindNetworkAsync(string engineId, CancellationToken ct) =>
        Task.FromResult<NetworkId?>(null);

    public Task<string?> LocateVolumeAsync(VolumeReference volume, CancellationToken ct) => Task.FromResult(
        GuardIo(() => volume.Matches(_volumes.Find(volume.EngineName)) ? _volumes.DataOf(volume.EngineName) : null));

    public Task<string> CreateVolumeAsync(VolumeReference volume, CancellationToken ct) => Task.FromResult(
        GuardIo(() => volume.Matches(_volumes.Create(volume.EngineName, volume.Id))
            ? _volumes.DataOf(volume.EngineName)
            : throw RuntimeException.Rejected($"another volume named {volume.EngineName} exists on this node")));

    public Task<string?> FindVolumeUserAsync(VolumeReference volume, CancellationToken ct) =>
        Task.FromResult(GuardIo(() => UserOf(volume.EngineName)?.Owner.Value));

    public async Task RemoveVolumeAsync(VolumeReference volume, CancellationToken ct)
    {
        try
        {
            if (volume.Matches(_volumes.Find(volume.EngineName)))
            {
                if (IsInUse(volume.EngineName))
                    throw RuntimeException.Pending("a task that uses the volume is still stopping");
                _volumes.Detach(volume.EngineName);
            }
            await Task.Run(_volumes.DeleteDetached, ct).WaitAsync(ct);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw RuntimeException.Rejected($"cannot delete the volume's files: {e.Message}", e);
        }
    }

    public Task WatchVolumesAsync(Action changed, CancellationToken ct) => _volumes.WatchAsync(changed, ct);

    /// <summary>Stops the health checks. The tasks keep running.</summary>
    public async ValueTask DisposeAsync()
    {
        await _health.DisposeAsync();
        _planning.Dispose();
    }

    /// <summary>Saves the plan last, because a task exists once it has one.</summary>
    /// <param name="original">the task before <see cref="PodProcesses.AsTask"/> gave it a container's own ID</param>
    private void CreateTask(RuntimeTask task, RuntimeTask original)
    {
        var unenforced = string.Join(", ", _cgroups.Value.Unenforced(task.Limits));
        if (unenforced.Length > 0 && Interlocked.Exchange(ref _warned, 1) == 0)
            LogUnenforced(unenforced);
        if (task.Tuning is not { MemoryAndSwapBytes: 0, CpuShares: 0 })
            task.Notify("the swap limit and CPU shares have no effect: this node runs tasks as processes");
        var ports = new PodProcesses(_inspector).PortsOf(task) ?? HostPorts.Assign(task.HostPorts, PortsInUse());
        var sandbox = _sandboxes.Plan(task) with { Mounts = _mounts.Plan(task) };
        var planner = new ProcessPlanner(_options, _cgroups.Value);
        var plan = PodProcesses.WithPodIdentity(planner.Plan(task, sandbox, ports), original);
        var account = ProcessPlanner.Account(task.Container);

        // The plan is valid, so create its files, and give the task's user access to its secrets and configs.
        task.Files?.SetOwner(account?.User ?? LibC.geteuid(), account?.Group ?? 0);
        task.Files?.AllowExecution();
        task.Uploaded?.AllowExecution();
        task.Privileges.ServiceAccount?.SetOwner(account?.User ?? LibC.geteuid());
        var directory = _inspector.DirectoryOf(task.TaskId.Value);
        Directory.CreateDirectory(directory.Path, DurableFile.OwnerOnlyDirectory);
        Directory.CreateDirectory(TaskDirectory.MarkerDirectory(_options.Root));
        if (!sandbox.Hosts.IsEmpty)
            WriteHosts(directory, sandbox);
        _mounts.Create(task, sandbox.Mounts, account, IsInUse);
        var empty = sandbox.Mounts.Where(mount => !mount.ReadOnly && NewMount.IsEmpty(mount.Directory));
        (plan with { NewMounts = [.. empty.Select(mount => mount.Target)] }).Save(directory.SpecFile);
    }

    private VolumeInventory? Inventory() =>
        GuardIo(_volumes.List) is { IsEmpty: false } volumes ? new VolumeInventory { Volumes = volumes } : null;

    private bool IsInUse(string volume) => UserOf(volume) is not null;

    private ProcessPlan? UserOf(string volume) => _inspector.All().FirstOrDefault(plan =>
        plan.Sandbox.Mounts.Any(mount => mount.Volume == volume)
        && _inspector.Observe(plan).State == ContainerState.Running);

    private static T GuardIo<T>(Func<T> work) =>
        FileErrors.OrThrow(work, e => RuntimeException.Unavailable($"cannot access the volumes: {e.Message}", e));

    private static void WriteHosts(TaskDirectory directory, SandboxPlan sandbox)
    {
        File.WriteAllLines(directory.HostsFile, sandbox.Hosts);
        File.SetUnixFileMode(
            directory.HostsFile, DurableFile.OwnerOnly | UnixFileMode.GroupRead | UnixFileMode.OtherRead);
    }

    private ContainerObservation Observe(ProcessPlan plan) => _health.Track(plan, _inspector.Observe(plan));

    private List<PortConfig> PortsInUse() =>
        [.. _inspector.All().Where(plan => _inspector.Observe(plan).State != ContainerState.Exited)
            .SelectMany(plan => plan.Ports)];

    [LoggerMessage(LogLevel.Information, "Started task {TaskId} as process {Pid}")]
    private partial void LogStarted(string taskId, int pid);

    [LoggerMessage(LogLevel.Warning,
        "Tasks run without their {Limits} limits: this host's cgroups are not writable (logged only once)")]
    private partial void LogUnenforced(string limits);
}
