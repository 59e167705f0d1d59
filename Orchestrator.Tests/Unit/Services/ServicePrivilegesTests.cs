using System.Text.Json.Nodes;
using Orchestrator.Control.Store;
using Orchestrator.Core.Access;
using Orchestrator.Manager.Api.Services;
using Orchestrator.Tests.Unit.Builders;
using static Orchestrator.Tests.Support.Builders.TestUsers;
using static Orchestrator.Tests.Unit.Builders.PrivilegeRig;

namespace Orchestrator.Tests.Unit.Services;

/// <summary>The ways from the role deployer to root on a node.</summary>
public sealed class ServicePrivilegesTests
{
    private const HostRestrictions Both = HostRestrictions.NoHostVolumes | HostRestrictions.NoProcessRuntime;
    private const string DataVolume = """ "Mounts":[{"Type":"volume","Source":"data","Target":"/data"}] """;

    private ApiHost _host = null!;
    private TestUser _deployer = null!;

    private static IEnumerable<TestCaseData> Ways()
    {
        static TestCaseData Way(string kind, string setting, string container = "", string task = "", string service = "") =>
            new TestCaseData(kind, setting, Spec("app", container, task, service)).SetArgDisplayNames(setting);
        static string Volume(string driver) => $$""" "Mounts":[{"Type":"volume","Source":"v","Target":"/v","VolumeOptions":{"DriverConfig":{{driver}} } }] """;
        static string Port(string port) => $$""" "EndpointSpec":{"Ports":[{"TargetPort":80,{{port}} }]} """;
        var profile = Convert.ToBase64String("""{"defaultAction":"SCMP_ACT_ALLOW"}"""u8);
        return
        [
            Way("host-mount", "bind mount of /etc", Bind),
            Way("host-mount", "bind mount of {{", """ "Mounts":[{"Type":"bind","Source":"{{.Service.Name}}","Target":"/h"}] """),
            Way("host-mount", "bind mount of /var/run", """ "Mounts":[{"Type":"bind","Source":"/var/run","Target":"/h","ReadOnly":true}] """),
            Way("host-mount", "volume driver options", Volume("""{"Name":"local","Options":{"type":"none","o":"bind","device":"/"}}""")),
            Way("host-mount", "options at /v", Volume("""{"Options":{"type":"ext4","device":"/dev/sda1"}}""")),
            Way("host-mount", "volume driver local-persist", Volume("""{"Name":"local-persist"}""")),
            Way("docker-socket", "Docker socket at /s", """ "Mounts":[{"Type":"bind","Source":"/var/run/docker.sock","Target":"/s"}] """),
            Way("docker-socket", "Docker socket at /ro", """ "Mounts":[{"Type":"bind","Source":"/run/docker.sock","Target":"/ro"}] """,
                service: Label("docker-socket", "read-only")),
            Way("host-namespace", "network host", task: """ "Networks":[{"Target":"host"}] """),
            Way("host-namespace", "network bridge", task: """ "Networks":[{"Target":"bridge"}] """),
            Way("host-namespace", "node-local network lan", task: """ "Networks":[{"Target":"lan"}] """),
            Way("host-namespace", "network driver options", task: """ "Networks":[{"Target":"net","DriverOpts":{"a":"b"}}] """),
            Way("host-namespace", "PID namespace", service: Label("pid", "host")),
            Way("host-namespace", "log driver syslog", task: """ "LogDriver":{"Name":"syslog"} """),
            Way("host-namespace", "log option tls-key", task: """ "LogDriver":{"Options":{"tls-key":"/k"}} """),
            Way("device", "device /dev/sda", service: Label("devices", "/dev/sda")),
            Way("device", "generic resource disk", task:
                """ "Resources":{"Reservations":{"GenericResources":[{"DiscreteResourceSpec":{"Kind":"disk","Value":1}}]}} """),
            Way("capability", "CAP_SYS_ADMIN", """ "CapabilityAdd":["CAP_SYS_ADMIN"] """),
            Way("capability", "capability all", """ "CapabilityAdd":["all"] """),
            Way("capability", "OomScoreAdj", """ "OomScoreAdj":-1 """),
            Way("capability", "rtprio", """ "Ulimits":[{"Name":"rtprio","Soft":0,"Hard":-1}] """),
            Way("privileged", "privileged containers", service: Label("privileged", "true")),
            Way("privileged", "seccomp=unconfined", """ "Privileges":{"Seccomp":{"Mode":"unconfined"}} """),
            Way("privileged", "custom seccomp", $$""" "Privileges":{"Seccomp":{"Mode":"custom","Profile":"{{profile}}"} } """),
            Way("privileged", "apparmor=unconfined", """ "Privileges":{"AppArmor":{"Mode":"disabled"}} """),
            Way("privileged", "AppArmor profile lax", service: Label("apparmor-profile", "lax")),
            Way("privileged", "SELinux", """ "Privileges":{"SELinuxContext":{"Type":"spc_t"}} """),
            Way("privileged", "kernel.core_pattern", """ "Sysctls":{"kernel.core_pattern":"x"} """),
            Way("host-port", "port 22", service: Port(""" "PublishedPort":22 """)),
            Way("host-port", "port 2376", service: Port(""" "PublishedPort":2376 """)),
            Way("host-port", "port 2377", service: Port(""" "PublishedPort":2377,"PublishMode":"host" """)),
            Way("host-port", "port 2378", service: Port(""" "PublishedPort":2378 """)),
            Way("host-port", "port 4790", service: Port(""" "PublishedPort":4790,"Protocol":"udp" """)),
            Way("host-port", "ports 2000-3000", service: Port(""" "PublishedPort":2000,"PublishedPortEnd":3000,"PublishMode":"host" """)),
        ];
    }

