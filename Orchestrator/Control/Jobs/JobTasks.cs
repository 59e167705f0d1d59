using Orchestrator.Control.Services;

namespace Orchestrator.Control.Jobs;

/// <summary>Reconciles a job's tasks. A run is like a Kubernetes Job: each of its slots must complete once.</summary>
internal static class JobTasks
{
    public static void Apply(TaskPlan plan, Service service, UpdateProgress progress)
    {
        var job = service.Job ?? new JobStatus();
        foreach (var task in plan.Tasks)
            if (job.Runs.FirstOrDefault(run => run.Number == task.Run) is { } run)
                StopIfObsolete(plan, service, run, task);
            else
                plan.TryStop(task, StopCause.RunEnded, TaskState.Remove);
        Scaling.StopDuplicates(plan, progress);
        foreach (var run in job.Runs.Where(run => NeedsTasks(service, run)))
            if (StalledRuns.IsOvertaken(plan, service, run))
                StopUnstarted(plan, run);
            else if (service.Spec.Mode.Kind == ModeKind.GlobalJob)
                GlobalTasks.Apply(plan, service.Id, run.Number, run.Revision);
            else
                FillFreeSlots(plan, service.Spec.Mode, run);
        Replacement.Apply(plan, progress);
    }

    /// <summary>A run needs tasks until it ends. The last completed run of a global job without a cron schedule still
    /// needs them, so that nodes that join later get a task.</summary>
    private static bool NeedsTasks(Service service, JobRun run) => run.IsActive
        || (service.Spec.Mode.Kind == ModeKind.GlobalJob && run.Outcome == JobOutcome.Complete
            && run.Number == service.Job!.LastRun && !JobRuns.IsScheduled(service.Spec));

    /// <summary>The cause RunEnded ignores disruption budgets. TryEvict is a stop that records a reason.</summary>
    private static void StopIfObsolete(TaskPlan plan, Service service, JobRun run, ServiceTask task)
    {
        if (!task.IsDesiredToRun() || task.Status.State == TaskState.Complete)
            return; // already stopping, or has succeeded
        if (plan.CompletedSlots.Contains(task.SlotKey))
            plan.TryStop(task, StopCause.RunEnded, TaskState.Remove); // its predecessor has completed the slot
        else if (!NeedsTasks(service, run))
            plan.TryEvict(
                task, StopCause.RunEnded,
                $"run {run.Number} has ended{(run.Message.Length > 0 ? $": {run.Message}" : "")}");
        else if (task.NodeId is null && task.Revision != run.Revision && !task.Status.State.IsTerminal())
        {
            plan.TryStop(task, StopCause.RunEnded); // a pending task of an outdated revision
            plan.Create(task.SlotKey, run.Revision, task.Restart);
        }
        else if (service.Spec.Mode.Kind == ModeKind.ReplicatedJob
            && (ulong)task.Slot > service.Spec.Mode.TotalCompletions)
            plan.TryEvict(task, StopCause.RunEnded, "the job was scaled down");
    }

    /// <summary>The run ends only afterwards, because a stop may lose against the task's start.</summary>
    private static void StopUnstarted(TaskPlan plan, JobRun run)
    {
        foreach (var task in plan.Active.Where(task => task.Run == run.Number && !task.Status.State.IsTerminal()))
            plan.TryStop(task, StopCause.RunEnded);
    }

    private static void FillFreeSlots(TaskPlan plan, ServiceMode mode, JobRun run)
    {
        var tasks = plan.Active.Where(task => task.Run == run.Number).ToArray();
        var slots = tasks.Select(task => task.Slot)
            .Concat(plan.CompletedSlots.Where(done => done.Run == run.Number).Select(done => done.Number)).ToHashSet();
        var capacity = (int)Math.Min(mode.Concurrency, Scaling.MaxNewTasks)
            - tasks.Count(task => !task.Status.State.IsTerminal());
        var free = Enumerable.Range(1, (int)Math.Min(mode.TotalCompletions, int.MaxValue))
            .Where(slot => !slots.Contains(slot)).Take(capacity);
        Replacement.FillSlots(plan, free.Select(slot => new TaskSlot(run.Number, slot, null)), run.Revision);
    }
}
