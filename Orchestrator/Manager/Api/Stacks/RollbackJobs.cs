using Orchestrator.Control.Services;
using Orchestrator.Control.Stacks;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;

namespace Orchestrator.Manager.Api.Stacks;

/// <summary>What a stack rollback does with a recorded service.</summary>
internal enum RollbackAction
{
    Restore,

    /// <summary>Restores a migration, because its newer version has not started and would otherwise run.</summary>
    ReplacePendingMigration,

    /// <summary>Like Helm, a rollback does not repeat the hooks of an earlier release.</summary>
    SkipHook,

    /// <summary>Version 0.3 stored a Helm hook as a plain Kubernetes Job, so any removed Job may be one.</summary>
    SkipPossibleHook,

    /// <summary>An old migration often fails on a newer schema, or reverts it.</summary>
    SkipMigration,

    /// <summary>Any other one-shot, such as an import, might change data a second time.</summary>
    SkipOneShot,
}

/// <summary>Selects the one-shots that a stack rollback must not run again. Pure.</summary>
/// <remarks>A one-shot is a service that runs once to completion, such as a job without a schedule. A hook is the
/// one-shot of a Helm hook. A migration is any other one-shot whose completion a service awaits.</remarks>
/// <param name="state">the view of the stack's namespace</param>
internal sealed class RollbackJobs(StateSnapshot state, StackRevision revision)
{
    /// <summary>The services whose completion a recorded or current spec awaits with <c>depends_on</c>.</summary>
    private HashSet<string> AwaitedNames => field ??=
    [
        .. revision.Services.SelectMany(service => new[] { service.Spec, state.ServiceNamed(service.Spec.Name)?.Spec })
            .OfType<ServiceSpec>().SelectMany(spec => ServiceOptions.DependsOn.Of(spec))
            .Where(dependency => dependency.Condition == StartCondition.Completed)
            .Select(dependency => dependency.Service),
    ];

    public static bool IsHook(ServiceSpec spec) => spec.Labels.ContainsKey(WorkloadLabels.Hook);

    public bool IsSkipped(ServiceSpec recorded) =>
        ActionFor(recorded) is not (RollbackAction.Restore or RollbackAction.ReplacePendingMigration);

    public RollbackAction ActionFor(ServiceSpec recorded)
    {
        var current = state.ServiceNamed(recorded.Name);
        if (IsHook(recorded) || (current is not null && IsHook(current.Spec)))
            return RollbackAction.SkipHook;
        if (ServiceOptions.Schedule.IsSet(recorded))
            return RollbackAction.Restore;
        return current is null ? ActionForRemoved(recorded) : ActionForExisting(recorded, current);
    }

    /// <summary>A skipped migration may finish the present attempt of its newer version, but is not retried.</summary>
    /// <returns>the migration's current spec without retries; null if there are no retries to stop</returns>
    public ServiceSpec? WithoutRetries(ServiceSpec recorded)
    {
        if (ActionFor(recorded) != RollbackAction.SkipMigration || state.ServiceNamed(recorded.Name) is not { } current)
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

    private RollbackAction ActionForRemoved(ServiceSpec recorded)
    {
        if (recorded.Mode.IsJob && recorded.Labels.ContainsKey(WorkloadLabels.Origin)) // a Kubernetes Job
            return RollbackAction.SkipPossibleHook;
        if (AwaitedNames.Contains(recorded.Name))
            return ActionForMigration();
        var isOneShot = recorded.Mode.IsJob || recorded.Template.Restart?.Condition == RestartCondition.None;
        return isOneShot ? RollbackAction.SkipOneShot : RollbackAction.Restore;
    }

    private RollbackAction ActionForExisting(ServiceSpec recorded, Service current)
    {
        if (AwaitedNames.Contains(recorded.Name) || OneShots.IsMigration(state, current))
            return HasChanged() && AwaitsFirstRun(current)
                ? RollbackAction.ReplacePendingMigration
                : ActionForMigration();
        if (recorded.Mode.IsJob) // a job runs again if its tasks change, as in a deployment
            return RollbackAction.Restore;
        var wouldRepeat = OneShots.RunsToCompletion(recorded) && HasChanged() && HasCompleted(current, recorded);
        return wouldRepeat ? RollbackAction.SkipOneShot : RollbackAction.Restore;

        bool HasChanged() => !TemplateIdentity.AreSameVersion(current.Spec, recorded);
    }

    /// <summary>The migration of a failed revision may never have run, so the rollback runs it.</summary>
    private RollbackAction ActionForMigration() =>
        revision.HasFailed ? RollbackAction.Restore : RollbackAction.SkipMigration;

    private bool HasCompleted(Service service, ServiceSpec version) => state.TasksOf(service.Id).Values.Any(task =>
        task.Status.State == TaskState.Complete && TemplateIdentity.AreSameVersion(state.SpecOf(task), version));

    private bool AwaitsFirstRun(Service service)
    {
        var tasks = state.TasksOf(service.Id).Values.Where(task => task.Revision == service.TemplateRevision).ToList();
        if (tasks.Count == 0)
            return !service.AwaitedTasks.IsEmpty; // its update waits for other tasks to end
        return tasks.Exists(task =>
            task.Desired == TaskState.Ready && !task.Status.State.IsTerminal() && !OneShots.IsPendingRetry(task));
    }
}
