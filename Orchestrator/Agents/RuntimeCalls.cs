using System.Diagnostics;
using Microsoft.Extensions.Logging;
using Orchestrator.Model;
using Orchestrator.Model.Options;
using Orchestrator.Model.Templating;
using Orchestrator.Networking;
using Orchestrator.Primitives.Templates;
using Orchestrator.Runtime;

namespace Orchestrator.Agents;

/// <summary>Makes the calls that tasks need, not too many at once.</summary>
internal sealed partial class RuntimeCalls(AgentContext agent, ContainerDirectory directory, Func<NodeDescription> node)
    : IDisposable
{
    /// <summary>A pull may take long; it can be cancelled by what the managers want.</summary>
    private static readonly TimeSpan PrepareLimit = TimeSpan.FromHours(1);
    private static readonly TimeSpan ChangeLimit = TimeSpan.FromMinutes(2);
    private static readonly TimeSpan InspectLimit = TimeSpan.FromSeconds(30);

    /// <summary>Stops mostly wait, so more of them may do it at once.</summary>
    private const int StopsForEachCall = 4;

    private readonly ILogger _log = agent.Loggers.CreateLogger<RuntimeCalls>();
    private readonly SemaphoreSlim _prepares = new(agent.Options.Parallelism);
    private readonly SemaphoreSlim _changes = new(agent.Options.Parallelism);
    private readonly SemaphoreSlim _stops = new(agent.Options.Parallelism * StopsForEachCall);

    /// <summary>The container as it is after a look or a preparation; else null.</summary>
    /// <exception cref="RuntimeException">the runtime refused or did not answer</exception>
    public async Task<ContainerObservation?> MakeAsync(TaskRecord task, Step.Call call, CancellationToken ct)
    {
        if (call is Step.Locate)
            return (await directory.ListAsync(ct)).FirstOrDefault(found => found.TaskId == task.TaskId) is { } located
                ? await Timed.RunAsync(
                    token => Interruptions.CheckAsync(agent, task, located, token), InspectLimit, agent.Clock, ct)
                : null;
        if (call is Step.Probe probe)
            return ListeningPorts.Has(probe.Container.Pid, probe.Ports, probe.OneIsEnough) ? probe.Container : null;
        if (call is ScanPorts scan)
            return scan.Container with { Listening = [.. ListeningPorts.Of(scan.Container.Pid)] };
        if (call is Step.Drain drain)
            return (!drain.OnlyProxied && ListeningPorts.AreInUse(drain.Container.Pid, drain.OnlyUnserved))
                || (drain.WaitsForProxies && ListeningPorts.HaveProxiedRequests(drain.Container.Pid))
                    ? drain.Container
                    : null;
        var gate = GateOf(call);
        await gate.WaitAsync(ct);
        using var span = AgentInstruments.Begin(call, task.Assignment);
        try
        {
            var begin = Stopwatch.GetTimestamp();
            var made = await Timed.RunAsync(token => MakeNowAsync(task, call, token), LimitOf(call), agent.Clock, ct);
            AgentInstruments.Count(call, begin);
            if (call is not Step.Inspect && _log.IsEnabled(LogLevel.Debug))
                LogDone(_log, task.Assignment.TaskName, call.GetType().Name, Stopwatch.GetElapsedTime(begin));
            return made;
        }
        catch (NetworkException e)
        {
            // It passes without the task's doing: the runtime is well, and the task waits.
            throw new RuntimeException(RuntimeFailure.NotYet, $"network: {e.Message}", e);
        }
        finally
        {
            gate.Release();
        }
    }

    /// <summary>Nothing is left of the task in the runtime: what was made ready for it goes too.</summary>
    public Task ReleaseAsync(TaskId task, CancellationToken ct)
    {
        agent.Files.Remove(task);
        return agent.Network.ReleaseAsync(task, ct);
    }

    public void Dispose()
    {
        _prepares.Dispose();
        _changes.Dispose();
        _stops.Dispose();
    }

    private SemaphoreSlim GateOf(Step.Call call) => call switch
    {
        Step.Prepare => _prepares,
        Step.Stop => _stops,
        _ => _changes,
    };

    private static TimeSpan LimitOf(Step.Call call) => call switch
    {
        Step.Prepare => PrepareLimit,
        Step.Stop stop => stop.Grace + ChangeLimit,
        Step.Inspect => InspectLimit,
        _ => ChangeLimit,
    };

    private async Task<ContainerObservation?> MakeNowAsync(TaskRecord task, Step.Call call, CancellationToken ct)
    {
        switch (call)
        {
            case Step.Prepare:
                var wanted = await JoinAsync(ToRuntime(task.Assignment), task.Assignment, ct);
                var notice = "";
                var id = await agent.Runtime.PrepareAsync(wanted with { Notify = text => notice = text }, ct);
                return new ContainerObservation(id, task.TaskId, ContainerState.Created) { Notice = notice };
            case Step.Start start:
                agent.Files.Require(task.TaskId, task.Assignment.Template.Container);
                agent.Files.RequireAccount(task.Assignment);
                await agent.Runtime.StartAsync(start.ContainerId, ct);
                return null;
            case Step.Stop stop:
                await agent.Runtime.StopAsync(stop.ContainerId, stop.Grace, ct);
                return null;
            case Step.Remove remove:
                await agent.Runtime.RemoveAsync(remove.ContainerId, ct);
                return null;
            case Step.Inspect inspect:
                return await agent.Runtime.InspectAsync(inspect.ContainerId, ct) is { } found
                    ? await Interruptions.CheckAsync(agent, task, LocalPorts.AddTo(found, task), ct)
                    : null;
            default:
                throw new UnreachableException($"unknown call: {call}");
        }
    }

    private async Task<RuntimeTask> JoinAsync(RuntimeTask wanted, Assignment task, CancellationToken ct)
    {
        if (task.Networks.IsEmpty)
            return wanted;
        var ready = await agent.Network.PrepareAsync(
            new TaskNetworks(task.TaskId, task.Networks, wanted.Container.Dns), ct);
        return wanted with
        {
            Networks = [.. task.Networks.Zip(ready.Attachments, ToRuntime)],
            ResolverFile = ready.ResolverFile,
        };
    }

    private static RuntimeNetwork ToRuntime(AssignedNetwork joined, string attachment) =>
        new(joined.Network.Id, EngineNames.Of(joined.Network.Namespace, joined.Network.Name), attachment)
        {
            Aliases = joined.Aliases,
            ForeignDriver = joined.Network.ForeignDriver,
            ConfigFrom = joined.Network.ConfigFrom,
            Options = joined.Network.Options,
            DriverOptions = joined.DriverOptions,
        };

    private RuntimeTask ToRuntime(Assignment task)
    {
        var isForItself = LocalPorts.IsForItself(task);
        try
        {
            var context = TemplateContext.Of(task, node());
            var container = TaskIsolation.Apply(task, TemplateExpander.Expand(task.Template.Container, context));
            if (agent.Sockets is { } sockets)
                container = sockets.Redirect(container, ServiceOptions.DockerSocket.Read(task.ServiceLabels));
            return new RuntimeTask(
                task.TaskId, agent.Identity.Current.ClusterId, task.NodeId, task.ServiceId, task.ServiceName,
                task.TaskName, GrantedResources.AddTo(container, task.Granted))
            {
                Limits = task.Template.Resources?.Limits ?? new(),
                HostPorts = isForItself ? [] : task.HostPorts,
                OwnPorts = isForItself ? [.. task.HostPorts, .. task.IngressPorts] : [],
                Namespace = task.Namespace,
                NodeNetwork = task.NodeNetwork,
                Domain = IdentityOptions.DomainOf(task),
                Devices = GrantedResources.DevicesOf(task.Granted),
                LogDriver = task.Template.LogDriver,
                Shared = SourcesOf(task),
                Privileges = PrivilegeGate.Grant(agent, task),
                Files = agent.Files.Prepare(container, context),
                RegistryAuth = task.RegistryAuth,
                Pull = task.Pull,
                RequiredVolumes = task.RequiredVolumes,
            };
        }
        catch (TemplateException e)
        {
            throw new RuntimeException(RuntimeFailure.Rejected, $"template: {e.Message}", e);
        }
    }

    private static ImmutableArray<SharedSource> SourcesOf(Assignment task)
    {
        if (task.Shared.IsEmpty)
            return [];
        var named = Dependencies.Of(task.ServiceLabels, task.Template.Container.Labels)
            .ToDictionary(dependency => dependency.Service, StringComparer.Ordinal);
        return [.. task.Shared.Select(shared => new SharedSource(shared.TaskId, named[shared.Service]))];
    }

    [LoggerMessage(LogLevel.Debug, "{Task}: {Call} took {Time}")]
    private static partial void LogDone(ILogger logger, string task, string call, TimeSpan time);
}
