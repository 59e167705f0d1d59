using Orchestrator.Control.Backups;
using Orchestrator.Tests.Unit.Volumes;

namespace Orchestrator.Tests.Unit.Backups;

internal sealed class RestoreTargetsTests
{
    [TestCase(1UL, false)]
    [TestCase(2UL, true)]
    public void A_lost_replica_is_restored_only_below_the_replica_limit_of_a_node(ulong limit, bool hasTarget)
    {
        var rig = new BackupRig("data");
        rig.Cluster.Create("kv", VolumeCluster.Named("kv-{{.Task.Slot}}"), 3, spec => spec with
        {
            Template = spec.Template with { Placement = new Placement { MaxReplicasPerNode = limit } },
        });
        var copy = rig.Active.Single(one => one.Name == "kv-2");
        Assert.That(new RestoreTargets(rig.State, "", "kv-2").ProblemOf(rig.State.Node(copy.NodeId)!), Is.Null);
        rig.Cluster.Set(NodeState.Down, copy.NodeId.Value);
        Assert.That(new RestoreTargets(rig.State, "", "kv-2").Default() is not null, Is.EqualTo(hasTarget));
    }
}