    [SetUp]
    public async Task SetUp()
    {
        _host = await ApiHost.StartManagerAsync();
        _deployer = await _host.CreateUserAsync("dev2", "deployer");
    }

    [TearDown]
    public async Task TearDown() => await _host.DisposeAsync();

    [TestCaseSource(nameof(Ways))]
    [Category("Slow")]
    public async Task Host_access_needs_its_permission_to_create_change_enter_or_remove(string kind, string setting, string spec)
    {
        Expect(201, await _host.PostAsync("/networks/create", """{"Name":"net","Driver":"overlay"}"""));
        Expect(201, await _host.PostAsync("/networks/create", """{"Name":"lan","Driver":"macvlan","Scope":"swarm"}"""));
        await DescribeNodeAsync(node => node with { Resources = new() { Generic = [new() { Kind = "disk", Unit = "/dev/sdb" }] } });
        await _host.CreateRoleAsync("extra", $"use:{kind}");
        var holder = await _host.CreateUserAsync("hal", "deployer", "extra");
        var permission = $"use {kind}";

        AssertDenied(await _deployer.CreateAsync(spec), permission, setting);
        AssertDenied(await _deployer.PostAsync("/swarmnet/v1/explain/services", spec), permission, setting);
        Assert.That(_host.State.Services, Is.Empty);
        Expect(201, await holder.CreateAsync(spec));

        var task = await RunAsync("app");
        AssertDenied(await _host.EditAsync(_deployer, "app", Scale), permission, setting);
        AssertDenied(await _deployer.SendAsync("DELETE", "/services/app"), permission, setting);
        AssertDenied(await _deployer.PostAsync("/service-hooks/create?service=app", ""), permission, setting);
        foreach (var entry in (string[])["exec", "download", "upload", "port-forward"])
            AssertDenied(await _deployer.GetAsync($"/swarmnet/v1/tasks/{task.Id}/{entry}"), permission, setting);
        Expect(200, await holder.GetAsync($"/swarmnet/v1/tasks/{task.Id}/exec"));
        Expect(200, await _host.EditAsync(holder, "app", Scale));
    }

