using Orchestrator.Control.Store;

namespace Orchestrator.Control.Services;

/// <summary>Cleans up a removed service: stops its tasks, then deletes them, its revisions and webhooks.</summary>
internal static class Removal
{
    /// <summary>Tasks stop after those of dependent services, whose end raises no event here and is polled.</summary>
    private static readonly TimeSpan DependentsPoll = TimeSpan.FromMilliseconds(250);

    public static Decision Decide(TaskPlan plan, ServiceId service)
    {
        var lastRevision = plan.State.RevisionsOf(service).LastOrDefault();
        var awaitsDependents = lastRevision is not null && RemovalOrder.MustWait(plan.State, lastRevision, plan.Now);
        if (awaitsDependents)
            plan.RequeueAt(plan.Now + DependentsPoll);
        foreach (var task in plan.Tasks.Where(task => !awaitsDependents || !RemovalOrder.MayKeepRunning(task)))
            plan.TryStop(task, StopCause.Removal, TaskState.Remove);
        Reaper.Apply(plan, historyLimit: 0); // deletes the tasks that have ended
        var decision = plan.ToDecision();
        if (awaitsDependents)
            return decision;
        // The wait for dependents is over: clear its marker on the last revision while the tasks stop.
        if (!plan.Tasks.IsEmpty)
            return lastRevision?.DeferredStop is null
                ? decision
                : decision
                    with { Changes = decision.Changes.Add(Change.Update(lastRevision with { DeferredStop = null })) };
        return decision with
        {
            Changes =
            [
                .. decision.Changes,
                .. Revisions.Delete(plan.State, [.. plan.State.RevisionsOf(service)]),
                .. plan.State.DeployWebhooks.Values.Where(webhook => webhook.ServiceId == service).Select(Change.Delete),
            ],
        };
    }
}
