using Orchestrator.Control.Jobs;
using Orchestrator.Control.Networks;
using Orchestrator.Control.Store;
using Orchestrator.Control.Volumes;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;
using Orchestrator.Manager.Api;
using Orchestrator.Manager.Api.Services;
using Orchestrator.Manager.Api.TaskAccess;
using Orchestrator.Tests.Unit.Volumes;

namespace Orchestrator.Tests.Unit.TaskAccess;

[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class OneOffTests
{
    private static readonly NodeId Manager = new("a");

    private CommandCluster _shop = null!;

    private StateSnapshot State => _shop.Cluster.State;

    private ManagerContext Context => _shop.Host.Context.Manager!;

    [SetUp]
    public async Task StartAsync() => _shop = await CommandCluster.StartAsync();

    [TearDown]
    public async Task StopAsync() => await _shop.DisposeAsync();

    [Test]
    public async Task The_task_has_the_volume_and_node_of_its_slot_and_nothing_that_draws_traffic()
    {
        await CreateAsync("--replicas 2 --hostname app --container-label traefik.enable=true --label a=b --env S={{.Task.Slot}} "
            + "--publish mode=host,target=80 --ready-tcp 80 --mount src={{.Service.Name}}-{{.Task.Slot}},dst=/data app");
        var (plan, job) = await StartJobAsync("shop_app.2");

        var container = job.Spec.Template.Container;
        Assert.That((container.Mounts.Single().Source, container.Env.Single()), Is.EqualTo(("shop_app-2", "S=2")));
        Assert.That(State.TasksOf(job.Id).Values.Single().NodeId, Is.EqualTo(TaskTargets.Find(State, "shop_app.2").NodeId));
        Assert.That((container.Hostname, container.Labels.Count, job.Spec.Endpoint), Is.EqualTo(("", 0, (EndpointSpec?)null)));
        Assert.That(job.Spec.Labels.Keys, Is.EquivalentTo([OneOffLabels.Source, OneOffLabels.Manager]));
        Assert.That(plan.Warning, Does.Contain("can write to /data at the same time"));
    }

    [Test]
    public async Task A_running_database_shares_its_data_read_only()
    {
        await CreateAsync("--mount src=data,dst=/data postgres");
        var (plan, job) = await StartJobAsync("shop_app");
        Assert.That(job.Spec.Template.Container.Mounts.Single().ReadOnly);
        Assert.That(plan.Warning, Does.Contain("swarmnet service scale shop_app=0"));
    }

    [Test]
    public async Task A_stopped_service_does_not_start_beside_the_task()
    {
        await CreateAsync("--mount src=data,dst=/data postgres");
        var node = _shop.NodesOf("app");
        await _shop.SucceedAsync("service scale -d shop_app=0");
        var (_, job) = await StartJobAsync("shop_app");
        Assert.That(job.Spec.Template.Container.Mounts.Single().ReadOnly, Is.False);
        Assert.That(State.TasksOf(job.Id).Values.Single().NodeId?.Value, Is.EqualTo(node));

        await _shop.SucceedAsync("service scale -d shop_app=1");
        Assert.That(State.TasksOf(_shop.IdOf("app")).Values.Where(WriterGate.MayRun), Is.Empty);

        await Context.OneOffs.CloseAsync(Context, job.Spec.Name);
        _shop.Cluster.Run();
        _shop.Cluster.Plane.Advance(TimeSpan.FromSeconds(5));
        _shop.Cluster.Run();
        Assert.That(State.TasksOf(_shop.IdOf("app")).Values.Where(WriterGate.MayRun).ToList(), Has.Count.EqualTo(1));
    }

    [Test]
    public async Task Neither_a_second_command_nor_a_new_service_writes_beside_the_task()
    {
        await CreateAsync("--replicas 0 --mount src=data,dst=/data postgres");
        await StartJobAsync("shop_app");
        var second = OneOffPlan.For(State, State.Service(_shop.IdOf("app"))!, null, "second", Manager);
        Assert.That(second.Spec.Template.Container.Mounts.Single().ReadOnly);

        await _shop.SucceedAsync("service rm shop_app");
        await CreateAsync("--mount src=data,dst=/data postgres");
        Assert.That(State.TasksOf(_shop.IdOf("app")).Values.Select(WriterGate.MayRun), Is.EqualTo([false]));
    }

    [Test]
    public async Task The_task_of_a_helper_service_does_not_write_beside_a_running_database()
    {
        await CreateAsync("--mount src=data,dst=/data postgres");
        await _shop.SucceedAsync("service create -d --no-resolve-image --name helper --replicas 0 --mount src=data,dst=/in --mount src=out,dst=/out tar");
        var (plan, job) = await StartJobAsync("helper");
        Assert.That(job.Spec.Template.Container.Mounts.Select(mount => mount.ReadOnly), Is.EqualTo([true, false]));
        Assert.That(plan.Warning, Does.Contain("service shop_app is running on it"));
        Assert.That(job.Spec.Template.Placement!.Constraints, Is.Empty, "a constraint would fail a move of the volume");
    }

    [Test]
    public async Task The_task_may_call_what_its_service_may_call()
    {
        await CreateAsync("app");
        var (_, job) = await StartJobAsync("shop_app");
        var callee = State.Service(_shop.IdOf("app"))! with { Id = new ServiceId("db") };
        callee = callee with { Spec = callee.Spec with { Labels = StringMap.Empty.Add(NetworkPolicyOptions.AllowFrom.Label, "shop_app") } };
        Assert.That(NetworkPolicies.AllowsAnyPort(State, callee, job));
    }

    [Test]
    public async Task A_job_is_abandoned_when_its_manager_has_restarted_or_is_down()
    {
        await CreateAsync("app");
        _shop.Cluster.Plane.ChangeNode("a", node => node with { Spec = node.Spec with { Role = NodeRole.Manager } });
        var (_, job) = await StartJobAsync("shop_app");
        var (restarted, other) = (new OneOffSessions(), new NodeId("b"));
        Assert.That(Context.OneOffs.OrphanedJobs(State, Manager), Is.Empty);
        Assert.That(restarted.OrphanedJobs(State, other), Is.Empty);
        Assert.That(restarted.OrphanedJobs(State, Manager).Single().Id, Is.EqualTo(job.Id));
        _shop.Cluster.Plane.ChangeNode("a", node => node with { Status = node.Status with { State = NodeState.Down } });
        Assert.That(restarted.OrphanedJobs(State, other).Single().Id, Is.EqualTo(job.Id));
    }

    private Task<string> CreateAsync(string flags) => _shop.SucceedAsync($"service create -d --no-resolve-image --name shop_app {flags}");

    private async Task<(OneOffPlan Plan, Service Job)> StartJobAsync(string target)
    {
        var (source, model) = TaskTargets.FindService(State, target);
        var plan = OneOffPlan.For(State, source, model, "job", Manager);
        Context.OneOffs.Open("job");
        var (id, _) = await ServiceWrites.CreateAsync(Context, plan.Spec, "", CancellationToken.None);
        _shop.Cluster.Run();
        return (plan, State.Service(id)!);
    }
}
