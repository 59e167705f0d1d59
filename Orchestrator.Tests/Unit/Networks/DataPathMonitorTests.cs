using Orchestrator.Control.Store;
using Orchestrator.Manager.Sessions;
using Orchestrator.Manager.Sessions.Networks;
using Orchestrator.Tests.Support.Sessions;
using Orchestrator.Tests.Unit.Builders;

namespace Orchestrator.Tests.Unit.Networks;

public sealed class DataPathMonitorTests
{
    [Test]
    public async Task The_last_task_stays_in_the_load_balancer_while_the_data_path_of_its_node_responds()
    {
        var plane = NetworkedPlane.Create();
        plane.Propose(new Transaction { Format = Formats.Volumes });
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
            return table.Routes.Services[web.Value].Tasks.Values.Count(task => task.Serves);
        }
    }
}
