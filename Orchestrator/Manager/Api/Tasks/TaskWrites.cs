using Orchestrator.Control.Safety;
using Orchestrator.Control.Services;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.Services;

namespace Orchestrator.Manager.Api.Tasks;

internal static class TaskWrites
{
    /// <summary>Like the deletion of a pod in Kubernetes, this ignores disruption budgets.</summary>
    public static Task ReplaceAsync(ManagerContext manager, string id, CancellationToken ct) =>
        manager.CommitAsync(state =>
        {
            var task = Lookups.Task(state, id);
            ServicePrivileges.RequireTaskAccess(manager, state, task);
            if (Restarts.IsFinal(state, task))
                throw ApiException.Conflict($"task {state.NameOf(task)} has ended, and is not restarted");
            if (!task.IsDesiredToRun())
                return [];
            var budgets = new DisruptionCheck(state, manager.Time.GetUtcNow());
            var permit = StopPermit.Request(budgets, [task], StopCause.Deletion, out var waiting)
                ?? throw ApiException.Conflict(
                    $"{waiting}, and stopping task {state.NameOf(task)} could leave partial data: wait, or cancel the "
                    + "restore with swarmnet volume backup --cancel", ErrorCodes.InUse);
            return [Change.Update(permit.Evict(task, "deleted by a user"))];
        }, ct);
}
