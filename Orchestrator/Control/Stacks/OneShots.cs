using Orchestrator.Control.Nodes;
using Orchestrator.Control.Services;
using Orchestrator.Control.Store;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;

namespace Orchestrator.Control.Stacks;

/// <summary>Keeps a deployment from interrupting a one-shot service that an earlier deployment has started. A one-shot
/// runs once to completion, like a Kubernetes Job: it is a job without a schedule, or a migration. Pure.</summary>
public static class OneShots
{
    /// <summary>Waiting services poll, because they are not reconciled when another service's task ends.</summary>
    public static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(500);

    public static bool IsOneShot(StateSnapshot state, Service service) =>
        IsUnscheduledJob(service.Spec) || IsMigration(state, service);

    /// <summary>True if a task that exits with 0 is not restarted.</summary>
    public static bool RunsToCompletion(ServiceSpec spec) =>
        spec.Mode.IsJob || spec.Template.Restart?.Condition is RestartCondition.None or RestartCondition.OnFailure;

    /// <summary>A migration is a Helm hook, or a service whose completion other services depend on. Such a service
    /// probably changes a database.</summary>
    public static bool IsMigration(StateSnapshot state, Service service)
    {
        var spec = service.Spec;
        if (ServiceOptions.Schedule.IsSet(spec))
            return false;
        return spec.Labels.ContainsKey(WorkloadLabels.Hook)
            || DependentsOf(state, service).Any(dependent => Awaits(dependent, spec));
    }

    private static bool Awaits(ServiceSpec dependent, ServiceSpec job) => ServiceOptions.DependsOn.Of(dependent)
        .Any(dependency => dependency.Condition == StartCondition.Completed
            && dependency.Service.Equals(job.Name, StringComparison.OrdinalIgnoreCase));

    /// <summary>Whether the task is a retry that has not started yet.</summary>
    public static bool IsPendingRetry(ServiceTask task) =>
        task is { Desired: TaskState.Ready, MayStart: false, Restart.Failures: > 0 } && !task.Status.State.IsTerminal();

    /// <summary>Whether the task is a migration that a stop would leave half applied.</summary>
    public static bool IsMigrating(StateSnapshot state, ServiceTask task) =>
        state.Service(task.ServiceId) is { } service && RunsToCompletion(service.Spec)
        && IsInProgress(state, task) && IsMigration(state, service);

    /// <summary>Whether a service that is no job has done its work, so that an update would repeat it.</summary>
    internal static bool HasCompleted(StateSnapshot state, Service service) => !service.Spec.Mode.IsJob
        && RunsToCompletion(service.Spec) && StartGate.HasReached(state, service, StartCondition.Completed);

    /// <summary>Whether a rollback has left the migration behind: no service awaits it any more, or they have since
    /// returned to an earlier image. A job is left out, because a new version of a secret does not start it.</summary>
    internal static bool IsAbandoned(StateSnapshot state, Service service)
    {
        if (service.Spec.Mode.IsJob || !RunsToCompletion(service.Spec) || !IsMigration(state, service))
            return false;
        var since = state.Revision(service.Id, service.TemplateRevision)!.Meta.CreatedAt;
        var dependents = state.In(service.Namespace).Services.Values.Where(other => Awaits(other.Spec, service.Spec));
        return dependents.All(HasReturned);

        bool HasReturned(Service dependent)
        {
            var image = dependent.Spec.Template.Container.Image;
            return state.RevisionsOf(dependent.Id).SkipWhile(old => old.Spec.Template.Container.Image != image)
                .Any(old => old.Spec.Template.Container.Image != image && old.Meta.CreatedAt >= since);
        }
    }

    /// <summary>The migrations in progress that an update of the service would interrupt: its own, and those that
    /// depend on it, as on their database.</summary>
    public static IEnumerable<ServiceTask> MigrationsUsing(StateSnapshot state, Service service) => state.IndexEntries
        .StartingWith(IndexKey.OnDependency(service.Namespace, service.Spec.Name))
        .Select(indexed => state.Services.GetValueOrDefault(indexed.Value)).OfType<Service>().Append(service)
        .SelectMany(user => state.TasksOf(user.Id).Values).Where(task => IsMigrating(state, task));

    /// <summary>The tasks of the stack's one-shot services that run, or may start at any moment.</summary>
    /// <param name="state">the view of the stack's namespace</param>
    public static List<ServiceTask> RunningIn(StateSnapshot state, string stack) =>
    [
        .. new StackObjects(state, stack).Services.Where(service => IsOneShot(state, service))
            .SelectMany(service => state.TasksOf(service.Id).Values).Where(task => IsInProgress(state, task)),
    ];

    /// <returns>the running one-shot that the service waits for, and how to stop it; null if there is none</returns>
    public static string? AwaitedBy(StateSnapshot state, Service service)
    {
        foreach (var id in service.AwaitedTasks)
            if (state.Task(id) is { } task && IsInProgress(state, task))
                return Describe(state, task);
        return null;
    }

    /// <summary>A migration that began before the deployment, and may still change the database.</summary>
    public static ServiceTask? EarlierMigration(StateSnapshot state, StackRevision revision) =>
        RunningIn(state, revision.Stack).Find(task => task.Meta.CreatedAt < revision.Deployment!.StartedAt
            && IsMigration(state, state.Service(task.ServiceId)!));

