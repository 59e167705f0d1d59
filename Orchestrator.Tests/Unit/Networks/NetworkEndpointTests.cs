using System.Text.Json.Nodes;
using Orchestrator.Contracts;
using Orchestrator.Control.Store;
using Orchestrator.Manager.Api.Networks;

namespace Orchestrator.Tests.Unit.Networks;

public sealed class NetworkEndpointTests
{
    private ApiHost host = null!;

    [SetUp]
    public async Task StartAsync() => host = await ApiHost.StartManagerAsync();

    [TearDown]
    public async Task StopAsync() => await host.DisposeAsync();

    [Test]
    public async Task A_network_is_created_shown_and_removed()
    {
        var created = await host.PostAsync("/v1.50/networks/create", """
            {"Name":"my_net","Driver":"overlay","Scope":"","IPAM":{"Driver":"default","Options":{},"Config":[]},"Internal":false,
             "Attachable":true,"Ingress":false,"ConfigOnly":false,"ConfigFrom":null,"Options":{"encrypted":""},"Labels":{"team":"a"}}
            """);
        Assert.That(created.Status, Is.EqualTo(201), created.Body);
        var id = (string)created.Json["Id"]!;
        foreach (var name in (string[])["my_net", "MY_NET", id, id[..12]])
        {
            var shown = (await host.GetAsync($"/v1.50/networks/{name}?scope=swarm")).Json;
            Assert.That((string)shown["Id"]!, Is.EqualTo(id));
            Assert.That(((string)shown["Scope"]!, (string)shown["Driver"]!, (bool)shown["Attachable"]!), Is.EqualTo(("swarm", "overlay", true)));
            Assert.That(shown["Options"]!.ToJsonString(), Is.EqualTo("""{"encrypted":""}"""));
            Assert.That((string)shown["IPAM"]!["Config"]![0]!["Subnet"]!, Is.EqualTo("10.0.1.0/24"));
        }
        Assert.That((await host.SendAsync("DELETE", "/v1.50/networks/my_net")).Status, Is.EqualTo(204));
        Assert.That((await host.GetAsync("/v1.50/networks/my_net")).Status, Is.EqualTo(404));
        Assert.That(host.State.Cluster!.LastNetwork, Is.EqualTo(2), "a number is never given twice");
    }

    [TestCase("{}", "bridge host ingress mine none other")]
    [TestCase("""{"scope":{"swarm":true}}""", "ingress mine other")]
    [TestCase("""{"type":{"builtin":true}}""", "bridge host none")]
    [TestCase("""{"type":["custom"]}""", "ingress mine other")]
    [TestCase("""{"driver":{"overlay":true,"null":true}}""", "ingress mine none other")]
    [TestCase("""{"label":{"team=a":true}}""", "mine")]
    [TestCase("""{"name":{"^o":true}}""", "other")]
    [TestCase("""{"name":{"in":true}}""", "ingress mine")]
    [TestCase("""{"name":{"(":true}}""", "")]
    [TestCase("""{"dangling":{"true":true}}""", "ingress other")]
    [TestCase("""{"dangling":{"false":true}}""", "bridge host mine none")]
    public async Task Networks_are_listed_by_filters(string filters, string names)
    {
        await CreateAsync("mine", """, "Labels":{"team":"a"}""");
        await CreateAsync("other");
        await CreateServiceAsync("web", "mine");
        var found = (await host.GetAsync($"/networks?filters={Uri.EscapeDataString(filters)}")).Json.AsArray();
        Assert.That(string.Join(' ', found.Select(network => (string)network!["Name"]!).Order()), Is.EqualTo(names));
    }

    [TestCase("""{"type":{"x":true}}""", "Invalid filter 'type=x'")]
    [TestCase("""{"dangling":{"x":true}}""", "Invalid filter 'dangling=x'")]
    [TestCase("""{"bogus":{"x":true}}""", "Invalid filter 'bogus'")]
    public async Task A_bad_filter_is_refused(string filters, string message)
    {
        var answer = await host.GetAsync($"/networks?filters={Uri.EscapeDataString(filters)}");
        Assert.That((answer.Status, answer.Message), Is.EqualTo((400, message)).Using<(int, string)>(
            (got, wanted) => got.Item1 == wanted.Item1 && got.Item2.StartsWith(wanted.Item2, StringComparison.Ordinal)));
    }

