using Orchestrator.Control.Store;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;
using Orchestrator.Manager.Sessions;

namespace Orchestrator.Tests.Unit.Sessions;

public sealed class NodeLivenessTests
{
    private readonly SortedDictionary<string, LastHeartbeat> seen = new(StringComparer.Ordinal);
    private ControlPlane plane = null!;
    private DateTimeOffset start;

    [SetUp]
    public void SetUp()
    {
        seen.Clear();
        plane = new ControlPlane();
        plane.Apply(Change.Create(new Cluster
        {
            Id = new ClusterId("c"), Spec = new ClusterSpec { HeartbeatPeriod = TimeSpan.FromSeconds(5) },
        }));
        plane.AddNode("one");
        start = plane.Now.AddHours(1);
    }

    [Test]
    public void A_node_may_miss_three_heartbeats()
    {
        Heartbeat(100);
        Assert.That(Judge(114.9).Lost, Is.Empty);
        Assert.That(Judge(115).Lost, Is.EqualTo(new[] { new NodeId("one") }));
    }

    [Test]
    public void A_node_that_misses_two_heartbeats_is_suspect_once()
    {
        Heartbeat(100);
        Assert.That(Judge(109.9).Suspects, Is.Empty);
        Assert.That(Judge(110).Suspects, Is.EqualTo(new[] { new NodeId("one") }));
        plane.SetNodeState("one", NodeState.Unknown);
        Assert.That(Judge(111).Suspects, Is.Empty);
        Assert.That(Judge(115).Lost, Has.Length.EqualTo(1));
    }

    [Test]
    public void A_restarted_manager_waits_minutes_for_its_own_node()
    {
        var log = new HeartbeatLog(seen, start) { LocalNodeId = "one" };
        Assert.That(Judge(log, 300).Lost, Is.Zero);
        Assert.That(Judge(log, 630).Lost, Is.EqualTo(1));
    }

    [TestCase(100, 0)]
    [TestCase(115, 1)]
    public void Other_nodes_time_out_only_while_the_local_agent_sends_heartbeats(int ownHeartbeat, int lost)
    {
        plane.AddNode("two");
        plane.AddNode("three");
        plane.AddNode("four");
        Heartbeat(ownHeartbeat);
        seen["two"] = new LastHeartbeat(start.AddSeconds(100));
        seen["three"] = seen["four"] = new LastHeartbeat(start.AddSeconds(115));
        var log = LeaderFaults.ExtendTimeouts(plane.State, new HeartbeatLog(seen, start) { LocalNodeId = "one" }, start.AddSeconds(116));
        Assert.That(Judge(log, 116).Lost, Is.EqualTo(lost));
    }

    [TestCase("0.1.0", 0), TestCase("0.6.0", 0), TestCase("0.7.0", 1)]
    public void Only_a_node_that_can_fence_counts_as_fenced(string version, int fenced)
    {
        AddTask("db", exclusive: true, grace: 1);
        plane.ChangeNode("one", node => node with { Description = node.Description with { DaemonVersion = version } });
        plane.SetNodeState("one", NodeState.Down);
        Assert.That(Judge(1000).Fenced, Has.Length.EqualTo(fenced));
    }

    [Test]
    public void Cluster_labels_override_the_heartbeat_timeouts()
    {
        Label((LabelNames.SuspectAfter, "8s"), (LabelNames.DownAfter, "1m"));
        Heartbeat(100);
        Assert.That(Judge(107.9).Suspects, Is.Empty);
        Assert.That(Judge(108).Suspects, Has.Length.EqualTo(1));
        Assert.That(Judge(159.9).Lost, Is.Empty);
        Assert.That(Judge(160).Lost, Has.Length.EqualTo(1));
    }

    [TestCase(1, 250, 1)]
    [TestCase(1, 251, 2)]
    [TestCase(1, 6100, 25)]
    [TestCase(5, 1250, 5)]
    [TestCase(5, 1251, 6)]
    public void Large_clusters_use_longer_heartbeat_periods_and_timeouts(
        double wanted, int nodes, double heartbeat)
    {
        var spec = new ClusterSpec
        {
            HeartbeatPeriod = TimeSpan.FromSeconds(wanted),
            Labels = StringMap.Empty.Add(LabelNames.DownAfter, $"{4 * wanted}s"),
        };
        Assert.That(HeartbeatTimeouts.Of(spec, nodes), Is.EqualTo(new HeartbeatTimeouts(
            TimeSpan.FromSeconds(heartbeat), TimeSpan.FromSeconds(2 * heartbeat), TimeSpan.FromSeconds(4 * heartbeat))));
    }

