using Orchestrator.Control.Nodes;
using Orchestrator.Control.Scheduling;

namespace Orchestrator.Control.Services;

/// <summary>Keeps one task on each eligible node for global services and jobs, like a DaemonSet. An unreachable node
/// keeps its task, which cannot move elsewhere and may still be running.</summary>
/// <remarks>A node is eligible if it is not drained, and meets the spec's constraints, platforms and security
/// restrictions. To get a new task, it must also be ready and not paused. <see cref="PressureToleration"/> decides
/// whether that task starts under disk or memory pressure.</remarks>
internal static class GlobalTasks
{
    /// <param name="run">the job's run number; 0 for a service</param>
    /// <param name="revision">the revision for new tasks; its constraints apply to all tasks</param>
    public static void Apply(TaskPlan plan, ServiceId service, ulong run, ulong revision)
    {
        var spec = plan.State.Revision(service, revision)!.Spec;
        foreach (var task in plan.Tasks)
        {
            if (task.Run != run || task.PinnedNode is not { } nodeId)
                continue;
            if (plan.State.Node(nodeId) is { } node)
                StopIfIneligible(plan, task, node, spec);
            else
                plan.TryStop(task, StopCause.NodeLost, TaskState.Remove); // nothing else deletes a removed node's tasks
        }
        CreateMissing(plan, run, revision, spec);
    }

    public static bool HasRunFinished(TaskPlan plan, ServiceId service, JobRun run)
    {
        var spec = plan.State.Revision(service, run.Revision)!.Spec;
        var finishedNodes = plan.Active.Where(task => task.Run == run.Number && Restarts.IsFinal(plan.State, task))
            .Select(task => task.PinnedNode) // a failed task counts too
            .Concat(plan.CompletedSlots.Where(done => done.Run == run.Number).Select(done => done.Node)).ToHashSet();
        var isRunning = plan.Active.Any(task => task.Run == run.Number && task.Status.State.HoldsResources()
            && !NodeEviction.IsNodeLost(plan.State, task));
        return !isRunning && finishedNodes.Count > 0
            && plan.State.Nodes.Values.All(node => finishedNodes.Contains(node.Id) || !AcceptsNewTask(node, spec));
    }

    /// <summary>Whether any node can run the spec. A paused node counts if it runs the service.</summary>
    public static bool HasEligibleNode(StateSnapshot state, ServiceId service, ServiceSpec spec)
    {
        var running = state.ActiveTasksOf(service).Where(task => task.Status.State == TaskState.Running)
            .Select(task => task.PinnedNode).ToHashSet();
        return state.Nodes.Values.Any(node => (node.IsAvailable || (node.IsReady && running.Contains(node.Id)))
            && IsEligible(node, spec));
    }

    public static bool IsEligible(Node node, ServiceSpec spec) => NodeEligibility.RejectionOf(node, spec) is null;

    private static void StopIfIneligible(TaskPlan plan, ServiceTask task, Node node, ServiceSpec spec)
    {
        if (!task.IsDesiredToRun() || Restarts.IsFinal(plan.State, task))
            return;
        if (NodeEligibility.RejectionOf(node, spec) is not { } reason)
            return;
        if (node.Spec.Availability == Availability.Drain)
        {
            // The task waits for the node's other tasks, which may need it, for a job, and for its disruption budget.
            var mustWait = NodeEviction.LeavesLast(plan.State, task) || DrainedJobs.Keep(plan, task)
                || NodeEviction.WaitsForBudget(plan, task);
            if (!mustWait)
                plan.TryEvict(task, StopCause.ForcedDrain, reason);
        }
        else if (!ExcludedTasks.IsExcluded(plan.State, task, spec)) // ExcludedTasks stops those gradually
            plan.TryEvict(task, StopCause.Constraints, reason);
    }

    private static void CreateMissing(TaskPlan plan, ulong run, ulong revision, ServiceSpec spec)
    {
        var filledSlots = plan.Active.Select(task => task.SlotKey).Concat(plan.CompletedSlots).ToHashSet();
        var missing = from node in plan.State.Nodes.Values
                      let slot = new TaskSlot(run, 0, node.Id)
                      where !filledSlots.Contains(slot) && AcceptsNewTask(node, spec)
                      select slot;
        Replacement.FillSlots(plan, missing.Take(Scaling.MaxNewTasks), revision);
    }

    private static bool AcceptsNewTask(Node node, ServiceSpec spec) => node.IsAvailable && IsEligible(node, spec);
}
