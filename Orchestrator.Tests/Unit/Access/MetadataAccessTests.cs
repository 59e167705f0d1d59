using Orchestrator.Control.Access;
using Orchestrator.Control.Store;
using Orchestrator.Core.Options;
using Orchestrator.Manager.Problems;
using Orchestrator.Manager.Sessions;
using Orchestrator.Manager.Sessions.Networks;
using Orchestrator.NodeAgent.Networks;
using Orchestrator.NodeAgent.Networks.Policies;
using Orchestrator.Tests.Unit.Builders;
using static Orchestrator.Tests.Support.Builders.TestUsers;
using static Orchestrator.Tests.Unit.Access.IsolationRig;

namespace Orchestrator.Tests.Unit.Access;

/// <summary>Checks the generated rules only. No test may send a packet to a metadata address.</summary>
public sealed class MetadataAccessTests
{
    private const string Create = "service create -d --no-resolve-image --name app";

    private static readonly RoutedTask Blocked = new()
    {
        Id = new TaskId("blocked"), Service = new ServiceId("web"), Node = 1, BlocksMetadata = true,
        Addresses = [new() { Network = new("back"), Address = "10.0.1.2", Address6 = "fd12::2" }, new() { Network = new("front"), Address = "10.0.2.2" }],
    };

    private static readonly RoutedTask Open = Blocked with
    {
        Id = new TaskId("open"), BlocksMetadata = false, Addresses = [new() { Network = new("back"), Address = "10.0.1.3" }],
    };

    [TestCase("blue", true, null, true)]
    [TestCase("blue", true, "allow", false)]
    [TestCase("", true, null, false)]
    [TestCase("", true, "deny", true)]
    [TestCase("blue", false, null, false)]
    [TestCase("blue", false, "deny", true)]
    public void Nodes_are_told_to_block_new_services_outside_default(string ns, bool isNew, string? label, bool isBlocked)
    {
        var (plane, id) = PlaneWith(ns, isNew, label);
        Assert.That(AssignmentBuilder.Of(plane.State.Task(new("t"))!, TaskState.Running, plane.State).BlocksMetadata, Is.EqualTo(isBlocked));
        Assert.That(ServiceRoutes.Of(plane.State, id, null)!.Tasks["t"].BlocksMetadata, Is.EqualTo(isBlocked));

        plane.Apply(Change.Delete(plane.State.Service(id)!));
        Assert.That(ServiceRoutes.Of(plane.State, id, null)!.Tasks["t"].BlocksMetadata, Is.EqualTo(isBlocked), "while the task stops");
    }

    [Test]
    public void An_older_service_has_a_problem_until_a_label_closes_its_running_tasks()
    {
        var (plane, id) = PlaneWith("blue", isNew: false, label: null);
        var before = RouteTable.Of(plane.State);
        Assert.That(ProblemsOf(plane.State, ProblemKind.Metadata).Single().Finding.Summary, Does.Contain("namespace blue").And.EndWith(": web"));

        plane.UpdateService(id, spec => spec with { Labels = spec.Labels.Add(IsolationOptions.CloudMetadata.Label, "deny") });
        Assert.That(before.After(plane.State).Routes.Services[id.Value].Tasks["t"].BlocksMetadata);
        Assert.That(ProblemsOf(plane.State, ProblemKind.Metadata), Is.Empty);

    }

    [Test]
    public void The_rules_refuse_all_addresses_of_blocked_local_tasks_except_for_DNS_and_NTP()
    {
        var remote = Open with { Id = new TaskId("remote"), Node = 2, BlocksMetadata = true };
        var rules = MetadataFilter.Of(Desired(Blocked, Open, remote)).ChangesSince(null).Split('\n', StringSplitOptions.TrimEntries);

        Assert.That(rules, Does.Contain("add element inet sn_metadata tasks4 { 10.0.1.2, 10.0.2.2 }").And.Contain("add element inet sn_metadata tasks6 { fd12::2 }"));
        Assert.That(Destinations("ip daddr", "@tasks4"), Is.SupersetOf(["169.254.169.254", "169.254.170.2", "100.100.100.200", "168.63.129.16"]));
        Assert.That(Destinations("ip6 daddr", "@tasks6"), Is.SupersetOf(["fd00:ec2::254", "fd20:ce::254", "fd00:c1::a9fe:a9fe"]));
        Assert.That(rules.SkipWhile(line => line != "chain metadata {").Skip(1).TakeWhile(line => line != "}"), Is.EqualTo(
            ["ct direction reply accept", "udp dport { 53, 123 } accept", "tcp dport 53 accept", "meta l4proto tcp reject with tcp reset", "reject"]));

        string[] Destinations(string start, string set) => rules
            .Single(line => line.StartsWith(start, StringComparison.Ordinal) && line.EndsWith($"saddr {set} goto metadata", StringComparison.Ordinal))
            .Split([' ', ','], StringSplitOptions.RemoveEmptyEntries);
    }

