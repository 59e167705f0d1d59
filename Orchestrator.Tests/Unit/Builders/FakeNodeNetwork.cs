using System.Collections.Concurrent;
using Orchestrator.NodeAgent.Networks;

namespace Orchestrator.Tests.Unit.Builders;

/// <summary>An in-memory node network that records its calls and is controlled by the test.</summary>
internal sealed class FakeNodeNetwork : INodeNetwork
{
    private readonly Lock _lock = new();
    private NodeNetworking _description = new();
    private ulong _applied;
    private ulong _received;

    public NodeNetworking Description
    {
        get => Volatile.Read(ref _description);
        set
        {
            Volatile.Write(ref _description, value);
            Changed();
        }
    }

    public ulong Applied
    {
        get
        {
            lock (_lock)
                return _applied;
        }
    }

    public Action Changed { get; set; } = static () => { };

    public ImmutableArray<ServiceId> TakeActivationRequests() => [];

    /// <summary>Applies each update immediately. If false, the test calls <see cref="Enforce"/>.</summary>
    public bool IsQuick { get; set; } = true;

    /// <summary>Runs before a task's networks are prepared; may throw or wait.</summary>
    public Func<TaskNetworks, CancellationToken, Task> BeforePrepare { get; set; } = static (_, _) => Task.CompletedTask;

    /// <summary>Runs before a task's networks are released; may wait.</summary>
    public Func<CancellationToken, Task> BeforeRelease { get; set; } = static _ => Task.CompletedTask;

    public ConcurrentQueue<NetworkUpdate> Taken { get; } = new();

    public ConcurrentQueue<TaskId> Prepared { get; } = new();

    public ConcurrentQueue<TaskId> Released { get; } = new();

    /// <summary>The most recently published tasks.</summary>
    public ImmutableArray<PublishedTask> Published { get; private set; } = [];

    public void OnSessionLost()
    {
    }

    public void Receive(NetworkUpdate update)
    {
        lock (_lock)
        {
            _received = update.ResultsIn;
            if (update.Complete)
                _applied = 0;
        }
        Taken.Enqueue(update);
        if (IsQuick)
            Enforce();
    }

    /// <summary>Marks all received updates as applied.</summary>
    public void Enforce()
    {
        lock (_lock)
            _applied = _received;
        Changed();
    }

    public void Publish(ImmutableArray<PublishedTask> tasks) => Published = tasks;

    /// <summary>May throw or wait.</summary>
    public Func<Task> WaitForRules { get; set; } = static () => Task.CompletedTask;

    public Task WaitForPortRulesAsync(TaskId task, CancellationToken ct) => WaitForRules();

    public async Task<PreparedNetworks> PrepareAsync(TaskNetworks task, CancellationToken ct)
    {
        await BeforePrepare(task, ct);
        Prepared.Enqueue(task.Task);
        return new PreparedNetworks(
            [.. task.Networks.Select(joined => joined.Address.Length > 0 ? $"addr@{joined.Address}" : "")],
            $"/resolv/{task.Task}");
    }

    public Task JoinAsync(TaskId task, int pid, ImmutableArray<string> attachments, CancellationToken ct) =>
        Task.CompletedTask;

    public async Task ReleaseAsync(TaskId task, CancellationToken ct)
    {
        await BeforeRelease(ct);
        Released.Enqueue(task);
    }

    /// <summary>The network endpoints of the engine's containers.</summary>
    public ImmutableArray<string> Endpoints { get; set; } = [];

    public Task<ImmutableArray<string>> EndpointsAsync(CancellationToken ct) => Task.FromResult(Endpoints);

    public Task LeaveLoadBalancersAsync(CancellationToken ct) => Task.CompletedTask;

    public void MarkEnded(TaskId task) { }
}