    [Test]
    public async Task An_ordinary_hardened_web_service_needs_no_host_permission()
    {
        Expect(201, await _deployer.CreateAsync(Spec("web",
            DataVolume + """
            ,"CapabilityDrop":["ALL"],"CapabilityAdd":["CAP_NET_BIND_SERVICE","chown"],"OomScoreAdj":500,
            "Sysctls":{"net.core.somaxconn":"1024"},"Ulimits":[{"Name":"nofile","Soft":65536,"Hard":65536}],
            "Privileges":{"NoNewPrivileges":true,"Seccomp":{"Mode":"default"},"AppArmor":{"Mode":"default"}}
            """,
            """ "LogDriver":{"Name":"json-file","Options":{"max-size":"10m"}} """,
            """ "EndpointSpec":{"Ports":[{"TargetPort":80,"PublishedPort":80},{"TargetPort":443,"PublishedPort":443},{"TargetPort":22}]} """)));
        Expect(200, await _deployer.GetAsync($"/swarmnet/v1/tasks/{(await RunAsync("web")).Id}/exec"));
        Expect(200, await _deployer.SendAsync("DELETE", "/services/web"));
    }

    [Test]
    public async Task A_bind_mount_cannot_be_added_by_an_update()
    {
        Expect(201, await _deployer.CreateAsync(Spec("app")));
        AssertDenied(await _host.EditAsync(_deployer, "app", AddBind), "use host-mount");
    }

    [Test]
    public async Task Older_revisions_count_while_they_run_or_can_return_and_in_a_rollback()
    {
        await _host.CreateAsync(Spec("app", Bind));
        var old = await RunAsync("app");
        Expect(200, await _host.EditAsync(null, "app", spec => spec.Container().Remove("Mounts")));
        var current = await RunAsync("app", slot: 2);
        AssertDenied(await _deployer.GetAsync($"/swarmnet/v1/tasks/{old.Id}/exec"), "use host-mount");
        AssertDenied(await _deployer.GetAsync($"/swarmnet/v1/tasks/{current.Id}/exec"), "use host-mount", "an older revision");

        await _host.ApplyAsync(Change.Update(old with { Status = new TaskStatus { State = TaskState.Shutdown } }));
        AssertDenied(await _host.EditAsync(_deployer, "app", Scale), "use host-mount", "an older revision");

        await _host.ApplyAsync(Change.Update(Service("app") with { UpdateStatus = new UpdateStatus { State = UpdateState.Completed } }));
        AssertDenied(await _host.EditAsync(_deployer, "app", _ => { }, "&rollback=previous"), "use host-mount");
        Expect(200, await _host.EditAsync(_deployer, "app", Scale));
    }

    [TestCase("secret", "Secret")]
    [TestCase("config", "Config")]
    public async Task Rotating_a_file_of_a_privileged_service_needs_its_permissions(string kind, string field)
    {
        var id = (string)Expect(201, await _deployer.PostAsync($"/{kind}s/create", """{"Name":"f","Data":"YQ=="}""")).Json["ID"]!;
        await _host.CreateAsync(Spec("app", Bind + $$""","{{field}}s":[{"{{field}}ID":"{{id}}","{{field}}Name":"f","File":{"Name":"f","UID":"0","GID":"0"} }]"""));
        var path = _host.Endpoints.Select(route => route.RoutePattern.RawText!)
            .First(text => text.Contains(kind, StringComparison.Ordinal) && text.EndsWith("/versions", StringComparison.Ordinal));
        AssertDenied(await _deployer.PostAsync(path.Replace("{id}", "f", StringComparison.Ordinal), """{"Data":"Yg=="}"""), "use host-mount");
    }

