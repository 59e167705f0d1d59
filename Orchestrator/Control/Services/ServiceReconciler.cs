using Orchestrator.Control.Images;
using Orchestrator.Control.Jobs;
using Orchestrator.Control.Networks;
using Orchestrator.Control.Stacks;

namespace Orchestrator.Control.Services;

/// <summary>Reconciles a service's tasks with its spec, like a ReplicaSet controller. Pure: returns changes.</summary>
public static class ServiceReconciler
{
    public static Decision Decide(ReconcileContext context, ServiceId id) => Decide(context, id, out _, out _);

    /// <param name="awaitsNode">a task must move, but stays because no other node can run it</param>
    internal static Decision Decide(ReconcileContext context, ServiceId id, out bool isSteady, out bool awaitsNode)
    {
        (isSteady, awaitsNode) = (false, false);
        if (context.State.Service(id) is not { } service)
            return Removal.Decide(new TaskPlan(context, id), id);
        var areTasksSteady = SteadyService.IsSteady(context.State, service, HistoryLimitOf(context.State));
        // The mark comes first, so that a server's run is not recorded as that of a step.
        var mark = areTasksSteady ? null : SetupSteps.MarkServer(context.State, service, context.Now);
        if ((mark ?? OneShotHistory.Unstored(context.State, service)) is { } record)
            return new Decision([record], null);
        isSteady = areTasksSteady;
        var decision = isSteady ? Decision.Nothing : Reconcile(context, service, out awaitsNode);
        // Revisions also accumulate while no task changes, as in a stopped service.
        return decision.Changes.IsEmpty && Revisions.PruneHistory(context, service).ToList() is [_, ..] expired
            ? decision with { Changes = [Change.Precondition(service), .. expired] }
            : decision;
    }

    /// <summary>The full reconciliation, without the fast path for a service that needs no changes.</summary>
    internal static Decision Reconcile(ReconcileContext context, Service service, out bool awaitsNode)
    {
        awaitsNode = false;
        if (FormerNetworks.Release(context.State, service) is { } release)
            return new Decision([release], null);
        var (id, plan, historyLimit) = (service.Id, new TaskPlan(context, service.Id), HistoryLimitOf(context.State));
        var progress = new UpdateProgress(plan, service);
        // Changes to the service itself are committed alone; its tasks are reconciled afterwards.
        var serviceChanges = service.Spec.Mode.IsJob
            ? JobRuns.Advance(plan, service, historyLimit)
            : new UpdateFailures(plan, service, progress.Update, progress.Failures).Changes();
        if (!serviceChanges.IsEmpty)
            return new Decision(serviceChanges, null);
        if (OneShotWaits.DescribeAwaited(context.State, service) is not null) // the update waits for a job
            plan.RequeueAt(plan.Now + OneShots.PollInterval);
        if (service.IsHeld)
            HeldTasks.Apply(plan);
        else
            ReconcileTasks(plan, service, progress);
        awaitsNode = progress.AwaitsNode;
        Reaper.Apply(plan, historyLimit); // deletes removed tasks, and history beyond the limit
        var decision = plan.ToDecision();
        // Checking for the update's end may request a requeue, so the decision is built again.
        if (decision.Changes.IsEmpty)
            return new UpdateCompletion(plan, service, progress).Decide() is { } end
                ? decision with { Changes = [end] }
                : plan.ToDecision();
        // A concurrent change to the service or its autoscaled count must reject these changes.
        var guard = CreatesTaskOfOneShot(context.State, service, decision)
            ? Change.Update(service)
            : Change.Precondition(service);
        Change[] preconditions = context.State.AutoscalerOf(id) is { } count
            ? [guard, Change.Precondition(count)]
            : [guard];
        ImmutableArray<Change> changes =
        [
            .. preconditions, .. plan.Preconditions(), .. decision.Changes, .. Revisions.PruneHistory(context, service),
            .. FormerNodes.Record(context.State, service, decision.Changes), // remembers which nodes have the images
        ];
        return decision with { Changes = changes };
    }

    /// <summary>A release that has not seen the new task would not wait for it. A new version of the service makes
    /// that release conflict, and decide again.</summary>
    private static bool CreatesTaskOfOneShot(StateSnapshot state, Service service, Decision decision) =>
        decision.Changes.Any(change => change.Value is ServiceTask task && state.Task(task.Id) is null)
        && (service.OneShot is not null
            || (StackObjects.StackOf(service) is not null && OneShots.RunsOnce(state, service)));

    /// <summary>The order matters: each step sees the changes of the earlier ones.</summary>
    private static void ReconcileTasks(TaskPlan plan, Service service, UpdateProgress progress)
    {
        Failover.Apply(plan, progress); // replaces the tasks of down nodes
        switch (service.Spec.Mode.Kind)
        {
            case ModeKind.Replicated:
                Replacement.Apply(plan, progress); // replaces ended and evicted tasks
                Scaling.Apply(plan, service, progress);
                break;
            case ModeKind.Global:
                Scaling.StopDuplicates(plan, progress);
                GlobalTasks.Apply(plan, service.Id, run: 0, progress.Revision.OfNewSlot()); // 0: not a job
                Replacement.Apply(plan, progress);
                break;
            case ModeKind.ReplicatedJob or ModeKind.GlobalJob:
                JobTasks.Apply(plan, service, progress);
                break;
        }
        new RollingUpdate(plan, service, progress).Apply();
        if (service.Spec.Mode.Kind == ModeKind.Global)
            ExcludedTasks.Stop(plan, service, progress);
        new PreparedTasks(plan, progress).Start();
    }

    private static int HistoryLimitOf(StateSnapshot state) =>
        state.Cluster?.Spec.TaskHistoryLimit ?? Defaults.TaskHistoryLimit;
}
