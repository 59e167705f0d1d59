using System.Text.Json.Nodes;
using Microsoft.Extensions.Logging.Abstractions;
using Orchestrator.Core.Names;
using Orchestrator.Core.Plugins;
using Orchestrator.NodeAgent.Plugins;
using Orchestrator.NodeAgent.Runtime;
using Orchestrator.NodeAgent.Tasks;
using Orchestrator.Tests.Support.Runtime.Processes;
using Orchestrator.Tests.Unit.Builders;

namespace Orchestrator.Tests.Unit.Plugins;

/// <summary>Real processes and their log files, and a plugin in memory.</summary>
public sealed class LogSinkTests
{
    private ProcessHost _host = null!;
    private SinkRecorder _plugin = null!;
    private ImmutableArray<TaskRecord> _tasks;
    private (CancellationTokenSource Stop, Task Loop)? _running;

    private string Gate => Path.Combine(_host.DataDir, "gate");

    private string Positions => Path.Combine(_host.DataDir, "positions");

    private List<JsonNode> Lines => [.. _plugin.Bodies.SelectMany(body => body["lines"]!.AsArray()).OfType<JsonNode>()];

    private List<string> Texts => [.. Lines.Select(line => (string)line["text"]!)];

    [SetUp]
    public void Begin() => (_host, _plugin, _tasks) = (new ProcessHost(), new SinkRecorder(), []);

    [TearDown]
    public async Task EndAsync()
    {
        await StopAsync();
        await _host.DisposeAsync();
    }

    [Test]
    public async Task Lines_arrive_once_in_bounded_batches_after_an_outage_that_did_not_hold_up_the_task()
    {
        _plugin.IsDown = true;
        var id = await RunTaskAsync($"echo 0; {AwaitGate}; seq 5000; printf 'caf\\303\\251 \\377'");
        Start();
        await Eventually.True("a failed request", () => _plugin.Refused > 0);
        await OpenGateAsync(id);
        _plugin.IsDown = false;
        await ReceivedAsync("café \uFFFD");
        Assert.That(Texts.SkipLast(1), Is.EqualTo(Enumerable.Range(0, 5001).Select(number => $"{number}")));
        Assert.That(_plugin.Bodies.Max(body => body["lines"]!.AsArray().Count), Is.AtMost(SinkBatch.MaxEntries));
        Assert.That(Lines.Select(line => (string)line["id"]!).Distinct().Count(), Is.EqualTo(5002));
        var last = Lines[^1];
        Assert.That($"{last["namespace"]} {last["task"]} {last["container"]} {last["node"]} {last["stream"]} {last["partial"]}",
            Is.EqualTo($"default {Assignments.Of().TaskName} main host1 stdout true"));
    }

    [Test]
    public async Task The_output_of_a_detached_command_is_not_sent([Values] bool hasCheckpoint)
    {
        await RunTaskAsync("echo secret");
        var labels = StringMap.Empty.Add(OneOffLabels.Detached, "true");
        var command = _tasks[0] with { Assignment = _tasks[0].Assignment with { TaskId = Assignments.Id(2), ServiceLabels = labels } };
        var earlier = new SinkProgress(Positions, NullLogger.Instance);
        if (hasCheckpoint)
            earlier.Put(SinkCursor.Of(command).Single().Container);
        earlier.Save();
        var id = await RunTaskAsync("echo plain");
        _tasks = _tasks.Insert(0, command);
        Start();
        await ReceivedAsync("plain");
        await StopAsync();
        Assert.That(Texts, Is.EqualTo(["plain"]));
        Assert.That(new SinkProgress(Positions, NullLogger.Instance).Load().Select(saved => saved.Id), Is.EqualTo([id]));
    }

    [Test]
    [Category("Slow")]
    public async Task A_restart_resumes_after_the_last_accepted_line()
    {
        var id = await RunTaskAsync($"echo before; {AwaitGate}; echo after >&2");
        Start();
        await ReceivedAsync("before");
        await SavedAsync(saved => saved is [{ Position.Number: 1 }]);
        await StopAsync();
        await OpenGateAsync(id);
        Start();
        await ReceivedAsync("after");
        await SavedAsync(saved => saved is [{ IsComplete: true }]);
        await _host.Runtime.RemoveAsync(id, CancellationToken.None);
        _tasks = [];
        await SavedAsync(saved => saved.IsEmpty);
        Assert.That(Lines.Select(line => $"{line["stream"]} {line["text"]}"), Is.EqualTo(["stdout before", "stderr after"]));
    }

