using Orchestrator.Control;
using Orchestrator.Control.Scheduling.Sharing;
using Orchestrator.Control.Services;
using Orchestrator.Control.Store;
using Orchestrator.Core.Names;

namespace Orchestrator.Tests.Unit.Volumes;

/// <summary>Tasks stay with their data, and with each other, through renames, drains and full disks.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class HostChangeTests
{
    private const string Create = "service create -d --no-resolve-image";
    private const string Data = "--mount source=data,target=/data";

    private CommandCluster _commands = null!;

    private VolumeCluster Cluster => _commands.Cluster;

    private ControlPlane Plane => Cluster.Plane;

    [SetUp]
    public async Task StartAsync() => _commands = await CommandCluster.StartAsync();

    [TearDown]
    public async Task StopAsync() => await _commands.DisposeAsync();

    [TestCase(Data, "b"), TestCase("", "")]
    public async Task A_renamed_host_keeps_only_tasks_with_data(string mount, string expected)
    {
        await _commands.SucceedAsync($"{Create} --name shop_db --constraint node.hostname==b {mount} app");
        Plane.ChangeNode("b", node => node with { Description = node.Description with { Hostname = "b.example.com" } });
        Cluster.Run();
        Assert.That(_commands.NodesOf("db"), Is.EqualTo(expected));
    }

    [Test]
    public async Task A_removed_node_label_still_stops_a_task_with_data()
    {
        await _commands.SucceedAsync("node update --label-add db=1 b");
        await _commands.SucceedAsync($"{Create} --name shop_db --constraint node.labels.db==1 {Data} app");
        Assert.That(await _commands.SucceedAsync("node update --label-rm db b"), Does.Contain("so they stop"));
        Assert.That(_commands.NodesOf("db"), Is.Empty);
    }

    [Test]
    public async Task A_drained_database_gets_its_memory_back_before_a_task_that_has_waited_longer()
    {
        Cluster.Set(Availability.Pause, "a", "c");
        await _commands.SucceedAsync($"{Create} --name shop_db --reserve-memory 3g {Data} app");
        await _commands.SucceedAsync($"{Create} --name shop_batch --reserve-memory 3g app");
        Cluster.Set(Availability.Drain, "b");
        Cluster.Set(Availability.Active, "b");
        Assert.That((_commands.NodesOf("db"), _commands.NodesOf("batch")), Is.EqualTo(("b", "")));
    }

    [Test]
    public async Task A_network_owner_returns_to_the_volume_of_its_dependent()
    {
        await _commands.DeployAsync("vpn: ", "app: network_mode: 'service:vpn', volumes: ['data:/data']");
        var home = _commands.NodesOf("app");
        Cluster.Set(Availability.Drain, home);
        Assert.That(_commands.NodesOf("vpn"), Has.Length.EqualTo(1).And.Not.EqualTo(home));
        var (before, controller) = (Plane.State, new SourceReturnController());
        Cluster.Set(Availability.Active, home);
        foreach (var key in controller.KeysOf(new(Plane.State, StateDifference.Between(before, Plane.State)), before))
            foreach (var part in controller.Decide(new ReconcileContext(Plane.State, Plane.Now, Plane.Ids), key).Parts)
                Plane.Apply([.. part.Changes]);
        Cluster.Run();
        Assert.That(_commands.NodesOf("vpn", "app"), Is.EqualTo(home + home));
    }

    [Test]
    public async Task A_sidecar_runs_until_its_owner_has_stopped()
    {
        await _commands.DeployAsync("worker: ", "proxy: network_mode: 'service:worker'");
        var (worker, proxy) = (Plane.Running(_commands.IdOf("worker")).Single(), Plane.Running(_commands.IdOf("proxy")).Single());
        Plane.Scale(worker.ServiceId, 0);
        Plane.Settle();
        Assert.That(Plane.State.Task(proxy.Id)!.Desired, Is.EqualTo(TaskState.Running));
        Cluster.Report(worker, TaskState.Shutdown);
        Plane.Settle();
        Assert.That(Plane.State.Task(proxy.Id)!.Desired, Is.EqualTo(TaskState.Shutdown));
    }

    [TestCase("{type: tmpfs, device: tmpfs}"), TestCase("{type: none, o: bind, device: /srv/sockets}")]
    public async Task Services_that_share_an_untracked_volume_stay_together(string options)
    {
        const string User = "{image: app, volumes: ['run:/run/app']}";
        await _commands.SucceedAsync(
            "stack deploy -d --resolve-image never shop",
            $"{{volumes: {{run: {{driver_opts: {options}}}}}, services: {{front: {User}, back: {User}}}}}");
        var first = _commands.NodesOf("front");
        Assert.That(_commands.NodesOf("back"), Is.EqualTo(first).And.Not.Empty);
        if (!options.Contains("tmpfs", StringComparison.Ordinal))
            return;
        Cluster.Set(Availability.Drain, first);
        Assert.That(_commands.NodesOf("back"), Is.EqualTo(_commands.NodesOf("front")).And.Not.Empty);
    }

    [Test]
    public async Task A_global_job_also_runs_on_a_full_node()
    {
        Plane.ChangeNode("b", node => node with
        {
            Description = node.Description with { EngineLabels = node.Description.EngineLabels.Add(LabelNames.DiskFull, "1 MiB free") },
        });
        await _commands.SucceedAsync($"{Create} --name shop_clean --mode global-job app");
        Assert.That(Plane.Wanted(_commands.IdOf("clean")).Select(task => task.NodeId?.Value), Is.EquivalentTo(["a", "b", "c"]));
    }

    [Test]
    public async Task A_global_job_is_reconciled_when_the_engine_of_a_full_node_returns()
    {
        Plane.ChangeNode("b", node => node with
        {
            Description = node.Description with { RuntimeError = "no engine", EngineLabels = StringMap.Empty.Add(LabelNames.DiskFull, "1 MiB free") },
        });
        await _commands.SucceedAsync($"{Create} --name shop_clean --mode global-job app");
        var (before, controller) = (Plane.State, new ServiceController());
        Assert.That(controller.KeysOf(new(before, null), StateSnapshot.Empty), Is.Not.Empty);

        Plane.ChangeNode("b", node => node with { Description = node.Description with { RuntimeError = "" } });
        Assert.That(
            controller.KeysOf(new(Plane.State, StateDifference.Between(before, Plane.State)), before), Does.Contain(_commands.IdOf("clean").Value));
    }

    [Test]
    public async Task Different_constraints_for_one_node_do_not_allow_a_second_database_server()
    {
        const string Database = "--mount source=data,target=/var/lib/mysql mariadb";
        await _commands.SucceedAsync($"{Create} --name one --constraint node.hostname==b {Database}");
        var outcome = await _commands.RunAsync($"{Create} --name two --constraint node.id==b {Database}");
        Assert.That(outcome.Error, Does.Contain("two database servers"));
    }

    [Test]
    public async Task Two_stacks_on_one_named_volume_get_a_warning()
    {
        const string File = "{volumes: {data: {name: uploads}}, services: {web: {image: app, volumes: ['data:/data']}}}";
        Assert.That(await _commands.SucceedAsync("stack deploy -d --resolve-image never shop", File), Does.Not.Contain("also writes"));
        Assert.That(await _commands.SucceedAsync("stack deploy -d --resolve-image never test", File), Does.Contain("stack shop also writes to volume uploads"));
    }

    [Test]
    public async Task Members_that_one_file_pins_to_one_node_get_a_warning() => Assert.That(
        await _commands.SucceedAsync("stack deploy -d --resolve-image never shop", """
            volumes: {one: {}, two: {}}
            services:
              one: {image: nats, volumes: ['one:/data', '/srv/shop/nats.conf:/nats.conf']}
              two: {image: nats, volumes: ['two:/data', '/srv/shop/nats.conf:/nats.conf']}
            """),
        Does.Contain("so they fail together"));
}
