using Orchestrator.Control.Store;
using Orchestrator.Core.Names;
using Orchestrator.Core.StoredData;
using Orchestrator.Manager.Sessions.Networks;
using Orchestrator.Tests.Unit.Tasks;
using Orchestrator.Tests.Unit.Volumes;

namespace Orchestrator.Tests.Unit.Services;

/// <summary>The managers' assignment goes to an agent. The image <c>broker</c> declares a volume.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class StableHostnameTests
{
    private const string Data = "--mount src=data,dst=/data";

    private CommandCluster _shop = null!;

    private VolumeCluster Cluster => _shop.Cluster;

    private ServiceTask Current => Cluster.State.Tasks.Values.Single(task => task.IsDesiredToRun());

    [SetUp]
    public async Task StartAsync()
    {
        _shop = await CommandCluster.StartAsync();
        Cluster.Plane.Propose(new Transaction { Format = Formats.Current });
    }

    [TearDown]
    public async Task StopAsync() => await _shop.DisposeAsync();

    [TestCase($"{Data} app", "shop-mq-1")]
    [TestCase("--mount type=bind,src=/srv/mq,dst=/data app", "shop-mq-1")]
    [TestCase("broker", "shop-mq-1")]
    [TestCase($"--label swarmnet.semantics=swarm {Data} app", "shop-mq-1")]
    [TestCase($"--mode global --constraint node.id==b {Data} app", "shop-mq-b")]
    [TestCase($"--hostname mine {Data} broker", "mine")]
    [TestCase("app", "")]
    [TestCase("logger", "")]
    [TestCase($"{Data},ro app", "")]
    [TestCase("--mount type=bind,src=/var/run/docker.sock,dst=/sock app", "")]
    [TestCase("--mount type=tmpfs,dst=/var/lib/broker broker", "")]
    [TestCase("--label swarmnet.semantics=swarm broker", "")]
    [TestCase($"--network host {Data} app", "")]
    public async Task Only_a_replica_that_keeps_data_gets_a_stable_name_that_resolves(string arguments, string expected)
    {
        await _shop.SucceedAsync($"service create -d --no-resolve-image --name shop_mq {arguments}");
        var first = await NameAsync();
        await _shop.SucceedAsync("service update -d --force shop_mq");
        Assert.That((first, await NameAsync()), Is.EqualTo((expected, expected)));
    }

    [Test]
    public async Task A_stored_service_keeps_its_names_and_RabbitMQ_gets_a_warning([Values] bool isNew)
    {
        Cluster.Create("mq", VolumeCluster.Named("data"), change: spec => spec with
        {
            HasSafeDefaults = isNew, Template = spec.Template with { Container = spec.Template.Container with { Image = "rabbitmq:4" } },
        });
        var warnings = await _shop.SucceedAsync("service update -d --force mq");
        Assert.That((await NameAsync(), warnings.Contains("--hostname", StringComparison.Ordinal)), Is.EqualTo((isNew ? "mq-1" : "", !isNew)));
    }

    [TestCase("--force", "set --hostname 0123456789ab "), TestCase("--hostname other", "set --hostname 0123456789ab ")]
    [TestCase("--hostname 0123456789ab", null)]
    public async Task RabbitMQ_is_advised_to_keep_the_name_of_its_container(string flags, string? advice)
    {
        Cluster.Create("mq", VolumeCluster.Named("data"), change: spec => spec with
        {
            HasSafeDefaults = false, Template = spec.Template with { Container = spec.Template.Container with { Image = "rabbitmq:4" } },
        });
        Cluster.Plane.Apply(Change.Update(Current with { Status = Current.Status with { Container = new() { ContainerId = "0123456789abcdef" } } }));
        Assert.That(await _shop.SucceedAsync($"service update -d {flags} mq"), advice is null ? Does.Not.Contain("RabbitMQ") : Does.Contain(advice));
    }

    [Test]
    public async Task Jobs_Kubernetes_workloads_and_tasks_in_another_tasks_network_get_none()
    {
        await _shop.SucceedAsync($"service create -d --no-resolve-image --name mq {Data} app");
        var spec = Cluster.State.SpecOf(Current);
        ServiceSpec[] others =
        [
            spec with { Mode = new() { Kind = ModeKind.ReplicatedJob } },
            spec with { Labels = spec.Labels.Add(WorkloadLabels.Origin, "Deployment") },
            spec with { Labels = spec.Labels.Add(Core.Options.ServiceOptions.NetworkFrom.Label, "web") },
        ];
        Assert.That(others.Prepend(spec).Select(StableHostnames.ApplyTo), Is.EqualTo([true, false, false, false]));
    }

    [Test]
    public async Task A_pod_gets_the_name_for_the_image_of_its_sidecar()
    {
        await _shop.SucceedAsync("service create -d --no-resolve-image --name mq app");
        var sidecar = new PodContainer { Name = "side", Kind = PodContainerKind.Sidecar, Container = new() { Image = "broker" } };
        Assert.That(await NameAsync(new() { Containers = [sidecar] }), Is.EqualTo("mq-1"));
    }

    /// <summary>Runs the current task. Also checks that the cluster's DNS gets the name.</summary>
    private async Task<string> NameAsync(PodSpec? pod = null)
    {
        await using var rig = await new WorkerRig().StartAsync();
        rig.Runtime.VolumesOfImages["broker"] = ["/var/lib/broker"];
        rig.Runtime.VolumesOfImages["logger"] = ["/var/log/app"];
        var assigned = Cluster.AssignmentOf(Current);
        rig.Worker.Apply(Assignments.Complete(1, assigned with
        {
            TaskId = Assignments.Id(1), StoredStatus = new(), Template = assigned.Template with { Pod = pod },
        }));
        await rig.UntilAsync(1, TaskState.Running);
        var name = rig.Runtime.Prepared[Assignments.Id(1)].Container.Hostname;
        var aliases = TaskAliases.Of(
            Current with { Status = rig.StatusOf(1)! }, Cluster.State.SpecOf(Current), Cluster.State.Node(Current.NodeId)!);
        Assert.That(aliases.Skip(1).SingleOrDefault(""), Is.EqualTo(name));
        return name;
    }
}
