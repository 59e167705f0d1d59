using Microsoft.Extensions.Logging.Abstractions;
using Orchestrator.Control.Store;
using Orchestrator.Manager.Leader.Networks;
using Orchestrator.Manager.Sessions;
using Orchestrator.Manager.Sessions.Networks;
using Orchestrator.Tests.Support.Sessions;
using Orchestrator.Tests.Unit.Builders;

namespace Orchestrator.Tests.Unit.Networks;

public sealed class DataPathMonitorTests
{
    [TestCase(true, "9")]
    [TestCase(false, null)]
    public async Task A_leader_without_a_router_probes_from_nodes_with_tasks(bool canProbe, string? expected)
    {
        var plane = NetworkedPlane.Create();
        var web = plane.AddNetworkedService("web", publishes: true);
        plane.AddNetworkedNode("empty", 1);
        foreach (var (name, number) in new[] { ("isolated", 2), ("older", 3), ("working", 4) })
        {
            plane.AddNetworkedNode(name, number);
            plane.AddNetworkedTask(web, $"t{number}", name);
        }
        var nodes = new ScriptedNodes((node, _, stream) => node.Value == "older" || !canProbe
            ? throw new NodeStreamException("unknown request")
            : ScriptedNodes.SendAsync(stream, new DataPathReport { Responding = node.Value == "working" ? [9] : [] }));

        var responding = await new RemoteDataPathProbe(nodes, new FakeTimeProvider()).RunAsync(plane.State, [8, 9], CancellationToken.None);

        Assert.That(responding is null ? null : string.Join(' ', responding), Is.EqualTo(expected));
    }

    [Test, CancelAfter(60_000)]
    public async Task The_dispatcher_resumes_probing_when_a_node_goes_down(CancellationToken ct)
    {
        var plane = NetworkedPlane.Create();
        plane.AddNetworkedNode("one", 1);
        plane.AddNetworkedTask(plane.AddNetworkedService("web", publishes: true), "t1", "one");
        var (store, time) = (new StateStore(), new FakeTimeProvider());
        var proposer = new DirectProposer(store);
        foreach (var command in plane.Log)
            await proposer.ProposeAsync(command, ct);
        var context = new DispatchingContext(store, proposer, time, IdSource.Secure)
        {
            ProbeDataPaths = (_, _) => Task.FromResult<IReadOnlySet<int>?>(new HashSet<int>()),
        };
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(ct);
        var running = new Dispatcher(context, NullLogger.Instance).RunAsync(stop.Token);
        time.Advance(TimeSpan.FromMilliseconds(750));

        var node = store.Current.Nodes.Values.Single(one => one.Number == 1);
        proposer.Apply(Change.Update(node with { Status = node.Status with { State = NodeState.Down } }));

        await Eventually.True("the result of a probe", () => store.Current.Node(node.Id)!.Status.IsDataPathDown);
        await stop.CancelAsync();
        await running.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    [Test]
    public async Task The_last_task_stays_in_the_load_balancer_while_the_data_path_of_its_node_responds()
    {
        var plane = NetworkedPlane.Create();
        plane.AddNetworkedNode("one", 1);
        var web = plane.AddNetworkedService("web", publishes: true);
        plane.AddNetworkedTask(web, "t1", "one");
        plane.SetNodeState("one", NodeState.Down);
        var store = new StateStore();
        var proposer = new DirectProposer(store);
        foreach (var command in plane.Log)
            await proposer.ProposeAsync(command, CancellationToken.None);
        var table = RouteTable.Of(store.Current);

        Assert.That(await ServingAsync([1]), Is.EqualTo(1));
        Assert.That(await ServingAsync([]), Is.Zero);
        Assert.That(await ServingAsync([1]), Is.EqualTo(1));
        Assert.That(await ServingAsync(null), Is.EqualTo(1), "a leader that cannot probe keeps the task");

        async Task<int> ServingAsync(HashSet<int>? responding)
        {
            var context = new DispatchingContext(store, proposer, new FakeTimeProvider(), IdSource.Secure)
            {
                ProbeDataPaths = (_, _) => Task.FromResult<IReadOnlySet<int>?>(responding),
            };
            await new DataPathMonitor(context, new NodeWriter(context)).CheckAsync(CancellationToken.None);
            table = table.After(store.Current);
            return table.Routes.Services[web.Value].Tasks.Values.Count(task => task.IsReady);
        }
    }
}
