using Orchestrator.Control.Services;
using Orchestrator.Core.Options;

namespace Orchestrator.Control.Jobs;

/// <summary>The tasks of a job's runs: as many as may run at once, until each has come to its end.</summary>
internal static class JobTasks
{
    public static void Apply(TaskPlan plan, Service service, UpdateProgress progress)
    {
        var job = service.Job ?? new JobStatus();
        foreach (var task in plan.Tasks)
            if (job.Runs.FirstOrDefault(run => run.Number == task.Run) is { } run)
                StopWhatIsOver(plan, service, run, task);
            else
                plan.TryStop(task, StopCause.RunEnded, TaskState.Remove);
        Scaling.KeepOneInEach(plan, progress);
        foreach (var run in job.Runs.Where(run => GoesOn(service, run)))
            if (service.Spec.Mode.Kind == ModeKind.GlobalJob)
                Coverage.Apply(plan, service.Id, run.Number, run.Template);
            else
                Fill(plan, service.Spec.Mode, run);
        Replacement.Apply(plan, progress);
    }

    /// <summary>A node that joins later gets its task of the last run, unless the next one comes by itself.</summary>
    private static bool GoesOn(Service service, JobRun run) => run.IsOpen
        || (service.Spec.Mode.Kind == ModeKind.GlobalJob && run.Outcome == JobOutcome.Complete
            && run.Number == service.Job!.LastRun && ServiceOptions.Schedule.Of(service.Spec).Length == 0);

    private static void StopWhatIsOver(TaskPlan plan, Service service, JobRun run, ServiceTask task)
    {
        if (task.Desired > TaskState.Complete || task.Status.State == TaskState.Complete)
            return;
        if (plan.Done.Contains(task.Place))
        {
            plan.TryStop(task, StopCause.RunEnded, TaskState.Remove); // its predecessor has done the work after all
            return;
        }
        if (!GoesOn(service, run))
            plan.TryDismiss(
                task, StopCause.RunEnded,
                $"run {run.Number} has ended{(run.Message.Length > 0 ? $": {run.Message}" : "")}");
        else if (task.NodeId is null && task.Revision != run.Template && !task.Status.State.IsTerminal())
        {
            plan.TryStop(task, StopCause.RunEnded); // it waits for what is not asked for any more
            plan.Create(task.Place, run.Template, task.Restart);
        }
        else if (service.Spec.Mode.Kind == ModeKind.ReplicatedJob
            && (ulong)task.Slot > service.Spec.Mode.TotalCompletions)
            plan.TryDismiss(task, StopCause.RunEnded, "the job was scaled down");
    }

    private static void Fill(TaskPlan plan, ServiceMode mode, JobRun run)
    {
        var own = plan.Wanted.Where(task => task.Run == run.Number).ToArray();
        var slots = own.Select(task => task.Slot)
            .Concat(plan.Done.Where(done => done.Run == run.Number).Select(done => done.Number)).ToHashSet();
        var room = (int)Math.Min(mode.AtOnce, Scaling.MostAtOnce) - own.Count(task => !task.Status.State.IsTerminal());
        var free = Enumerable.Range(1, (int)Math.Min(mode.TotalCompletions, int.MaxValue))
            .Where(slot => !slots.Contains(slot)).Take(room);
        Replacement.Fill(plan, free.Select(slot => new TaskSlot(run.Number, slot, null)), run.Template);
    }
}