    [Test]
    public async Task Predefined_networks_are_available_to_services()
    {
        foreach (var name in (string[])["host", "bridge", "none"])
        {
            var local = (await host.GetAsync($"/networks/{name}")).Json;
            Assert.That(((string)local["Scope"]!, ((string)local["Id"]!).Length), Is.EqualTo(("local", 64)));
            var wide = (await host.GetAsync($"/networks/{name}?scope=swarm")).Json;
            Assert.That((string)wide["Scope"]!, Is.EqualTo("swarm"));
            await CreateServiceAsync($"by-name-{name}", name);
            await CreateServiceAsync($"by-id-{name}", (string)wide["Id"]!);
            await CreateServiceAsync($"by-local-id-{name}", (string)local["Id"]!);
            foreach (var how in (string[])["name", "id", "local-id"])
                Assert.That(host.State.ServiceNamed($"by-{how}-{name}")!.Spec.Template.Networks.Single().Network, Is.EqualTo(name));
            var removed = await host.SendAsync("DELETE", $"/networks/{name}");
            Assert.That((removed.Status, removed.Message), Is.EqualTo((403, $"{name} is a pre-defined network and cannot be removed")));
        }
    }

    [TestCase("my_net")]
    [TestCase(null)]
    public async Task A_network_grows_for_300_services_and_every_virtual_IP_has_an_address(string? network)
    {
        await CreateAsync("my_net");
        for (var i = 0; i < 300; i++)
            await CreateServiceAsync($"s{i}", network, """{"TargetPort":80}""");
        var subnets = (await host.GetAsync($"/networks/{network ?? "ingress"}")).Json["IPAM"]!["Config"]!.AsArray();
        Assert.That(subnets.Skip(1).Select(pool => (string?)pool!["Subnet"]), Is.EqualTo(new[] { "10.0.2.0/24" }));
        var addresses = (await host.GetAsync("/services")).Json.AsArray()
            .SelectMany(service => service!["Endpoint"]!["VirtualIPs"]!.AsArray()).Select(entry => (string?)entry!["Addr"]);
        Assert.That(addresses, Is.Unique.And.All.EndsWith("/24"));
        Assert.That((string?)(await host.GetAsync("/swarm")).Json["DefaultAddrPool"]![0], Is.EqualTo("10.0.0.0/8"));
    }

    [Test]
    public async Task A_service_has_addresses_and_ports_on_its_networks()
    {
        var id = await CreateAsync("my_net");
        var service = await CreateServiceAsync("web", "my_net", """{"TargetPort":80,"PublishedPort":8080},{"TargetPort":81,"PublishMode":"host"}""");
        var shown = (await host.GetAsync("/services/web")).Json;
        Assert.That((string)shown["Spec"]!["TaskTemplate"]!["Networks"]![0]!["Target"]!, Is.EqualTo(id));
        Assert.That((string)shown["Endpoint"]!["VirtualIPs"]![0]!["NetworkID"]!, Is.EqualTo(id));
        Assert.That((string)shown["Endpoint"]!["VirtualIPs"]![0]!["Addr"]!, Does.Match(@"^10\.0\.1\.\d+/24$"));
        Assert.That((string)shown["Endpoint"]!["VirtualIPs"]![1]!["Addr"]!, Does.Match(@"^10\.0\.0\.\d+/24$"), "on ingress");
        Assert.That(shown["Endpoint"]!["Ports"]!.ToJsonString(), Is.EqualTo("""
            [{"Protocol":"tcp","TargetPort":80,"PublishedPort":8080,"PublishMode":"ingress"},{"Protocol":"tcp","TargetPort":81,"PublishMode":"host"}]
            """.Trim()));
        var task = await RunAsync(service, id, "10.0.1.9", FakeNode.Id);
        var attachment = (await host.GetAsync($"/tasks/{task.Id}")).Json["NetworksAttachments"]![0]!;
        Assert.That((string)attachment["Network"]!["Spec"]!["Name"]!, Is.EqualTo("my_net"));
        Assert.That((string)attachment["Addresses"]![0]!, Is.EqualTo("10.0.1.9/24"));
    }

