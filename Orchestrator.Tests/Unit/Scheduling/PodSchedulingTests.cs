using Orchestrator.Control.Images;
using Orchestrator.Control.Store;
using Orchestrator.Control.Volumes;
using Orchestrator.Core.Images;
using Orchestrator.Core.Names;
using Orchestrator.Manager.Sessions;
using Orchestrator.Manager.Sessions.Secrets;

namespace Orchestrator.Tests.Unit.Scheduling;

[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class PodSchedulingTests
{
    private const AgentCapabilities Current = AgentCapabilities.Volumes | AgentCapabilities.TaskFiles;

    private static readonly Mount Data = new() { Type = MountType.Volume, Source = "data", Target = "/data" };

    private static readonly Mount Scratch = Data with { Volume = new() { Driver = new() { Name = PodNames.ScratchDriver } } };

    private static readonly PodContainer Log = new()
    {
        Name = "log", Kind = PodContainerKind.Sidecar, Container = new() { Image = "registry.test/log:1" },
    };

    private readonly ControlPlane _plane = new();

    [SetUp]
    public void SetUp()
    {
        _plane.AddNode("one");
        SetAbilities(Current);
    }

    [Test]
    public void A_node_holds_as_many_pods_as_fit_at_their_peak([Seeds(20)] int seed)
    {
        var random = new Random(seed);
        PodContainer[] members =
        [
            .. Enumerable.Range(0, random.Next(1, 6)).Select(at => Log with
            {
                Name = $"c{at}", Kind = (PodContainerKind)random.Next(2), Resources = Reserving(random.Next(5) * 128),
            }),
        ];
        var id = _plane.AddService("app", 40, spec => WithPod(spec with { Template = spec.Template with { Resources = Reserving(128) } }, members));
        _plane.Converge();

        // The memory in use at the start of each container; the main container is last.
        PodContainer[] all = [.. members, Log with { Resources = Reserving(128) }];
        var peak = all.Select((starting, at) => all[..at].Where(one => one.Kind == PodContainerKind.Sidecar).Append(starting)
            .Sum(one => one.Resources!.Reservations!.MemoryBytes)).Max();
        Assert.That(_plane.Running(id), Has.Length.EqualTo(4096 * ControlPlane.MiB / peak));
        _plane.Scale(id, 0);
        _plane.Converge();
        Assert.That(_plane.State.AllocatedOn(new NodeId("one")).MemoryBytes, Is.Zero);
    }

    [Test]
    public void A_privileged_sidecar_waits_for_a_node_that_allows_it()
    {
        var id = Add(Log with { Options = StringMap.Empty.Add("swarmnet.privileged", "true") });
        Assert.That(_plane.Wanted(id).Single().Status.Error, Does.Contain("privileged not allowed on 1 node"));
    }

    [Test]
    public void A_volume_of_several_containers_is_bound_and_required_once()
    {
        var id = Add(Mounting(Data), Mounting(Data) with { Name = "same" }, Mounting(Data with { Volume = new() { Subpath = "a" } }) with { Name = "part" });
        var volume = _plane.State.Volumes.Values.Single();
        _plane.Apply(Change.Update(volume with { IsCreated = true }));
        var assignment = AssignmentOf();
        Assert.That(assignment.RequiredVolumes, Has.Length.EqualTo(1));
        Assert.That(assignment.Template.AllMounts().Select(mount => mount.Volume!.Labels[LabelNames.VolumeId]),
            Is.EqualTo(Enumerable.Repeat(volume.Id, 3)));

        _plane.AddNode("two", node => node with { Description = node.Description with { Capabilities = Current } });
        _plane.SetNodeState("one", NodeState.Down);
        _plane.Advance(TimeSpan.FromHours(1));
        _plane.Converge();
        Assert.That(_plane.Wanted(id).Select(task => task.NodeId?.Value), Has.None.EqualTo("two"));
    }

    [Test]
    public void Only_a_named_volume_makes_a_pod_a_single_writer([Values] bool isScratch)
    {
        var mount = isScratch ? Scratch : Data;
        var id = Add(Mounting(mount));
        Assert.That(_plane.State.Volumes.IsEmpty, Is.EqualTo(isScratch));
        Assert.That(VolumeMounts.MayContainUntrackedData(mount), Is.False);
        _plane.Apply(Change.Delete(_plane.State.Service(id)!));
        var next = _plane.AddService("next", 1, spec => WithPod(spec, Mounting(mount)));
        _plane.Settle();
        Assert.That(_plane.Wanted(next).Single().Desired, Is.EqualTo(isScratch ? TaskState.Running : TaskState.Ready));
    }

    [Test]
    public void The_node_gets_the_secrets_and_credentials_of_a_sidecar_and_keeps_its_image()
    {
        var secret = _plane.AddVersion("db");
        var member = Log with { Container = Log.Container with { Secrets = [new() { Id = secret.Id, Name = "db", Target = "db" }] } };
        var id = _plane.AddService("app", 1, spec => WithPod(spec, member));
        var header = new RegistryCredentials { User = "user", Server = "registry.test" }.ToHeader();
        _plane.Apply(Change.Update(_plane.State.Service(id)! with { RegistryAuth = header }));
        _plane.Settle();
        Assert.That(new SessionFiles([]).Next(_plane.State, new NodeId("one")).Single().Put.Single().Id, Is.EqualTo(secret.Id));
        Assert.That(AssignmentOf().RegistryAuth, Is.EqualTo(header));
        Assert.That(ImageCatalog.NeededImages(_plane.State), Does.Contain(Log.Container.Image));
    }

    [Test]
    public void The_views_of_a_single_container_allocate_nothing()
    {
        var template = new TaskTemplate { Container = new() { Image = "app", Mounts = [Data] }, Resources = Reserving(1) };
        bool Read() => template.HasMounts() && !template.UsesFiles() && template.AllMounts().Length == 1
            && template.AllSecrets().IsEmpty && template.TotalReservations() is not null;
        Assert.That(Read(), Is.True);
        var before = GC.GetAllocatedBytesForCurrentThread();
        _ = Read();
        Assert.That(GC.GetAllocatedBytesForCurrentThread() - before, Is.Zero);
    }

    private static ResourceRequirements Reserving(int mebibytes) =>
        new() { Reservations = new() { MemoryBytes = mebibytes * ControlPlane.MiB } };

    private static PodContainer Mounting(Mount mount) => Log with { Container = Log.Container with { Mounts = [mount] } };

    private static ServiceSpec WithPod(ServiceSpec spec, params PodContainer[] members) =>
        spec with { Template = spec.Template with { Pod = new() { Containers = [.. members] } } };

    private ServiceId Add(params PodContainer[] members)
    {
        var id = _plane.AddService("app", 1, spec => WithPod(spec, members));
        _plane.Converge();
        return id;
    }

    private void SetAbilities(AgentCapabilities abilities) => _plane.ChangeNode("one", node => node with
    {
        Description = node.Description with { Capabilities = abilities, Plugins = ["Volume/local"] },
    });

    private Assignment AssignmentOf() => AssignmentDiff
        .Between(AssignmentView.Empty, _plane.State, new NodeId("one"), _ => false).Put.Single();
}
