using Orchestrator.Control.Store;
using Orchestrator.Core.Options;
using Orchestrator.Manager.Problems;
using Orchestrator.Tests.Unit.Builders;
using Orchestrator.Tests.Unit.Kubernetes;
using static Orchestrator.Tests.Support.Builders.TestUsers;
using static Orchestrator.Tests.Unit.Access.IsolationRig;

namespace Orchestrator.Tests.Unit.Access;

/// <summary>The runtime, and the other keys without which a service would be less isolated.</summary>
public sealed class ComposeIsolationTests
{
    private const string Sidecar = "}, side: { image: 'side:1', x-swarmnet-pod: { of: web, kind: sidecar }";

    private ManifestCluster _cluster = null!;

    private Service Web => _cluster.Service("shop_web");

    [SetUp]
    public async Task SetUp()
    {
        _cluster = await StartClusterAsync();
        await _cluster.SetRuntimesAsync("runc");
    }

    [TearDown]
    public async Task TearDown() => await _cluster.DisposeAsync();

    [Test]
    public async Task A_runtime_is_refused_until_a_node_has_it_and_then_applies_to_its_container()
    {
        var file = Compose($"runtime: crun {Sidecar}, runtime: runc");
        Assert.That(await _cluster.RefusedAsync(1, Deploy, file), Does.Contain("no eligible node has the runtime crun").And.Contain("daemon.json"));

        await _cluster.SetRuntimesAsync("runc", "crun");
        await _cluster.OkAsync(Deploy, file);
        Assert.That(Web.Spec.ContainerViews().Select(IsolationOptions.Runtime.Of), Is.EqualTo(["crun", "runc"]));

        await _cluster.SetRuntimesAsync("runc");
        await _cluster.OkAsync("service scale -d shop_web=2");
    }

    [TestCase("light", "handler: crun")]
    [TestCase("crun", null)]
    public async Task A_runtime_class_applies_to_all_containers_of_a_pod(string name, string? definition)
    {
        await _cluster.SetRuntimesAsync("runc", "crun");
        await _cluster.ApplyAsync((definition is null ? "" : ManifestCluster.Object("RuntimeClass", name, definition, "node.k8s.io/v1"))
            + ManifestCluster.Deployment("app", pod: $"runtimeClassName: {name}\n      initContainers: [{{ name: init, image: 'init:1' }}]"));
        await _cluster.ApplyAsync(ManifestCluster.Deployment("later", pod: $"runtimeClassName: {name}"));

        Assert.That(_cluster.Service("app").Spec.ContainerViews().Select(IsolationOptions.Runtime.Of), Is.EqualTo(["crun", "crun"]));
        Assert.That(IsolationOptions.Runtime.Of(_cluster.Service("later").Spec), Is.EqualTo("crun"));
    }

    [TestCase($"runtime: runsc {Sidecar}")]
    [TestCase($"user: app {Sidecar}, runtime: io.containerd.kata.v2")]
    public async Task A_sandbox_is_refused_in_a_pod_and_an_older_pod_stays_without_it(string keys)
    {
        await _cluster.SetRuntimesAsync("runc", "runsc", "io.containerd.kata.v2");
        Assert.That(await _cluster.RefusedAsync(1, Deploy, Compose(keys)), Does.Contain("a service of its own"));

        await _cluster.OkAsync(Deploy, Compose($"user: app {Sidecar}"));
        await _cluster.Host.MakeOlderAsync(Web);
        await _cluster.OkAsync(Deploy, Compose(keys));
        Assert.That(UnappliedKeys.Of(Web.Spec), Is.EqualTo(["runtime"]));
    }