    [Test]
    public async Task A_network_shows_its_peers_and_containers()
    {
        var id = await CreateAsync("my_net");
        var service = await CreateServiceAsync("web", id);
        var task = await RunAsync(service, id, "10.0.1.9", FakeNode.Id);
        var plain = (await host.GetAsync("/networks/my_net")).Json;
        Assert.That(plain["Services"], Is.Null);
        Assert.That(plain["Peers"]!.ToJsonString(), Is.EqualTo("""[{"Name":"manager1","IP":"10.0.0.1"}]"""));
        var container = plain["Containers"]![task.Id.Value]!;
        Assert.That(((string)container["Name"]!, (string)container["IPv4Address"]!, (string)container["MacAddress"]!),
            Is.EqualTo(($"web.1.{task.Id}", "10.0.1.9/24", "02:42:0a:00:01:09")));
        var web = (await host.GetAsync("/networks/my_net?verbose=true")).Json["Services"]!["web"]!;
        Assert.That((string)web["VIP"]!, Does.StartWith("10.0.1."));
        Assert.That((string)web["Tasks"]![0]!["EndpointIP"]!, Is.EqualTo("10.0.1.9"));
        Assert.That((string)web["Tasks"]![0]!["Info"]!["Host IP"]!, Is.EqualTo("10.0.0.1"));
    }

    [Test]
    public async Task A_network_shows_services_without_tasks_too()
    {
        var id = await CreateAsync("my_net");
        await CreateServiceAsync("idle", id);
        var left = await CreateServiceAsync("left", id);
        await RunAsync(left, id, "10.0.1.9", FakeNode.Id);
        await UpdateAsync("left", spec => spec["TaskTemplate"]!.AsObject().Remove("Networks"));
        await host.PostAsync("/services/create", $$"""
            {"Name":"names","TaskTemplate":{"ContainerSpec":{"Image":"a"},"Networks":[{"Target":"{{id}}"}]},"EndpointSpec":{"Mode":"dnsrr"} }
            """);
        var services = (await host.GetAsync("/networks/my_net?verbose=true")).Json["Services"]!.AsObject();
        Assert.That(services.Select(service => (service.Key, service.Value!["Tasks"]!.AsArray().Count, ((string)service.Value["VIP"]!).Length > 0)),
            Is.EqualTo(new[] { ("idle", 0, true), ("left", 1, true), ("names", 0, false) }));
    }

    [Test]
    public async Task An_encrypted_network_warns_about_nodes_that_cannot_encrypt()
    {
        const string body = """{"Name":"safe","Options":{"encrypted":""}}""";
        await host.ApplyAsync(Change.Create(ApiHost.SampleNode("node2", "worker2") with
        {
            Description = new NodeDescription { Hostname = "worker2", Networking = new NodeNetworking { PublicKey = "key" } },
        }));
        Assert.That((string)(await host.PostAsync("/networks/create", body)).Json["Warning"]!,
            Does.StartWith("tasks on this network will wait, because manager1 cannot encrypt: on those nodes, install ").And.Contain("wireguard-tools"));
        await host.SendAsync("DELETE", "/networks/safe");
        var node = host.State.Node(FakeNode.Id)!;
        await host.ApplyAsync(Change.Update(node with
        {
            Description = node.Description with { Networking = new NodeNetworking { PublicKey = "key" } },
        }));
        Assert.That((string)(await host.PostAsync("/networks/create", body)).Json["Warning"]!, Is.Empty);
    }

    [Test]
    public async Task A_network_in_use_stays_and_its_users_are_named()
    {
        var id = await CreateAsync("my_net");
        var web = await CreateServiceAsync("web", id);
        var removed = await host.SendAsync("DELETE", "/networks/my_net");
        Assert.That((removed.Status, removed.Message), Is.EqualTo((400, $"network my_net is in use by service web ({web.Id})")));
        await RunAsync(web, id, "10.0.1.9", FakeNode.Id);
        await UpdateAsync("web", spec => spec["TaskTemplate"]!.AsObject().Remove("Networks"));
        removed = await host.SendAsync("DELETE", "/networks/my_net");
        Assert.That(removed.Message, Is.EqualTo($"network my_net is in use by service web ({web.Id})"), "its update is unfinished");
    }

    [Test]
    public async Task Network_removal_waits_for_the_tasks_of_a_removed_service()
    {
        var id = await CreateAsync("my_net");
        var task = await RunAsync(await CreateServiceAsync("web", id), id, "10.0.1.9", FakeNode.Id);
        await host.SendAsync("DELETE", "/services/web");
        var removal = host.SendAsync("DELETE", "/networks/my_net");
        Assert.That((await host.GetAsync("/networks/my_net")).Status, Is.EqualTo(200));
        Assert.That(removal.IsCompleted, Is.False);
        await host.ApplyAsync(Change.Update(task with { Status = task.Status with { State = TaskState.Shutdown } }));
        Assert.That((await removal).Status, Is.EqualTo(204));
    }

