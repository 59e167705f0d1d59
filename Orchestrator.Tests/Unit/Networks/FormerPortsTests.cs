using Orchestrator.Control.Networks;
using Orchestrator.Control.Services;
using Orchestrator.Control.Store;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;
using Orchestrator.Manager.Sessions.Networks;
using Orchestrator.Tests.Unit.Builders;

namespace Orchestrator.Tests.Unit.Networks;

/// <summary>An update changes the image and the published ports of a service with two replicas.</summary>
internal sealed class FormerPortsTests
{
    private ControlPlane _plane = null!;
    private RouteTable _table = null!;
    private ServiceId _web;

    private Service Web => _plane.State.Service(_web)!;

    [SetUp]
    public void SetUp()
    {
        (_plane, _table) = (NetworkedPlane.Create(), RouteTable.Of(new StateStore().Current));
        _plane.Propose(new Transaction { Format = Transaction.CurrentFormat });
        _plane.AddNetworkedNode("one", 1);
    }

    [Test]
    public void A_failed_update_keeps_the_old_port_and_does_not_open_the_new_one([Values] bool publishes)
    {
        Start(Port(8080, 80));
        Fail(publishes ? [Port(9090, 80)] : []);
        Assert.That(Served(), Is.EqualTo("8080 to app:1 at 80"));
    }

    [Test]
    public void Each_port_leads_to_the_tasks_that_have_it_until_the_update_ends()
    {
        Start(Port(8080, 80), Port(8081, 81));
        Update([Port(9090, 80), Port(8081, 82)], spec => WithLabel(spec, ServiceOptions.UpdateCanary.Label, "1"));
        _plane.Converge();
        Assert.That(Served(), Is.EqualTo("8080 to app:1 at 80, 8081 to app:1 at 81, 8081 to app:2 at 82, 9090 to app:2 at 80"));

        _plane.Apply(Revisions.Promoted(Web, _plane.Now));
        Finish();

        Assert.That(Served(), Is.EqualTo("8081 to app:2 at 82, 9090 to app:2 at 80"));
        Assert.That(_table.Routes.Services[_web.Value].Service!.Ports, Is.EqualTo(Web.IngressPorts));
        Assert.That(ProblemOfOther(Port(8080, 80)), Is.Null);
    }

    [TestCase(0u, 81u), TestCase(9090u, 80u)]
    public void An_assigned_number_outlasts_a_failed_update_and_its_rollback(uint published, uint target)
    {
        Start(Port(0, 80));
        var before = Served();
        Fail([Port(published, target)]);
        Assert.That(Served(), Is.EqualTo(before));
        _plane.Apply([.. Revisions.RollBack(_plane.State, Web, "aborted", _plane.Now)]);
        Finish();
        Assert.That((Served(), Web.IngressPorts.Length), Is.EqualTo((before, 1)));
    }

    [Test]
    public void Another_service_cannot_take_the_port_of_old_tasks([Values] PublishMode mode)
    {
        Start(Port(8080, 80));
        Fail([Port(9090, 80)]);
        Assert.That(ProblemOfOther(Port(8080, 80) with { Mode = mode }), Does.Contain("still in use by the old tasks of service 'web'"));
    }

    [Test]
    public void A_service_of_the_same_stack_takes_the_port_at_once()
    {
        Start(Port(8080, 80));
        Fail([Port(9090, 80)], InStack);
        Assert.That(Served(), Is.Not.Empty);
        _plane.AddService("other", 1, spec => InStack(spec) with { Endpoint = new() { Ports = [Port(8080, 80)] } });
        Assert.That(Served(), Is.Empty);

        static ServiceSpec InStack(ServiceSpec spec) => WithLabel(spec, StackLabels.Namespace, "shop");
    }

    [Test]
    public void A_port_that_changes_to_host_mode_leaves_the_routing_mesh_at_once()
    {
        Start(Port(8080, 80));
        Update([Port(8080, 80) with { Mode = PublishMode.Host }]);
        Assert.That(Served(), Is.Empty);
    }

    [TestCase("", "8080 to app:1 at 80"), TestCase("192.0.2.0/24", "")]
    public void A_removed_port_closes_at_once_if_it_would_bypass_a_new_rule(string allowed, string served)
    {
        Start(Port(8080, 80));
        Fail([], spec => allowed.Length == 0 ? WithDomain(spec) : WithLabel(WithDomain(spec), GatewayOptions.AllowedClients.Label, allowed));
        Assert.That(Served(), Is.EqualTo(served));

        static ServiceSpec WithDomain(ServiceSpec spec) => WithLabel(spec, GatewayOptions.Domains.Label, "a.test=80");
    }

    private static PortConfig Port(uint published, uint target) => new() { Published = published, Target = target };

    private static ServiceSpec WithLabel(ServiceSpec spec, string label, string value) =>
        spec with { Labels = spec.Labels.SetItem(label, value) };

    private void Start(params PortConfig[] ports)
    {
        _web = _plane.AddService("web", 2, spec => spec with
        {
            Endpoint = new() { Ports = [.. ports] }, Update = new() { Order = UpdateOrder.StartFirst },
        });
        _plane.Converge();
    }

    private void Update(PortConfig[] ports, Func<ServiceSpec, ServiceSpec>? change = null) =>
        _plane.UpdateService(_web, spec => (change?.Invoke(spec) ?? spec) with
        {
            Endpoint = new() { Ports = [.. ports] }, Template = spec.Template with { Container = new() { Image = "app:2" } },
        });

    private void Fail(PortConfig[] ports, Func<ServiceSpec, ServiceSpec>? change = null)
    {
        Update(ports, change);
        _plane.Settle();
        _plane.Report(_plane.Wanted(_web).Single(task => task.Revision == Web.TemplateRevision), TaskState.Failed, "exit 1");
        _plane.Settle();
        Assert.That(Web.UpdateStatus!.State, Is.EqualTo(UpdateState.Paused));
    }

    private void Finish()
    {
        for (var round = 0; round < 5; round++)
        {
            _plane.Converge();
            _plane.Advance(TimeSpan.FromMinutes(1));
        }
    }

    private string? ProblemOfOther(PortConfig port)
    {
        var other = new Service { Id = new("other"), Spec = Web.Spec with { Name = "other", Endpoint = new() { Ports = [port] } } };
        return ServiceAllocator.TryAllocate(_plane.State, other, out _, out var problem) ? null : problem;
    }

    /// <summary>Where the nodes send the clients of each port.</summary>
    private string Served()
    {
        _table = _table.After(_plane.State);
        var routes = _table.Routes.Services[_web.Value];
        return string.Join(", ", (
            from port in routes.Service?.Ports ?? []
            from task in routes.Tasks.Values
            let target = (task.Ports.FirstOrDefault(own => own.Published == port.Published) ?? port).Target
            where task.IsReady && target > 0
            select $"{port.Published} to {_plane.State.Revision(_web, task.Revision)!.Spec.Template.Container.Image} at {target}")
            .Distinct().Order(StringComparer.Ordinal));
    }
}
