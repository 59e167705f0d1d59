using Orchestrator.NodeAgent.Runtime;
using Orchestrator.NodeAgent.Tasks;
using Orchestrator.Tests.Unit.Volumes;

namespace Orchestrator.Tests.Unit.Tasks;

internal sealed class StrayTaskTests
{
    [Test]
    public void A_writer_waits_for_a_forgotten_predecessor_whose_stop_has_failed()
    {
        var writer = Assignments.Of();
        var container = writer.Template.Container with { Mounts = [VolumeCluster.Named("data")] };
        writer = writer with { Template = writer.Template with { Container = container } };
        var old = new TaskStory(writer);
        old.Run();
        old.Fail("stop", RuntimeFailure.Unavailable);
        old.Drop();
        Assert.That(StrayTasks.BlockStart([old.View], writer), Is.True);

        old.After(TimeSpan.FromSeconds(1));
        Assert.That(StrayTasks.BlockStart([old.View], writer), Is.False);
    }
}