    [Test]
    public async Task Tasks_of_a_down_node_do_not_block_network_removal()
    {
        var id = await CreateAsync("my_net");
        await host.ApplyAsync(Change.Create(ApiHost.SampleNode("lostid", "lost") with { Status = new NodeStatus { State = NodeState.Down } }));
        var task = await RunAsync(await CreateServiceAsync("web", id), id, "10.0.1.9", new NodeId("lostid"));
        await host.SendAsync("DELETE", "/services/web");
        Assert.That((await host.SendAsync("DELETE", "/networks/my_net")).Status, Is.EqualTo(204));
        Assert.That(host.State.Task(task.Id)!.Addresses, Is.Empty);
    }

    [Test]
    public async Task The_ingress_network_can_be_replaced_while_no_port_is_published()
    {
        const string another = """{"Name":"mesh","Driver":"overlay","Ingress":true}""";
        var answer = await host.PostAsync("/networks/create", another);
        Assert.That((answer.Status, answer.Message), Is.EqualTo((409, "ingress network (ingressid) is already present: ingress. "
            + "Remove it first; that is possible while no service publishes ports through the routing mesh")));
        var web = await CreateServiceAsync("web", null, """{"TargetPort":80}""");
        answer = await host.SendAsync("DELETE", "/networks/ingress");
        Assert.That(answer.Message, Is.EqualTo($"ingress network ingress cannot be removed because service web ({web.Id}) depends on "
            + "it: the service publishes ports through the routing mesh"));
        await host.SendAsync("DELETE", "/services/web");
        Assert.That((await host.SendAsync("DELETE", "/networks/ingress")).Status, Is.EqualTo(204));
        Assert.That((await host.PostAsync("/networks/create", another)).Status, Is.EqualTo(201));
    }

    [Test]
    public async Task Unused_networks_are_pruned()
    {
        await CreateAsync("used");
        await CreateAsync("kept", """, "Labels":{"keep":""}""");
        await CreateAsync("idle");
        await CreateServiceAsync("web", "used");
        var filters = Uri.EscapeDataString("""{"label!":{"keep":true}}""");
        Assert.That((await PruneAsync("""{"until":{"24h":true}}""")).Json["NetworksDeleted"], Is.Null);
        Assert.That((await host.PostAsync($"/networks/prune?filters={filters}", "")).Json["NetworksDeleted"]!.ToJsonString(),
            Is.EqualTo("""["idle"]"""));
        Assert.That(host.State.Networks.Values.Select(network => network.Spec.Name), Is.EquivalentTo(new[] { "ingress", "used", "kept" }));
    }

    [TestCase("1h30m", true)]
    [TestCase("500ms", false)]
    [TestCase("1", true)]
    [TestCase("2020-01-01T00:00:00Z", true)]
    [TestCase("2100-01-01", false)]
    public async Task Prune_keeps_networks_newer_than_until(string until, bool stays)
    {
        await CreateAsync("idle");
        var network = host.State.NetworkNamed("idle")!;
        await host.ApplyAsync(Change.Update(network with { Meta = network.Meta with { CreatedAt = DateTimeOffset.UtcNow.AddMinutes(-1) } }));
        await PruneAsync("{\"until\":{\"" + until + "\":true}}");
        Assert.That(host.State.NetworkNamed("idle") is not null, Is.EqualTo(stays));
    }

    [Test]
    public async Task A_prune_with_an_invalid_until_filter_is_rejected() => Assert.That(
        (await PruneAsync("""{"until":{"yesterday":true}}""")).Message, Does.StartWith("Invalid filter 'until=yesterday': expected a duration such as 24h"));

