using Orchestrator.Control.Store;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;
using Orchestrator.Manager.Sessions.Networks;
using Orchestrator.Tests.Unit.Builders;

namespace Orchestrator.Tests.Unit.Gateway;

/// <summary>The routes of the nodes between the requests of a deployment.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class DomainCutoverTests
{
    private readonly ControlPlane _plane = NetworkedPlane.Create();
    private RouteTable _table = null!;
    private ServiceId _blue;
    private ServiceId _green;

    [SetUp]
    public void BeginDeployment()
    {
        _plane.AddNetwork("app");
        _plane.AddNetworkedNode("one", 1);
        _blue = Add("blue", "a.test");
        _green = Add("green", "b.test");
        _plane.AddNetworkedTask(_blue, "blue1", "one");
        _plane.AddNetworkedTask(_green, "green1", "one");
        _plane.Apply(Change.Create(new StackRevision { Stack = "shop", Number = 1, IsUnfinished = true }));
        _table = RouteTable.Of(_plane.State);
    }

    [Test]
    public void Swapped_domains_change_together()
    {
        SetDomain(_blue, "a.test/parked");
        Assert.That(Routes(), Is.EqualTo("a.test=blue1 b.test=green1"));
        SetDomain(_green, "a.test");
        Assert.That(Routes(), Is.EqualTo("a.test=blue1 b.test=green1"));
        SetDomain(_blue, "b.test");
        Assert.That(Routes(), Is.EqualTo("a.test=green1 b.test=blue1"));
    }

    [TestCase("shop", "a.test=held b.test=green1")]
    [TestCase("other", "a.test=503 b.test=green1")]
    [TestCase(null, "b.test=green1")]
    public void A_removed_service_serves_until_its_domain_is_taken(string? stack, string expected)
    {
        _plane.Apply(Change.Delete(_plane.State.Service(_blue)!));
        Assert.That(Routes(), Is.EqualTo("a.test=blue1 b.test=green1"));
        _plane.ChangeTask("blue1", task => task with { Desired = TaskState.Remove });
        Assert.That(Routes(), Is.EqualTo("a.test=blue1 b.test=green1"));
        Assert.That(_table.ServesDuringCutover(new("blue1")));
        if (stack is null)
            _plane.Advance(DomainCutover.NewOwnerTimeout);
        else
            Add("renamed", "a.test", stack);
        Assert.That((Routes(), _table.ServesDuringCutover(new("blue1"))), Is.EqualTo((expected, false)));
        _plane.Advance(TimeSpan.FromMinutes(1));
        Assert.That(Routes(), Does.Not.Contain("held"));
    }

    [TestCase("a.test/api", "held")]
    [TestCase("c.test/api", "503")]
    public void A_new_service_holds_the_requests_that_it_takes_from_a_shorter_path(string route, string expected)
    {
        _plane.AddNetworkedTask(Add("api", route), "api1", "one");
        _plane.ChangeTask("api1", task => task with { Status = new() { State = TaskState.Starting } });
        Assert.That(Routes(), Does.Contain($"{route}={expected}"));

        _plane.ChangeTask("api1", task => task with { Status = new() { State = TaskState.Failed } });
        Assert.That(Routes(), Does.Contain($"{route}=503"));
    }

    [Test]
    public void Those_requests_are_held_from_the_creation_of_the_service_until_its_task_is_ready()
    {
        var api = Add("api", "a.test/api");
        Assert.That(Routes(), Does.Contain("a.test/api=held"), "there is no task yet");

        _plane.AddNetworkedTask(api, "api1", "one");
        _plane.ChangeTask("api1", task => task with { Status = new() { State = TaskState.Starting, Detected = new() { Listening = [80] } } });
        Assert.That(Routes(), Does.Contain("a.test/api=held"), "the task listens, but is not ready");

        _plane.ChangeTask("api1", task => task with { Status = task.Status with { State = TaskState.Running } });
        Assert.That(Routes(), Does.Contain("a.test/api=api1"));
    }

    [Test]
    public void Those_requests_fail_at_once_if_no_node_suits_the_task()
    {
        var api = Add("api", "a.test/api");
        Routes();

        _plane.Apply(Change.Create(new ServiceTask
        {
            Id = new("api1"), ServiceId = api, Slot = 1, Revision = _plane.State.Service(api)!.TemplateRevision,
            Status = new TaskStatus { State = TaskState.Pending }.WithError("no suitable node"),
        }));

        Assert.That(Routes(), Does.Contain("a.test/api=503"));
    }

    private ServiceId Add(string name, string domain, string stack = "shop") => _plane.AddService(name, 1, spec => spec with
    {
        Labels = spec.Labels.Add(StackLabels.Namespace, stack).Add(GatewayOptions.Domains.Label, domain).Add(GatewayOptions.Port.Label, "80"),
        Template = spec.Template with { Networks = [new NetworkAttachment { Network = "net-app" }] },
    });

    private void SetDomain(ServiceId id, string domain) =>
        _plane.UpdateService(id, spec => spec with { Labels = spec.Labels.SetItem(GatewayOptions.Domains.Label, domain) });

    private string Routes()
    {
        _table = _table.After(_plane.State, _plane.Now);
        return string.Join(' ', (
            from row in _table.Routes.Services.Values
            from route in row.Service?.Http?.Routes ?? []
            let task = row.Tasks.Values.SingleOrDefault(task => task is { IsReady: true, HttpPort: 80 })
            select $"{route.Host}{route.Path}={task?.Id.Value ?? (row.Service!.Http!.Hold is null ? "503" : "held")}").Order(StringComparer.Ordinal));
    }
}
