using Orchestrator.Control.Nodes;
using Orchestrator.Control.Scheduling;

namespace Orchestrator.Control.Services;

/// <summary>
/// One task on each node that is meant for the service. A node that does not answer keeps its task: there is no other
/// place for it, and it may well run.
/// </summary>
internal static class Coverage
{
    /// <param name="run">of a job; else 0</param>
    /// <param name="template">revision of new tasks, whose constraints count for all</param>
    public static void Apply(TaskPlan plan, ServiceId service, ulong run, ulong template)
    {
        var spec = plan.State.Revision(service, template)!.Spec;
        Clear(plan, run, spec);
        Fill(plan, run, template, spec);
    }

    /// <summary>Each node that can run a task of the job's run has had it, however it ended.</summary>
    public static bool IsThrough(TaskPlan plan, ServiceId service, JobRun run)
    {
        var spec = plan.State.Revision(service, run.Template)!.Spec;
        var over = plan.Wanted.Where(task => task.Run == run.Number && Restarts.IsLast(plan.State, task))
            .Select(task => task.OnlyNode)
            .Concat(plan.Done.Where(done => done.Run == run.Number).Select(done => done.Node)).ToHashSet();
        var goesOn = plan.Wanted.Any(task => task.Run == run.Number && task.Status.State.HoldsResources()
            && !NodeFitness.IsLost(plan.State, task));
        return !goesOn && over.Count > 0 && plan.State.Nodes.Values.All(node => over.Contains(node.Id)
            || !node.TakesTasks || PlacementFit.ReasonAgainst(node, spec) is not null);
    }

    private static void Clear(TaskPlan plan, ulong run, ServiceSpec spec)
    {
        foreach (var task in plan.Tasks)
        {
            if (task.Run != run || task.OnlyNode is not { } only)
                continue;
            if (plan.State.Node(only) is not { } node)
                plan.Desire(task, TaskState.Remove); // nothing else would ever clear its history away
            else if (task.Desired <= TaskState.Complete && !Restarts.IsLast(plan.State, task)
                && PlacementFit.ReasonAgainst(node, spec) is { } reason && !NodeFitness.LeavesLast(plan.State, task)
                && !NodeFitness.WaitsForBudget(plan, task))
                plan.Dismiss(task, reason);
        }
    }

    private static void Fill(TaskPlan plan, ulong run, ulong template, ServiceSpec spec)
    {
        var covered = plan.Wanted.Select(task => task.Place).Concat(plan.Done).ToHashSet();
        var missing = from node in plan.State.Nodes.Values
                      let place = new TaskSlot(run, 0, node.Id)
                      where !covered.Contains(place) && node.TakesTasks
                          && PlacementFit.ReasonAgainst(node, spec) is null
                      select place;
        Replacement.Fill(plan, missing.Take(Scaling.MostAtOnce), template);
    }
}
