using Orchestrator.Manager.Sessions;
using Orchestrator.Manager.Sessions.Networks;
using Orchestrator.Tests.Unit.Builders;

namespace Orchestrator.Tests.Unit.Sessions;

/// <summary>A task is stopped only after all nodes have stopped routing new connections to it.</summary>
public sealed class DelayedStopsTests
{
    private static readonly TaskId Task1 = new("t1");

    private ControlPlane plane = null!;
    private FakeTimeProvider clock = null!;
    private SessionTable sessions = null!;
    private DelayedStops held = null!;
    private RouteTable table = null!;

    [SetUp]
    public void SetUp()
    {
        clock = new FakeTimeProvider();
        sessions = new SessionTable(clock);
        held = new DelayedStops(sessions, clock);
        plane = NetworkedPlane.Create();
        plane.AddNetwork("my_net");
        foreach (var (name, number) in new[] { ("one", 1), ("two", 2), ("three", 3) })
        {
            plane.AddNetworkedNode(name, number);
            sessions.Open(new NodeId(name));
        }
        var web = plane.AddNetworkedService("web", networks: "my_net");
        plane.AddNetworkedTask(web, "t1", "one");
        plane.AddNetworkedTask(web, "t2", "two");
        table = RouteTable.Of(plane.State);
    }

    [Test]
    public void The_stop_waits_for_every_node_that_may_send_to_the_task()
    {
        Stop("t1");
        Assert.That(held.IsDelayed(Task1));
        held.Acknowledge(new NodeId("one"), table.Version);
        Assert.That(held.IsDelayed(Task1));
        held.Acknowledge(new NodeId("two"), table.Version - 1);
        Assert.That(held.IsDelayed(Task1), "what it goes by has the task in it");
        held.Acknowledge(new NodeId("two"), table.Version);
        Assert.That(held.IsDelayed(Task1), Is.False);
    }

    [Test]
    public void The_stop_waits_for_a_disconnected_node_until_it_is_down()
    {
        sessions.Remove(sessions.Find(new NodeId("two"))!, "it restarts");
        Stop("t1");
        held.Acknowledge(new NodeId("one"), table.Version);
        Assert.That(held.IsDelayed(Task1));
        plane.SetNodeState("two", NodeState.Down);
        UpdateRoutes();
        Assert.That(held.IsDelayed(Task1), Is.False);

        plane.AddNetworkedTask(plane.State.ServiceNamed("web")!.Id, "t3", "one");
        UpdateRoutes();
        Stop("t3");
        held.Acknowledge(new NodeId("one"), table.Version);
        Assert.That(held.IsDelayed(new TaskId("t3")), Is.False, "nobody waits for a node that is down");
    }

    [Test]
    public void A_task_unrouted_twice_waits_for_the_second_acknowledgement()
    {
        SetError("unhealthy container");
        SetError("");
        SetError("unhealthy container");
        held.Acknowledge(new NodeId("one"), table.Version);
        held.Acknowledge(new NodeId("two"), table.Version - 2);
        Assert.That(held.IsDelayed(Task1), "only the first time is over");
        held.Acknowledge(new NodeId("two"), table.Version);
        Assert.That(held.IsDelayed(Task1), Is.False);

        void SetError(string error)
        {
            plane.ChangeTask("t1", task => task with { Status = task.Status with { Error = error } });
            UpdateRoutes();
        }
    }

