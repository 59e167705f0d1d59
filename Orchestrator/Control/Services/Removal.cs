namespace Orchestrator.Control.Services;

/// <summary>Cleans up a removed service: stops its tasks, then deletes them, its revisions and webhooks.</summary>
internal static class Removal
{
    /// <summary>A service's tasks stop only after the tasks of the services that depend on it. The removed service is
    /// not reconciled when another service's task ends, so it polls at this interval.</summary>
    private static readonly TimeSpan DependentsPoll = TimeSpan.FromMilliseconds(250);

    /// <summary><see cref="ServiceController"/> reconciles the service when a waiting dependent stops waiting. This
    /// poll only finds a reused name and the end of the longest wait.</summary>
    private static readonly TimeSpan ChainPoll = TimeSpan.FromSeconds(3);

    public static Decision Decide(TaskPlan plan, ServiceId service)
    {
        var lastRevision = plan.State.RevisionsOf(service).LastOrDefault();
        var awaitsDependents = lastRevision is not null && RemovalOrder.MustWait(plan.State, lastRevision, plan.Now);
        if (awaitsDependents)
            plan.RequeueAt(plan.Now
                + (RemovalOrder.WaitingDependentOf(plan.State, lastRevision!) is null ? DependentsPoll : ChainPoll));
        foreach (var task in plan.Tasks.Where(task => !awaitsDependents || !RemovalOrder.MayKeepRunning(task)))
            plan.TryStop(task, StopCause.Removal, TaskState.Remove);
        Reaper.Apply(plan, historyLimit: 0); // deletes the tasks that have ended
        var decision = plan.ToDecision();
        if (awaitsDependents)
            return decision;
        if (plan.Tasks.IsEmpty)
        {
            var revisionDeletions = Revisions.Delete(plan.State, [.. plan.State.RevisionsOf(service)]);
            var webhookDeletions = plan.State.DeployWebhooks.Values
                .Where(webhook => webhook.ServiceId == service).Select(Change.Delete);
            return decision with { Changes = [.. decision.Changes, .. revisionDeletions, .. webhookDeletions] };
        }
        if (lastRevision?.DeferredStop is null)
            return decision;
        // RemovalOrder set DeferredStop to keep the tasks running for the dependents. That wait is now over.
        var endOfWait = Change.Update(lastRevision with { DeferredStop = null });
        return decision with { Changes = decision.Changes.Add(endOfWait) };
    }
}
