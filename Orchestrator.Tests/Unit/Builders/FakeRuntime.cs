using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using System.Text;
using System.Threading.Channels;
using Orchestrator.NodeAgent.Runtime;

namespace Orchestrator.Tests.Unit.Builders;

/// <summary>An in-memory container runtime controlled by the test.</summary>
internal sealed class FakeRuntime(TimeProvider clock) : IContainerRuntime
{
    private readonly ConcurrentDictionary<string, ContainerObservation> _containers = new();
    private readonly Channel<RuntimeEvent> _events = Channel.CreateBounded<RuntimeEvent>(10_000);
    private readonly ConcurrentQueue<string> _calls = new();
    private int _nextPid = 100;
    private int _openLogs;

    public string Kind => "fake";

    /// <summary>Runs before each call, with its name: may throw or wait.</summary>
    public Func<string, CancellationToken, Task> Before { get; set; } = static (_, _) => Task.CompletedTask;

    /// <summary>What a container looks like when it has started.</summary>
    public Func<ContainerObservation, ContainerObservation> OnStart { get; set; } = static container => container;

    /// <summary>The exit code of a stopped container.</summary>
    public int StopCode { get; set; } = 143;

    /// <summary>A notice reported for every prepared task; empty for none.</summary>
    public string Notice { get; set; } = "";

    /// <summary>The facts that an inspection finds; a listing has none.</summary>
    public ContainerFacts? Facts { get; set; }

    /// <summary>Supplies the results of commands executed in containers.</summary>
    public Func<string, ExecResult> Answer { get; set; } = static _ => new ExecResult(0, "");

    /// <summary>The <c>VOLUME</c> paths by image.</summary>
    public Dictionary<string, ImmutableArray<string>> VolumesOfImages { get; } = [];

    public bool InspectsCreated { get; set; }

    public bool SendsEvents { get; set; } = true;

    public int LogLines { get; set; } = 2;

    public ImmutableSortedDictionary<string, string> EngineLabels { get; set; } = StringMap.Empty;

    public ConcurrentDictionary<TaskId, RuntimeTask> Prepared { get; } = new();

    /// <summary>The networks to keep, one entry per call.</summary>
    public ConcurrentQueue<ImmutableArray<RuntimeNetwork>> KeptNetworks { get; } = new();

    /// <summary>The cluster's networks by the engine's ids.</summary>
    public ConcurrentDictionary<string, NetworkId> Networks { get; } = new();

    public IReadOnlyList<string> Calls => [.. _calls];

    public int OpenLogs => Volatile.Read(ref _openLogs);

    public IReadOnlyList<ContainerObservation> Containers => [.. _containers.Values];

    /// <summary>Every container of pods, by its id.</summary>
    public ConcurrentDictionary<string, RuntimeTask> PreparedMembers { get; } = new();

    public static string ContainerIdOf(TaskId task, string nameInPod = "") => nameInPod.Length == 0 ? $"c-{task}" : $"c-{task}.{nameInPod}";

    public int CountOf(string call) =>
        _calls.Count(made => made == call || made.StartsWith(call + " ", StringComparison.Ordinal));

    /// <summary>Changes a container without a runtime call.</summary>
    public void Change(TaskId task, Func<ContainerObservation, ContainerObservation> change, string nameInPod = "")
    {
        var id = ContainerIdOf(task, nameInPod);
        _containers[id] = change(_containers[id]);
        Notify(id);
    }

    public void Exit(TaskId task, int? code, string nameInPod = "") => Change(
        task, container => container with { State = ContainerState.Exited, ExitCode = code, Pid = 0 }, nameInPod);

    /// <summary>Simulates an external deletion of the container.</summary>
    public void Lose(TaskId task, string nameInPod = "")
    {
        _containers.TryRemove(ContainerIdOf(task, nameInPod), out _);
        Notify(ContainerIdOf(task, nameInPod));
    }

    public void Add(ContainerObservation container) => _containers[container.ContainerId] = container;

    public async Task<NodeDescription> DescribeAsync(CancellationToken ct)
    {
        await CallAsync("describe", ct);
        return new NodeDescription
        {
            Runtime = Kind,
            EngineVersion = "1.0",
            EngineLabels = EngineLabels,
            Platform = new() { Os = "linux", Architecture = "x86_64" },
        };
    }

