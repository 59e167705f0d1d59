using Orchestrator.Control.Store;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;
using Orchestrator.Manager.Sessions;

namespace Orchestrator.Tests.Unit.Sessions;

public sealed class NodeLivenessTests
{
    private readonly SortedDictionary<string, LastBeat> seen = new(StringComparer.Ordinal);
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
        plane.AddNode("one", node => node with { Description = node.Description with { Abilities = AgentAbilities.ProbesAndFencing } });
        start = plane.Now.AddHours(1);
    }

    [Test]
    public void A_node_may_miss_three_heartbeats()
    {
        Heard(100);
        Assert.That(Judge(114.9).Lost, Is.Empty);
        Assert.That(Judge(115).Lost, Is.EqualTo(new[] { new NodeId("one") }));
    }

    [Test]
    public void A_node_that_misses_two_heartbeats_is_suspect_once()
    {
        Heard(100);
        Assert.That(Judge(109.9).Suspects, Is.Empty);
        Assert.That(Judge(110).Suspects, Is.EqualTo(new[] { new NodeId("one") }));
        plane.SetNodeState("one", NodeState.Unknown);
        Assert.That(Judge(111).Suspects, Is.Empty);
        Assert.That(Judge(115).Lost, Has.Length.EqualTo(1));
    }

    [Test]
    public void A_restarted_manager_waits_minutes_for_its_own_node()
    {
        var signs = new HeartbeatLog(seen, start) { Self = "one" };
        Assert.That(Judge(signs, 300).Lost, Is.Zero);
        Assert.That(Judge(signs, 630).Lost, Is.EqualTo(1));
    }

    [TestCase(100, 0)]
    [TestCase(115, 1)]
    public void Other_nodes_are_judged_only_while_the_own_heartbeats_arrive(int ownHeartbeat, int lost)
    {
        plane.AddNode("two");
        plane.AddNode("three");
        plane.AddNode("four");
        Heard(ownHeartbeat);
        seen["two"] = new LastBeat(start.AddSeconds(100));
        seen["three"] = seen["four"] = new LastBeat(start.AddSeconds(115));
        var signs = NodeLiveness.Listen(plane.State, new HeartbeatLog(seen, start) { Self = "one" }, start.AddSeconds(116));
        Assert.That(Judge(signs, 116).Lost, Is.EqualTo(lost));
    }

    [TestCase(AgentAbilities.None, 0)]
    [TestCase(AgentAbilities.ProbesAndFencing, 1)]
    public void Only_a_node_that_can_fence_counts_as_fenced(AgentAbilities abilities, int fenced)
    {
        AddTask("db", exclusive: true, grace: 1);
        plane.ChangeNode("one", node => node with { Description = node.Description with { Abilities = abilities } });
        plane.SetNodeState("one", NodeState.Down);
        Assert.That(Judge(1000).Fenced, Has.Length.EqualTo(fenced));
    }

    [Test]
    public void The_labels_of_the_cluster_say_otherwise()
    {
        Label((LabelNames.SuspectAfter, "8s"), (LabelNames.DownAfter, "1m"));
        Heard(100);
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
    public void In_large_clusters_nodes_give_signs_of_life_less_often_and_may_be_silent_for_longer(
        double wanted, int nodes, double heartbeat)
    {
        var spec = new ClusterSpec
        {
            HeartbeatPeriod = TimeSpan.FromSeconds(wanted),
            Labels = StringMap.Empty.Add(LabelNames.DownAfter, $"{4 * wanted}s"),
        };
        Assert.That(SilenceLimits.Of(spec, nodes), Is.EqualTo(new SilenceLimits(
            TimeSpan.FromSeconds(heartbeat), TimeSpan.FromSeconds(2 * heartbeat), TimeSpan.FromSeconds(4 * heartbeat))));
    }

    [Test]
    public void One_node_less_makes_no_agent_open_another_session([Values(1, 5)] int wanted)
    {
        var all = Enumerable.Range(1, 20_000).Select(nodes => SilenceLimits.HeartbeatOf(TimeSpan.FromSeconds(wanted), nodes)).ToArray();
        Assert.That(all.Zip(all.Skip(1)).Where(pair => pair.First < pair.Second / 2), Is.Empty);
    }

    [Test]
    public void A_manager_that_has_stood_still_gives_each_node_time_to_be_heard_of_again()
    {
        Heard(100);
        var signs = new HeartbeatLog(seen, start) { ResumedAt = start.AddSeconds(500) };
        Assert.That(Judge(signs, 500), Is.EqualTo((0, 0)));
        Assert.That(Judge(signs, 519.9), Is.EqualTo((0, 0)));
        Assert.That(Judge(signs, 520), Is.EqualTo((1, 0)), "it is not back");
        Assert.That(Judge(signs, 530), Is.EqualTo((0, 1)));
        Heard(501);
        Assert.That(Judge(signs, 510.9), Is.EqualTo((0, 0)));
        Assert.That(Judge(signs, 516), Is.EqualTo((0, 1)), "it has been heard of since: now it may miss three");
    }

    [Test]
    public void A_manager_that_stood_still_before_it_heard_of_anybody_waits_as_after_a_start()
    {
        var signs = new HeartbeatLog(seen, start) { ResumedAt = start.AddSeconds(25) };
        Assert.That(Judge(signs, 54.9), Is.EqualTo((1, 0)));
        Assert.That(Judge(signs, 55), Is.EqualTo((0, 1)));
    }

    [Test]
    public void A_daemon_whose_host_has_ended_the_session_has_time_to_start_again()
    {
        Label((LabelNames.SuspectAfter, "2s"), (LabelNames.DownAfter, "3s"));
        plane.Apply(Change.Update(plane.State.Cluster! with
        {
            Spec = plane.State.Cluster!.Spec with { HeartbeatPeriod = TimeSpan.FromSeconds(1) },
        }));
        Heard(100, hasHungUp: true);
        Assert.That(Judge(102).Suspects, Has.Length.EqualTo(1), "it starts nothing now");
        Assert.That(Judge(114.9).Lost, Is.Empty);
        Assert.That(Judge(115).Lost, Has.Length.EqualTo(1));
    }

    [Test]
    public void After_a_start_of_the_manager_nodes_have_twice_the_time_to_come()
    {
        Assert.That(Judge(29.9).Lost, Is.Empty);
        Assert.That(Judge(30).Lost, Has.Length.EqualTo(1));
    }

    [Test]
    public void A_node_that_joins_later_has_twice_the_time_from_then_on()
    {
        plane.ChangeNode("one", node => node with
        {
            Status = new NodeStatus { State = NodeState.Unknown, Since = start.AddSeconds(60) },
        });
        Assert.That(Judge(89.9).Lost, Is.Empty);
        Assert.That(Judge(90).Lost, Has.Length.EqualTo(1));
    }

    [Test]
    public void The_clock_of_the_manager_before_does_not_make_a_lost_node_wait_longer()
    {
        plane.ChangeNode("one", node => node with
        {
            Status = new NodeStatus { State = NodeState.Ready, Since = start.AddHours(1) },
        });
        var signs = new HeartbeatLog(seen, start) { Former = plane.State.Nodes.Keys.ToHashSet() };
        Assert.That(Judge(signs, 29.9), Is.EqualTo((1, 0)));
        Assert.That(Judge(signs, 30), Is.EqualTo((0, 1)));
    }

    [Test]
    public void Who_is_down_already_is_not_called_down_again()
    {
        plane.SetNodeState("one", NodeState.Down);
        Assert.That(Judge(new HeartbeatLog(seen, start), 1000), Is.EqualTo((0, 0)));
    }

    [Test]
    public void A_lost_node_has_stopped_its_exclusive_tasks_after_the_lease_their_time_to_stop_and_a_margin()
    {
        Heard(100);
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
    public void Where_the_daemon_was_stopped_nobody_stops_exclusive_tasks()
    {
        AddTask("db", exclusive: true, grace: 10);
        plane.ChangeNode("one", node => NodeChanges.Suspect(node, hasHungUp: true, plane.Now)!);
        plane.ChangeNode("one", node => NodeChanges.Lost(node, hasHungUp: false, plane.Now)!);
        Assert.That(Judge(1000).Fenced, Is.Empty);
    }

    [Test]
    public void A_new_leader_counts_from_its_own_start_since_the_one_before_may_have_answered_until_then()
    {
        plane.SetNodeState("one", NodeState.Down);
        AddTask("db", exclusive: true, grace: 10);
        Assert.That(Judge(24.9).Fenced, Is.Empty);
        Assert.That(Judge(25).Fenced, Has.Length.EqualTo(1));
    }

    [Test]
    public void A_manager_that_hears_nobody_but_itself_doubts_itself_first_and_then_gives_all_time_to_come_back()
    {
        AddOthers("two", "own");
        Heard(100, "one", "two");
        Heard(114, "own");
        var alone = Listen(new HeartbeatLog(seen, start), 115);
        Heard(140, "own");
        Assert.That(Judge(alone, 144.9), Is.EqualTo((2, 0)), "they get no new tasks");
        Assert.That(Judge(alone, 145), Is.EqualTo((0, 2)), "they are lost after all");
        Heard(130, "two");
        var back = Listen(alone, 131);
        Heard(160, "own", "two");
        Assert.That(Judge(back, 160.9).Lost, Is.Zero, "the other one may need as long as after a start");
        Assert.That(Judge(back, 161), Is.EqualTo((0, 1)));
    }

    [Test]
    public void A_manager_that_has_heard_nobody_yet_judges_nobody_for_a_while()
    {
        var signs = Listen(new HeartbeatLog(seen, start), 29);
        Assert.That(Judge(signs, 29).Lost, Is.Zero);
        Assert.That(Judge(Listen(signs, 30), 58.9).Lost, Is.Zero);
        Assert.That(Judge(Listen(signs, 59), 59).Lost, Is.EqualTo(1), "it has waited long enough");
    }

    [Test]
    public void A_manager_that_hears_others_does_not_doubt_itself()
    {
        AddOthers("two", "three", "own");
        Heard(100, "one", "two");
        Heard(114, "own", "three");
        Assert.That(Judge(Listen(new HeartbeatLog(seen, start), 115), 115), Is.EqualTo((0, 2)));
        Heard(100, "three");
        seen["three"] = seen["three"] with { HasHungUp = true };
        Assert.That(Judge(Listen(new HeartbeatLog(seen, start), 115), 115).Lost, Is.EqualTo(3), "it reaches the one that has said farewell");
    }

    private HeartbeatLog Listen(HeartbeatLog signs, double seconds) =>
        NodeLiveness.Listen(plane.State, signs, start.AddSeconds(seconds));

    private void AddOthers(params string[] names)
    {
        foreach (var name in names)
            plane.AddNode(name);
    }

    private void Heard(double seconds, params string[] names)
    {
        foreach (var name in names)
            seen[name] = new LastBeat(start.AddSeconds(seconds));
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

    private void Heard(double seconds, bool hasHungUp = false) =>
        seen["one"] = new LastBeat(start.AddSeconds(seconds), hasHungUp);

    private void Label(params (string Key, string Value)[] labels) => plane.Apply(Change.Update(plane.State.Cluster! with
    {
        Spec = plane.State.Cluster!.Spec with { Labels = labels.ToImmutableSortedDictionary(each => each.Key, each => each.Value) },
    }));

    /// <returns>how many are suspect, and how many are lost</returns>
    private (int Suspects, int Lost) Judge(HeartbeatLog signs, double seconds)
    {
        var verdict = NodeLiveness.Judge(plane.State, signs, start.AddSeconds(seconds));
        return (verdict.Suspects.Length, verdict.Lost.Length);
    }

    private LivenessVerdict Judge(double seconds) =>
        NodeLiveness.Judge(plane.State, new HeartbeatLog(seen, start), start.AddSeconds(seconds));
}
