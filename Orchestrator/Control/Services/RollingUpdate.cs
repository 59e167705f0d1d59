using Orchestrator.Control.Nodes;
using Orchestrator.Control.Safety;

namespace Orchestrator.Control.Services;

/// <summary>Replaces tasks that have an outdated template or must move to another node. A slot is a replica's position,
/// and briefly holds both the old task and its replacement. The old task stops only after the replacement is prepared
/// (Docker's task state Ready), so a failed image pull stops no task. The update's parallelism limits how many
/// replacements are created at once, and each stop must respect the disruption budgets.</summary>
internal sealed class RollingUpdate(TaskPlan plan, Service service, UpdateProgress progress)
{
    private readonly HashSet<TaskSlot> _replacedSlots = [];

    private DisruptionCheck? _budgetsAfterStops;

    /// <summary>The task should stop but has not. A lost node's task counts only if it must never run twice.</summary>
    public static bool IsStopping(StateSnapshot state, ServiceTask task) =>
        !task.IsDesiredToRun() && task.Status.State.HoldsResources()
        && (!NodeEviction.IsNodeLost(state, task) || NodeEviction.MayStillRun(state, task));

    public void Apply()
    {
        var replicas = TaskReplacement.Classify(plan, progress);
        if (replicas.Length == 0)
            return;
        var allowance = UpdateBudget.Of(plan, progress, replicas);
        foreach (var replica in replicas)
            switch (replica.Phase)
            {
                case ReplacementPhase.NotRunning or ReplacementPhase.Unready or ReplacementPhase.NeedsNewTask:
                    if (_replacedSlots.Contains(replica.Key) || !allowance.Allows(replica))
                        break;
                    if (TryBeginReplacing(replica, replicas))
                        allowance = allowance.After(replica, progress);
                    break;
                case ReplacementPhase.CannotMove:
                    StopAndReplace(replica);
                    break;
                case ReplacementPhase.AwaitsStandbys:
                    new Handover(plan, progress, replica).WithdrawReplacement();
                    break;
                case ReplacementPhase.BlocksReplacement:
                    new Handover(plan, progress, replica).StopNow();
                    break;
                case ReplacementPhase.HasReplacement:
                    new Handover(plan, progress, replica).StopWhenReplaced(replica.Replacement!);
                    break;
            }
    }

    private bool TryBeginReplacing(TaskReplacement replica, TaskReplacement[] replicas)
    {
        // If a disruption budget forbids the old task's stop, a new replacement would only be removed again.
        if (progress.Order.StopsFirst(replica.Old))
        {
            _budgetsAfterStops ??= BudgetsAfterStops(replicas);
            if (!plan.TryAdmitStop(replica.Old, replica.Cause, _budgetsAfterStops))
                return false;
        }
        CreateReplacement(replica);
        if (replica.Phase == ReplacementPhase.NotRunning) // stopping it costs no availability
            plan.TryStop(replica.Old, replica.Cause);
        return true;
    }

    /// <summary>No other node can run the task, so it stops before it is replaced.</summary>
    private void StopAndReplace(TaskReplacement replica)
    {
        var handover = new Handover(plan, progress, replica);
        if (!handover.TryStopUnmovable())
            handover.WithdrawReplacement();
        else if (replica.Replacement is null && !_replacedSlots.Contains(replica.Key))
            CreateReplacement(replica);
    }

    private void CreateReplacement(TaskReplacement replica)
    {
        var old = replica.Old;
        if (replica.Cause == StopCause.Update)
            plan.Create(old.SlotKey, service.TemplateRevision, new() { Replaces = old.Id, NotBefore = plan.Now });
        else
            plan.Create(
                old.SlotKey, progress.Revision.OfSuccessor(old), Replacement.RecordWithoutFailure(old, plan.Now));
        _replacedSlots.Add(replica.Key);
    }

    /// <summary>The disruption budgets as they will be once the replacements being prepared have taken over.</summary>
    private DisruptionCheck BudgetsAfterStops(TaskReplacement[] replicas)
    {
        var check = plan.NewBudgetCheck();
        check.CountAsStopped(
            from replica in replicas
            where replica.Replacement is { } next && progress.Order.StopsFirst(replica.Old)
                && progress.Failures.FailureAt(next) is null
            select replica.Old);
        return check;
    }
}