    [Test]
    public async Task Creating_a_node_local_network_needs_a_host_permission()
    {
        AssertDenied(await _deployer.PostAsync("/networks/create", """{"Name":"lan","Driver":"macvlan","Scope":"swarm"}"""), "use host-namespace");
        Expect(201, await _deployer.PostAsync("/networks/create", """{"Name":"net","Driver":"overlay"}"""));
    }

    [Test]
    public async Task A_sidecar_of_a_privileged_service_needs_its_permissions([Values("network-from", "volumes-from")] string option, [Values] bool onContainer)
    {
        var source = await _host.CreateAsync(Spec("agent", Bind));
        await _host.CreateAsync(Spec("middle", service: Label(option, "agent")));
        foreach (var label in new[] { "AGENT", source.Key, "middle" }.Select(name => Label(option, name)))
            AssertDenied(await _deployer.CreateAsync(onContainer ? Spec("side", label) : Spec("side", service: label)), "use host-mount", "agent");
    }

    [Test]
    public async Task A_service_cannot_become_privileged_under_a_restricted_sidecar([Values] bool sourceExists)
    {
        if (sourceExists)
            await _host.CreateAsync(Spec("agent"));
        Expect(201, await _deployer.CreateAsync(Spec("side", service: Label("volumes-from", "agent"))));
        var refused = sourceExists ? await _host.EditAsync(null, "agent", AddBind) : await _host.PostAsync("/services/create", Spec("agent", Bind));
        Assert.That(Expect(409, refused).Message, Does.Contain("remove side first"));
    }

    [Test]
    public async Task A_sidecar_that_is_created_concurrently_is_noticed()
    {
        Expect(201, await _deployer.CreateAsync(Spec("side", service: Label("volumes-from", "agent"))));
        var side = Service("side");
        Expect(200, await _deployer.SendAsync("DELETE", "/services/side"));
        var manager = _host.Context.Manager! with { Caller = new Caller("dev2", BuiltInRoles.Find("deployer")!) };
        _host.Proposer.Meanwhile = () => Transaction.Of(
            ServicePrivileges.Admit(manager, _host.State, UserWrites.Create(_host.State, new ServiceId("again"), side.Spec, side.Meta.CreatedAt)).AsSpan());
        Expect(409, await _host.PostAsync("/services/create", Spec("agent", Bind)));
    }

    [Test]
    public async Task A_privileged_source_that_is_created_concurrently_is_noticed()
    {
        var source = await _host.CreateAsync(Spec("agent", Bind));
        Expect(200, await _host.SendAsync("DELETE", "/services/agent"));
        _host.Proposer.Meanwhile = () => Transaction.Of(ServicePrivileges.Admit(
            _host.Context.Manager!, _host.State, UserWrites.Create(_host.State, new ServiceId("again"), source.Spec, source.Meta.CreatedAt)).AsSpan());
        AssertDenied(await _deployer.CreateAsync(Spec("side", service: Label("volumes-from", "agent"))), "use host-mount");
    }

    [Test]
    public async Task The_source_of_a_privileged_sidecar_needs_its_permissions([Values] bool sourceExists)
    {
        if (sourceExists)
            Expect(201, await _deployer.CreateAsync(Spec("app")));
        await _host.CreateAsync(Spec("backup", Bind, service: Label("volumes-from", "app")));
        AssertDenied(sourceExists ? await _host.EditAsync(_deployer, "app", Scale) : await _deployer.CreateAsync(Spec("app")), "use host-mount", "backup");
    }

    [Test]
    public async Task A_service_with_a_task_on_a_process_node_needs_the_process_runtime()
    {
        await DescribeNodeAsync(node => node with { Runtime = "process" });
        await _host.CreateAsync(Spec("app"));
        var task = await RunAsync("app");
        AssertDenied(await _host.EditAsync(_deployer, "app", Scale), "use process-runtime", "manager1");
        AssertDenied(await _deployer.GetAsync($"/swarmnet/v1/tasks/{task.Id}/exec"), "use process-runtime");
    }