    [Test]
    public void Only_changes_run_a_command_and_the_last_task_takes_the_table_along()
    {
        var (none, one) = (MetadataFilter.Of(Desired(Open)), MetadataFilter.Of(Desired(Blocked)));
        Assert.That(none.ChangesSince(none) + MetadataFilter.Of(Desired(Blocked, Open)).ChangesSince(one), Is.Empty);
        Assert.That(one.ChangesSince(none), Does.Contain("chain outbound").And.Not.Contain("delete table"));
        Assert.That(MetadataFilter.Of(Desired(Open with { BlocksMetadata = true })).ChangesSince(one), Is.EqualTo(
            "flush set inet sn_metadata tasks4\nadd element inet sn_metadata tasks4 { 10.0.1.3 }\nflush set inet sn_metadata tasks6\n"));
        Assert.That(none.ChangesSince(one), Does.EndWith("delete table inet sn_metadata\n"));
    }

    [Test]
    public void A_task_that_the_view_lacks_is_blocked_unless_its_address_has_a_new_owner()
    {
        var task = new TaskNetworks(new("new"), [new() { Network = new() { Id = new("back"), Number = 1 }, Address = "10.0.1.3" }], null) { BlocksMetadata = true };
        var prepared = ImmutableDictionary<TaskId, TaskNetworks>.Empty.Add(task.Task, task);
        Assert.That(MetadataFilter.Of(Desired() with { PreparedTasks = prepared }).Tasks4, Is.EqualTo("10.0.1.3"));
        Assert.That(MetadataFilter.Of(Desired(Open) with { PreparedTasks = prepared }).Tasks4, Is.Empty);
    }

    [TestCase("""  "Labels":{"swarmnet.cloud-metadata":"allow"} """, "")]
    [TestCase("", """ "Networks":[{"Target":"host"}] """)]
    public async Task Access_outside_default_needs_the_permission(string service, string task)
    {
        await using var host = await StartHostAsync();
        await host.CreateNamespaceAsync("blue");
        await host.CreateRoleAsync("host", "use:host-namespace");
        await host.CreateRoleAsync("cloud", "use:cloud-metadata");
        var deployer = await host.CreateUserAsync("dev", "deployer", "deployer:blue", "host", "host:blue");
        var holder = await host.CreateUserAsync("hal", "deployer:blue", "host:blue", "cloud:blue");
        var spec = PrivilegeRig.Spec("app", task: task, service: service);

        Expect(201, await deployer.CreateAsync(spec));
        PrivilegeRig.AssertDenied(await deployer.PostAsync("/ns/blue/services/create", spec), "use cloud-metadata");
        Expect(201, await holder.PostAsync("/ns/blue/services/create", spec));
    }

    [TestCase("bridge")]
    [TestCase("lan")]
    public async Task A_network_that_cannot_be_filtered_needs_the_label(string network)
    {
        await using var cluster = await StartClusterAsync();
        await cluster.Host.CreateNamespaceAsync("blue");
        await cluster.OkAsync("--namespace blue network create --driver macvlan --scope swarm lan");

        Assert.That(await cluster.RefusedAsync(1, $"--namespace blue {Create} --network {network} app:1"), Does.Contain("swarmnet.cloud-metadata=allow"));
        await cluster.OkAsync($"--namespace blue {Create} --network {network} --cloud-metadata allow app:1");
        await cluster.RefusedAsync(1, "--namespace blue service update -d --label-rm swarmnet.cloud-metadata app");
        Assert.That(MetadataAccess.IsBlocked(cluster.Service("app", "blue").Spec), Is.False);
    }

    [TestCase("")]
    [TestCase("--network host")]
    [TestCase("--network-from other")]
    public async Task A_denial_that_cannot_be_enforced_is_refused(string flags)
    {
        await using var cluster = await StartClusterAsync();
        await cluster.Host.CreateServiceAsync("other");
        Assert.That(await cluster.RefusedAsync(1, $"{Create} {flags} --cloud-metadata deny app:1"), Does.Contain("swarmnet.cloud-metadata"));
    }

    private static (ControlPlane Plane, ServiceId Id) PlaneWith(string ns, bool isNew, string? label)
    {
        var plane = NetworkedPlane.Create();
        plane.AddNetworkedNode("n1", 1);
        var id = plane.AddService("web", 0, spec => spec with
        {
            Namespace = ns, HasSafeDefaults = isNew, Endpoint = new() { Ports = [new() { Target = 80 }] },
            Labels = label is null ? spec.Labels : spec.Labels.Add(IsolationOptions.CloudMetadata.Label, label),
        });
        plane.AddNetworkedTask(id, "t", "n1");
        return (plane, id);
    }

    private static DesiredNetworkState Desired(params RoutedTask[] tasks) => new(
        NetworkView.Empty.With(new NetworkUpdate { Complete = true, Self = 1, Tasks = [.. tasks] })!, [], ImmutableDictionary<TaskId, TaskNetworks>.Empty);
}
