using Orchestrator.Control.Services;
using Orchestrator.Control.Store;
using Orchestrator.Manager.Sessions.Networks;
using Orchestrator.Tests.Unit.Volumes;

namespace Orchestrator.Tests.Unit.Services;

/// <summary>Clients remove the stack in alphabetical order: db, queue, worker. The worker needs the queue, which needs db.</summary>
internal sealed class RemovalOrderTests
{
    private const string Create = "service create -d --no-resolve-image --network net --label com.docker.stack.namespace=shop --name";

    private CommandCluster _shop = null!;

    private ControlPlane Plane => _shop.Cluster.Plane;

    /// <summary>The services with a task that is told to keep running.</summary>
    private string Kept => string.Join(' ', Plane.State.Tasks.Values.Where(task => task.Desired == TaskState.Running)
        .Select(task => Plane.State.SpecOf(task).Name).Order(StringComparer.Ordinal));

    private ServiceTask Worker => Plane.State.Tasks.Values.Single(task => Plane.State.SpecOf(task).Name == "worker");

    [TearDown]
    public async Task StopAsync() => await _shop.DisposeAsync();

    [TestCase("stack rm -d shop")]
    [TestCase("service rm worker queue db")]
    public async Task A_service_stops_after_its_dependents(string command)
    {
        await StartAsync();
        Assert.That(await RemoveAsync(command), Is.Empty);
        Assert.That(Plane.State.Services, Is.Empty);
        Assert.That(Kept, Is.EqualTo("db queue"));
        Plane.RunAgents();
        Plane.Settle();
        Assert.That(Kept, Is.EqualTo("db"));
        Plane.Converge();
        Assert.That(Plane.State.Revisions, Is.Empty);
        await _shop.SucceedAsync("network rm net");
    }

    [Test]
    public async Task A_waiting_service_keeps_its_name_and_address_until_another_takes_the_name()
    {
        await StartAsync();
        var queue = Plane.State.ServiceNamed("queue")!;
        var table = RouteTable.Of(Plane.State);
        await RemoveAsync("stack rm -d shop");
        table = table.After(Plane.State);
        var (routes, address) = (table.Routes.Services[queue.Key], queue.VirtualAddresses[0]);
        Assert.That(routes.Service!.Endpoints.Single().Address, Is.EqualTo(address.Address));
        Assert.That(routes.Service.Ports, Is.Empty);
        Assert.That(routes.Tasks.Values.Single().IsReady);
        Assert.That(Plane.State.IndexEntries.ContainsKey(IndexKey.Address(address.Network, address.Address)));

        await _shop.SucceedAsync($"{Create} queue -p 8080:80 app");
        Assert.That(table.After(Plane.State).Routes.Services[queue.Key].Service, Is.Null);
        Plane.Settle();
        Assert.That(Plane.Wanted(queue.Id), Is.Empty);
    }

    [Test]
    public async Task A_hung_dependent_is_awaited_only_for_its_grace_period()
    {
        await StartAsync();
        await RemoveAsync("stack rm -d shop");
        Pass(Defaults.StopGracePeriod);
        Assert.That(Kept, Is.EqualTo("db queue"));
        Pass(RemovalOrder.StopMargin);
        Assert.That(Kept, Is.EqualTo("db"));
    }

    [Test]
    public async Task A_dependent_on_a_lost_node_is_not_awaited()
    {
        await StartAsync();
        await RemoveAsync("stack rm -d shop");
        Plane.SetNodeState(Worker.NodeId!.Value.Value, NodeState.Down);
        Plane.Settle();
        Assert.That(Kept, Does.Not.Contain("queue"));
    }

    [Test]
    public async Task A_dependent_that_stays_delays_the_stop_only_briefly()
    {
        await StartAsync();
        await RemoveAsync("service rm db");
        Assert.That(Kept, Is.EqualTo("db queue worker"));
        Pass(RemovalOrder.RequestWindow);
        Assert.That(Kept, Is.EqualTo("queue worker"));
    }

    [Test]
    public async Task The_order_leads_through_a_service_without_tasks()
    {
        await StartAsync();
        await _shop.SucceedAsync("service scale -d queue=0");
        await RemoveAsync("stack rm -d shop");
        Pass(RemovalOrder.RequestWindow);
        Assert.That(Kept, Is.EqualTo("db"));
        Plane.Converge();
        Assert.That(Plane.State.Revisions, Is.Empty);
    }

    [Test]
    public async Task The_end_of_a_wait_wakes_the_next_service_of_a_chain()
    {
        await StartAsync();
        var db = Plane.State.ServiceNamed("db")!.Key;
        await RemoveAsync("stack rm -d shop");
        var (controller, before) = (new ServiceController(), Plane.State);
        var wait = controller.Decide(new(before, Plane.Now, Plane.Ids), db).RequeueAt - Plane.Now;

        Plane.RunAgents();
        Plane.Settle();
        var change = new StateChange(Plane.State, [.. before.Revisions.Keys.Select(key => new ChangedKey(Table.Revisions, key))]);

        Assert.That(controller.KeysOf(change, before), Is.EqualTo(new[] { db }));
        Assert.That(wait, Is.GreaterThan(TimeSpan.FromSeconds(1)), "a poll by each link makes a chain quadratic");
    }

    private async Task StartAsync()
    {
        _shop = await CommandCluster.StartAsync();
        await _shop.SucceedAsync("network create net");
        await _shop.SucceedAsync($"{Create} db app");
        await _shop.SucceedAsync($"{Create} queue --depends-on db -p 8080:80 app");
        await _shop.SucceedAsync($"{Create} worker --depends-on queue app");
    }

    /// <summary>The leader acts between the requests.</summary>
    private async Task<string> RemoveAsync(string command)
    {
        _shop.RunsTasks = false;
        _shop.AfterWrite = () => Plane.Settle();
        var warnings = await _shop.SucceedAsync(command);
        _shop.AfterWrite = () => { };
        return warnings;
    }

    private void Pass(TimeSpan time)
    {
        Plane.Advance(time);
        Plane.Settle();
    }
}