    [Test]
    public async Task A_service_whose_volume_is_a_bind_on_its_node_needs_host_mounts()
    {
        await DescribeNodeAsync(node => node with { Volumes = new() { Volumes = [new() { Name = "data", Fingerprint = 7 }] } });
        await _host.CreateAsync(Spec("app", DataVolume));
        AssertDenied(await _deployer.GetAsync($"/swarmnet/v1/tasks/{(await RunAsync("app")).Id}/exec"), "use host-mount", "volume data");
    }

    [Test]
    public async Task Restrictions_follow_the_author_and_replace_no_task()
    {
        await _host.CreateAsync(Spec("app", DataVolume));
        Expect(200, await _host.EditAsync(_deployer, "app", Scale));
        Assert.That(Service("app").Spec.Restrictions, Is.EqualTo(HostRestrictions.None), "scaling chooses no program");

        Expect(200, await _host.EditAsync(_deployer, "app", spec => spec["Labels"] = new JsonObject { ["a"] = "b" }));
        Assert.That(Service("app").Spec.Restrictions, Is.EqualTo(Both));
        Assert.That(_host.State.Revision(Service("app").Id, 3)!.Spec.Restrictions, Is.EqualTo(Both));
        Assert.That(Service("app").TemplateRevision, Is.EqualTo(1));
        var same = (await _host.GetAsync("/services/app")).Json["Spec"]!.ToJsonString();
        Assert.That(same, Does.Not.Contain("Restrictions"));
        Assert.That(Expect(200, await _deployer.PostAsync("/swarmnet/v1/services/app/changes", same)).Json["Changes"]!.AsArray(), Is.Empty);

        Expect(200, await _host.EditAsync(null, "app", spec => spec["TaskTemplate"]!["ForceUpdate"] = 1));
        Assert.That(Service("app").Spec.Restrictions, Is.EqualTo(Both), "an administrator's restart lifts nothing");
        Expect(200, await _host.EditAsync(null, "app", AddBind));
        Assert.That(Service("app").Spec.Restrictions, Is.EqualTo(HostRestrictions.NoProcessRuntime));
        Expect(200, await _host.EditAsync(null, "app", _ => { }, "&rollback=previous"));
        Assert.That(Service("app").Spec.Restrictions, Is.EqualTo(Both));
    }

    [Test]
    public async Task A_restricted_author_resumes_a_paused_update_by_sending_the_service_again()
    {
        Expect(201, await _deployer.CreateAsync(Spec("app")));
        await RunAsync("app");
        Expect(200, await _host.EditAsync(_deployer, "app", spec => spec.Container()["Image"] = "app:2"));
        await _host.ApplyAsync(Change.Update(Service("app") with { UpdateStatus = Service("app").UpdateStatus! with { State = UpdateState.Paused } }));
        Expect(200, await _host.EditAsync(_deployer, "app", _ => { }));
        Assert.That(Service("app").UpdateStatus!.State, Is.EqualTo(UpdateState.Updating));
    }

    [Test]
    public async Task A_dry_run_is_refused_only_if_it_would_change_a_privileged_service()
    {
        await _host.CreateAsync(Spec("app", Bind));
        Expect(200, await _deployer.PostAsync("/swarmnet/v1/services/app/changes", Spec("app", Bind)));
        AssertDenied(await _deployer.PostAsync("/swarmnet/v1/services/app/changes", Spec("app")), "use host-mount");
    }

    [Test]
    public async Task Deploy_webhooks_and_web_ui_tokens_keep_their_rights()
    {
        var service = await _host.CreateAsync(Spec("app", Bind));
        foreach (var role in new[] { AccessRole.DeployWebhook, AccessRole.WebUiCommand })
            Assert.That(await ServiceWrites.ChangeAsync(
                _host.Context.Manager! with { Caller = new Caller("other", role) }, service.Id,
                spec => spec with { Template = spec.Template with { ForceUpdate = spec.Template.ForceUpdate + 1 } }, "other", default),
                Is.Not.Null);
        Assert.That(Service("app").Spec.Restrictions, Is.EqualTo(HostRestrictions.None));
    }

