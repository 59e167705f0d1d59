using Orchestrator.Manager.Sessions;
using Orchestrator.Manager.Sessions.Networks;
using Orchestrator.Tests.Unit.Builders;

namespace Orchestrator.Tests.Unit.Sessions;

/// <summary>A task is stopped when nobody sends it new connections any more.</summary>
[CancelAfter(30_000)]
public sealed class HeldStopsTests
{
    private static readonly TaskId Task1 = new("t1");

    private ControlPlane plane = null!;
    private FakeTimeProvider clock = null!;
    private SessionTable sessions = null!;
    private HeldStops held = null!;
    private RouteTable table = null!;

    [SetUp]
    public void SetUp()
    {
        clock = new FakeTimeProvider();
        sessions = new SessionTable(clock);
        held = new HeldStops(sessions, clock);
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
        Assert.That(held.Has(Task1));
        held.Acknowledge(new NodeId("one"), table.Version);
        Assert.That(held.Has(Task1));
        held.Acknowledge(new NodeId("two"), table.Version - 1);
        Assert.That(held.Has(Task1), "what it goes by has the task in it");
        held.Acknowledge(new NodeId("two"), table.Version);
        Assert.That(held.Has(Task1), Is.False);
    }

    [Test]
    public void A_node_whose_daemon_restarts_goes_on_sending_and_is_waited_for_until_it_is_down()
    {
        sessions.Remove(sessions.Find(new NodeId("two"))!, "it restarts");
        Stop("t1");
        held.Acknowledge(new NodeId("one"), table.Version);
        Assert.That(held.Has(Task1));
        plane.SetNodeState("two", NodeState.Down);
        Follow();
        Assert.That(held.Has(Task1), Is.False);

        plane.AddNetworkedTask(plane.State.ServiceNamed("web")!.Id, "t3", "one");
        Follow();
        Stop("t3");
        held.Acknowledge(new NodeId("one"), table.Version);
        Assert.That(held.Has(new TaskId("t3")), Is.False, "nobody waits for a node that is down");
    }

    [Test]
    public void A_task_that_leaves_again_waits_for_the_second_time()
    {
        Say("unhealthy container");
        Say("");
        Say("unhealthy container");
        held.Acknowledge(new NodeId("one"), table.Version);
        held.Acknowledge(new NodeId("two"), table.Version - 2);
        Assert.That(held.Has(Task1), "only the first time is over");
        held.Acknowledge(new NodeId("two"), table.Version);
        Assert.That(held.Has(Task1), Is.False);

        void Say(string error)
        {
            plane.ChangeTask("t1", task => task with { Status = task.Status with { Error = error } });
            Follow();
        }
    }

    [Test]
    public async Task When_the_time_is_over_nobody_is_waited_for(CancellationToken ct)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(ct);
        var running = held.RunAsync(stop.Token);
        Stop("t1");
        await clock.UntilTimerAsync(HeldStops.Limit);
        clock.Advance(HeldStops.Limit - TimeSpan.FromMilliseconds(1));
        Assert.That(held.Has(Task1));
        clock.Advance(TimeSpan.FromMilliseconds(1));
        await Eventually.True("the task is let go", () => !held.Has(Task1));
        await sessions.Find(new NodeId("one"))!.NudgedAsync(ct);
        await stop.CancelAsync();
        await running.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    [Test]
    public void A_node_has_the_whole_time_from_its_session_on()
    {
        sessions.Remove(sessions.Find(new NodeId("two"))!, "it restarts");
        Stop("t1");
        Stop("t2");
        held.Acknowledge(new NodeId("one"), table.Version);
        Pass(HeldStops.Limit * 2);
        sessions.Open(new NodeId("two"));
        Pass(HeldStops.Limit - TimeSpan.FromSeconds(1));
        Assert.That((held.Has(Task1), held.Has(new TaskId("t2"))), Is.EqualTo((true, true)));
        Pass(TimeSpan.FromSeconds(1));
        Assert.That((held.Has(Task1), held.Has(new TaskId("t2"))), Is.EqualTo((false, false)));
    }

    [Test]
    public void A_daemon_that_ends_again_and_again_holds_nobody_up_for_ever()
    {
        Stop("t1");
        held.Acknowledge(new NodeId("one"), table.Version);
        for (var time = TimeSpan.Zero; time < HeldStops.LongestLimit; time += HeldStops.Limit / 2)
        {
            Assert.That(held.Has(Task1), $"after {time}");
            sessions.Open(new NodeId("two"));
            Pass(HeldStops.Limit / 2);
        }
        Assert.That(held.Has(Task1), Is.False);
    }

    [Test]
    public void What_a_node_that_was_down_is_to_stop_waits_until_it_sends_there_no_more()
    {
        plane.SetNodeState("one", NodeState.Down);
        Follow();
        Stop("t1");
        Assert.That(held.Has(Task1), Is.False);
        plane.SetNodeState("one", NodeState.Ready);
        Follow();
        held.Acknowledge(new NodeId("two"), table.Version);
        Assert.That(held.Has(Task1));
        held.Acknowledge(new NodeId("one"), table.Version);
        Assert.That(held.Has(Task1), Is.False);
    }

    [Test]
    public void The_next_leader_begins_anew_and_waits_for_nodes_that_are_not_back_yet()
    {
        Stop("t1");
        var next = new HeldStops(new SessionTable(clock), clock);
        next.Begin(before: null, table);
        Assert.That(next.Has(Task1));
        next.Acknowledge(new NodeId("one"), table.Version);
        next.Acknowledge(new NodeId("two"), table.Version);
        Assert.That(next.Has(Task1), Is.False);
    }

    [Test]
    public void Tasks_that_nobody_is_sent_to_stop_at_once()
    {
        var hermit = plane.AddService("hermit", 0);
        plane.AddNetworkedTask(hermit, "t3", "one");
        var web = plane.State.ServiceNamed("web")!.Id;
        plane.AddNetworkedTask(web, "t4", "one", TaskState.Starting);
        Follow();
        Stop("t3");
        Stop("t4");
        Assert.That((held.Has(new TaskId("t3")), held.Has(new TaskId("t4"))), Is.EqualTo((false, false)));
    }

    private void Stop(string task)
    {
        plane.ChangeTask(task, now => now with { Desired = TaskState.Shutdown });
        Follow();
    }

    /// <summary>Each second somebody looks whose time is over.</summary>
    private void Pass(TimeSpan time)
    {
        for (var end = clock.GetUtcNow() + time; clock.GetUtcNow() < end; held.GiveUp())
            clock.Advance(TimeSpan.FromSeconds(1));
    }

    private void Follow()
    {
        var next = table.After(plane.State);
        held.Begin(table, next);
        table = next;
    }
}