    [Test]
    public async Task Rotation_past_the_position_is_reported([Values] bool restarts)
    {
        _plugin.IsDown = true;
        var id = await RunTaskAsync($"echo 0; {AwaitGate}; seq 5000", maxSize: "20k");
        Start();
        await Eventually.True("a failed request", () => _plugin.Refused > 0);
        if (restarts)
            await StopAsync();
        await OpenGateAsync(id);
        _plugin.IsDown = false;
        if (restarts)
            Start();
        await ReceivedAsync("5000");
        var (next, gaps, isAfterGap) = (0, 0, false);
        foreach (var line in Lines)
            if ((string)line["stream"]! == "gap")
                (gaps, isAfterGap) = (gaps + 1, true);
            else
            {
                var number = int.Parse((string)line["text"]!, null);
                Assert.That(number, isAfterGap ? Is.AtLeast(next) : Is.EqualTo(next));
                (next, isAfterGap) = (number + 1, false);
            }
        Assert.That(gaps, Is.Positive);
    }

    [Test]
    public async Task A_container_that_is_removed_unread_is_reported_after_a_restart()
    {
        _plugin.IsDown = true;
        var id = await RunTaskAsync("echo lost");
        Start();
        await Eventually.True("a failed request", () => _plugin.Refused > 0);
        await StopAsync();
        await _host.Runtime.RemoveAsync(id, CancellationToken.None);
        (_tasks, _plugin.IsDown) = ([], false);
        Start();
        await ReceivedAsync("lines may be missing: the container was removed before its log was read");
        Assert.That((string)Lines.Single()["service"]!, Is.EqualTo(Assignments.Of().ServiceName));
    }

    [Test]
    public async Task Sidecars_are_read_and_a_damaged_position_file_is_ignored()
    {
        await File.WriteAllTextAsync(Positions, "damaged");
        var id = await _host.StartAsync(ProcessHost.Shell("echo hello"));
        var sidecar = new PodContainerStatus { Name = "proxy", ContainerId = id, State = PodContainerState.Running };
        _tasks = [new TaskRecord { Assignment = Assignments.Of(), Status = new() { Containers = [sidecar] } }];
        Start();
        await ReceivedAsync("hello");
        Assert.That((string)Lines.Single()["container"]!, Is.EqualTo("proxy"));
    }

    private string AwaitGate => $"until [ -e {Gate} ]; do sleep 0.05; done";

    /// <summary>Completes when the task has exited.</summary>
    private async Task OpenGateAsync(string id)
    {
        await File.WriteAllTextAsync(Gate, "");
        await Eventually.Get(
            "the task's exit", () => _host.Runtime.InspectAsync(id, CancellationToken.None), seen => seen?.State == ContainerState.Exited);
    }

    private async Task<string> RunTaskAsync(string script, string maxSize = "10m")
    {
        var id = await _host.StartAsync(ProcessHost.Shell(script) with
        {
            LogDriver = new DriverConfig { Options = StringMap.Empty.Add("max-size", maxSize) },
        });
        _tasks = [new TaskRecord { Assignment = Assignments.Of(), ContainerId = id, Started = true }];
        return id;
    }

    private Task ReceivedAsync(string text) => Eventually.True($"the line '{text}'", () =>
        _plugin.Bodies.LastOrDefault()?["lines"]!.AsArray().Any(line => (string)line!["text"]! == text) == true);

    private Task SavedAsync(Func<ImmutableArray<SinkCursor>, bool> expected) =>
        Eventually.True("the saved positions", () => expected(new SinkProgress(Positions, NullLogger.Instance).Load()));

    private void Start()
    {
        var stop = new CancellationTokenSource();
        var sink = new LogSink(
            LogSink.AsJsonTo(new SinkCaller(_plugin, SinkRecorder.Record, LogSink.Route, NullLogger.Instance), "host1"),
            new SinkProgress(Positions, NullLogger.Instance), _host.Runtime, () => _tasks, TimeProvider.System);
        _running = (stop, sink.RunAsync(stop.Token));
    }

    private async Task StopAsync()
    {
        if (_running is not var (stop, loop))
            return;
        _running = null;
        await stop.CancelAsync();
        Assert.That(async () => await loop, Throws.InstanceOf<OperationCanceledException>());
        stop.Dispose();
    }
}
