using System.Collections.Concurrent;
using Microsoft.Extensions.Logging.Abstractions;
using Orchestrator.Core.Security;
using Orchestrator.NodeAgent;
using Orchestrator.NodeAgent.Sessions;
using Orchestrator.NodeAgent.Tasks;
using Orchestrator.Tests.Support.Security;
using Orchestrator.Tests.Unit.Builders;

namespace Orchestrator.Tests.Unit.Tasks;

/// <summary>A worker on a fake runtime and a fake clock, without managers: the test is the manager.</summary>
internal sealed class WorkerRig : IAsyncDisposable
{
    private readonly CancellationTokenSource _stop = new();
    private readonly TestPki _pki = new();
    private readonly RuntimeCalls _calls;
    private readonly ContainerLister _directory;
    private readonly RunnerTable _runners;
    private Task _work = Task.CompletedTask;

    public WorkerRig(
        FakeTimeProvider? clock = null, FakeRuntime? runtime = null, int parallelism = 16, string memory = "",
        string data = "/nowhere")
    {
        Clock = clock ?? new FakeTimeProvider();
        Runtime = runtime ?? new FakeRuntime(Clock);
        Outbox = new StatusOutbox(Clock);
        var options = new AgentOptions
        {
            DataDirectory = data, MemoryDirectory = memory, Hostname = "alpha", Parallelism = parallelism,
        };
        var context = new AgentContext(options, Runtime, new LiveIdentity(_pki.Worker()), Clock)
        {
            Loggers = NullLoggerFactory.Instance,
            Network = Network,
            IsHostStopping = (_, _) => Task.FromResult(IsHostStopping),
            Randomness = new Randomness(() => 0),
        };
        Context = context;
        _directory = new ContainerLister(Runtime, Clock);
        _calls = new RuntimeCalls(context, _directory, () => new NodeDescription { Hostname = "alpha" });
        _runners = new RunnerTable(context, _calls, new TaskRunnerEvents
        {
            Changed = () => { },
            StatusChanged = Report,
            CallFailed = (task, call, e) => Failed.Enqueue($"{call.GetType().Name}: {e.Message}"),
        });
        Worker = new Worker(context, _runners, Outbox, _directory);
    }

    public AgentContext Context { get; }

    public bool IsHostStopping { get; set; }

    public RunnerTable Runners => _runners;

    public FakeTimeProvider Clock { get; }

    public FakeRuntime Runtime { get; }

    public FakeNodeNetwork Network { get; } = new();

    public Worker Worker { get; }

    public StatusOutbox Outbox { get; }

    public ConcurrentQueue<string> Failed { get; } = new();

    public ConcurrentDictionary<TaskId, ImmutableArray<TaskStatus>> Reports { get; } = new();

    /// <summary>Called on the runner's thread, before a test can see the status.</summary>
    public Action<TaskStatus> Reporting { get; set; } = _ => { };

    public int TaskCount => Records.Length;

    /// <summary>The task records as they would be saved.</summary>
    public ImmutableArray<TaskRecord> Records => [.. _runners.Records()];

    public async Task<WorkerRig> StartAsync(params TaskRecord[] restored)
    {
        await Worker.RestoreAsync([.. restored], _stop.Token);
        _work = Worker.RunAsync(_stop.Token);
        return this;
    }

    public TaskStatus? StatusOf(int task) => Reports.TryGetValue(Assignments.Id(task), out var all) ? all[^1] : null;

    public Task UntilAsync(int task, TaskState state) => Eventually.TrueAsync(
        () => StatusOf(task)?.State == state,
        $"task {task} is {state}",
        () => $"it is {StatusOf(task)}; calls: {string.Join(", ", Runtime.Calls)}; "
            + $"failed: {string.Join(", ", Failed)}");

    /// <summary>Repeats the step, because a single one is lost on a runner that is just setting its timer.</summary>
    public Task AdvanceUntilAsync(int task, TaskState state, TimeSpan step) => Eventually.True($"task {task} is {state}", () =>
    {
        Clock.Advance(step);
        return StatusOf(task)?.State == state;
    });

    public Task UntilForgottenAsync(int task) => Eventually.TrueAsync(
        () => _runners.Find(Assignments.Id(task)) is null,
        $"task {task} is forgotten",
        () => $"calls: {string.Join(", ", Runtime.Calls)}");

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _work;
        Worker.Dispose();
        _calls.Dispose();
        _directory.Dispose();
        _pki.Dispose();
        _stop.Dispose();
    }

    private void Report(TaskId task, TaskStatus status)
    {
        Reporting(status);
        Outbox.Put(task, status); // first, because tests wait for the report and then read the outbox
        Reports.AddOrUpdate(task, _ => [status], (_, before) => before.Add(status));
    }
}
