using Orchestrator.Control.Services;
using Orchestrator.Control.Stacks;
using Orchestrator.Control.Store;
using Orchestrator.Core.Names;

namespace Orchestrator.Tests.Unit.Deployments;

public sealed class JobRaceTests
{
    [Test]
    public void A_deployment_that_has_not_seen_the_new_task_of_a_job_must_decide_again()
    {
        var plane = new ControlPlane();
        plane.AddNode("a");
        var id = plane.AddService("shop_import", 1, spec => spec with
        {
            Mode = spec.Mode with { Kind = ModeKind.ReplicatedJob }, Labels = StringMap.Empty.Add(StackLabels.Namespace, "shop"),
        });
        var seen = plane.State.In("");
        var guards = OneShotWaits.ForDeployment(seen, seen, "shop").ToImmutableArray();
        plane.Apply([.. ServiceReconciler.Decide(new(plane.State, plane.Now, plane.Ids), id).Changes]);
        Assert.That(plane.State.TasksOf(id), Is.Not.Empty);
        Assert.That(plane.Propose(new Transaction { Changes = guards }).Accepted, Is.False);
    }
}
