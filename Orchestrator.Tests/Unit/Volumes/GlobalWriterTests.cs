using static Orchestrator.Tests.Unit.Volumes.VolumeCluster;

namespace Orchestrator.Tests.Unit.Volumes;

public sealed class GlobalWriterTests
{
    [TestCase(MountType.Volume, "data", TaskState.Running)]
    [TestCase(MountType.Bind, "/mnt/shared", TaskState.Ready)]
    public void A_global_task_waits_for_its_peer_on_another_node_unless_it_has_its_own_volume(
        MountType type, string source, TaskState desired)
    {
        var cluster = new VolumeCluster();
        var agent = cluster.Create(
            "agent", new() { Type = type, Source = source, Target = "/data" },
            change: spec => Only(spec, "a") with { Mode = new() { Kind = ModeKind.Global } });

        cluster.Plane.UpdateService(agent, spec => Only(spec, "b"), template: true);
        cluster.Plane.Settle();
        cluster.Report(TaskOn("b"), TaskState.Ready);
        cluster.Plane.Settle();

        Assert.That((TaskOn("a").Status.State, TaskOn("b").Desired), Is.EqualTo((TaskState.Running, desired)));

        ServiceTask TaskOn(string node) =>
            cluster.State.TasksOf(agent).Values.Single(task => task.NodeId == new NodeId(node));
    }
}