    [TestCase("ipc: none", "ipc cannot be applied")]
    [TestCase("runtime: runsc", "no eligible node has the runtime runsc")]
    public async Task An_older_service_gains_no_key_after_its_first_deployment(string keys, string refusal)
    {
        const string Other = "services: { other: { image: 'app:1' } }";
        await _cluster.OkAsync(Deploy, Compose());
        await _cluster.Host.MakeOlderAsync(Web);
        await _cluster.OkAsync(Deploy, Other);
        var preview = await _cluster.RunAsync("stack diff --resolve-image never -c - shop", Compose(keys));
        Assert.That(preview.Out, Does.Contain("swarmnet.unapplied"), "a deployment of other services is not its first");

        await _cluster.OkAsync(Deploy, Compose());
        await _cluster.OkAsync(Deploy, Compose());
        await _cluster.OkAsync("stack diff --resolve-image never -c - shop", Compose());
        Assert.That(Web.Revision, Is.EqualTo(1));
        Assert.That(await _cluster.RefusedAsync(1, Deploy, Compose(keys)), Does.Contain(refusal));
    }

    [Test]
    public void Tasks_wait_for_a_node_that_reports_their_runtime()
    {
        var plane = new ControlPlane();
        plane.AddCluster();
        plane.AddNode("silent");
        plane.AddNode("n1", node => node.WithRuntimes("runc"));
        var id = plane.AddService("web", 2, spec => spec with { Labels = spec.Labels.Add(IsolationOptions.Runtime.Label, "runsc") });
        plane.Settle();
        Assert.That(plane.Wanted(id).Select(task => task.Status.Error), Has.All.Contain("missing runtime on 2 nodes"));

        plane.ChangeNode("n1", node => node.WithRuntimes("runc", "runsc"));
        plane.Converge();
        Assert.That(plane.Running(id).Select(task => task.NodeId?.Value), Is.EqualTo(["n1", "n1"]));
    }

    [TestCase("runsc", "runc", true)]
    [TestCase("runc", "runc", true)]
    [TestCase("runc", "runsc", false)]
    [TestCase("nvidia", "runc", false)]
    public async Task A_deployer_may_choose_only_a_sandbox_or_the_default(string runtime, string byDefault, bool isAllowed)
    {
        await _cluster.SetRuntimesAsync(byDefault, runtime);
        var deployer = await _cluster.Host.CreateUserAsync("dev", "deployer");
        var answer = await deployer.CreateAsync(PrivilegeRig.Spec("app", service: PrivilegeRig.Label("container-runtime", runtime)));
        if (isAllowed)
            Expect(201, answer);
        else
            PrivilegeRig.AssertDenied(answer, "use privileged", $"the runtime {runtime}");
    }

    [Test]
    public async Task An_older_service_stays_as_it_is_until_its_node_has_the_runtime()
    {
        await _cluster.OkAsync(Deploy, Compose());
        await _cluster.Host.MakeOlderAsync(Web);
        await _cluster.Host.AddTaskAsync(Web, 1, TaskState.Running, FakeNode.Id.Value);
        await _cluster.Host.ApplyAsync(Change.Create(ApiHost.SampleNode("other", "other").WithRuntimes("runc", "runsc")));

        var outcome = await _cluster.RunAsync(Deploy, Compose("runtime: runsc"));
        Assert.That((outcome.ExitCode, Web.TemplateRevision), Is.EqualTo((0, 1UL)), outcome.Error);
        Assert.That(outcome.Error, Does.Contain("keeps running without its runtime"));
        Assert.That(ProblemsOf(_cluster.State, ProblemKind.Isolation).Single().Finding.Summary, Does.Contain("shop_web runs without runtime"));
        await _cluster.OkAsync("stack diff --resolve-image never -c - shop", Compose("runtime: runsc"));

        await _cluster.SetRuntimesAsync("runc", "runsc");
        await _cluster.OkAsync(Deploy, Compose("runtime: runsc"));
        Assert.That(IsolationOptions.Runtime.Of(Web.Spec), Is.EqualTo("runsc"));
        Assert.That(ProblemsOf(_cluster.State, ProblemKind.Isolation), Is.Empty);
    }