    [Test]
    public void Removing_one_node_does_not_force_agents_to_reconnect([Values(1, 5)] int wanted)
    {
        var all = Enumerable.Range(1, 20_000).Select(nodes => HeartbeatTimeouts.HeartbeatOf(TimeSpan.FromSeconds(wanted), nodes)).ToArray();
        Assert.That(all.Zip(all.Skip(1)).Where(pair => pair.First < pair.Second / 2), Is.Empty);
    }

    [Test]
    public void A_stalled_manager_extends_the_heartbeat_timeout_when_it_resumes()
    {
        Heartbeat(100);
        var log = new HeartbeatLog(seen, start) { ResumedAt = start.AddSeconds(500) };
        Assert.That(Judge(log, 500), Is.EqualTo((0, 0)));
        Assert.That(Judge(log, 519.9), Is.EqualTo((0, 0)));
        Assert.That(Judge(log, 520), Is.EqualTo((1, 0)), "it is not back");
        Assert.That(Judge(log, 530), Is.EqualTo((0, 1)));
        Heartbeat(501);
        Assert.That(Judge(log, 510.9), Is.EqualTo((0, 0)));
        Assert.That(Judge(log, 516), Is.EqualTo((0, 1)), "it has been heard of since: now it may miss three");
    }

    [Test]
    public void A_stall_before_any_heartbeat_restarts_the_startup_timeout()
    {
        var log = new HeartbeatLog(seen, start) { ResumedAt = start.AddSeconds(25) };
        Assert.That(Judge(log, 54.9), Is.EqualTo((1, 0)));
        Assert.That(Judge(log, 55), Is.EqualTo((0, 1)));
    }

    [Test]
    public void A_node_that_closed_its_session_gets_time_to_restart_its_daemon()
    {
        Label((LabelNames.SuspectAfter, "2s"), (LabelNames.DownAfter, "3s"));
        plane.Apply(Change.Update(plane.State.Cluster! with
        {
            Spec = plane.State.Cluster!.Spec with { HeartbeatPeriod = TimeSpan.FromSeconds(1) },
        }));
        Heartbeat(100, hasHungUp: true);
        Assert.That(Judge(102).Suspects, Has.Length.EqualTo(1), "it starts nothing now");
        Assert.That(Judge(114.9).Lost, Is.Empty);
        Assert.That(Judge(115).Lost, Has.Length.EqualTo(1));
    }

    [Test]
    public void After_a_manager_start_nodes_get_twice_the_timeout_to_connect()
    {
        Assert.That(Judge(29.9).Lost, Is.Empty);
        Assert.That(Judge(30).Lost, Has.Length.EqualTo(1));
    }

    [Test]
    public void A_new_node_gets_twice_the_timeout_from_its_join()
    {
        plane.ChangeNode("one", node => node with
        {
            Status = new NodeStatus { State = NodeState.Unknown, Since = start.AddSeconds(60) },
        });
        Assert.That(Judge(89.9).Lost, Is.Empty);
        Assert.That(Judge(90).Lost, Has.Length.EqualTo(1));
    }

    [Test]
    public void Clock_skew_of_the_previous_leader_does_not_extend_the_timeout()
    {
        plane.ChangeNode("one", node => node with
        {
            Status = new NodeStatus { State = NodeState.Ready, Since = start.AddHours(1) },
        });
        var log = new HeartbeatLog(seen, start) { InitialNodes = plane.State.Nodes.Keys.ToHashSet() };
        Assert.That(Judge(log, 29.9), Is.EqualTo((1, 0)));
        Assert.That(Judge(log, 30), Is.EqualTo((0, 1)));
    }

    [Test]
    public void A_down_node_is_not_marked_down_again()
    {
        plane.SetNodeState("one", NodeState.Down);
        Assert.That(Judge(new HeartbeatLog(seen, start), 1000), Is.EqualTo((0, 0)));
    }

    [Test]
    public void A_lost_node_counts_as_fenced_after_the_lease_the_grace_period_and_a_margin()
    {
        Heartbeat(100);
        plane.SetNodeState("one", NodeState.Down);
        Assert.That(Judge(200).Fenced, Is.Empty, "it has none");
        AddTask("web", exclusive: false, grace: 60);
        Assert.That(Judge(200).Fenced, Is.Empty);
        AddTask("db", exclusive: true, grace: 30);
        Assert.That(Judge(100 + 10 + 30 + 4.9).Fenced, Is.Empty);
        Assert.That(Judge(100 + 10 + 30 + 5).Fenced, Is.EqualTo(new[] { new NodeId("one") }));
        plane.ChangeNode("one", node => node with { Status = node.Status.AsFenced() });
        Assert.That(Judge(200).Fenced, Is.Empty, "it is written");
    }

