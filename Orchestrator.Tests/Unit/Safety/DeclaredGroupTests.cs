using Orchestrator.Control.Safety;
using Orchestrator.Control.Services;
using Orchestrator.Control.Store;
using Orchestrator.Tests.Unit.Volumes;

namespace Orchestrator.Tests.Unit.Safety;

/// <summary>Which services form a group, by default and with <c>--member-of</c>.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class DeclaredGroupTests
{
    private const string InStack = "--label com.docker.stack.namespace=shop";

    private CommandCluster _shop = null!;

    private ControlPlane Plane => _shop.Cluster.Plane;

    private StateSnapshot State => Plane.State;

    [SetUp]
    public async Task StartAsync() => _shop = await CommandCluster.StartAsync();

    [TearDown]
    public async Task StopAsync() => await _shop.DisposeAsync();

    [TestCase("--mount src=one,dst=/data app", "--mount src=two,dst=/data app:2", true)]
    [TestCase("--mount src=one,dst=/data --mount src=init,dst=/init app", "--mount src=two,dst=/data app", true)]
    [TestCase("--mount src=one,dst=/uploads app", "--mount src=two,dst=/cache app", false)]
    [TestCase("--mount src=one,dst=/data app", "--mount src=two,dst=/data --member-of none app", false)]
    [TestCase("--member-of db primary", "--member-of db standby", true)]
    [TestCase("--member-of db app", "--member-of other app", false)]
    [TestCase("--member-of db app", "--member-of db --label com.docker.stack.namespace=staging app", false)]
    public async Task Two_services_are_members(string one, string two, bool areMembers)
    {
        await CreateAsync(one, two);
        Assert.That(State.Services.Values.Select(service => ServiceGroups.OthersOf(State, service).Any()), Is.All.EqualTo(areMembers));
    }

    [TestCase("mongo", "mongo", true), TestCase("--member-of db mongo", "--member-of db mongo", true)]
    [TestCase("mariadb --wsrep-on", "mariadb --wsrep-on", true), TestCase("mariadb", "mariadb", false)]
    [TestCase("--member-of none mongo", "mongo", false), TestCase("--member-of db primary", "--member-of db standby", false)]
    public async Task A_declared_group_turns_no_restore_into_a_load_in_place(string one, string two, bool isInPlace)
    {
        await CreateAsync($"--mount src=one,dst=/data {one}", $"--mount src=two,dst=/data {two}");
        Assert.That(ServiceGroups.NeedsMembersDuringLoad(State, State.ServiceNamed("db0")!), Is.EqualTo(isInPlace));
        Assert.That((await _shop.RunAsync("service inspect --pretty db0")).Out.Contains("dump restore: in place", StringComparison.Ordinal), Is.EqualTo(isInPlace));
    }

    [Test]
    public async Task A_group_without_stored_defaults_keeps_its_members_through_updates()
    {
        await CreateAsync("--mount src=one,dst=/data1 app", "--mount src=two,dst=/data2 app");
        Plane.Apply([.. State.Revisions.Values.Select(revision => Change.Update(revision with { StoredDefaults = null }))]);
        await UpdateAllAsync();
        Assert.That(FewestReady(), Is.EqualTo(1));
    }

    [Test]
    public async Task Members_prefer_different_nodes()
    {
        Plane.AddService("load", 4, spec => VolumeCluster.Only(spec, "c"));
        await CreateAsync("--member-of db one", "--member-of db two", "--member-of db three");
        Assert.That(State.Services.Values.Where(service => service.Spec.Name != "load").Select(service => _shop.Cluster.NodesOf(service.Id)),
            Is.EquivalentTo(["a", "b", "c"]));
    }

    [TestCase(1, 1, 1), TestCase(2, 2, 1), TestCase(3, 1, 2)]
    public async Task An_update_of_all_members_stops_one_replica_at_a_time(int first, int second, int third)
    {
        await CreateAsync([.. new[] { first, second, third }.Select(count => $"--member-of db --update-parallelism 0 --replicas {count} app")]);
        await UpdateAllAsync();
        Assert.That(FewestReady(), Is.EqualTo(first + second + third - 1));
        Assert.That(State.Services.Values.Select(service => service.UpdateStatus!.State), Is.All.EqualTo(UpdateState.Completed));
    }

    [Test]
    public async Task The_wait_for_a_declared_member_does_not_time_out()
    {
        await CreateAsync("--member-of db one", "--member-of db two");
        var task = Plane.Running(State.ServiceNamed("db0")!.Id).Single();
        Plane.Apply(Change.Update(task with { Status = task.Status with { Error = "not ready" } }));
        await _shop.SucceedAsync("service update -d --force db1");
        Plane.Advance(TimeSpan.FromDays(1));
        _shop.Cluster.Run();
        Assert.That(UpdateGate.StatusOf(State, State.ServiceNamed("db1")!)!.Message, Does.Contain("group db stops one replica at a time"));

        await _shop.SucceedAsync("service update -d --member-of none db1");
        Assert.That(State.ServiceNamed("db1")!.UpdateStatus!.State, Is.EqualTo(UpdateState.Completed));
    }

    private async Task CreateAsync(params string[] members)
    {
        foreach (var (index, arguments) in members.Index())
            await _shop.SucceedAsync($"service create -d --no-resolve-image --name db{index} {InStack} {arguments}");
    }

    private async Task UpdateAllAsync()
    {
        _shop.RunsTasks = false;
        foreach (var service in State.Services.Values)
            await _shop.SucceedAsync($"service update -d --force {service.Spec.Name}");
    }

    private int FewestReady() => Enumerable.Range(0, 80).Min(_ =>
    {
        Plane.Settle();
        var ready = State.Tasks.Values.Count(task => task.IsDesiredToRun() && task.Status.IsServing);
        _shop.Cluster.Run(rounds: 1);
        return ready;
    });
}
