using Orchestrator.Control;
using Orchestrator.Control.Stacks;
using Orchestrator.Control.Store;

namespace Orchestrator.Tests.Unit.Deployments;

/// <summary>Ends the deployments of a manager that has neither agents nor leader loops.</summary>
internal static class Rollouts
{
    /// <summary>As if all services had become ready.</summary>
    public static async Task CompleteDeploymentsAsync(this ApiHost host)
    {
        foreach (var service in host.State.Services.Values.Where(one => one.UpdateStatus is { IsInProgress: true }))
        {
            var end = service.UpdateStatus!.State == UpdateState.Updating ? UpdateState.Completed : UpdateState.RollbackCompleted;
            await host.ApplyAsync(Change.Update(service with { UpdateStatus = service.UpdateStatus with { State = end } }));
        }
        while (host.State.All(StoredKinds.StackRevisions).Values.FirstOrDefault(one => one.Deployment is { IsActive: true }) is { } revision)
        {
            var manager = host.Context.Manager!;
            var context = new ReconcileContext(host.State.In(revision.Namespace), manager.Time.GetUtcNow(), manager.Ids);
            var ready = revision.Deployment! with { State = DeploymentState.Pruning, WasReady = true };
            var changes = revision.Deployment!.State == DeploymentState.Pruning
                ? Pruning.Next(context, revision)
                : [Change.Update(revision with { Deployment = ready })];
            Assert.That(changes, Is.Not.Empty, "the pruning waits");
            await host.ApplyAsync([.. changes]);
        }
    }
}
