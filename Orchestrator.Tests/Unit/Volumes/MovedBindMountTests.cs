using Orchestrator.Manager.Leader.Volumes;
using Orchestrator.Tests.Unit.Builders;
using static Orchestrator.Tests.Unit.Volumes.VolumeCluster;

namespace Orchestrator.Tests.Unit.Volumes;

internal sealed class MovedBindMountTests
{
    [TestCase("files", "empty", true, false, "refused")]
    [TestCase("files", "empty", false, false, "warning")]
    [TestCase("files", "missing", false, true, "warning")]
    [TestCase("files", "missing", false, false, "refused")]
    [TestCase("empty", "missing", true, false, "refused")]
    [TestCase("empty", "missing", true, true, "")]
    [TestCase("missing", "missing", true, false, "")]
    [TestCase("files", "files", true, false, "")]
    public async Task A_move_needs_the_bind_sources_of_its_tasks(
        string onSource, string onTarget, bool isReadOnly, bool isCreated, string expected)
    {
        var moves = new MovingCluster();
        var bind = new Mount
        {
            Source = "/etc/db", Target = "/conf", ReadOnly = isReadOnly, Bind = new() { CreateMountpoint = isCreated },
        };
        moves.Cluster.CreateOnA("db", Named("data"), spec => Mounting(spec, Named("data"), bind));
        moves.Start("data", "b");
        var nodes = new ScriptedNodes((node, _, stream) =>
        {
            var path = node.Value == "a" ? onSource : onTarget;
            return ScriptedNodes.SendAsync(stream, new PathReport { HasAll = path == "files", HasMissing = path == "missing" });
        });

        var problems = await new MovedBindMounts(nodes, TimeProvider.System).FindProblemsAsync(moves.State, moves.Move, default);

        Assert.That(string.Concat(problems.Select(problem => problem.PreventsMove ? "refused" : "warning")), Is.EqualTo(expected));
    }

    [Test]
    public async Task An_obstacle_ends_a_transfer_before_it_begins()
    {
        var nodes = new ScriptedNodes((_, _, _) => Task.CompletedTask);
        var end = new TransferEnd(new NodeId("a"), "a", new() { Move = "one" });
        var ended = new TaskCompletionSource();

        await using var relay = new TransferRelay(
            nodes, end, end with { FindObstacleAsync = _ => Task.FromResult<string?>("no files") }, TimeProvider.System, ended.SetResult);
        await ended.Task;

        Assert.That((relay.Status.Error, relay.Status.IsFatal, nodes.Opened.Count), Is.EqualTo(("no files", true, 0)));
    }
}