    [TestCase("""{"Name":"a b"}""", 400, "name must be valid as a DNS name component")]
    [TestCase("""{}""", 400, "name must be valid")]
    [TestCase("""{"Name":"host"}""", 409, "network with name host already exists: it is predefined on every node")]
    [TestCase("""{"Name":"Ingress"}""", 409, "network with name Ingress already exists")]
    [TestCase("""{"Name":"a","Driver":"bridge"}""", 400, "Driver: a network with driver 'bridge' is local to one node's engine")]
    [TestCase("""{"Name":"a","Driver":"overlay","Scope":"local"}""", 400, "Scope: an overlay network spans all nodes")]
    [TestCase("""{"Name":"a","Scope":"global"}""", 400, "Scope: unknown value 'global'")]
    [TestCase("""{"Name":"a","Driver":"host","Scope":"swarm"}""", 400, "Driver: only one instance of \"host\" network is allowed")]
    [TestCase("""{"Name":"a","Driver":"macvlan","Scope":"swarm","IPAM":{"Config":[{"Subnet":"10.1.0.0/24"}]}}""", 400, "IPAM.Config: with driver 'macvlan', each node's engine assigns the addresses")]
    [TestCase("""{"Name":"a","ConfigFrom":{"Network":"b"}}""", 400, "ConfigFrom: an overlay network")]
    [TestCase("""{"Name":"a","ConfigOnly":true}""", 501, "ConfigOnly: config-only networks are stored by each node's engine")]
    [TestCase("""{"Name":"a","EnableIPv4":false}""", 501, "EnableIPv4: networks without IPv4")]
    [TestCase("""{"Name":"a","IPAM":{"Driver":"dhcp"}}""", 501, "IPAM.Driver: 'dhcp'")]
    [TestCase("""{"Name":"a","IPAM":{"Options":{"x":"y"}}}""", 400, "IPAM.Options")]
    [TestCase("""{"Name":"a","IPAM":{"Config":[{"Subnet":"10.1.0.0"}]}}""", 400, "invalid subnet 10.1.0.0")]
    [TestCase("""{"Name":"a","IPAM":{"Config":[{"Subnet":"10.0.0.0/16"}]}}""", 400, "invalid subnet 10.0.0.0/16: it overlaps 10.0.0.0/24 of network ingress")]
    [TestCase("""{"Name":"a","IPAM":{"Config":[{"Subnet":"10.1.0.0/24","AuxiliaryAddresses":{"nas":"x"}}]}}""", 400, "invalid auxiliary address nas=x")]
    [TestCase("""{"Name":"a","Ingress":true,"Attachable":true}""", 400, "Ingress: an ingress network cannot be attachable")]
    [TestCase("""{"Name":"a","Labels":{"":"x"}}""", 400, "Labels: a label has no name")]
    [TestCase("""{"Name":"a","Options":{"":"x"}}""", 400, "Options: a label has no name")]
    public async Task An_invalid_network_spec_is_rejected(string body, int status, string message)
    {
        var answer = await host.PostAsync("/networks/create", body);
        Assert.That(answer.Status, Is.EqualTo(status), answer.Body);
        Assert.That(answer.Message, Does.StartWith(message));
        Assert.That(host.State.Networks.Count, Is.EqualTo(1));
    }

    [Test]
    public async Task A_node_local_network_is_managed_in_the_engine_and_unavailable_to_services()
    {
        var engine = new FakeEngine();
        host.Node.Networks = engine;
        var created = await host.PostAsync("/networks/create", """{"Name":"lan","Driver":"bridge","Labels":{"a":"b"}}""");
        Assert.That((created.Status, (string)created.Json["Id"]!), Is.EqualTo((201, FakeEngine.IdOf("lan"))));
        Assert.That(host.State.NetworkNamed("lan"), Is.Null);
        var listed = (await host.GetAsync("/networks?filters=" + Uri.EscapeDataString("""{"label":{"a=b":true}}"""))).Json.AsArray();
        Assert.That(listed.Select(network => (string)network!["Name"]!), Is.EqualTo(new[] { "lan" }));
        Assert.That((string)(await host.GetAsync("/networks/lan")).Json["Driver"]!, Is.EqualTo("bridge"));
        Assert.That((await host.GetAsync("/networks/lan?scope=swarm")).Status, Is.EqualTo(404));
        Assert.That((await host.PostAsync("/services/create", """{"Name":"w","TaskTemplate":{"ContainerSpec":{"Image":"i"},"Networks":[{"Target":"lan"}]}}""")).Message,
            Does.StartWith("network lan not found in the cluster; services need a cluster-wide network"));
        Assert.That((await host.PostAsync("/networks/create", """{"Name":"Ingress","Driver":"bridge"}""")).Status, Is.EqualTo(409));
        Assert.That((await host.SendAsync("DELETE", $"/networks/{FakeEngine.IdOf("lan")[..12]}")).Status, Is.EqualTo(204));
        Assert.That(engine.Made, Is.Empty);
    }