    [Test]
    public async Task A_service_that_is_named_like_an_id_does_not_hide_the_service_with_that_id()
    {
        var plain = await _host.CreateAsync(Spec("plain"));
        var agent = await _host.CreateAsync(Spec("agent", Bind));
        await _host.CreateAsync(Spec(agent.Key));
        AssertDenied(await _deployer.CreateAsync(Spec("side", service: Label("volumes-from", agent.Key))), "use host-mount", "agent");

        await _host.CreateAsync(Spec(plain.Key));
        Expect(201, await _deployer.CreateAsync(Spec("side", service: Label("volumes-from", plain.Key))));
        Expect(409, await _host.EditAsync(null, "plain", AddBind));
    }

    [Test]
    public async Task A_sidecar_counts_while_its_update_can_be_rolled_back()
    {
        Expect(201, await _deployer.CreateAsync(Spec("side", service: Label("volumes-from", "agent"))));
        Expect(200, await _host.EditAsync(_deployer, "side", spec => spec["Labels"] = new JsonObject()));
        Assert.That(Expect(409, await _host.PostAsync("/services/create", Spec("agent", Bind))).Message, Does.Contain("remove side first"));

        await _host.ApplyAsync(Change.Update(Service("side") with { UpdateStatus = new UpdateStatus { State = UpdateState.Completed } }));
        await _host.CreateAsync(Spec("agent", Bind));
    }

    [TestCase(null, "data", false)]
    [TestCase(VolumeInventory.MaxVolumes, "data", false)]
    [TestCase(1, "data-{{.Node.ID}}", false)]
    [TestCase(1, "long", false)]
    [TestCase(1, "data", true)]
    [TestCase(VolumeInventory.MaxVolumes, "v0", true)]
    public async Task A_volume_that_its_node_does_not_report_needs_host_mounts(int? listed, string name, bool isAllowed)
    {
        await DescribeNodeAsync(node => node with
        {
            Volumes = listed is { } count
                ? new() { Volumes = [.. Enumerable.Range(0, count).Select(i => new EngineVolume { Name = $"v{i}", IsLocal = true })] }
                : null,
        });
        var source = name == "long" ? new string('x', 129) : name;
        await _host.CreateAsync(Spec("app", $$""" "Mounts":[{"Type":"volume","Source":"{{source}}","Target":"/data"}] """));
        var answer = await _deployer.GetAsync($"/swarmnet/v1/tasks/{(await RunAsync("app")).Id}/exec");
        if (isAllowed)
            Expect(200, answer);
        else
            AssertDenied(answer, "use host-mount", "does not report");
    }

    [Test]
    public async Task A_generic_resource_needs_devices_until_a_node_offers_it_without_them()
    {
        var spec = Spec("app", task: """ "Resources":{"Reservations":{"GenericResources":[{"DiscreteResourceSpec":{"Kind":"seat","Value":1}}]}} """);
        AssertDenied(await _deployer.CreateAsync(spec), "use device", "no node offers");
        await DescribeNodeAsync(node => node with { Resources = new() { Generic = [new() { Kind = "seat", Unit = "a" }] } });
        Expect(201, await _deployer.CreateAsync(spec));
    }

    [Test]
    public async Task Finished_tasks_count_for_a_new_restriction_and_for_a_webhook()
    {
        await DescribeNodeAsync(node => node with { Runtime = "process" });
        await _host.AddTaskAsync(await _host.CreateAsync(Spec("app")), 1, TaskState.Complete, FakeNode.Id.Value);
        AssertDenied(await _host.EditAsync(_deployer, "app", spec => spec["Labels"] = new JsonObject { ["a"] = "b" }), "use process-runtime");
        AssertDenied(await _deployer.PostAsync("/service-hooks/create?service=app", ""), "use process-runtime");
        Expect(200, await _host.EditAsync(_deployer, "app", Scale));
    }

