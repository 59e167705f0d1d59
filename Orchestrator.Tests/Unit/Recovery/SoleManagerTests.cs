using Orchestrator.Control.Store;
using Orchestrator.Control.Volumes;
using Orchestrator.Core.Serialization;
using Orchestrator.Executable.Configuration;
using Orchestrator.Executable.Recovery;

namespace Orchestrator.Tests.Unit.Recovery;

public sealed class SoleManagerTests
{
    private StateStore _store = null!;

    [SetUp]
    public void SetUp()
    {
        _store = new StateStore();
        Apply(1, Transaction.Of(
            Change.Create(Manager("m1")), Change.Create(Manager("m2")), Change.Create(Manager("m3")),
            Change.Create(ApiHost.SampleNode("w1", "w1"))));
    }

    [Test]
    public void The_other_managers_become_workers_and_keep_everything_else()
    {
        Apply(2, SoleManager.Of(_store.Current, _store.Current.Node(new NodeId("m2"))! with { ManagerAddress = "10.0.0.9:2377" }));
        var nodes = _store.Current.Nodes.Values.Select(node => $"{node.Id.Value} {node.Spec.Role} {node.ManagerAddress}".Trim());
        Assert.That(nodes, Is.EqualTo((string[])["m1 Worker", "m2 Manager 10.0.0.9:2377", "m3 Worker", "w1 Worker"]));
        Assert.That(_store.Current.Nodes["m3"].Spec.Labels["rack"], Is.EqualTo("7"));
        Assert.That(_store.Current.Nodes["w1"].Meta.Version, Is.EqualTo(1), "a worker is not touched");
    }

    [Test]
    public void A_new_manager_gets_a_row_of_its_own()
    {
        Assert.That(SoleManager.FormerManagers(_store.Current, new NodeId("m4")).Count(), Is.EqualTo(3));
        Apply(2, SoleManager.Of(_store.Current, Manager("m4")));
        Assert.That(_store.Current.Nodes.Values.Where(node => node.Spec.Role == NodeRole.Manager).Select(node => node.Id.Value),
            Is.EqualTo((string[])["m4"]));
    }

    [TestCase("m4", true, Description = "a restore, after which a node may have volumes that the backup lacks")]
    [TestCase("m2", false, Description = "a forced recovery, which keeps the current state")]
    public void Volumes_wait_for_the_reports_of_the_nodes_only_after_a_restore(string manager, bool waits)
    {
        Apply(2, SoleManager.Of(_store.Current, _store.Current.Node(new NodeId(manager)) ?? Manager(manager)));
        var reason = new PendingReports(_store.Current, default).ReasonToWait("data", failsOver: false);
        Assert.That((PendingReports.LacksReport(_store.Current.Nodes["w1"]), reason is not null), Is.EqualTo((waits, waits)));
    }

    [Test]
    public void A_forced_recovery_migrates_the_state_of_an_older_release()
    {
        var spec = new ServiceSpec
        {
            Name = "db",
            Template = new() { Container = new() { Image = "db", Mounts = [new Mount { Type = MountType.Volume, Source = "data", Target = "/data" }] } },
        };
        var service = new Service { Id = new ServiceId("db"), Spec = spec };
        var worker = ApiHost.SampleNode("w1", "w1");
        var task = new ServiceTask
        {
            Id = new TaskId("t"), ServiceId = service.Id, Revision = 1, Slot = 1, NodeId = worker.Id,
            Desired = TaskState.Running, Status = new() { State = TaskState.Running },
        };
        IStoreObject[] objects =
        [
            new Cluster { Id = new ClusterId("c") }, Manager("m1"), Manager("m2"),
            worker with { Description = worker.Description with { Runtime = "docker" } }, service,
            new ServiceRevision { ServiceId = service.Id, Number = 1, Spec = spec }, task,
        ];
        _store = new StateStore();
        Apply(1, new Transaction { Format = 4, Changes = [.. objects.Select(Change.Create)] }); // version 0.1

        Apply(2, ForcedCluster.Recover(_store.Current, new StoredNode { NodeId = "m1" }, new NetworkId("n"), default));

        var state = _store.Current;
        Assert.That((state.Format, state.Nodes["m2"].Spec.Role), Is.EqualTo((Transaction.CurrentFormat, NodeRole.Worker)));
        Assert.That(state.IngressNetwork, Is.Not.Null);
        Assert.That(state.CopiesOf("data").Single().NodeId, Is.EqualTo(worker.Id));
    }

    private void Apply(ulong index, Transaction transaction) =>
        Assert.That(_store.Apply(index, RecordSerializer.Serialize(transaction)).Rejection, Is.Null);

    private static Node Manager(string id) => ApiHost.SampleNode(id, id) with
    {
        Spec = new NodeSpec { Role = NodeRole.Manager, Labels = StringMap.Empty.Add("rack", "7") },
        ManagerAddress = $"{id}:2377",
    };
}