    [Test]
    public async Task An_attachable_network_that_the_engine_does_not_get_is_created_with_a_warning()
    {
        host.Node.Networks = new FakeEngine();
        var created = await host.PostAsync("/networks/create", """{"Name":"a","Driver":"overlay","Attachable":true}""");
        Assert.That((string?)created.Json["Warning"], Does.Contain("engine does not have the network yet"));
    }

    private sealed class FakeEngine : ILocalNetworks
    {
        public Task<bool> WaitForAsync(NetworkId network, TimeProvider time, CancellationToken ct) => Task.FromResult(false);

        public List<NetworkDto> Made { get; } = [];

        public static string IdOf(string name) => Convert.ToHexStringLower(System.Text.Encoding.UTF8.GetBytes(name)).PadRight(64, '0');

        public Task<IReadOnlyList<NetworkDto>> ListAsync(CancellationToken ct) => Task.FromResult<IReadOnlyList<NetworkDto>>([.. Made]);

        public Task<NetworkCreateResponseDto> CreateAsync(NetworkCreateDto network, CancellationToken ct)
        {
            Made.Add(new NetworkDto
            {
                Name = network.Name!, Id = IdOf(network.Name!), Driver = network.Driver!, Scope = "local", Labels = network.Labels,
            });
            return Task.FromResult(new NetworkCreateResponseDto { Id = Made[^1].Id });
        }

        public Task RemoveAsync(string id, CancellationToken ct)
        {
            Made.RemoveAll(network => network.Id == id);
            return Task.CompletedTask;
        }
    }

    [Test]
    public async Task A_swarm_scoped_macvlan_network_can_be_created()
    {
        await CreateAsync("lan", """, "Scope":"swarm","ConfigFrom":{"Network":"lan-config"} """, "macvlan");
        var shown = (await host.GetAsync("/networks/lan")).Json;
        Assert.That(((string)shown["Driver"]!, (string)shown["ConfigFrom"]!["Network"]!), Is.EqualTo(("macvlan", "lan-config")));
        Assert.That(shown["IPAM"]!["Config"]!.AsArray(), Is.Empty);
    }

    [Test]
    public async Task An_option_without_effect_causes_a_warning() => Assert.That(
        (string)(await host.PostAsync("/networks/create", """{"Name":"a","Options":{"com.docker.network.driver.mtu":"1400"}}""")).Json["Warning"]!,
        Does.StartWith("option com.docker.network.driver.mtu is stored but has no effect"));

    [TestCase("vip", false)]
    [TestCase("dnsrr", true)]
    public async Task A_balance_option_in_dnsrr_mode_causes_a_warning(string mode, bool warns)
    {
        var answer = await host.PostAsync("/services/create", $$"""
            {"Name":"web","Labels":{"swarmnet.balance":"source"},"TaskTemplate":{"ContainerSpec":{"Image":"a"} },"EndpointSpec":{"Mode":"{{mode}}"} }
            """);
        Assert.That((string?)answer.Json["Warnings"]?[0], warns ? Does.StartWith("swarmnet.balance=source has no effect") : Is.Null);
    }

    [TestCase("", true)]
    [TestCase("overlay", false)]
    public async Task A_network_without_a_driver_is_an_attachable_overlay(string driver, bool isAttachable)
    {
        await host.PostAsync("/networks/create", $$"""{"Name":"plain","Driver":"{{driver}}"}""");
        Assert.That(host.State.NetworkNamed("plain")!.Spec, Has.Property("Driver").EqualTo("overlay").And.Property("Attachable").EqualTo(isAttachable));
    }

    [TestCase("connect")]
    [TestCase("disconnect")]
    public async Task A_container_that_no_engine_has_is_named(string verb)
    {
        var answer = await host.PostAsync($"/networks/my_net/{verb}", """{"Container":"x"}""");
        Assert.That(answer.Status, Is.EqualTo(404));
        Assert.That(answer.Message, Does.StartWith("No such container: x"));
    }

