using System.Net;
using Orchestrator.Control.Safety;
using Orchestrator.Manager.Sessions.Networks;
using Orchestrator.NodeAgent.Networks;
using Orchestrator.NodeAgent.Networks.Dns;
using Orchestrator.Tests.Unit.Builders;

namespace Orchestrator.Tests.Unit.Networks;

/// <summary>A service with the alias "www" on the network "front" is updated.</summary>
internal sealed class FormerNetworksTests
{
    private ControlPlane _plane = null!;
    private ServiceId _web;

    [SetUp]
    public void SetUp()
    {
        _plane = NetworkedPlane.Create();
        _plane.AddNetwork("front");
        _plane.AddNetwork("back");
        _plane.AddNetworkedNode("one", 1);
        _web = _plane.AddService("web", 2, spec => On(spec, "front", "www"));
        _plane.Converge();
    }

    [Test]
    public void Old_tasks_keep_their_names_and_virtual_IP_after_a_failed_update([Values("front", "back", "")] string network)
    {
        var before = OnFront();
        Assert.That(before, Does.EndWith(" www"));
        _plane.UpdateService(_web, spec => WithImage(On(spec, network), "broken"));
        FailNewTasks();
        Assert.That(OnFront(), Is.EqualTo(before));

        _plane.UpdateService(_web, spec => WithImage(spec, "fixed"));
        FinishUpdate();
        Assert.That(OnFront(), Is.EqualTo(network == "front" ? before.Replace("www", "", StringComparison.Ordinal) : "none"));
        Assert.That(new InUse(_plane.State).IsUsed(new NetworkId("net-front")), Is.EqualTo(network == "front"));
    }

    [Test]
    public void An_alias_that_was_removed_without_replacing_tasks_does_not_return()
    {
        _plane.UpdateService(_web, spec => On(spec, "front", "shop"));
        Assert.That(OnFront(), Does.EndWith(" shop"));
        FinishUpdate();
        _plane.UpdateService(_web, spec => WithImage(On(spec, "back"), "broken"));
        FailNewTasks();
        Assert.That(OnFront(), Does.EndWith(" shop"));
    }

    [Test]
    public void The_virtual_IP_stays_reserved_while_a_paused_service_has_no_task()
    {
        var before = _plane.State.Service(_web)!.VirtualAddresses.Single();
        _plane.UpdateService(_web, spec => WithImage(On(spec, "back"), "broken"));
        FailNewTasks();
        _plane.Scale(_web, 0);
        _plane.Converge();
        Assert.That(_plane.State.Service(_web)!.VirtualAddresses, Does.Contain(before));
    }

    [Test]
    public void A_client_on_both_networks_resolves_the_service_where_it_has_ready_tasks([Values("web", "www", "tasks.web")] string name)
    {
        var client = _plane.AddNetworkedService("client", networks: ["back", "front"]);
        _plane.Scale(client, 1);
        _plane.Converge();
        var before = Resolve(client, name);
        Assert.That(before, Is.Not.Empty);
        _plane.UpdateService(_web, spec => WithImage(On(spec, "back", "www"), "broken"));
        FailNewTasks();
        Assert.That(Resolve(client, name), Is.EqualTo(before));
    }

    private string[] Resolve(ServiceId client, string name)
    {
        var sent = new SessionNetworks().Next(RouteTable.Of(_plane.State), _plane.State.Node(new("one"))!)!;
        var view = NetworkView.Empty.With(sent)!;
        var address = IPAddress.Parse(_plane.Running(client).Single().Addresses[0].Address);
        var origin = DnsOrigin.Of(DnsTables.Of(view, view.Networks.Values, []), address, _ => null);
        return NameLookup.Find(origin, name)!.Addresses.V4;
    }

    private static ServiceSpec On(ServiceSpec spec, string network, params string[] aliases) => spec with
    {
        Template = spec.Template with
        {
            Networks = network.Length == 0 ? [] : [new NetworkAttachment { Network = $"net-{network}", Aliases = [.. aliases] }],
        },
    };

    private static ServiceSpec WithImage(ServiceSpec spec, string image) =>
        spec with { Template = spec.Template with { Container = spec.Template.Container with { Image = image } } };

    private void FailNewTasks()
    {
        _plane.Settle();
        foreach (var task in _plane.Wanted(_web).Where(task => _plane.State.SpecOf(task).Template.Container.Image == "broken"))
            _plane.Report(task, TaskState.Failed);
        _plane.Settle();
        Assert.That(_plane.State.Service(_web)!.UpdateStatus!.State, Is.EqualTo(UpdateState.Paused));
    }

    private void FinishUpdate()
    {
        for (var step = 0; step < 10; step++)
        {
            _plane.Converge();
            _plane.Advance(TimeSpan.FromSeconds(10));
        }
    }

    private string OnFront()
    {
        var endpoint = ServiceRoutes.Of(_plane.State, _web, null)?.Service?.Endpoints
            .SingleOrDefault(endpoint => endpoint.Network.Value == "net-front");
        return endpoint is null ? "none" : $"{endpoint.Address} {string.Join(',', endpoint.Aliases)}";
    }
}
