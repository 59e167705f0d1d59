using System.Net;
using Orchestrator.Client.CommandLine;
using Orchestrator.Control.Store;

namespace Orchestrator.Tests.Unit.Gateway;

/// <summary>The gateway's nodes and ports, as the commands show and check them.</summary>
internal sealed class GatewayPlacementTests : RouteFixture
{
    private const string OtherPorts = "gateway update --http-port 8080 --https-port 8443";
    private const string OnlyEdge = "gateway update --constraint-add node.hostname==edge";
    private const string Site = "--domain shop.test --domain-redirect www.shop.test --domain-tls off";

    [SetUp]
    public Task UpgradeAsync() => PutNodeAsync("manager1");

    [Test]
    [Category("Slow")]
    public async Task Other_ports_free_the_standard_ones_and_appear_in_URLs()
    {
        await SucceedAsync(Create("traefik", "-p 80:80 -p 443:443"));
        Assert.That((await SucceedAsync(OtherPorts)).Error, Does.Contain("from port 80 to port 8080"));
        var created = await SucceedAsync(Create("shop", "--domain shop.test/api"));
        Assert.That(created.Error, Is.EqualTo("URL: https://shop.test:8443/api\n"));
        foreach (var command in new[] { "service ls", "service inspect --pretty shop", "route ls -q" })
            Assert.That((await SucceedAsync(command)).Out, Does.Contain("https://shop.test:8443/api"));
        Assert.That(await RefusalAsync(Create("late", "-p 8443:1"), ExitCode.Conflict), Does.Contain("by the gateway"));
        Assert.That(await RefusalAsync("gateway update --http-port 80", ExitCode.Conflict), Does.Contain("traefik"));

        await SucceedAsync("gateway update --trusted-proxy-add 192.0.2.1");
        Assert.That((await SucceedAsync("gateway inspect -f {{.HTTPPort}}")).Out, Is.EqualTo("8080\n"));
        await SucceedAsync("service rm traefik");
        await SucceedAsync("gateway update --http-port 80 --https-port 443");
        Assert.That(GatewayPorts.SettingsOf(Host.State)!.Placement, Is.Null);
    }

    [Test]
    public async Task The_gateway_cannot_take_a_port_that_was_chosen_for_a_service()
    {
        await SucceedAsync(Create("shop", Site + " -p 9000"));
        var port = Host.State.ServiceNamed("shop")!.IngressPorts.Single().Published;
        await RefusalAsync($"gateway update --http-port {port}", ExitCode.Conflict);
        var placement = GatewayPlacement.Default with { HttpPort = port };
        var racing = Transaction.Of(Change.Create(new GatewaySettings { Placement = placement }));
        Assert.That(StateStore.After(Host.State, racing, out _), Is.Null);
    }

    [Test]
    public async Task Constraints_free_the_ports_for_host_mode_only()
    {
        await PutNodeAsync("edge");
        await SucceedAsync(OnlyEdge);
        await SucceedAsync(Create("traefik", "-p published=80,target=80,mode=host"));
        await Host.AddTaskAsync(Host.State.ServiceNamed("traefik")!, 1, TaskState.Running, FakeNode.Id.Value);
        await SucceedAsync(Create("shop", Site));
        Assert.That((await SucceedAsync("gateway inspect -f {{.Nodes}}")).Out, Is.EqualTo("[edge]\n"));
        Assert.That(await RefusalAsync(Create("mesh", "-p 443:443"), ExitCode.Conflict), Does.Contain("mode=host"));

        const string Remove = "gateway update --constraint-rm node.hostname==edge";
        Assert.That(await RefusalAsync(Remove, ExitCode.Conflict), Does.Contain("service traefik publishes it"));
        Assert.That(await RefusalAsync($"{Remove} --constraint-add node.hostname!=edge", ExitCode.Conflict),
            Does.Contain("port 80 of node manager1"));
    }

