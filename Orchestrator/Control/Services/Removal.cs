using Orchestrator.Control.Store;

namespace Orchestrator.Control.Services;

/// <summary>
/// What is left to do for a service that is gone: stop its tasks, then forget them, its revisions and its hooks.
/// </summary>
internal static class Removal
{
    public static Decision Decide(TaskPlan plan, ServiceId service)
    {
        foreach (var task in plan.Tasks)
            plan.Desire(task, TaskState.Remove);
        Reaper.Apply(plan, historyLimit: 0);
        var decision = plan.ToDecision();
        if (!plan.Tasks.IsEmpty)
            return decision;
        return decision with
        {
            Changes =
            [
                .. decision.Changes,
                .. Revisions.Forgotten(plan.State, [.. plan.State.RevisionsOf(service)]),
                .. plan.State.ServiceHooks.Values.Where(hook => hook.ServiceId == service).Select(Change.Delete),
            ],
        };
    }
}
