using Orchestrator.Control.Volumes;
using Orchestrator.Core.Options;

namespace Orchestrator.Tests.Unit.Volumes;

/// <summary>Allocated bytes stand in for the work, because they do not depend on the machine's load.</summary>
public sealed class ClaimCostTests
{
    [Test]
    public void The_checks_of_one_task_do_not_grow_with_unrelated_services([Values] bool hasClaim, [Values] bool isPath) =>
        Assert.That(CostAmong(1000, hasClaim, isPath), Is.LessThan(2 * CostAmong(100, hasClaim, isPath)));

    private static long CostAmong(int count, bool hasClaim, bool isPath)
    {
        var plane = new ControlPlane();
        for (var n = 1; n < count; n++)
            Add($"other{n}", claims: true);
        var id = Add("web", hasClaim);
        var (state, task) = (plane.State, new ServiceTask { Id = new("task"), ServiceId = id, Revision = 1, Slot = 1 });
        Check(); // builds the indexes
        var before = GC.GetAllocatedBytesForCurrentThread();
        Check();
        return GC.GetAllocatedBytesForCurrentThread() - before;

        void Check() =>
            _ = (WriterClaims.Of(state, task), new UnreportedClaims(state, [task]).Delay(task));

        ServiceId Add(string name, bool claims) => plane.AddService(name, 1, spec => VolumeCluster.Mounting(
            claims ? spec with { Labels = spec.Labels.Add(ServiceOptions.SingleWriter.Label, "/data") } : spec,
            new Mount { Type = isPath ? MountType.Bind : MountType.Volume, Source = isPath ? $"/srv/{name}" : name, Target = "/data" }));
    }
}
