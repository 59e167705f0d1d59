using Orchestrator.Control.Nodes;
using Orchestrator.Control.Services;

namespace Orchestrator.Control.Stacks;

/// <summary>Recognizes the services that run once to completion: jobs without a schedule, and migrations. A migration
/// is a one-shot (see <see cref="OneShotStatus"/>) or a Helm hook. It probably changes a database, so it must not be
/// interrupted. Pure.</summary>
public static class OneShots
{
    /// <summary>Waiting services poll, because they are not reconciled when another service's task ends.</summary>
    public static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(500);

    // Kinds of service

    public static bool RunsOnce(StateSnapshot state, Service service) =>
        IsUnscheduledJob(service.Spec) || IsMigration(state, service);

    internal static bool IsUnscheduledJob(ServiceSpec spec) => spec.Mode.IsJob && !ServiceOptions.Schedule.IsSet(spec);

    public static bool IsMigration(StateSnapshot state, Service service)
    {
        var spec = service.Spec;
        if (ServiceOptions.Schedule.IsSet(spec))
            return false;
        if (spec.Labels.ContainsKey(WorkloadLabels.Hook) || service.IsHeld || IsDeclared(spec))
            return true;
        foreach (var key in KeysOfDependents(state, service))
        {
            // Old revisions count too, because a rollback can drop the dependency on an unfinished migration.
            var dependent = state.Services.GetValueOrDefault(key)?.Spec
                ?? (RunsToCompletion(spec) ? state.Revisions.GetValueOrDefault(key)?.Spec : null);
            if (dependent is not null && AwaitsCompletion(dependent, spec))
                return true;
        }
        return false;
    }

    /// <summary>A job is never a server, so every run policy makes it a one-shot.</summary>
    public static bool IsDeclared(ServiceSpec spec) =>
        spec.Mode.IsJob ? ServiceOptions.Run.IsSet(spec) : ServiceOptions.DeclareOneShot(spec.Labels);

    /// <summary>True if a task that exits with 0 is not restarted.</summary>
    public static bool RunsToCompletion(ServiceSpec spec) => spec.Mode.IsJob || KeepsCompletedTasks(spec);

    /// <inheritdoc cref="RunsToCompletion(ServiceSpec)"/>
    public static bool RunsToCompletion(Service service) => RunsToCompletion(service.Spec) || SetupSteps.Is(service);

    /// <summary>Compose files often describe a job as an ordinary service that is not restarted. Once it has completed,
    /// an update of that service runs it again.</summary>
    internal static bool IsComposeJobRerun(StateSnapshot state, Service service) =>
        (KeepsCompletedTasks(service.Spec) || SetupSteps.Is(service)) && service.UpdateStatus is { IsInProgress: true }
        && state.TasksOf(service.Id).Values.Any(task => task.Status.State == TaskState.Complete);

    /// <summary>The services that await this one's completion.</summary>
    public static IEnumerable<Service> DependentsOf(StateSnapshot state, Service service) =>
        KeysOfDependents(state, service).Select(key => state.Services.GetValueOrDefault(key)).OfType<Service>()
            .Where(dependent => AwaitsCompletion(dependent.Spec, service.Spec));

    /// <summary>The direct and indirect dependencies, whatever their conditions.</summary>
    public static IEnumerable<Service> DependenciesOf(StateSnapshot state, Service service)
    {
        List<Service> found = [service];
        HashSet<ServiceId> seen = [service.Id];
        for (var index = 0; index < found.Count; index++)
            foreach (var dependency in ServiceOptions.DependsOn.Of(found[index].Spec))
                if (state.In(service.Namespace).ResolveService(dependency.Service) is { } other && seen.Add(other.Id))
                    found.Add(other);
        return found.Skip(1);
    }

    private static bool AwaitsCompletion(ServiceSpec dependent, ServiceSpec job) =>
        ServiceOptions.DependsOn.Of(dependent).Any(dependency => dependency.Condition == StartCondition.Completed
            && dependency.Service.Equals(job.Name, StringComparison.OrdinalIgnoreCase));

    /// <param name="state">the view of the stack's namespace</param>
    internal static IEnumerable<Service> In(StateSnapshot state, string stack) =>
        new StackObjects(state, stack).Services.Where(service => RunsOnce(state, service));

    private static bool KeepsCompletedTasks(ServiceSpec spec) =>
        spec.Template.Restart?.Condition is RestartCondition.None or RestartCondition.OnFailure;

    /// <summary>The keys of the services, and of the service revisions, that name this one in depends_on.</summary>
    private static IEnumerable<string> KeysOfDependents(StateSnapshot state, Service service) => state.IndexEntries
        .StartingWith(IndexKey.OnDependency(service.Namespace, service.Spec.Name)).Select(entry => entry.Value);

    // States of a task. Each of these four is narrower than the one before.

    internal static bool IsUnfinished(ServiceTask task) => task.IsDesiredToRun() && !task.Status.State.IsTerminal();

    /// <summary>The task runs, or may start without further permission from the managers.</summary>
    internal static bool MayBeRunning(StateSnapshot state, ServiceTask task) =>
        task.MayStart && IsUnfinished(task) && !NodeEviction.IsNodeLost(state, task);

    /// <summary>The task also has a node, and is not stuck on an error such as a failed pull.</summary>
    internal static bool IsInProgress(StateSnapshot state, ServiceTask task) => MayBeRunning(state, task)
        && task.NodeId is not null && (task.Status.State >= TaskState.Starting || task.Status.Error.Length == 0);

    /// <summary>The task is also a migration, which a stop would leave half applied.</summary>
    public static bool IsMigrating(StateSnapshot state, ServiceTask task) =>
        state.Service(task.ServiceId) is { } service && RunsToCompletion(service.Spec)
        && IsInProgress(state, task) && IsMigration(state, service);

    // Finding tasks

    public static bool IsPendingRetry(ServiceTask task) =>
        task is { Desired: TaskState.Ready, MayStart: false, Restart.Failures: > 0 } && !task.Status.State.IsTerminal();

    /// <summary>The migrations in progress that an update of the service would interrupt: its own, and those that
    /// depend on it, for example because the service is their database.</summary>
    public static IEnumerable<ServiceTask> MigrationsUsing(StateSnapshot state, Service service) =>
        KeysOfDependents(state, service).Select(key => state.Services.GetValueOrDefault(key)).OfType<Service>()
            .Append(service).SelectMany(user => state.TasksOf(user.Id).Values).Where(task => IsMigrating(state, task));

    /// <param name="state">the view of the stack's namespace</param>
    public static List<ServiceTask> RunningIn(StateSnapshot state, string stack) =>
    [
        .. In(state, stack).SelectMany(service => state.TasksOf(service.Id).Values)
            .Where(task => IsInProgress(state, task)),
    ];

    /// <summary>A migration that began before the deployment, and may still change the database.</summary>
    public static ServiceTask? EarlierMigration(StateSnapshot state, StackRevision revision) =>
        RunningIn(state, revision.Stack).Find(task =>
        {
            var service = state.Service(task.ServiceId)!;
            // The two times may come from the clocks of different managers, so the service's marks count too.
            var isEarlier = service.IsHeld || service.AwaitedTasks.Contains(task.Id)
                || task.Meta.CreatedAt < revision.Deployment!.StartedAt;
            return isEarlier && IsMigration(state, service);
        });
}