    [TestCase("network_mode", "network_mode: 'container:vpn'")]
    [TestCase("network_mode", "network_mode: offline")]
    [TestCase("network_mode", "network_mode: none, networks: [default]")]
    [TestCase("userns_mode", "userns_mode: keep-id")]
    [TestCase("userns_mode", $"user: app {Sidecar}, userns_mode: auto")]
    [TestCase("cgroup_parent", "cgroup_parent: jail.slice")]
    [TestCase("ipc", "ipc: none")]
    [TestCase("isolation", "isolation: hyperv")]
    [TestCase("security_opt", "security_opt: [no-new-privilege]")]
    [TestCase("driver_opts", "", "com.docker.network.bridge.enable_icc: 'false'")]
    [TestCase("driver_opts", "", "com.docker.network.bridge.host_binding_ipv4: 127.0.0.1")]
    public async Task A_key_that_isolates_and_cannot_be_applied_is_refused_before_any_change(string key, string keys, string option = "") =>
        Assert.That(await _cluster.RefusedAsync(1, Deploy, Compose(keys, Bridge(option))), Does.Contain($"{key} cannot be applied: "));

    [TestCase("userns_mode: host")]
    [TestCase("ipc: host, uts: host, cgroup: host, pid: 'container:other'")]
    [TestCase("ipc: private, cgroup: private, isolation: default, userns_mode: ''")]
    [TestCase("security_opt: [systempaths=unconfined], device_cgroup_rules: ['c 1:3 mr']")]
    [TestCase("network_mode: 'container:tunnel' }, vpn: { image: vpn, container_name: tunnel")]
    [TestCase("", "com.docker.network.bridge.enable_icc: 'true', com.docker.network.bridge.name: br0")]
    public async Task A_key_that_is_applied_or_only_lifts_a_restriction_is_accepted(string keys, string option = "")
    {
        await _cluster.OkAsync(Deploy, Compose(keys, Bridge(option)));
        Assert.That(UnappliedKeys.Of(Web.Spec), Is.Empty);
    }

    [TestCase("ports: ['5432:5432'], networks: [back]", "", true)]
    [TestCase("ports: ['10.0.0.1:5432:5432'], networks: [back]", "", true)]
    [TestCase("ports: ['127.0.0.1:5432:5432'], networks: [back]", "", false)]
    [TestCase("ports: ['5432:5432'], networks: [back, default]", "", false)]
    [TestCase("ports: ['5432:5432'], networks: [mesh]", "", false)]
    [TestCase("ports: ['5432:5432'], networks: [back]", "x-swarmnet-semantics: swarm", false)]
    [TestCase("networks: [back]", "", false)]
    public async Task A_port_that_Compose_keeps_closed_on_internal_networks_is_refused(string keys, string more, bool isRefused)
    {
        var file = Compose(keys, $"networks: {{ back: {{ internal: true }}, mesh: {{ internal: true, driver: overlay }} }}\n{more}");
        if (isRefused)
            Assert.That(await _cluster.RefusedAsync(1, Deploy, file), Does.Contain("internal cannot be applied: "));
        else
            await _cluster.OkAsync(Deploy, file);
    }

    [Test]
    public async Task Only_an_older_service_stays_updatable_with_such_a_key_and_gains_no_other()
    {
        const string Keys = "network_mode: 'container:vpn'";
        await _cluster.OkAsync(Deploy, Compose());
        await _cluster.RefusedAsync(1, Deploy, Compose(Keys));

        await _cluster.Host.MakeOlderAsync(Web);
        await _cluster.OkAsync(Deploy, Compose(Keys));
        await _cluster.OkAsync("service scale -d shop_web=2");
        Assert.That(Web.TemplateRevision, Is.EqualTo(1));
        Assert.That(ProblemsOf(_cluster.State, ProblemKind.Isolation).Single().Finding.Fix, Does.Contain("service:NAME"));
        Assert.That(await _cluster.RefusedAsync(1, Deploy, Compose($"{Keys}, ipc: none")), Does.Contain("ipc cannot be applied"));

        await _cluster.OkAsync(Deploy, Compose());
        Assert.That(ProblemsOf(_cluster.State, ProblemKind.Isolation), Is.Empty);
        await _cluster.OkAsync("service rollback -d --to 2 shop_web");
    }

    private static string Bridge(string options) =>
        options.Length == 0 ? "" : $"networks: {{ default: {{ driver: bridge, driver_opts: {{ {options} }} }} }}";
}
