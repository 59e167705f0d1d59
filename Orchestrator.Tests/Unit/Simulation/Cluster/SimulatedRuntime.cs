using System.Diagnostics;
using Orchestrator.NodeAgent.Gateway;
using Orchestrator.NodeAgent.Runtime;
using Orchestrator.NodeAgent.Tasks;

namespace Orchestrator.Tests.Unit.Simulation.Cluster;

/// <summary>The containers of one host. They outlive the agent and may fail.</summary>
internal sealed class SimulatedRuntime(SimulatedCluster cluster, Host host)
{
    private static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(30);

    private readonly SortedDictionary<string, Container> _containers = new(StringComparer.Ordinal);

    /// <summary>The runtime does not respond until this time.</summary>
    private long _hangsUntil;

    public IEnumerable<Container> Containers => _containers.Values;

    public IEnumerable<Container> Running => _containers.Values.Where(container => container.Runs);

    /// <summary>Starts a runtime call. The result arrives later; a dead agent ignores it.</summary>
    public void Make(TaskRecord task, Step.Call call, Action<ContainerObservation?, RuntimeException?> answer)
    {
        if (cluster.Time.Now < _hangsUntil)
        {
            cluster.After(CallTimeout, () => answer(null, new RuntimeException(RuntimeFailure.Unavailable, "the runtime hangs")));
            return;
        }
        var run = _containers.GetValueOrDefault(task.ContainerId)?.Starts;
        var agent = host.Agent!;
        cluster.After(TimeOf(call, task), () =>
        {
            // A stop from a killed agent is obsolete if the next agent has already restarted the process.
            if (call is SuspendTask && _containers.GetValueOrDefault(task.ContainerId)?.Starts > run)
                return;
            try
            {
                answer(Do(agent, task, call), null);
            }
            catch (RuntimeException e)
            {
                answer(null, e);
            }
        });
    }

    public ImmutableArray<ContainerObservation> List() => [.. _containers.Values.Select(container => container.Observe())];

    public void HangFor(TimeSpan time) => _hangsUntil = cluster.Time.Now + HostClock.Units(time);

    public void Recover() => _hangsUntil = 0;

    /// <summary>Simulates a power failure.</summary>
    public void ExitAll()
    {
        foreach (var container in Running.ToArray())
        {
            container.Exit(137);
            container.Interruption = TaskErrorKind.HostEvent;
        }
    }

    public void Exit(Container container, int code)
    {
        if (!container.Runs)
            return;
        cluster.Trace(() => $"{host.Id}: {container.TaskId} exits with {code}");
        container.Exit(code);
        host.Agent?.Hint(container.TaskId);
    }

    public void FailCheck(Container container)
    {
        cluster.Trace(() => $"{host.Id}: {container.TaskId} is not healthy");
        container.Health = ContainerHealth.Unhealthy;
        host.Agent?.Hint(container.TaskId);
    }

    /// <summary>Simulates a manual deletion of the container.</summary>
    public void Lose(Container container)
    {
        cluster.Trace(() => $"{host.Id}: the container of {container.TaskId} is deleted by hand");
        _containers.Remove(container.Id);
        host.Storage?.Removed(container);
        host.Agent?.Hint(container.TaskId);
    }

    private TimeSpan TimeOf(Step.Call call, TaskRecord task) => TimeSpan.FromMilliseconds(call switch
    {
        Step.Prepare => cluster.Random.Next(50, cluster.IsHealed ? 500 : 8000),
        Step.Stop or SuspendTask =>
            cluster.Random.Next(20, cluster.IsHealed ? 1000 : (int)task.StopGracePeriod.TotalMilliseconds),
        Step.Start or Step.Remove => cluster.Random.Next(20, 500),
        _ => cluster.Random.Next(1, 50),
    });

    /// <param name="agent">The caller, which may have been killed since.</param>
    private ContainerObservation? Do(AgentProcess agent, TaskRecord task, Step.Call call)
    {
        if (!cluster.IsHealed && cluster.Random.Next(50) == 0)
            throw new RuntimeException(RuntimeFailure.Unavailable, "the runtime does not answer");
        if (call is Step.Start or RestartTask && agent.HasStrayPredecessor(task.Assignment))
            throw new RuntimeException(RuntimeFailure.Pending, "waiting for the previous task's container to stop");
        switch (call)
        {
            case Step.Locate:
                return _containers.Values.FirstOrDefault(container => container.TaskId == task.TaskId)?.Observe();
            case Step.Inspect inspect:
                return _containers.GetValueOrDefault(inspect.ContainerId)?.Observe();
            case Step.Prepare:
                return Prepare(task.Assignment).Observe();
            case Step.Start start:
                Start(Require(start.ContainerId));
                return null;
            case Step.Stop stop:
                Stop(Require(stop.ContainerId));
                return null;
            case Step.Probe or ScanPorts:
                var scanned = Require(task.ContainerId);
                return scanned.Observe() with { Listening = scanned is { Runs: true, Port: > 0 } ? [(uint)scanned.Port] : [] };
            case Step.Drain:
                return null; // no connections
            case SuspendTask:
                Stop(Require(task.ContainerId));
                return null;
            case RestartTask:
                Start(Require(task.ContainerId));
                return null;
            case Step.Remove remove:
                if (_containers.GetValueOrDefault(remove.ContainerId) is not { } container)
                    return null;
                host.Storage?.KeepUnrecorded(task, container);
                Stop(container);
                _containers.Remove(container.Id);
                host.Storage?.Removed(container);
                return null;
            default:
                throw new UnreachableException($"the simulation does not support this call: {call}");
        }
    }

    private Container Prepare(Assignment wanted)
    {
        if (Images.Is(wanted.Template.Container.Image, Images.Missing))
            throw new RuntimeException(RuntimeFailure.Rejected, "no such image");
        host.Storage?.Prepare(wanted);
        var created = new Container(wanted);
        if (_containers.TryAdd(created.Id, created))
            host.Storage?.Created(created);
        return _containers[created.Id];
    }

    private void Start(Container container)
    {
        if (container.Runs)
            return;
        container.Starts++;
        container.Interruption = null;
        (container.State, container.ExitCode, container.StartedAt) = (ContainerState.Running, null, host.Clock.GetUtcNow());
        cluster.Trace(() => $"{host.Id}: {container.TaskId} runs");
        cluster.Rules.Started(host, container);
        host.Storage?.Started(container);
        var image = container.Assignment.Template.Container.Image;
        if (Images.Is(image, Images.Fails))
            cluster.After(TimeSpan.FromSeconds(cluster.Random.Next(1, 4)), () => Exit(container, 1));
        else if (Images.Is(image, Images.Ends) || container.Assignment.Template.Container.Args is [Images.Ends])
            cluster.After(TimeSpan.FromSeconds(cluster.Random.Next(1, 15)), () => Exit(container, 0));
        host.Agent?.Hint(container.TaskId);
    }

    private void Stop(Container container)
    {
        if (!container.Runs)
            return;
        cluster.Rules.Stops(host, container);
        host.Storage?.Stopping(container);
        container.Exit(143);
        cluster.Trace(() => $"{host.Id}: {container.TaskId} is stopped");
        host.Agent?.Hint(container.TaskId);
    }

    private Container Require(string id) => _containers.GetValueOrDefault(id)
        ?? throw new RuntimeException(RuntimeFailure.NotFound, $"no such container: {id}");
}
