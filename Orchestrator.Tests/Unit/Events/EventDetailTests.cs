using Orchestrator.Control.Store;
using Orchestrator.Core.StoredData;

namespace Orchestrator.Tests.Unit.Events;

[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class EventDetailTests
{
    private readonly ControlPlane _plane = new();
    private EventCursor _start = EventCursor.Start;
    private ServiceId _web;

    [Test]
    public void A_service_update_names_its_settings_but_no_value_or_variable()
    {
        Start();
        _plane.UpdateService(_web, spec => spec with
        {
            Labels = StringMap.Empty.Add("swarmnet.warmup", "7s").Add("owner", "hunter2"),
            Template = spec.Template with
            {
                Container = spec.Template.Container with { Env = ["PASSWORD=hunter2"], Args = ["--token=hunter2"], Dir = "/hunter2" },
                LogDriver = new() { Name = "splunk", Options = StringMap.Empty.Add("splunk-token", "hunter2") },
                Placement = new(), Resources = new() { Limits = new() },
            },
        });
        _plane.Converge();
        Assert.That(Events("service")[0], Does.StartWith("update changed=command,container,env,labels,log-driver,swarmnet.warmup ").And.Contain("revision=2"));
        Assert.That(Events("service"), Has.None.EqualTo("update").And.None.Contains("hunter2").And.None.Contains("PASSWORD"));
    }

    [Test]
    public void A_node_update_says_what_changed_and_bookkeeping_has_no_event()
    {
        Start();
        Describe(node => node with { Images = ["app:2"] });
        Describe(node => node with { DaemonVersion = "0.7.1" });
        Describe(node => node with { RuntimeError = "no response" });
        _plane.ChangeNode("n1", node => node with { Spec = node.Spec with { Labels = StringMap.Empty.Add("zone", "a") } });
        _plane.ChangeNode("n1", node => node with { Status = node.Status with { State = NodeState.Down, Message = "heartbeat failure" } });
        Assert.That(Events("node"), Is.EqualTo(
        [
            "update version.new=0.7.1", "update engine.new=unavailable engine.old=available", "update changed=labels",
            "update message=heartbeat failure state.new=down state.old=ready",
        ]));
    }

    [Test]
    public void A_rotation_marks_the_old_version_of_a_secret()
    {
        Start();
        _plane.AddVersion("key");
        _plane.AddVersion("key");
        Assert.That(Events("secret"), Has.Member("update replaced.new=true replaced.old=false"));
    }

    [TestCase("update", "the service was updated")]
    [TestCase("scale", "the service was scaled down")]
    [TestCase("remove", "the service was removed")]
    [TestCase("drain", "drain")]
    public void A_stopped_task_has_the_reason(string operation, string reason)
    {
        Start();
        _plane.AddNode("n2");
        if (operation == "update")
            _plane.UpdateService(_web, spec => spec, template: true);
        else if (operation == "scale")
            _plane.Scale(_web, 0);
        else if (operation == "remove")
            _plane.Apply(Change.Delete(_plane.State.Service(_web)!));
        else
            _plane.ChangeNode("n1", node => node with { Spec = node.Spec with { Availability = Availability.Drain } });
        _plane.Converge();
        Assert.That(Events("task").Single(text => text.StartsWith("shutdown", StringComparison.Ordinal)), Does.Match($"reason=.*{reason}"));
    }

    [Test]
    public void A_task_on_a_dead_node_is_reported_as_lost_once()
    {
        Start();
        _plane.AddNode("n2");
        _plane.SetNodeState("n1", NodeState.Down);
        _plane.Converge();
        Assert.That(Events("task"), Is.EquivalentTo(["lost node=n1 reason=its node was down or removed service=web", "running node=n2 service=web"]));
    }

    [Test]
    public void A_task_that_fails_by_itself_has_only_its_error()
    {
        Start();
        _plane.Report(_plane.Running(_web)[0], TaskState.Failed, "exit 1");
        _plane.Converge();
        Assert.That(Events("task")[0], Is.EqualTo("failed error=exit 1 node=n1 service=web"));
    }

    [Test]
    public void Entries_of_version_0_6_replay_with_the_events_of_that_version()
    {
        Start(Formats.DataDefaults - 1);
        Describe(node => node with { Images = ["app:2"] });
        _plane.UpdateService(_web, spec => spec, template: true);
        _plane.Converge();
        Assert.That(Events("node"), Is.EqualTo(["update"]));
        Assert.That(Events("service")[0], Is.EqualTo("update updatestate.new=updating"));
        Assert.That(Events("task"), Has.Member("shutdown node=n1 service=web"));
    }

    private void Start(int format = Formats.Current)
    {
        _plane.Format = format;
        _plane.AddNode("n1");
        _web = _plane.AddService("web", 1);
        _plane.Converge();
        _start = EventCursor.After(_plane.State.Index);
    }

    private void Describe(Func<NodeDescription, NodeDescription> change) =>
        _plane.ChangeNode("n1", node => node with { Description = change(node.Description) });

    private string[] Events(string type) =>
    [
        .. _plane.State.Events.After(_start).Where(one => one.Type == type).Select(one => string.Join(
            ' ', one.Attributes.Remove("name").Select(pair => $"{pair.Key}={pair.Value}").Prepend(one.Action))),
    ];
}