    public async Task<string> PrepareAsync(RuntimeTask task, CancellationToken ct)
    {
        var nameInPod = task.Pod?.NameInPod ?? "";
        var id = ContainerIdOf(task.TaskId, nameInPod);
        await CallAsync($"prepare {id["c-".Length..]}", ct);
        if (nameInPod.Length == 0)
            Prepared[task.TaskId] = task;
        if (task.Pod is not null)
            PreparedMembers[id] = task;
        if (Notice.Length > 0)
            task.Notify(Notice);
        _containers.TryAdd(id, new ContainerObservation(id, task.TaskId, ContainerState.Created) { NameInPod = nameInPod, Hostname = task.Container.Hostname });
        if (InspectsCreated)
            task.Inspected(_containers[id] with { Facts = Facts });
        return id;
    }

    public Task<ImmutableArray<string>> ReadImageVolumesAsync(RuntimeTask task, CancellationToken ct) =>
        Task.FromResult(VolumesOfImages.GetValueOrDefault(task.Container.Image, []));

    public Task RestartAsync(string containerId, CancellationToken ct) => StartAsync(containerId, ct);

    public async Task StartAsync(string containerId, CancellationToken ct)
    {
        await CallAsync($"start {containerId}", ct);
        var started = Require(containerId) with
        {
            State = ContainerState.Running,
            Pid = Interlocked.Increment(ref _nextPid),
            ExitCode = null,
            StartedAt = clock.GetUtcNow(),
        };
        _containers[containerId] = OnStart(started);
        Notify(containerId);
    }

    public async Task StopAsync(string containerId, TimeSpan grace, CancellationToken ct)
    {
        await CallAsync($"stop {containerId} {grace.TotalSeconds}", ct);
        var container = Require(containerId);
        if (container.State != ContainerState.Running)
            return;
        _containers[containerId] = container with { State = ContainerState.Exited, ExitCode = StopCode, Pid = 0 };
        Notify(containerId);
    }

    public async Task RemoveAsync(string containerId, CancellationToken ct)
    {
        await CallAsync($"remove {containerId}", ct);
        _containers.TryRemove(containerId, out _);
        Notify(containerId);
    }

    public async Task<ExecResult> ExecuteAsync(
        string containerId, ImmutableArray<string> command, TimeSpan timeout, CancellationToken ct)
    {
        await CallAsync($"execute {containerId} {command[^1]}", ct);
        return Answer(command[^1]);
    }

    public async Task<ContainerObservation?> InspectAsync(string containerId, CancellationToken ct)
    {
        await CallAsync($"inspect {containerId}", ct);
        return _containers.TryGetValue(containerId, out var found) ? found with { Facts = Facts } : null;
    }

    public async Task<IReadOnlyList<ContainerObservation>> ListAsync(CancellationToken ct)
    {
        await CallAsync("list", ct);
        return Containers;
    }

    public IAsyncEnumerable<RuntimeEvent> WatchAsync(CancellationToken ct) => _events.Reader.ReadAllAsync(ct);

    public async IAsyncEnumerable<LogLine> LogsAsync(
        ContainerObservation container, LogOptions options, [EnumeratorCancellation] CancellationToken ct)
    {
        Interlocked.Increment(ref _openLogs);
        try
        {
            await CallAsync($"logs {container.ContainerId}", ct);
            for (var line = 1; line <= LogLines; line++)
            {
                yield return new LogLine
                {
                    TaskId = container.TaskId,
                    Stream = LogStream.Stdout,
                    Timestamp = clock.GetUtcNow(),
                    Text = Encoding.UTF8.GetBytes($"line {line}\n"),
                };
            }
            if (options.Follow)
                await Task.Delay(Timeout.InfiniteTimeSpan, clock, ct);
        }
        finally
        {
            Interlocked.Decrement(ref _openLogs);
        }
    }

    public Task<ContainerStats> StatsAsync(string containerId, CancellationToken ct) =>
        Task.FromResult(new ContainerStats(0, 0, 0, 0));

    public async Task ReconcileNetworksAsync(ImmutableArray<RuntimeNetwork> networks, CancellationToken ct)
    {
        await CallAsync("networks", ct);
        KeptNetworks.Enqueue(networks);
    }

    public async Task<NetworkId?> FindNetworkAsync(string engineId, CancellationToken ct)
    {
        await CallAsync($"find {engineId}", ct);
        return Networks.TryGetValue(engineId, out var network) ? network : null;
    }

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;

    private async Task CallAsync(string call, CancellationToken ct)
    {
        _calls.Enqueue(call);
        await Before(call, ct);
    }

    private ContainerObservation Require(string containerId) => _containers.GetValueOrDefault(containerId)
        ?? throw new RuntimeException(RuntimeFailure.NotFound, $"no such container: {containerId}");

    private void Notify(string containerId)
    {
        if (SendsEvents)
            _events.Writer.TryWrite(new RuntimeEvent(containerId));
    }
}
