using Orchestrator.Control.Services;
using Orchestrator.Control.Stacks;

namespace Orchestrator.Manager.Legacy;

/// <summary>Rolls back a stack's migrations while a manager runs version 0.5 or earlier. Such a manager knows no hold,
/// so a migration that must not run keeps its newer spec. Pure.</summary>
/// <param name="state">the view of the stack's namespace</param>
internal sealed class LegacyMigrations(StateSnapshot state, StackRevision revision)
{
    /// <summary>The migration of a failed revision may never have run, so the rollback runs it.</summary>
    public bool IsSkipped(ServiceSpec recorded) => !revision.HasFailed && !ReplacesPendingRun(recorded);

    /// <param name="resolved">the recorded spec, adapted to the current state</param>
    public string? WarningFor(ServiceSpec resolved, ServiceSpec recorded)
    {
        if (ReplacesPendingRun(recorded))
            return $"one-shot service {recorded.Name} runs in its earlier version instead of the one that was waiting, "
                + "on data that a newer version may have changed";
        var isUnchanged = state.ServiceNamed(recorded.Name) is { } kept && StackObjects.AreSame(kept.Spec, resolved);
        return revision.HasFailed || isUnchanged
            ? null
            : $"one-shot service {recorded.Name} does not run again, because it may be a migration: to run its earlier "
                + "version, deploy the earlier files";
    }

    /// <summary>A skipped migration may finish the present attempt of its newer version, but is not retried.</summary>
    /// <returns>the migration's current spec without retries; null if there are no retries to stop</returns>
    public ServiceSpec? WithoutRetries(ServiceSpec recorded)
    {
        if (!IsSkipped(recorded) || state.ServiceNamed(recorded.Name) is not { } current)
            return null;
        var spec = current.Spec;
        var retries = OneShots.RunsToCompletion(spec) && spec.Template.Restart?.Condition != RestartCondition.None;
        if (!retries || TemplateIdentity.AreSameVersion(spec, recorded))
            return null;
        var isUnfinished = state.TasksOf(current.Id).Values
            .Any(task => OneShots.IsMigrating(state, task) || OneShots.IsPendingRetry(task));
        var once = (spec.Template.Restart ?? new()) with { Condition = RestartCondition.None };
        return isUnfinished ? spec with { Template = spec.Template with { Restart = once } } : null;
    }

    /// <summary>The newer version has not started, and would run unless the earlier spec replaced it.</summary>
    private bool ReplacesPendingRun(ServiceSpec recorded)
    {
        if (state.ServiceNamed(recorded.Name) is not { } service
            || TemplateIdentity.AreSameVersion(service.Spec, recorded))
            return false;
        var tasks = state.TasksOf(service.Id).Values.Where(task => task.Revision == service.TemplateRevision).ToList();
        if (tasks.Count == 0)
            return !service.AwaitedTasks.IsEmpty; // its update waits for other tasks to end
        return tasks.Exists(task =>
            task.Desired == TaskState.Ready && !task.Status.State.IsTerminal() && !OneShots.IsPendingRetry(task));
    }
}
