using Orchestrator.Control.Services;
using Orchestrator.Control.Store;
using Orchestrator.Core.StoredData;
using Orchestrator.Manager.Sessions;
using Orchestrator.Tests.Unit.Builders;

namespace Orchestrator.Tests.Unit.Services;

[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class PredecessorPortTests
{
    private readonly ControlPlane _plane = new();
    private ServiceId _id;

    private ServiceTask Successor => _plane.Wanted(_id).Single(task => task.Status.State < TaskState.Running);

    private Assignment Assigned => AssignmentBuilder.Of(Successor, TaskState.Running, _plane.State);

    [SetUp]
    public void Start()
    {
        _plane.Propose(new Transaction { Format = Formats.Current });
        _plane.AddNode("a");
        _plane.AddNode("b");
        _id = _plane.AddService("web", 1, spec => spec with
        {
            Endpoint = new() { Ports = [new() { Target = 80, Published = 8080, Mode = PublishMode.Host }] },
        });
        _plane.Converge();
        Listen();
    }

    [Test]
    public void The_ports_outlast_a_predecessor_that_stops_first_and_pass_to_the_next_update()
    {
        var old = _plane.Running(_id).Single();
        Update();
        _plane.Report(Successor, TaskState.Ready);
        _plane.Settle();
        _plane.Report(old, TaskState.Shutdown);
        _plane.Settle();
        Assert.That(Assigned.PredecessorPorts, Is.EqualTo([80]));
        Assert.That(Assigned.PortDetection, Is.EqualTo(PortDetection.Observed));
        var first = Successor.Id;
        Update();
        var next = _plane.Wanted(_id).Single(task => task.Id != first);
        Assert.That(PredecessorPorts.AwaitedBy(next), Is.EqualTo([80]));
    }

    [Test]
    public void A_restart_awaits_no_port()
    {
        _plane.Report(_plane.Running(_id).Single(), TaskState.Failed);
        _plane.Settle();
        Assert.That(PredecessorPorts.AwaitedBy(Successor), Is.Empty);
    }

    [Test]
    public void A_rollback_awaits_no_port()
    {
        var first = _plane.State.Service(_id)!.Spec;
        Update();
        _plane.Converge();
        Listen();
        var service = _plane.State.Service(_id)!;
        _plane.Apply([.. Revisions.AddNext(_plane.State, service, service with { Spec = first }, UpdateState.RollbackStarted, "", _plane.Now)]);
        _plane.Settle();
        Assert.That(PredecessorPorts.AwaitedBy(Successor), Is.Empty);
    }

    private void Listen() => _plane.ChangeTask(
        _plane.Running(_id).Single().Key, task => task with { Status = task.Status with { Detected = new() { Listening = [80] } } });

    private void Update()
    {
        _plane.Advance(TimeSpan.FromSeconds(1));
        _plane.UpdateService(_id, spec => spec, template: true);
        _plane.Settle();
    }
}
