using System.Text;
using System.Threading.Channels;
using Orchestrator.Core.Serialization;
using Orchestrator.Manager.Streams;
using Orchestrator.NodeAgent.Runtime;
using Orchestrator.Tests.Unit.Sessions.Agents;

namespace Orchestrator.Tests.Unit.Logs;

/// <summary>A manager reads the logs of a whole agent through a node stream.</summary>
[TestFixture, CancelAfter(120_000)]
internal sealed class LogStreamTests
{
    private static readonly NodeId DownNode = new("down");

    private AgentRig _rig = null!;
    private RunningManager _session = null!;
    private TaskStreams _streams = null!;
    private volatile bool _isDown;

    private NodeId Node => _rig.Identity.Current.NodeId;

    [SetUp]
    public async Task SetUp()
    {
        var broker = new StreamBroker(DialBackAsync, TimeProvider.System, IdSource.Secure);
        _streams = new TaskStreams(broker, TimeProvider.System) { MayWrite = (_, _) => true };
        _rig = new AgentRig { ConnectLocally = id => broker.TryConnectLocally(id, Node, default) };
        var manager = await _rig.AddManagerAsync();
        _rig.Start(manager.Address);
        _session = await manager.SessionAsync();
        await _session.SendAsync(Assignments.Complete(1, Assignments.Of(1), Assignments.Of(2)));
        await Eventually.TrueAsync( // a resync may inspect a container again
            () => _rig.Runtime.Calls.Where(call => call.StartsWith("inspect ", StringComparison.Ordinal)).Distinct().Count() == 2,
            "both tasks run");
    }

    [TearDown]
    public async Task TearDown() => await _rig.DisposeAsync();

    [Test]
    public async Task The_lines_of_all_requested_tasks_arrive_in_order(CancellationToken ct)
    {
        _rig.Runtime.LogLines = 1000;

        var lines = await Read(follow: false, ct, (Node, 1), (Node, 2)).ToListAsync(ct);

        Assert.That(lines, Has.Count.EqualTo(2000));
        Assert.That(
            lines.Where(line => line.TaskId == Assignments.Id(2)).Select(Text),
            Is.EqualTo(Enumerable.Range(1, 1000).Select(line => $"line {line}\n")));
    }

    [Test]
    public async Task A_node_that_is_down_is_reported_and_the_others_are_read(CancellationToken ct)
    {
        var lines = await Read(follow: false, ct, (Node, 1), (DownNode, 3)).ToListAsync(ct);

        Assert.That(lines.Select(Text), Is.EquivalentTo(["line 1\n", "line 2\n", "its node is not available\n"]));
        Assert.That(lines.Single(line => line.Stream == LogStream.System).TaskId, Is.EqualTo(Assignments.Id(3)));
    }

    [Test]
    public async Task A_followed_log_resumes_when_its_node_returns(CancellationToken ct)
    {
        _isDown = true;
        await using var lines = Read(follow: true, ct, (Node, 1)).GetAsyncEnumerator(ct);
        Assert.That(await lines.MoveNextAsync());
        Assert.That(Text(lines.Current), Is.EqualTo("its node is not available; waiting for the node\n"));
        _isDown = false;
        Assert.That(await lines.MoveNextAsync());
        Assert.That(Text(lines.Current), Is.EqualTo("line 1\n"));
    }

    [Test]
    public async Task Readers_that_leave_close_the_logs_that_they_follow(CancellationToken ct)
    {
        for (var reader = 0; reader < 20; reader++)
        {
            await using var lines = Read(follow: true, ct, (Node, 1)).GetAsyncEnumerator(ct);
            Assert.That(await lines.MoveNextAsync());
            Assert.That((Text(lines.Current), _rig.Runtime.OpenLogs > 0), Is.EqualTo(("line 1\n", true)));
        }
        await Eventually.TrueAsync(() => _rig.Runtime.OpenLogs == 0, "the runtime's streams are closed");
    }

    [Test]
    public async Task A_task_without_readable_log_yields_one_line_that_says_why(CancellationToken ct)
    {
        _rig.Runtime.Before = (call, _) => call.StartsWith("logs", StringComparison.Ordinal)
            ? throw new RuntimeException(RuntimeFailure.Rejected, "the log driver \"none\" cannot be read")
            : Task.CompletedTask;

        var lines = await Read(follow: false, ct, (Node, 1), (Node, 7)).ToListAsync(ct);

        Assert.That(lines.Select(line => line.Stream), Is.All.EqualTo(LogStream.System));
        Assert.That(lines.Select(Text), Is.EquivalentTo(
        [
            $"no logs for task {Assignments.Id(1)}: the log driver \"none\" cannot be read\n",
            $"no logs for task {Assignments.Id(7)}: the task has no container on this node\n",
        ]));
    }

    [Test]
    public async Task A_log_is_complete_only_with_its_end_marker([Values] bool hasMarker, CancellationToken ct)
    {
        LogMessage[] frames = [new LogLine { TaskId = Assignments.Id(1) }, new LogEnd()];
        Assert.That(await ReceiveAsync(hasMarker ? frames : frames[..1], ct), Is.EqualTo(hasMarker));
    }

    [Test]
    public async Task A_line_of_an_unrequested_task_aborts_the_stream(CancellationToken ct) =>
        await Assert.ThrowsAsync<InvalidDataException>(() => ReceiveAsync([new LogLine { TaskId = Assignments.Id(2) }], ct));

    private static string Text(LogLine line) => Encoding.UTF8.GetString(line.Text.Span);

    private async Task<bool> ReceiveAsync(LogMessage[] frames, CancellationToken ct)
    {
        using var input = new MemoryStream();
        foreach (var frame in frames)
            await FrameStream.WriteFrameAsync(input, frame, ct);
        input.Position = 0;
        return await new NodeLog(Node, [Assignments.Id(1)], Channel.CreateUnbounded<LogLine>()).ReceiveAsync(input, ct);
    }

    private IAsyncEnumerable<LogLine> Read(bool follow, CancellationToken ct, params (NodeId Node, int Task)[] tasks) =>
        _streams.ReadLogsAsync(
            tasks.ToLookup(task => task.Node, task => Assignments.Id(task.Task)), new LogOptions { Follow = follow }, ct);

    private async Task<DialBackOutcome> DialBackAsync(NodeId node, string id, CancellationToken ct)
    {
        if (node == DownNode || _isDown)
            return DialBackOutcome.NodeDown;
        await _session.SendAsync(new DialBackMessage { StreamId = id });
        return DialBackOutcome.Sent;
    }
}