    [Test]
    public async Task The_port_of_the_api_listener_needs_host_ports([Values(443, 8443)] int port)
    {
        _host.Context.TlsPort = port;
        AssertDenied(await _deployer.CreateAsync(Spec("app", service: $$""" "EndpointSpec":{"Ports":[{"TargetPort":80,"PublishedPort":{{port}} }]} """)), "use host-port");
    }

    [TestCase(443, "api.test:2376", "shop.test", true)]
    [TestCase(80, "api.test:2376", "shop.test", true)]
    [TestCase(2376, "api.test:80", "shop.test", true)]
    [TestCase(2376, "api.test:443", "shop.test", false)]
    [TestCase(2376, "API.test.:443", "shop.test,api.test/x", true)]
    [TestCase(2376, "api.shop.test:2376", "*.shop.test", true)]
    [TestCase(2376, "api.eu.shop.test:2376", "*.shop.test", false)]
    [TestCase(2376, "[2001:db8::1]:2376", "shop.test", false)]
    public async Task A_domain_on_the_port_or_name_of_the_api_needs_host_ports(int port, string address, string domains, bool isDenied)
    {
        _host.Context.TlsPort = port;
        await _host.ApplyAsync(Change.Update(_host.State.Access! with { Addresses = [address] }));
        var response = await _deployer.CreateAsync(Spec("app", service: Label("domain", domains)));
        if (isDenied)
            AssertDenied(response, "use host-port");
        else
            Expect(201, response);
    }

    [Test]
    public async Task A_redirect_from_the_name_of_the_api_needs_host_ports()
    {
        await _host.ApplyAsync(Change.Update(_host.State.Access! with { Addresses = ["api.test:2376"] }));
        Expect(201, await _deployer.CreateAsync(Spec("app", service: Label("domain", "shop.test"))));
        AssertDenied(await _host.EditAsync(_deployer, "app", spec => spec["Labels"]!["swarmnet.domain.redirect"] = "api.test"), "use host-port");
    }

    [Test]
    public async Task Only_a_new_source_makes_a_sidecar_write_the_access_settings()
    {
        Expect(201, await _deployer.CreateAsync(Spec("side", service: Label("volumes-from", "app"))));
        var access = _host.State.Access;
        Expect(200, await _host.EditAsync(_deployer, "side", Scale));
        Assert.That(_host.State.Access, Is.SameAs(access));
        Expect(200, await _host.EditAsync(_deployer, "side", spec => spec["Labels"]!["swarmnet.volumes-from"] = "other"));
        Assert.That(_host.State.Access, Is.Not.SameAs(access));
    }

    [Test]
    public async Task Many_parallel_creates_with_host_access_all_succeed()
    {
        await Task.WhenAll(Enumerable.Range(0, 60).Select(number => _host.CreateAsync(Spec($"app{number}", Bind))));
        Assert.That(_host.State.Services.Values.Count(), Is.EqualTo(60));
    }

    private static void AddBind(JsonNode spec) => spec.Container()["Mounts"] = JsonNode.Parse($"{{{Bind}}}")!["Mounts"]!.DeepClone();

    private Service Service(string name) => _host.State.ServiceNamed(name)!;

    private Task<ServiceTask> RunAsync(string name, int slot = 1) => _host.AddTaskAsync(Service(name), slot, TaskState.Running, FakeNode.Id.Value);

    private Task DescribeNodeAsync(Func<NodeDescription, NodeDescription> change)
    {
        var node = _host.State.Node(FakeNode.Id)!;
        return _host.ApplyAsync(Change.Update(node with { Description = change(node.Description) }));
    }
}