    [Test]
    public void A_node_whose_daemon_was_stopped_never_counts_as_fenced()
    {
        AddTask("db", exclusive: true, grace: 10);
        plane.ChangeNode("one", node => NodeChanges.Suspect(node, hasClosed: true, plane.Now)!);
        plane.ChangeNode("one", node => NodeChanges.Lost(node, hasClosed: false, plane.Now)!);
        Assert.That(Judge(1000).Fenced, Is.Empty);
    }

    [Test]
    public void A_new_leader_counts_the_fencing_delay_from_its_own_start()
    {
        plane.SetNodeState("one", NodeState.Down);
        AddTask("db", exclusive: true, grace: 10);
        Assert.That(Judge(24.9).Fenced, Is.Empty);
        Assert.That(Judge(25).Fenced, Has.Length.EqualTo(1));
    }

    [Test]
    public void An_isolated_manager_delays_marking_nodes_down_and_lets_them_reconnect()
    {
        AddOthers("two", "own");
        Heartbeat(100, "one", "two");
        Heartbeat(114, "own");
        var alone = Listen(new HeartbeatLog(seen, start), 115);
        Heartbeat(140, "own");
        Assert.That(Judge(alone, 144.9), Is.EqualTo((2, 0)), "they get no new tasks");
        Assert.That(Judge(alone, 145), Is.EqualTo((0, 2)), "they are lost after all");
        Heartbeat(130, "two");
        var back = Listen(alone, 131);
        Heartbeat(160, "own", "two");
        Assert.That(Judge(back, 160.9).Lost, Is.Zero, "the other one may need as long as after a start");
        Assert.That(Judge(back, 161), Is.EqualTo((0, 1)));
    }

    [Test]
    public void A_manager_without_any_heartbeat_yet_delays_marking_nodes_down()
    {
        var log = Listen(new HeartbeatLog(seen, start), 29);
        Assert.That(Judge(log, 29).Lost, Is.Zero);
        Assert.That(Judge(Listen(log, 30), 58.9).Lost, Is.Zero);
        Assert.That(Judge(Listen(log, 59), 59).Lost, Is.EqualTo(1), "it has waited long enough");
    }

    [Test]
    public void A_manager_that_receives_other_heartbeats_is_not_isolated()
    {
        AddOthers("two", "three", "own");
        Heartbeat(100, "one", "two");
        Heartbeat(114, "own", "three");
        Assert.That(Judge(Listen(new HeartbeatLog(seen, start), 115), 115), Is.EqualTo((0, 2)));
        Heartbeat(100, "three");
        seen["three"] = seen["three"] with { HasClosed = true };
        Assert.That(Judge(Listen(new HeartbeatLog(seen, start), 115), 115).Lost, Is.EqualTo(3), "it reaches the one that has said farewell");
    }

    private HeartbeatLog Listen(HeartbeatLog log, double seconds) =>
        LeaderFaults.ExtendTimeouts(plane.State, log, start.AddSeconds(seconds));

    private void AddOthers(params string[] names)
    {
        foreach (var name in names)
            plane.AddNode(name);
    }

    private void Heartbeat(double seconds, params string[] names)
    {
        foreach (var name in names)
            seen[name] = new LastHeartbeat(start.AddSeconds(seconds));
    }

    private void AddTask(string name, bool exclusive, double grace)
    {
        var service = plane.AddService(name, 0, spec => spec with
        {
            Labels = exclusive ? StringMap.Empty.Add(ServiceOptions.Exclusive.Label, "true") : StringMap.Empty,
            Template = spec.Template with
            {
                Container = spec.Template.Container with { StopGracePeriod = TimeSpan.FromSeconds(grace) },
            },
        });
        plane.Apply(Change.Create(new ServiceTask
        {
            Id = new TaskId(name), ServiceId = service, Revision = 1, NodeId = new NodeId("one"),
            Status = new TaskStatus { State = TaskState.Running },
        }));
    }

    private void Heartbeat(double seconds, bool hasHungUp = false) =>
        seen["one"] = new LastHeartbeat(start.AddSeconds(seconds), hasHungUp);

    private void Label(params (string Key, string Value)[] labels) => plane.Apply(Change.Update(plane.State.Cluster! with
    {
        Spec = plane.State.Cluster!.Spec with { Labels = labels.ToImmutableSortedDictionary(each => each.Key, each => each.Value) },
    }));

    /// <returns>The numbers of suspect and of lost nodes.</returns>
    private (int Suspects, int Lost) Judge(HeartbeatLog log, double seconds)
    {
        var verdict = NodeLiveness.Evaluate(plane.State, log, start.AddSeconds(seconds));
        return (verdict.Suspects.Length, verdict.Lost.Length);
    }

    private LivenessResult Judge(double seconds) =>
        NodeLiveness.Evaluate(plane.State, new HeartbeatLog(seen, start), start.AddSeconds(seconds));
}