    [Test]
    public async Task A_label_cannot_remove_the_last_node_or_add_one_whose_port_is_published()
    {
        await PutNodeAsync("edge");
        await SucceedAsync("gateway update --constraint-add node.labels.edge==true");
        await SucceedAsync("node update --label-add edge=true edge");
        await SucceedAsync(Create("shop", Site));
        await SucceedAsync(Create("traefik", "-p published=80,target=80,mode=host"));
        var task = await Host.AddTaskAsync(Host.State.ServiceNamed("traefik")!, 1, TaskState.Running, FakeNode.Id.Value);
        Assert.That(await RefusalAsync("node update --label-rm edge edge"), Does.Contain("last running node"));
        Assert.That(await RefusalAsync("node update --label-add edge=true manager1"), Does.Contain("needs port 80"));
        await Host.ApplyAsync(Change.Delete(task));
        await SucceedAsync("node update --label-add edge=true manager1");
        await SucceedAsync("node update --label-rm edge edge");
    }

    [TestCase("--http-port 443", ExitCode.Failed, "cannot share port 443")]
    [TestCase("--http-port 65536", ExitCode.Usage, "not a port")]
    [TestCase("--https-port 2377", ExitCode.Conflict, "the cluster itself")]
    [TestCase("--constraint-add node.colour==red", ExitCode.Failed, "unknown key")]
    [TestCase("--constraint-add node.role==~worker", ExitCode.Failed, "soft constraint")]
    [TestCase("--constraint-add node.labels.edge==true", ExitCode.Failed, "no running node meets")]
    [TestCase("--constraint-rm node.role==worker", ExitCode.NotFound, "is not in the list")]
    public async Task An_unusable_placement_is_refused(string flags, int exitCode, string message)
    {
        await SucceedAsync(Create("shop", Site));
        Assert.That(await RefusalAsync($"gateway update {flags}", exitCode), Does.Contain(message));
    }

    [Test]
    public async Task An_outdated_node_must_be_upgraded_or_excluded()
    {
        await Host.ApplyAsync(Change.Update(ControlPlane.Outdated(Host.State.Node(FakeNode.Id)!)));
        Assert.That((await RunAsync(OtherPorts)).Error, Does.Contain("node manager1 runs swarmnet 0.6.0"));
        await SucceedAsync($"{OtherPorts} --constraint-add node.hostname!=manager1");
    }

    [Test]
    public async Task A_route_is_ready_only_if_all_nodes_of_the_gateway_serve_it()
    {
        await PutNodeAsync("manager1", "tcp/80 nginx (812)");
        Assert.That((await SucceedAsync(Create("shop", Site))).Error,
            Does.StartWith("URL: http://shop.test (not served)\nWarning: ").And.Contain("tcp/80 nginx (812)"));
        await PutNodeAsync("edge", "tcp/443 unused (1)");
        Assert.That((await SucceedAsync("route ls")).Out, Does.Contain("partly served"));
        Assert.That((await SucceedAsync(Update("shop", "-q --replicas 2"))).Error, Does.Contain("on manager1: its"));
        await SucceedAsync(OnlyEdge);
        Assert.That((await SucceedAsync("route ls")).Out, Does.Not.Contain("served"));
        await Host.ApplyAsync(Change.Delete(Host.State.Node(new("edge"))!));
        Assert.That((await SucceedAsync("route ls")).Out, Does.Contain("not served"));
    }

    [Test]
    public async Task Create_warns_of_a_name_that_points_outside_the_gateway()
    {
        Host.Context.Manager = Host.Context.Manager! with
        {
            Resolver = (_, _) => Task.FromResult<IPAddress[]?>([IPAddress.Parse("10.0.0.1")]),
        };
        await SucceedAsync(OnlyEdge);
        Assert.That((await SucceedAsync(Create("shop", Site))).Error,
            Does.Contain("Warning: shop.test points to 10.0.0.1, but node manager1 is outside the gateway"));
    }

    private Task PutNodeAsync(string name, params ImmutableArray<string> takenPorts)
    {
        var node = Host.State.Node(FakeNode.Id)!;
        var description = node.Description with
        {
            Hostname = name,
            Networking = new NodeNetworking { PortConflicts = takenPorts },
        };
        return Host.ApplyAsync(name == node.Description.Hostname
            ? Change.Update(node with { Description = description })
            : Change.Create(node with { Id = new(name), Number = 2, Meta = new(), Description = description }));
    }
}
