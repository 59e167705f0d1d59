using System.Text.Json.Nodes;
using Orchestrator.Tests.Unit.Builders;
using static Orchestrator.Tests.Support.Builders.TestUsers;
using static Orchestrator.Tests.Unit.Builders.PodJson;
using static Orchestrator.Tests.Unit.Builders.PrivilegeRig;

namespace Orchestrator.Tests.Unit.Access;

/// <summary>Init containers and sidecars are admitted by the same rules as the main container.</summary>
public sealed class PodAdmissionTests
{
    private ApiHost _host = null!;
    private TestUser _deployer = null!;

    [SetUp]
    public async Task SetUp()
    {
        _host = await ApiHost.StartManagerAsync();
        _deployer = await _host.CreateUserAsync("dev", "deployer");
    }

    [TearDown]
    public async Task TearDown() => await _host.DisposeAsync();

    [TestCase("host-mount", Bind, "")]
    [TestCase("host-mount", """ "Mounts":[{"Type":"volume","Source":"v","Target":"/v","VolumeOptions":{"DriverConfig":{"Name":"nfs"}}}] """, "")]
    [TestCase("docker-socket", """ "Mounts":[{"Type":"bind","Source":"/var/run/docker.sock","Target":"/s"}] """, "")]
    [TestCase("capability", """ "CapabilityAdd":["NET_ADMIN"] """, "")]
    [TestCase("privileged", """ "Privileges":{"Seccomp":{"Mode":"unconfined"}} """, "")]
    [TestCase("privileged", "", """ "Options":{"swarmnet.privileged":"true"} """)]
    [TestCase("privileged", "", """ "Options":{"swarmnet.apparmor-profile":"lax"} """)]
    [TestCase("device", "", """ "Options":{"swarmnet.devices":"/dev/fuse"} """)]
    public async Task Host_access_of_any_container_needs_its_permission(string kind, string container, string rest)
    {
        var permission = $"use {kind}";
        AssertDenied(await _deployer.CreateAsync(Spec("app", task: Pod(Init("setup", container, rest)))), permission, "in container setup");

        var service = await _host.CreateAsync(Spec("app", task: Pod(Sidecar("log", container, rest))));
        var task = await _host.AddTaskAsync(service, 1, TaskState.Running, FakeNode.Id.Value);
        AssertDenied(await _host.EditAsync(_deployer, "app", OmitPod), permission, "in container log");
        AssertDenied(await _deployer.GetAsync($"/swarmnet/v1/tasks/{task.Id}/exec"), permission);
    }

    [Test]
    public async Task Scratch_volumes_need_no_permission()
    {
        var scratch = Scratch("tmp", """ "medium":"memory","size":"4096" """);
        Expect(201, await _deployer.CreateAsync(Spec("app", scratch, Pod(Sidecar("log", scratch)))));
        await _host.CreateAsync(Spec("other", scratch));
        var task = await _host.AddTaskAsync(_host.State.ServiceNamed("other")!, 1, TaskState.Running, FakeNode.Id.Value);
        Expect(200, await _deployer.GetAsync($"/swarmnet/v1/tasks/{task.Id}/exec"));
    }

    [Test]
    public async Task An_administrator_who_changes_other_mounts_does_not_approve_the_volumes_of_a_kept_pod()
    {
        Expect(201, await _deployer.CreateAsync(Spec("app", task: Pod(Sidecar("log", Volume("data"))))));
        Expect(200, await _host.EditAsync(null, "app", spec =>
        {
            OmitPod(spec);
            spec.Container()["Mounts"] = JsonNode.Parse("""[{"Type":"tmpfs","Target":"/tmp"}]""");
        }));
        Assert.That(IsRestricted(), Is.True);
        Expect(200, await _host.EditAsync(null, "app", spec => FirstPodContainer(spec)["ContainerSpec"]!["Mounts"]![0]!["Source"] = "nfs"));
        Assert.That(IsRestricted(), Is.False);

        bool IsRestricted() => _host.State.ServiceNamed("app")!.Spec.Restrictions.HasFlag(HostRestrictions.NoHostVolumes);
    }

    [Test]
    public async Task The_registry_list_applies_to_new_images_of_all_containers()
    {
        await _host.CreateAsync(Spec("app", task: Pod(Sidecar("log"))));
        Expect(200, await _host.PostAsync("/swarmnet/v1/access/update", """{"AllowedRegistries":["registry.test"]}"""));
        Expect(200, await _host.EditAsync(null, "app", Scale));
        var refusal = await _host.EditAsync(null, "app", spec => FirstPodContainer(spec)["ContainerSpec"]!["Image"] = "side:2");
        Assert.That(Expect(403, refusal).Message, Does.StartWith("image side:2 is not from an allowed registry"));
    }

    [Test]
    public async Task A_quota_needs_a_limit_on_every_container_and_charges_the_peak()
    {
        static string Limit(int cores) => $$""" "Resources":{"Limits":{"NanoCPUs":{{cores}}000000000} } """;
        Task<Answer> CreateAsync(params string[] members) =>
            _host.PostAsync("/services/create", Spec("app", task: $"{Limit(1)},{Pod(members)}"));
        Expect(200, await _host.PostAsync("/swarmnet/v1/namespaces/default/update", """{"Quota":{"NanoCPUs":4000000000}}"""));

        Assert.That(Expect(403, await CreateAsync(Init("setup"))).Message, Does.Contain("container setup of service app needs a CPU limit"));
        Assert.That(Expect(403, await CreateAsync(Sidecar("log", rest: Limit(2)), Init("setup", rest: Limit(3)))).Message,
            Does.Contain("5 more requested"));
        Expect(201, await CreateAsync(Init("setup", rest: Limit(3)), Sidecar("log", rest: Limit(2))));
    }

    private static void OmitPod(JsonNode spec) => spec["TaskTemplate"]!.AsObject().Remove("Pod");
}
