using Orchestrator.Control;
using Orchestrator.Control.Stacks;

namespace Orchestrator.Tests.Unit.Deployments;

public sealed class RepeatedPruningTests
{
    [Test]
    public async Task A_repeated_deployment_still_defers_pruning_after_a_direct_update()
    {
        const string Renamed = "services: {db: {image: db}, site: {image: app, deploy: {placement: {constraints: [node.labels.a==b]}}}}";
        await using var rig = await OneShotRig.StartAsync();
        await rig.DeployAsync("services: {db: {image: db}, web: {image: app}}");
        await rig.DeployAsync(Renamed);
        foreach (var replicas in (int[])[0, 1])
        {
            await rig.SucceedAsync($"service scale -d shop_db={replicas}");
            rig.Plane.Apply([.. StackHistorySync.Sync(new ReconcileContext(rig.State, rig.Plane.Now, rig.Plane.Ids), "shop")]);
        }
        Assert.That(new StackRevisions(rig.State, "shop").Newest!.IsExternal);
        await rig.DeployAsync(Renamed);
        Assert.That(rig.State.ServiceNamed("shop_web"), Is.Not.Null);
    }
}