    public static string Describe(StateSnapshot state, ServiceTask task)
    {
        var spec = state.SpecOf(task);
        // Suggest a forced update only if there is a newer version. Otherwise it would rerun the same one.
        var advice = state.Service(task.ServiceId)?.TemplateRevision == task.Revision
            ? "To stop that run: swarmnet service rm"
            : "To stop that run, and start the new one: swarmnet service update --force";
        return $"{spec.Name}, which is still running. {advice} {spec.Name}{Namespaces.Flag(spec.Namespace)}";
    }

    /// <summary>Makes each changed service wait for its own running tasks if it is a one-shot, and for the stack's
    /// running migrations. A new service waits only if it is a one-shot.</summary>
    /// <param name="before">the view of the stack's namespace without the deployment's changes</param>
    public static IEnumerable<Change> WaitForRunning(StateSnapshot before, StateSnapshot after, string stack)
    {
        var oneShots = new StackObjects(before, stack).Services.Where(service => IsOneShot(before, service)).ToList();
        var tasks = oneShots.SelectMany(service => before.TasksOf(service.Id).Values).ToList();
        var cleared = tasks.FindAll(task => IsClearedToStart(before, task));
        // Fails the transaction if the leader clears another task to start before the deployment is committed.
        foreach (var notCleared in tasks.Where(IsUnfinished).Except(cleared))
            yield return Change.Precondition(notCleared);
        if (cleared.Count == 0)
            yield break;
        var migrations = oneShots.Where(item => IsMigration(before, item)).Select(item => item.Id).ToHashSet();
        foreach (var service in new StackObjects(after, stack).Services)
        {
            var old = before.Service(service.Id);
            var awaited = cleared.FindAll(task => task.ServiceId == service.Id || migrations.Contains(task.ServiceId));
            if (awaited.Count > 0 && (old is null ? IsOneShot(after, service) : ReplacesTasks(old, service)))
                yield return Change.Update(service with
                {
                    AwaitedTasks = [.. awaited.Select(task => task.Id)], Job = KeepRunsActive(service, old, awaited),
                });
        }
    }

    /// <summary>Extends a single service's update, as by a deploy webhook, to wait for running one-shots.</summary>
    public static ImmutableArray<Change> WaitForRunning(
        StateSnapshot state, Service old, ImmutableArray<Change> changes)
    {
        if (state.Format < Formats.Version05 || StackObjects.StackOf(old) is not { } stack
            || StateStore.After(state, new() { Changes = changes }, out _) is not { } after)
            return changes;
        foreach (var change in WaitForRunning(state.In(old.Namespace), after.In(old.Namespace), stack))
            changes = change.Kind == ChangeKind.Precondition ? changes.Add(change) : ReplaceService(changes, change);
        return changes;
    }

    private static ImmutableArray<Change> ReplaceService(ImmutableArray<Change> changes, Change update) =>
        ImmutableArray.CreateRange(changes, change =>
            change.Key == update.Key && change.Value is Service ? change with { Value = update.Value } : change);

    /// <summary>The specs that depend on the service. If the service runs to completion, old revisions count too,
    /// because a rollback can drop the dependency on an unfinished migration.</summary>
    private static IEnumerable<ServiceSpec> DependentsOf(StateSnapshot state, Service service) => state.IndexEntries
        .StartingWith(IndexKey.OnDependency(service.Namespace, service.Spec.Name)) // keys of services and revisions
        .Select(indexed => state.Services.GetValueOrDefault(indexed.Value)?.Spec
            ?? (RunsToCompletion(service.Spec) ? state.Revisions.GetValueOrDefault(indexed.Value)?.Spec : null))
        .OfType<ServiceSpec>();

    private static bool IsUnscheduledJob(ServiceSpec spec) => spec.Mode.IsJob && !ServiceOptions.Schedule.IsSet(spec);

    private static bool ReplacesTasks(Service old, Service next) => next.Spec.Mode.IsJob
        ? IsUnscheduledJob(next.Spec) && next.Job?.LastRun != old.Job?.LastRun
        : next.TemplateRevision != old.TemplateRevision || next.UpdateStatus?.StartedAt != old.UpdateStatus?.StartedAt;

    /// <summary>Keeps the job runs of the awaited tasks active. The job's new run would otherwise stop them.</summary>
    private static JobStatus? KeepRunsActive(Service service, Service? old, List<ServiceTask> awaited)
    {
        if (service.Job is not { } job || old?.Job is not { } earlier)
            return service.Job;
        var active = earlier.Runs.Where(run => run.IsActive
            && awaited.Exists(task => task.ServiceId == service.Id && task.Run == run.Number)).ToList();
        return job with { Runs = [.. job.Runs.Select(run => active.Find(item => item.Number == run.Number) ?? run)] };
    }

    /// <summary>The task is cleared to start, has a node, and is not stuck on an error such as a failed pull.</summary>
    private static bool IsInProgress(StateSnapshot state, ServiceTask task) => IsClearedToStart(state, task)
        && task.NodeId is not null && (task.Status.State >= TaskState.Starting || task.Status.Error.Length == 0);

    /// <summary>Whether the task runs, or may start without further permission from the managers.</summary>
    private static bool IsClearedToStart(StateSnapshot state, ServiceTask task) =>
        task.MayStart && IsUnfinished(task) && !NodeEviction.IsNodeLost(state, task);

    private static bool IsUnfinished(ServiceTask task) =>
        task.Desired <= TaskState.Complete && !task.Status.State.IsTerminal(); // higher desired states stop the task
}