    [Test]
    public async Task Changed_networks_replace_tasks_and_the_same_ones_do_not()
    {
        var id = await CreateAsync("my_net");
        await CreateServiceAsync("web", id);
        await UpdateAsync("web", spec => spec["TaskTemplate"]!["Networks"]![0]!["Target"] = "my_net");
        Assert.That(host.State.ServiceNamed("web")!.TemplateRevision, Is.EqualTo(1), "clients write the id or the name");
        await UpdateAsync("web", spec => spec["TaskTemplate"]!["Networks"]![0]!["Aliases"] = new JsonArray("www"));
        Assert.That(host.State.ServiceNamed("web")!.TemplateRevision, Is.EqualTo(3));
        await UpdateAsync("web", spec => spec["TaskTemplate"]!.AsObject().Remove("Networks"));
        Assert.That(host.State.ServiceNamed("web")!.TemplateRevision, Is.EqualTo(4));
    }

    [Test]
    public async Task Networks_of_clients_before_1_44_are_those_of_the_tasks()
    {
        var id = await CreateAsync("my_net");
        await host.PostAsync("/v1.24/services/create", """
            {"Name":"old","TaskTemplate":{"ContainerSpec":{"Image":"a"}},"Networks":[{"Target":"my_net","Aliases":["www"]}]}
            """);
        var network = host.State.ServiceNamed("old")!.Spec.Template.Networks.Single();
        Assert.That((network.Network, network.Aliases.Single()), Is.EqualTo((id, "www")));
    }

    [Test]
    public async Task A_port_that_another_service_has_is_refused()
    {
        var web = await CreateServiceAsync("web", null, """{"TargetPort":80,"PublishedPort":8080}""");
        var answer = await host.PostAsync("/services/create", """
            {"Name":"api","TaskTemplate":{"ContainerSpec":{"Image":"a"}},"EndpointSpec":{"Ports":[{"TargetPort":1,"PublishedPort":8080}]}}
            """);
        Assert.That((answer.Status, answer.Message),
            Is.EqualTo((400, $"port '8080' is already in use by service 'web' ({web.Id}) as an ingress port")));
    }

    [Test]
    public async Task A_create_is_retried_after_a_concurrent_write()
    {
        host.Proposer.Meanwhile = () => Transaction.Of(Change.Update(host.State.Cluster! with { LastNetwork = 7 }));
        await CreateAsync("my_net");
        Assert.That(host.State.NetworkNamed("my_net")!.Number, Is.EqualTo(8));
    }

    private async Task<string> CreateAsync(string name, string more = "", string driver = "overlay")
    {
        var answer = await host.PostAsync("/networks/create", $$"""{"Name":"{{name}}","Driver":"{{driver}}"{{more}} }""");
        Assert.That(answer.Status, Is.EqualTo(201), answer.Body);
        return (string)answer.Json["Id"]!;
    }

    private async Task<Service> CreateServiceAsync(string name, string? network, string ports = "")
    {
        var networks = network is null ? "" : $$""", "Networks":[{"Target":"{{network}}"}]""";
        var answer = await host.PostAsync("/services/create", $$"""
            {"Name":"{{name}}","TaskTemplate":{"ContainerSpec":{"Image":"a"}{{networks}} },"EndpointSpec":{"Ports":[{{ports}}]} }
            """);
        Assert.That(answer.Status, Is.EqualTo(201), answer.Body);
        return host.State.ServiceNamed(name)!;
    }

    /// <summary>Adds a running task as the scheduler and the node's agent would.</summary>
    private async Task<ServiceTask> RunAsync(Service service, string network, string address, NodeId node)
    {
        var task = await host.AddTaskAsync(service, 1, TaskState.Running, node.Value);
        await host.ApplyAsync(Change.Update(task with
        {
            Addresses = [new NetworkAddress { Network = new NetworkId(network), Address = address }],
        }));
        return host.State.Task(task.Id)!;
    }

    private async Task UpdateAsync(string name, Action<JsonNode> change)
    {
        var service = (await host.GetAsync($"/services/{name}")).Json;
        change(service["Spec"]!);
        var answer = await host.PostAsync(
            $"/services/{name}/update?version={service["Version"]!["Index"]}", service["Spec"]!.ToJsonString());
        Assert.That(answer.Status, Is.EqualTo(200), answer.Body);
    }

    private Task<Answer> PruneAsync(string filters) =>
        host.SendAsync("POST", $"/networks/prune?filters={Uri.EscapeDataString(filters)}");
}
