using System.Diagnostics;
using Microsoft.Extensions.Logging;
using Orchestrator.Core.Logging;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;
using Orchestrator.Core.Templating;
using Orchestrator.NodeAgent.Gateway;
using Orchestrator.NodeAgent.Networks;
using Orchestrator.NodeAgent.Pods;
using Orchestrator.NodeAgent.Runtime;
using Orchestrator.NodeAgent.Volumes;

namespace Orchestrator.NodeAgent.Tasks;

/// <summary>Executes runtime calls for tasks, with bounded concurrency.</summary>
internal sealed partial class RuntimeCalls(AgentContext agent, ContainerLister lister, Func<NodeDescription> node)
    : IDisposable
{
    /// <summary>A pull can be slow. A change of desired state cancels it.</summary>
    private static readonly TimeSpan PrepareTimeout = TimeSpan.FromHours(1);
    private static readonly TimeSpan ChangeTimeout = TimeSpan.FromMinutes(2);
    private static readonly TimeSpan InspectTimeout = TimeSpan.FromSeconds(30);

    /// <summary>Stops mostly wait, so their concurrency limit is this many times higher.</summary>
    private const int StopConcurrencyFactor = 4;

    private readonly ILogger _log = agent.Loggers.For("Agents.RuntimeCalls");
    private readonly SemaphoreSlim _prepares = new(agent.Options.Parallelism);
    private readonly SemaphoreSlim _changes = new(agent.Options.Parallelism);
    private readonly SemaphoreSlim _stops = new(agent.Options.Parallelism * StopConcurrencyFactor);
    private readonly PodInspector _pods = new(agent);
    private readonly GracefulStop _graceful = new(agent);
    private readonly BindSourceDisks _disks =
        new(Path.Combine(agent.Options.DataDirectory, "bind-disks"), BindSourceDisks.HostMountPoints);

    public TaskVolumePopulator Populator { get; } = new(agent); // copies uploaded project files into volumes

    /// <summary>Scratch volumes, like Kubernetes' emptyDir.</summary>
    public TaskScratch Scratch { get; } = new(agent);

    /// <summary>Runs before a task's containers are removed, without counting towards the concurrency limit.</summary>
    public Func<TaskId, CancellationToken, Task> BeforeRemoval { get; init; } = (_, _) => Task.CompletedTask;

    /// <inheritdoc cref="RuntimeTask.QueryLeader"/>
    public Func<EngineUseRequest, CancellationToken, Task<EngineUse?>> QueryLeader { get; init; } =
        (_, _) => Task.FromResult<EngineUse?>(null);

    /// <summary>Returns the container after an inspection, a preparation, a start, a port check or a port scan. A
    /// drain returns it only if it has connections to wait for. Other calls return null.</summary>
    /// <exception cref="RuntimeException">the runtime rejected the call or did not respond</exception>
    public async Task<ContainerObservation?> ExecuteAsync(TaskRecord task, Step.Call call, CancellationToken ct) =>
        call switch
        {
            Step.Locate => await LocateAsync(task, ct),
            Step.Probe probe => probe.Container with { Sockets = ListeningPorts.SocketsOf(probe.Container.Pid) },
            ScanPorts scan => scan.Container with { Listening = [.. ListeningPorts.Of(scan.Container.Pid)] },
            Step.Drain drain => FindOpenConnections(drain),
            _ => await ExecuteThrottledAsync(task, call, ct),
        };

    /// <summary>Finds the task's container, and checks whether a reboot or an engine shutdown has ended it.</summary>
    private async Task<ContainerObservation?> LocateAsync(TaskRecord task, CancellationToken ct) =>
        (await lister.ListAsync(ct)).FirstOrDefault(found => found.TaskId == task.TaskId) is { } located
            ? await Timed.RunAsync(
                token => Interruptions.CheckAsync(agent, task, located, token), InspectTimeout, agent.Clock, ct)
            : null;

    private async Task<ContainerObservation?> ExecuteThrottledAsync(
        TaskRecord task, Step.Call call, CancellationToken ct)
    {
        if (call is Step.Remove)
            await BeforeRemoval(task.TaskId, ct);
        using var permit = await SemaphoreOf(call).AcquireAsync(ct);
        using var span = AgentInstruments.Begin(call, task.Assignment);
        try
        {
            var start = Stopwatch.GetTimestamp();
            var result = await Timed.RunAsync(
                token => DispatchAsync(task, call, token), TimeoutOf(task, call), agent.Clock, ct);
            AgentInstruments.Count(call, start);
            if (call is not Step.Inspect && _log.IsEnabled(LogLevel.Debug))
                LogDone(_log, task.Assignment.TaskName, call.GetType().Name, Stopwatch.GetElapsedTime(start));
            return result;
        }
        catch (NetworkException e) when (call is Step.Prepare && DiskSpace.IsReadOnlyError(e.InnerException))
        {
            throw RuntimeException.Rejected(e.Message, e); // waiting would not help
        }
        catch (NetworkException e)
        {
            // A transient error that is neither the task's nor the runtime's fault, so the task waits.
            throw RuntimeException.Pending($"network: {e.Message}", e);
        }
    }

    /// <inheritdoc cref="PodInspector.InspectAsync"/>
    /// <exception cref="RuntimeException">the runtime did not respond</exception>
    public async Task<ImmutableArray<ContainerObservation>> InspectPodAsync(TaskRecord task, CancellationToken ct)
    {
        using var permit = await _changes.AcquireAsync(ct);
        return await Timed.RunAsync(token => _pods.InspectAsync(task, token), InspectTimeout, agent.Clock, ct);
    }

    /// <summary>Releases a task's files, networks and scratch space after its containers are removed.</summary>
    public async Task ReleaseAsync(TaskId task, CancellationToken ct)
    {
        agent.Files.Remove(task);
        agent.Sockets?.Listeners.Close(agent.Sockets.PathOf(task));
        await agent.Network.ReleaseAsync(task, ct);
        await Scratch.DeleteAsync(task, ct);
    }

    public void Dispose()
    {
        _prepares.Dispose();
        _changes.Dispose();
        _stops.Dispose();
    }

    private SemaphoreSlim SemaphoreOf(Step.Call call) => call switch
    {
        Step.Prepare => _prepares,
        Step.Stop or StopSidecar or SuspendTask => _stops,
        _ => _changes,
    };

    private static TimeSpan TimeoutOf(TaskRecord task, Step.Call call) => call switch
    {
        Step.Prepare => PrepareTimeout,
        Step.Stop stop => stop.Grace + ChangeTimeout,
        SuspendTask => task.StopGracePeriod + ChangeTimeout,
        StopSidecar => GracefulStop.RestartGrace(task) + ChangeTimeout,
        Step.Inspect => InspectTimeout,
        _ => ChangeTimeout,
    };

    private async Task<ContainerObservation?> DispatchAsync(TaskRecord task, Step.Call call, CancellationToken ct)
    {
        var notice = ""; // an informational message for the task's status, such as the use of a cached image
        var uploads = new UploadResult();
        // A connection that the engine accepted before the rules arrived would outlast them.
        if (call is Step.Start or StartPodContainer { IsRestart: false } && !task.Assignment.HostPorts.IsEmpty)
            await agent.Network.WaitForPortRulesAsync(task.TaskId, ct);
        switch (call)
        {
            case Step.Prepare:
                ContainerObservation? created = null;
                var id = await PrepareAsync(task, text => notice = text, found => created = found, ct);
                if (created is null && WritableMounts.Exist(task.Assignment.Template)) // it may be a database
                    created = await agent.Runtime.InspectAsync(id, ct);
                return new(id, task.TaskId, ContainerState.Created)
                {
                    Notice = notice, Facts = created?.Facts, Volumes = created?.Volumes ?? [],
                };
            case Step.Start start:
                uploads = await BeforeStartAsync(task.Assignment, podContainer: null, ct);
                await agent.Runtime.StartAsync(start.ContainerId, ct);
                return Started(start.ContainerId, task.TaskId, uploads);
            case StartPodContainer start:
                await StartInPodAsync(task.Assignment, start, result => uploads = result, ct);
                return Started(start.ContainerId, task.TaskId, uploads);
            case Step.Stop stop:
                await StopAsync(task, stop, ct);
                return null;
            case StopSidecar stop:
                if (await agent.Runtime.InspectAsync(stop.ContainerId, ct) is { } sidecar)
                    await _graceful.RunAsync(task, [sidecar], GracefulStop.RestartGrace(task), ct);
                return null;
            case SuspendTask suspend:
                await SuspendAsync(task, suspend, ct);
                return null;
            case RestartTask:
                await RestartAsync(task, ct);
                return null;
            case Step.Remove when task.IsPod:
                // The pause container last: the others use its namespaces.
                var containers = await _pods.ListAsync(task, ct);
                foreach (var container in containers.OrderBy(entry => entry.NameInPod == PodRole.Pause))
                    await RemoveAsync(task, container.ContainerId, ct);
                return null;
            case Step.Remove remove:
                await RemoveAsync(task, remove.ContainerId, ct);
                return null;
            case Step.Inspect inspect:
                return await agent.Runtime.InspectAsync(inspect.ContainerId, ct) is { } found
                    ? await Interruptions.CheckAsync(agent, task, LocalPorts.AddTo(found, task), ct)
                    : await Interruptions.CheckMissingAsync(agent, task, ct);
            default:
                throw new UnreachableException($"unknown call: {call}");
        }
    }

    private async Task RemoveAsync(TaskRecord task, string containerId, CancellationToken ct)
    {
        await UnrecordedVolumes.KeepAsync(agent.Runtime, task, containerId, ct);
        await agent.Runtime.RemoveAsync(containerId, ct);
    }

    /// <returns>the id of the main container</returns>
    private async Task<string> PrepareAsync(
        TaskRecord record, Action<string> notify, Action<ContainerObservation> inspected, CancellationToken ct)
    {
        var task = record.Assignment;
        var builder = new RuntimeTaskBuilder(agent, node, Scratch);
        var main = builder.Build(task, podContainer: null) with { QueryLeader = QueryLeader };
        // All containers are resolved before any is created: each may be rejected, or lack a secret.
        var others = task.Template.PodContainers()
            .Select(item => (item.Name, Spec: WithNamedErrors(item.Name, () => builder.Build(task.ViewOf(item), item))))
            .ToArray();
        foreach (var container in others.Select(other => other.Spec).Prepend(main))
            await _disks.RequireMountedAsync(container.DataMounts, ct);
        main = await AttachNetworksAsync(main with { Notify = notify, Inspected = inspected }, task, ct);
        if (task.StableHostname.Length > 0)
            main = await WithStableHostnameAsync(task, main, others, ct);
        await Scratch.CreateAsync( // no container starts yet, so subpaths are not mounted until BeforeStartAsync
            [.. main.Scratch, .. others.SelectMany(one => one.Spec.Scratch)], starts: false, ct);
        return record.IsPod
            ? await PreparePodAsync(task, main, others, notify, ct)
            : await agent.Runtime.PrepareAsync(main, ct);
    }

    /// <summary>Names a task that keeps data. Its first task has no volume yet, so its images are read.</summary>
    private async Task<RuntimeTask> WithStableHostnameAsync(
        Assignment task, RuntimeTask main, (string Name, RuntimeTask Spec)[] others, CancellationToken ct)
    {
        var keepsData = task.Data.DataOf(task.Template).Any()
            || main.Shared.Any(source => source.Dependency is { Volumes: true, ReadOnly: false });
        if (!keepsData && task.KeepsImageVolumes)
        {
            keepsData = await HasVolumeAsync("", main);
            main = main with { Pull = main.Pull == PullPolicy.Always ? PullPolicy.Missing : main.Pull }; // just pulled
            foreach (var (name, spec) in others)
                await WithNamedErrorsAsync(name, async () => keepsData = keepsData || await HasVolumeAsync(name, spec));
        }
        return keepsData ? main with { Container = main.Container with { Hostname = task.StableHostname } } : main;

        async Task<bool> HasVolumeAsync(string name, RuntimeTask spec) =>
            (await agent.Runtime.ReadImageVolumesAsync(spec, ct)).Except(spec.Scratch.Select(scratch => scratch.Target))
            .Any(path => task.KeepsImageVolumeAt(name, MountSources.Normalize(path))
                && ImageVolumes.MountAt(spec.Container, MountSources.Normalize(path)) is null);
    }

    /// <summary>Creates the pause container first and the main one last. If that exists, the pod is complete.</summary>
    private async Task<string> PreparePodAsync(
        Assignment task, RuntimeTask main, (string Name, RuntimeTask Spec)[] others, Action<string> notify,
        CancellationToken ct)
    {
        var pauseId = await agent.Runtime.PrepareAsync(PodRole.PauseFor(main), ct);
        var role = new PodRole("", pauseId) { SharesPid = PodOptions.SharesPid.Read(task.ServiceLabels) };
        foreach (var (name, spec) in others)
        {
            var inPod = spec with
            {
                Name = $"{main.Name}.{name}", Pod = role with { NameInPod = name }, ResolverFile = main.ResolverFile,
                Notify = text => notify($"container {name}: {text}"), QueryLeader = QueryLeader,
            };
            await WithNamedErrorsAsync(name, () => agent.Runtime.PrepareAsync(inPod, ct));
        }
        return await agent.Runtime.PrepareAsync(main with { Pod = role }, ct);
    }

    private static ContainerObservation Started(string container, TaskId task, UploadResult uploads) =>
        new(container, task, ContainerState.Running)
        {
            Notice = uploads.Notice, HasUnappliedUploads = uploads.HasFailed,
        };

    private Task StartInPodAsync(
        Assignment task, StartPodContainer start, Action<UploadResult> notify, CancellationToken ct) =>
        task.Template.PodContainers().FirstOrDefault(item => item.Name == start.Name) is not { } podContainer
            ? agent.Runtime.StartAsync(start.ContainerId, ct)
            : WithNamedErrorsAsync(start.Name, async () =>
            {
                notify(await BeforeStartAsync(task.ViewOf(podContainer), podContainer, ct));
                await (start.IsRestart
                    ? agent.Runtime.RestartAsync(start.ContainerId, ct)
                    : agent.Runtime.StartAsync(start.ContainerId, ct));
            });

    /// <param name="task">the assignment as it applies to this container</param>
    private async Task<UploadResult> BeforeStartAsync(Assignment task, PodContainer? podContainer, CancellationToken ct)
    {
        agent.Files.VerifyFiles(task.TaskId, task.Template.Container, podContainer?.Name ?? "");
        agent.Files.VerifyAccount(task);
        agent.Sockets?.BeforeStart(task);
        var uploads = await Populator.ApplyAsync(task, podContainer?.Name ?? "", ct);
        if (task.Template.Container.Mounts.Any(PodFeatures.IsScratch))
            await Scratch.CreateAsync(
                Scratch.Plan(task, podContainer, TemplateContext.Of(task, node())), starts: true, ct);
        return uploads;
    }

    /// <summary>Pods and pre-stop hooks need several calls. A fenced task is force-stopped, without hooks.</summary>
    private async Task StopAsync(TaskRecord task, Step.Stop stop, CancellationToken ct)
    {
        if (!GracefulStop.AppliesTo(task))
            await agent.Runtime.StopAsync(stop.ContainerId, stop.Grace, ct);
        else if (task.Fenced.Length > 0)
            await _graceful.FenceAsync(task, ct);
        else if (task.IsPod)
            await _graceful.RunAsync(task, await _pods.ListAsync(task, ct), stop.Grace, ct);
        else if (await agent.Runtime.InspectAsync(stop.ContainerId, ct) is { } container)
            await _graceful.RunAsync(task, [container], stop.Grace, ct);
    }

    /// <summary>Stops containers so that they can restart in the same task. After a failed health check, it stops only
    /// the main container. For a backup, restore or move, it stops all except the pause container.</summary>
    private async Task SuspendAsync(TaskRecord task, SuspendTask suspend, CancellationToken ct)
    {
        if (task.IsPod && !suspend.Unhealthy)
            await _graceful.RunAsync(
                task, (await _pods.ListAsync(task, ct)).Where(one => one.NameInPod != PodRole.Pause),
                task.StopGracePeriod, ct);
        else if (await agent.Runtime.InspectAsync(task.ContainerId, ct) is { } main)
            await _graceful.RunAsync(task, [main], task.StopGracePeriod, ct);
    }

    private async Task RestartAsync(TaskRecord task, CancellationToken ct)
    {
        // After a reboot, the task's secrets and networks are gone, and the managers may have replaced it.
        if (task.Boot != agent.Uptime().Boot)
            throw TerminalStatus.ErrorFor(TaskErrorKind.HostEvent);
        if (task.IsPod)
            await RestartSidecarsAsync(task, ct);
        await BeforeStartAsync(task.Assignment, podContainer: null, ct);
        await agent.Runtime.RestartAsync(task.ContainerId, ct);
    }

    /// <summary>Fails unless the pause container runs, because it holds the pod's namespaces.</summary>
    private async Task RestartSidecarsAsync(TaskRecord task, CancellationToken ct)
    {
        var pod = new PodView(task, InspectResult.Absent with { PodContainers = await _pods.ListAsync(task, ct) });
        if (pod.Pause is { State: ContainerState.Exited } pause
            && (await Interruptions.CheckAsync(agent, task, pause, ct)).Interruption is { } interruption)
            throw TerminalStatus.ErrorFor(interruption);
        if (pod.Pause?.State != ContainerState.Running)
            throw RuntimeException.Rejected($"{PodStepper.PauseTitle} has ended");
        foreach (var (spec, record, _) in pod.Containers.Where(item => item.IsSidecar && !item.IsRunning))
            await StartInPodAsync(
                task.Assignment, new(spec.Name, record.ContainerId, IsRestart: true), notify: _ => { }, ct);
    }

    private static RuntimeTask WithNamedErrors(string name, Func<RuntimeTask> work)
    {
        try
        {
            return work();
        }
        catch (RuntimeException e)
        {
            throw PrefixError(name, e);
        }
    }

    private static async Task WithNamedErrorsAsync(string name, Func<Task> work)
    {
        try
        {
            await work();
        }
        catch (RuntimeException e)
        {
            throw PrefixError(name, e);
        }
    }

    private static RuntimeException PrefixError(string name, RuntimeException e) =>
        new(e.Failure, $"container {name}: {e.Message}", e) { Details = e.Details };

    private async Task<RuntimeTask> AttachNetworksAsync(RuntimeTask runtimeTask, Assignment task, CancellationToken ct)
    {
        if (task.Networks.IsEmpty)
            return runtimeTask;
        var networks = new TaskNetworks(task.TaskId, task.Networks, runtimeTask.Container.Dns)
        {
            Service = task.ServiceId, BlocksMetadata = task.BlocksMetadata,
        };
        var ready = await agent.Network.PrepareAsync(networks, ct);
        return runtimeTask with
        {
            Networks = [.. task.Networks.Zip(ready.Attachments, ToRuntimeNetwork)],
            ResolverFile = ready.ResolverFile,
        };
    }

    private static RuntimeNetwork ToRuntimeNetwork(AssignedNetwork assigned, string attachment) =>
        new(assigned.Network.Id, EngineNames.Of(assigned.Network.Namespace, assigned.Network.Name), attachment)
        {
            Aliases = assigned.Aliases,
            EngineDriver = assigned.Network.EngineDriver,
            ConfigFrom = assigned.Network.ConfigFrom,
            HidesIpv6 = assigned.Network.HidesIpv6,
            Options = assigned.Network.Options,
            DriverOptions = assigned.DriverOptions,
        };

    /// <inheritdoc cref="Step.Drain"/>
    private static ContainerObservation? FindOpenConnections(Step.Drain drain)
    {
        var table = ListeningPorts.TableOf(drain.Container.Pid);
        // Each proxied request is identified by its peer: the remote address of its connection.
        var proxied = drain.WaitsForProxies ? ListeningPorts.ProxiedRequestsIn(table).Except(drain.ExceptPeers) : [];
        ImmutableArray<string> awaited = [.. drain.OnlyPeers.IsEmpty ? proxied : proxied.Intersect(drain.OnlyPeers)];
        var isInUse = !awaited.IsEmpty || (!drain.OnlyProxied && ListeningPorts.AreInUse(table, drain.OnlyUnread));
        return isInUse ? drain.Container with { Requests = awaited } : null;
    }

    [LoggerMessage(LogLevel.Debug, "{Task}: {Call} took {Time}")]
    private static partial void LogDone(ILogger logger, string task, string call, TimeSpan time);
}
