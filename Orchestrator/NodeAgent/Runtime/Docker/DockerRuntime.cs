using System.Collections.Concurrent;
using System.Net;
using System.Runtime.CompilerServices;
using Docker.DotNet;
using Microsoft.Extensions.Logging;
using Orchestrator.Core.Names;
using Orchestrator.Core.Primitives.Linux;
using Engine = Docker.DotNet.Models;

namespace Orchestrator.NodeAgent.Runtime.Docker;

/// <summary>
/// Runs tasks as Docker containers. Containers without this cluster's label are treated as missing, whatever ID a
/// caller passes.
/// </summary>
/// <param name="client">disposed with the runtime</param>
/// <param name="images">null: images are neither tracked nor pushed</param>
public sealed class DockerRuntime(
    EngineClient client, ClusterId cluster, TimeProvider time, ILogger log, ImageStore? images = null)
    : IContainerRuntime, IEngineRuntime, IVolumeRuntime
{
    internal const string KindName = "docker";

    private const int MaxInspects = 8;

    /// <summary>Extra time for starting and removing, which run hooks and wait for disks and cgroups.</summary>
    private static readonly TimeSpan ChangeTimeout = TimeSpan.FromSeconds(50);

    /// <summary>A network file system that hangs must not keep an unhealthy task from being replaced.</summary>
    private static readonly TimeSpan WalkTimeout = TimeSpan.FromSeconds(15);

    private readonly ContainerCreator _creator = new(client, cluster, time, log, images);
    private readonly PodCreator _pods = new(client);
    private readonly NetworkConnector _networkConnector = new(client);
    private readonly EventWatcher _events = new(client, cluster, time, log);
    private readonly ContainerLogReader _logs = new(client);
    private readonly FileChanges _fileChanges = new();
    private readonly ContainerCommands _commands = new(client, time);
    private readonly ContainerChecks _checks = new(client);
    private readonly TmpfsMountPoints _tmpfs = new(client, time, log);
    private readonly OwnedContainers _ownedContainers = new();
    private readonly ContainerProcesses _processes = new();
    private readonly EngineShutdown _shutdown = new(client, time);
    private readonly ImageVolumeTracker _imageVolumes = new(time);
    private readonly EngineDescriber _describer = new(client, cluster, time, images);

    /// <summary>Of created containers. Each is examined once, so that a share that hangs later blocks no inspection.
    /// </summary>
    private readonly ConcurrentDictionary<string, Task<ImmutableArray<string>>> _sharedPaths = [];
    private long _hostMemory;

    public string Kind => KindName;

    public EngineClient Client => client;

    public ImageStore? Images => images;

    public IEngineAttachments Attachments { get; } = new EngineAttachments(client, cluster, log);

    private EngineVolumes Volumes => _creator.Volumes;

    public Task<NodeDescription> DescribeAsync(CancellationToken ct) => _describer.DescribeAsync(ReadInfoAsync, ct);

    public async Task<string> PrepareAsync(RuntimeTask task, CancellationToken ct)
    {
        Invariant.Require(task.ClusterId == cluster, "a runtime makes containers of its own cluster only");
        await new ForeignServers(client, cluster).RequireNoWriterAsync(task, ct);
        try
        {
            var (id, hasOwnVolumes) = await (task.Pod is { } roleInPod
                ? _pods.CreateAsync(_creator, task, roleInPod, ct)
                : _creator.CreateAsync(task, ct));
            _ownedContainers.AddConnected(id);
            if (task.Container.Mounts.Any(mount => mount.Type == MountType.Tmpfs))
                _tmpfs.Track(id);
            if (hasOwnVolumes && await InspectAsync(id, ct) is { } created) // they are reported before the start
                task.Inspected(created);
            await RequireNoForeignServerAsync(task, id, ct);
            return id;
        }
        catch (RuntimeException e) when (EngineFailures.RejectedPath(e, task.Container.Mounts) is { } path)
        {
            throw new RuntimeException(e.Failure, e.Message, e.InnerException) { Details = new() { HostPath = path } };
        }
    }

    public Task<ImmutableArray<string>> ReadImageVolumesAsync(RuntimeTask task, CancellationToken ct) =>
        _creator.ReadImageVolumesAsync(task, ct);

    public async Task RestartAsync(string containerId, CancellationToken ct)
    {
        var container = await FindAsync(containerId, ct) ?? throw NotFound(containerId);
        await _tmpfs.BeforeRestartAsync(container, ct);
        await StartAsync(containerId, ct);
    }

    public async Task StartAsync(string containerId, CancellationToken ct)
    {
        if (!_ownedContainers.IsConnected(containerId)) // it may not be connected to all of its networks yet
        {
            var container = await FindAsync(containerId, ct) ?? throw NotFound(containerId);
            await _networkConnector.CompleteAsync(container, ct);
            _ownedContainers.AddConnected(containerId);
            if (TmpfsMountPoints.AreNeededBy(container))
                _tmpfs.Track(containerId);
        }
        _creator.Subpaths.Prepare(containerId);
        _imageVolumes.BeforeStart(containerId);
        await _tmpfs.BeforeStartAsync(containerId, ct);
        try
        {
            await SendStartAsync(containerId, ct);
        }
        catch (RuntimeException e) when (e.Failure != RuntimeFailure.Unavailable)
        {
            var existing = await FindAsync(containerId, ct);
            if (existing is null or { State.Status: "removing" or "dead" })
                throw NotFound(containerId);
            if (!await new StartFailureDiagnosis(client, _creator.Networks).RepairAsync(existing, e, ct))
                throw;
            await SendStartAsync(containerId, ct);
        }
        finally
        {
            _checks.OnContainerStarted();
        }
        await _tmpfs.AfterStartAsync(containerId, ct);
    }

    public async Task StopAsync(string containerId, TimeSpan grace, CancellationToken ct)
    {
        if (!await IsOwnedAsync(containerId, ct))
            return;
        var seconds = ContainerMapper.WholeSeconds(grace);
        var stop = new Engine.ContainerStopParameters { WaitBeforeKillSeconds = (uint)seconds };
        // Docker.DotNet omits a 0, and the engine would then use the container's own stop timeout.
        await StopOrRemoveAsync(
            (docker, token) => seconds == 0
                ? KillAsync(docker, containerId, token)
                : docker.Containers.StopContainerAsync(containerId, stop, token),
            ChangeTimeout + TimeSpan.FromSeconds(seconds),
            ct);
    }

    public async Task RemoveAsync(string containerId, CancellationToken ct)
    {
        if (!await IsOwnedAsync(containerId, ct))
            return;
        var container = _imageVolumes.MayHaveAnonymousVolumes(containerId) ? await FindAsync(containerId, ct) : null;
        var anonymous = (container is null ? [] : AnonymousVolumes.Of(container))
            .ToLookup(mount => Volumes.IsRetained(mount.Name!, mount.Source));
        var options = new Engine.ContainerRemoveParameters { Force = true, RemoveVolumes = !anonymous[true].Any() };
        await StopOrRemoveAsync(
            (docker, token) => docker.Containers.RemoveContainerAsync(containerId, options, token), ChangeTimeout, ct);
        foreach (var volume in anonymous[false])
            if (anonymous[true].Any() || TaskVolumes.IsOwn(container!, volume)) // the engine has left it
                await Volumes.RemoveIfUnusedAsync(volume.Name!, ct);
        _imageVolumes.Forget(containerId);
        _tmpfs.Forget(containerId);
        _sharedPaths.TryRemove(containerId, out _);
        _ownedContainers.Remove(containerId);
        _creator.Subpaths.Release(containerId);
        await _creator.Networks.RetryPruneAsync(ct);
    }

    public async Task<ExecResult> ExecuteAsync(
        string containerId, ImmutableArray<string> command, TimeSpan timeout, CancellationToken ct)
    {
        await RequireOwnedAsync(containerId, ct);
        return await _commands.RunAsync(containerId, command, timeout, checks: null, ct);
    }

    public async Task<ExecResult> ProbeAsync(
        string containerId, ImmutableArray<string> command, TimeSpan timeout, CancellationToken ct)
    {
        await RequireOwnedAsync(containerId, ct);
        return await _commands.RunAsync(containerId, command, timeout, _checks, ct);
    }

    public Task<bool> IsOfCheckAsync(TaskPort port, CancellationToken ct) => _checks.HoldAsync(port, this, ct);

    public async Task<ContainerObservation?> InspectAsync(string containerId, CancellationToken ct)
    {
        if (await FindAsync(containerId, ct) is not { } found || ObservationReader.Read(found, cluster) is not { } read)
            return null;
        var container = _events.Kills.AddTo(read) with { Volumes = _imageVolumes.Inspect(found, read) };
        if (container is { State: ContainerState.Created, Facts: { } facts })
        {
            var shared = _sharedPaths.GetOrAdd(containerId, _ => FactsReader.FindSharedPathsAsync(found, facts, time));
            return container with { Facts = facts with { SharedPaths = await shared.WaitAsync(ct) } };
        }
        if (container.Health != ContainerHealth.Unhealthy)
            return container;
        try
        {
            return await Task.Run(() => NewMount.WithChanges(container), ct).WaitAsync(WalkTimeout, time, ct);
        }
        catch (TimeoutException)
        {
            return container;
        }
    }

    /// <summary>One list call, which the engine serves from memory even if a container is stuck.</summary>
    /// <remarks>Stopped containers are inspected for their exit code, and running ones once for their image volumes.
    /// The others lack PID and times.</remarks>
    public async Task<IReadOnlyList<ContainerObservation>> ListAsync(CancellationToken ct)
    {
        var listedAt = time.GetUtcNow();
        var containers = await client.ListContainersAsync(cluster, ct);
        _imageVolumes.KeepOnly(containers.Select(container => container.ID), listedAt);
        var withNewVolumes = containers.Where(container => container.Mounts?.Any(AnonymousVolumes.IsAnonymous) == true)
            .Select(container => container.ID).Where(id => !_imageVolumes.IsKnownToRun(id)).ToHashSet();
        var listed = containers.Select(summary => ObservationReader.Read(summary, cluster))
            .OfType<ContainerObservation>().ToArray();
        _ownedContainers.Replace(listed.Select(container => container.ContainerId));
        // Unmounts the volume subpaths of containers that were removed externally.
        await _creator.ReleaseLostSubpathsAsync(containers.Select(container => container.ID), ct);
        var observed = new ContainerObservation?[listed.Length]; // null: removed since the listing
        await Parallel.ForAsync(
            0, listed.Length, new ParallelOptions { MaxDegreeOfParallelism = MaxInspects, CancellationToken = ct },
            async (i, token) => observed[i] =
                listed[i].State == ContainerState.Running && !withNewVolumes.Contains(listed[i].ContainerId)
                    ? listed[i] with { Volumes = _imageVolumes.VolumesOf(listed[i].ContainerId) }
                    : await InspectAsync(listed[i].ContainerId, token));
        return [.. observed.OfType<ContainerObservation>()];
    }

    public async Task<IReadOnlyList<ContainerObservation>> InspectTaskAsync(TaskId task, CancellationToken ct)
    {
        var filters = Filters.Of(("label", [Filters.Label(cluster), $"{LabelNames.TaskId}={task}"]));
        var listed = await client.QueryContainersAsync(new() { All = true, Filters = filters }, ct);
        // Oldest first, so that a task's original container precedes any copy of it.
        var found = await Task.WhenAll(listed.Reverse().Select(container => InspectAsync(container.ID, ct)));
        return [.. found.OfType<ContainerObservation>().Where(container => container.TaskId == task)];
    }

    /// <summary>If systemd gives this daemon its own mount namespace, the engine cannot see its mounts.</summary>
    /// <returns>the path of the engine's mount namespace; null if it is the daemon's, or is not visible</returns>
    public async Task<string?> FindMountNamespaceAsync(CancellationToken ct)
    {
        var credentials = new byte[3 * sizeof(int)];
        await using (var connection = await client.ConnectAsync(ct))
            connection.Socket.GetRawSocketOption(LibC.SOL_SOCKET, LibC.SO_PEERCRED, credentials);
        var path = $"/proc/{BitConverter.ToInt32(credentials)}/ns/mnt";
        return new FileInfo(path).LinkTarget is { } ns && ns != new FileInfo("/proc/self/ns/mnt").LinkTarget
            ? path
            : null;
    }

    public IReadOnlySet<string> FindDead(IEnumerable<string> containerIds) => _processes.FindDead(containerIds);

    public ImmutableArray<ImageVolume> CheckVolumes(string containerId) => _imageVolumes.CheckNow(containerId);

    public Task<bool> EndedWithEngineAsync(ContainerObservation ended, CancellationToken ct) =>
        _shutdown.EndedWithEngineAsync(ended, ct);

    public Task<bool> WasSignaledAsync(string containerId, CancellationToken ct) =>
        _events.HasKillEventAsync(containerId, ct);

    public async IAsyncEnumerable<RuntimeEvent> WatchAsync([EnumeratorCancellation] CancellationToken ct)
    {
        await foreach (var change in _events.WatchAsync(_imageVolumes, ct))
        {
            if (change.ContainerId is null) // any container may have changed
                _creator.Logs.ClearCache();
            yield return change;
        }
    }

    public async IAsyncEnumerable<LogLine> LogsAsync(
        ContainerObservation container, LogOptions options, [EnumeratorCancellation] CancellationToken ct)
    {
        await RequireOwnedAsync(container.ContainerId, ct);
        // To find a time, the engine decodes the whole log. The observation may be from a list, which names no files.
        var files = options is { Since: not null, Tail: < 0, Follow: false, Stdout: true, Stderr: true }
            ? container.LogFiles ?? (await InspectAsync(container.ContainerId, ct))?.LogFiles
            : null;
        var lines = files is { IsReadable: true }
            ? ReadFilesAsync(container with { State = ContainerState.Exited }, files, options, new(time), ct)
            : _logs.ReadAsync(container, options, ct);
        await foreach (var line in lines)
            yield return line;
    }

    /// <summary>A daemon that may not read the engine's folder uses its API.</summary>
    public IAsyncEnumerable<LogLine> FollowLazilyAsync(
        ContainerObservation container, LogOptions options, Signal changed, CancellationToken ct) =>
        container.LogFiles is { IsReadable: true } files
            ? ReadFilesAsync(container, files, options, changed, ct)
            : LogsAsync(container, options, ct);

    public bool MaySkipLogFiles(ContainerObservation container, bool isLazy) =>
        !(isLazy && container.LogFiles is { IsReadable: true });

    /// <summary>Follows the log unless the observation says that the container has exited.</summary>
    private IAsyncEnumerable<LogLine> ReadFilesAsync(
        ContainerObservation container, JsonLogFiles files, LogOptions options, Signal changed, CancellationToken ct)
    {
        var follower = new JsonLogFollower(files, _fileChanges, IsRunningAsync, time);
        return LineAssembler.JoinAsync(container.TaskId, follower.ReadAsync(container, options.Since, changed, ct));

        async Task<bool> IsRunningAsync(CancellationToken token) =>
            await FindAsync(container.ContainerId, token) is { State.Running: true };
    }

    public async Task<ContainerStats> StatsAsync(string containerId, CancellationToken ct)
    {
        await RequireOwnedAsync(containerId, ct);
        var parameters = new Engine.ContainerStatsParameters { Stream = false, OneShot = true };
        var response = new Engine.ContainerStatsResponse();
        var listener = new SyncProgress<Engine.ContainerStatsResponse>(stats => response = stats);
        await client.RequestAsync(
            (docker, token) => docker.Containers.GetContainerStatsAsync(containerId, parameters, listener, token), ct);
        if (_hostMemory == 0)
            await ReadInfoAsync(ct);
        return StatsReader.Read(response, _hostMemory);
    }

    public Task ReconcileNetworksAsync(ImmutableArray<RuntimeNetwork> networks, CancellationToken ct) =>
        _creator.Networks.ReconcileAsync(networks, ct);

    public Task<NetworkId?> FindNetworkAsync(string engineId, CancellationToken ct) =>
        _creator.Networks.FindAsync(engineId, ct);

    public Task RemoveVolumeAsync(VolumeReference volume, CancellationToken ct) =>
        Volumes.RemoveAsync(volume, RemoveAsync, ct);

    public Task<string?> LocateVolumeAsync(VolumeReference volume, CancellationToken ct) =>
        Volumes.LocateAsync(volume, ct);

    public Task<string> CreateVolumeAsync(VolumeReference volume, CancellationToken ct) =>
        Volumes.CreateAsync(volume, ct);

    public Task<string?> FindVolumeUserAsync(VolumeReference volume, CancellationToken ct) =>
        Volumes.FindUserAsync(volume, ct);

    public Task<string?> FindPathUserAsync(string[] paths, PathUsers users, CancellationToken ct) =>
        Volumes.FindUserAsync(paths, users, ct);

    public void RetainVolumes(IEnumerable<string> engineNames) => Volumes.Retain(engineNames);

    /// <inheritdoc cref="TaskVolumes.SweepAsync"/>
    internal Task<bool> SweepVolumesAsync(Func<TaskId, bool> isAssigned, CancellationToken ct) =>
        _creator.TaskVolumes.SweepAsync(isAssigned, ct);

    public Task WatchVolumesAsync(Action changed, CancellationToken ct) => Volumes.WatchAsync(changed, ct);

    public ValueTask DisposeAsync()
    {
        client.Dispose();
        return _fileChanges.DisposeAsync();
    }

    private async Task<Engine.SystemInfoResponse> ReadInfoAsync(CancellationToken ct)
    {
        var info = await client.GetInfoAsync(ct);
        _hostMemory = info.MemTotal;
        _shutdown.SetLiveRestore(info.LiveRestoreEnabled);
        images?.SetEngineInfo(info);
        _creator.Logs.SetEngineInfo(info);
        return info;
    }

    /// <returns>null when there is no such container of this cluster</returns>
    private async Task<Engine.ContainerInspectResponse?> FindAsync(string containerId, CancellationToken ct)
    {
        if (await client.FindContainerAsync(containerId, ct) is not { } details
            || ObservationReader.Read(details, cluster) is not { } found)
            return null;
        _ownedContainers.Add(found.ContainerId);
        _processes.Calibrate(found); // learns whether container PIDs are visible to this daemon, which FindDead needs
        return details;
    }

    /// <summary>Only the created container shows what the task runs. While the task waits, that container is removed,
    /// because the task would otherwise count as prepared.</summary>
    private async Task RequireNoForeignServerAsync(RuntimeTask task, string containerId, CancellationToken ct)
    {
        if (!task.HasDefaultClaims || !WritableMounts.Of(task.Container).Any()
            || await InspectAsync(containerId, ct) is not { } created)
            return;
        task.Inspected(created);
        if (created.Facts is not { } facts)
            return;
        try
        {
            await new ForeignServers(client, cluster).RequireNoServerAsync(task, facts, ct);
        }
        catch (RuntimeException)
        {
            await RemoveAsync(containerId, ct);
            throw;
        }
    }

    private async Task SendStartAsync(string containerId, CancellationToken ct)
    {
        try
        {
            await client.RequestAsync(
                (docker, token) => docker.Containers.StartContainerAsync(containerId, null, token), ChangeTimeout, ct);
        }
        catch (RuntimeException e) when (e.Failure == RuntimeFailure.NotFound)
        {
            // The missing object may be a network or a driver. StartAsync checks whether it is the container.
            throw RuntimeException.Pending(e.Message, e.InnerException);
        }
    }

    private static async Task KillAsync(IDockerClient docker, string containerId, CancellationToken ct)
    {
        try
        {
            await docker.Containers.KillContainerAsync(containerId, new(), ct);
        }
        catch (DockerApiException e) when (e.StatusCode == HttpStatusCode.Conflict)
        {
            // The container is not running.
        }
    }

    /// <summary>Runs a stop or remove call. A missing container is success; any other error is retryable.</summary>
    private async Task StopOrRemoveAsync(
        Func<IDockerClient, CancellationToken, Task> call, TimeSpan timeout, CancellationToken ct)
    {
        try
        {
            await client.RequestUnlessMissingAsync(call, timeout, ct);
        }
        catch (RuntimeException e) when (e.Status() is not null)
        {
            throw RuntimeException.Unavailable(e.Message, e);
        }
    }

    private async Task RequireOwnedAsync(string containerId, CancellationToken ct)
    {
        if (!await IsOwnedAsync(containerId, ct))
            throw NotFound(containerId);
    }

    private static RuntimeException NotFound(string containerId) =>
        new(RuntimeFailure.NotFound, $"No such container in this cluster: '{containerId}'");

    private async Task<bool> IsOwnedAsync(string containerId, CancellationToken ct) =>
        _ownedContainers.Contains(containerId) || await InspectAsync(containerId, ct) is not null;
}