    [Test, CancelAfter(30_000)]
    public async Task A_held_stop_is_released_after_the_timeout(CancellationToken ct)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(ct);
        var running = held.RunAsync(stop.Token);
        Stop("t1");
        await clock.UntilTimerAsync(DelayedStops.NodeTimeout);
        clock.Advance(DelayedStops.NodeTimeout - TimeSpan.FromMilliseconds(1));
        Assert.That(held.IsDelayed(Task1));
        clock.Advance(TimeSpan.FromMilliseconds(1));
        await Eventually.True("the task is let go", () => !held.IsDelayed(Task1));
        await sessions.Find(new NodeId("one"))!.WaitForWakeAsync(ct);
        await stop.CancelAsync();
        await running.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    [Test]
    public void The_hold_timeout_starts_when_the_node_reconnects()
    {
        sessions.Remove(sessions.Find(new NodeId("two"))!, "it restarts");
        Stop("t1");
        Stop("t2");
        held.Acknowledge(new NodeId("one"), table.Version);
        Pass(DelayedStops.NodeTimeout * 2);
        sessions.Open(new NodeId("two"));
        Pass(DelayedStops.NodeTimeout - TimeSpan.FromSeconds(1));
        Assert.That((held.IsDelayed(Task1), held.IsDelayed(new TaskId("t2"))), Is.EqualTo((true, true)));
        Pass(TimeSpan.FromSeconds(1));
        Assert.That((held.IsDelayed(Task1), held.IsDelayed(new TaskId("t2"))), Is.EqualTo((false, false)));
    }

    [Test]
    public void A_crash_looping_daemon_cannot_hold_a_stop_forever()
    {
        Stop("t1");
        held.Acknowledge(new NodeId("one"), table.Version);
        for (var time = TimeSpan.Zero; time < DelayedStops.TotalTimeout; time += DelayedStops.NodeTimeout / 2)
        {
            Assert.That(held.IsDelayed(Task1), $"after {time}");
            sessions.Open(new NodeId("two"));
            Pass(DelayedStops.NodeTimeout / 2);
        }
        Assert.That(held.IsDelayed(Task1), Is.False);
    }

    [Test]
    public void A_stop_on_a_recovered_node_waits_until_that_node_updates_its_routes()
    {
        plane.SetNodeState("one", NodeState.Down);
        UpdateRoutes();
        Stop("t1");
        Assert.That(held.IsDelayed(Task1), Is.False);
        plane.SetNodeState("one", NodeState.Ready);
        UpdateRoutes();
        held.Acknowledge(new NodeId("two"), table.Version);
        Assert.That(held.IsDelayed(Task1));
        held.Acknowledge(new NodeId("one"), table.Version);
        Assert.That(held.IsDelayed(Task1), Is.False);
    }

    [Test]
    public void A_new_leader_holds_stops_again_for_nodes_that_have_not_reconnected()
    {
        Stop("t1");
        var next = new DelayedStops(new SessionTable(clock), clock);
        next.Begin(before: null, table);
        Assert.That(next.IsDelayed(Task1));
        next.Acknowledge(new NodeId("one"), table.Version);
        next.Acknowledge(new NodeId("two"), table.Version);
        Assert.That(next.IsDelayed(Task1), Is.False);
    }

    [Test]
    public void Tasks_that_receive_no_traffic_stop_immediately()
    {
        var isolated = plane.AddService("hermit", 0);
        plane.AddNetworkedTask(isolated, "t3", "one");
        var web = plane.State.ServiceNamed("web")!.Id;
        plane.AddNetworkedTask(web, "t4", "one", TaskState.Starting);
        UpdateRoutes();
        Stop("t3");
        Stop("t4");
        Assert.That((held.IsDelayed(new TaskId("t3")), held.IsDelayed(new TaskId("t4"))), Is.EqualTo((false, false)));
    }

    private void Stop(string task)
    {
        plane.ChangeTask(task, now => now with { Desired = TaskState.Shutdown });
        UpdateRoutes();
    }

    /// <summary>Advances the clock and expires overdue holds every second.</summary>
    private void Pass(TimeSpan time)
    {
        for (var end = clock.GetUtcNow() + time; clock.GetUtcNow() < end; held.ReleaseTimedOut())
            clock.Advance(TimeSpan.FromSeconds(1));
    }

    private void UpdateRoutes()
    {
        var next = table.After(plane.State);
        held.Begin(table, next);
        table = next;
    }
}
