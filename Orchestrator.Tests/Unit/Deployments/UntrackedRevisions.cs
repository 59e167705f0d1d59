using Orchestrator.Control.Store;

namespace Orchestrator.Tests.Unit.Deployments;

internal static class UntrackedRevisions
{
    /// <summary>Leaves the revisions as version 0.4 stored them: without a rollout, and so without an outcome.</summary>
    public static async Task ForgetRolloutsAsync(this ApiHost host)
    {
        foreach (var revision in host.State.All(StoredKinds.StackRevisions).Values.Where(one => one.Deployment is not null))
            await host.ApplyAsync(Change.Update(revision with { Deployment = null }));
    }
}
