namespace Orchestrator.Control.Stacks;

/// <summary>Keeps a deployment from interrupting the <see cref="OneShots"/>, such as migrations, that an earlier
/// deployment has started. The changed services list the running tasks in <see cref="Service.AwaitedTasks"/>, and are
/// not updated until those have ended. Pure.</summary>
public static class OneShotWaits
{
    /// <summary>Makes each changed service wait for its own running tasks if it is a one-shot, and for the stack's
    /// running migrations. A new service waits only if it is a one-shot.</summary>
    /// <param name="before">the view of the stack's namespace without the deployment's changes</param>
    public static IEnumerable<Change> ForDeployment(StateSnapshot before, StateSnapshot after, string stack)
    {
        var oneShots = OneShots.In(before, stack).ToList();
        var tasks = oneShots.SelectMany(service => before.TasksOf(service.Id).Values).ToList();
        var started = tasks.FindAll(task => OneShots.MayBeRunning(before, task));
        // Fails the transaction if the leader lets another task start before the deployment is committed. Unless the
        // service is a job, the leader may also replace a finished task by a new one.
        var mayChange = tasks.Where(task => task.IsOfJob() ? OneShots.IsUnfinished(task) : task.IsDesiredToRun());
        foreach (var idle in mayChange.Except(started))
            yield return Change.Precondition(idle);
        // The creation of a task changes the version of its one-shot. A write to the one-shot conflicts anyway.
        foreach (var oneShot in oneShots.Where(item => ReferenceEquals(item, after.Service(item.Id))))
            yield return Change.Precondition(oneShot);
        if (started.Count == 0)
            yield break;
        var migrations = oneShots.Where(item => OneShots.IsMigration(before, item)).Select(item => item.Id).ToHashSet();
        foreach (var service in new StackObjects(after, stack).Services)
        {
            var awaited = started.FindAll(task => task.ServiceId == service.Id || migrations.Contains(task.ServiceId));
            var old = before.Service(service.Id);
            var mustWait = old is null ? OneShots.RunsOnce(after, service) : GetsNewTasks(old, service);
            if (mustWait && awaited.Count > 0 && !service.IsHeld)
                yield return Change.Update(service with
                {
                    AwaitedTasks = [.. awaited.Select(task => task.Id)], Job = KeepRunsActive(service, old, awaited),
                });
        }
    }

    /// <summary>Adds the same wait to the changes of a single service's update, as by a deploy webhook.</summary>
    public static ImmutableArray<Change> AddTo(StateSnapshot state, Service old, ImmutableArray<Change> changes)
    {
        if (StackObjects.StackOf(old) is not { } stack
            || StateStore.After(state, new() { Changes = changes }, out _) is not { } after)
            return changes;
        foreach (var change in ForDeployment(state.In(old.Namespace), after.In(old.Namespace), stack))
            changes = change.Kind == ChangeKind.Precondition ? changes.Add(change) : ReplaceService(changes, change);
        return changes;
    }

    /// <summary>Makes a one-shot's new run wait for the tasks of its earlier one.</summary>
    internal static Service AfterOwnRun(StateSnapshot before, Service next)
    {
        var running = before.TasksOf(next.Id).Values.Where(task => OneShots.MayBeRunning(before, task)).ToList();
        return running.Count == 0 ? next : next with
        {
            AwaitedTasks = [.. next.AwaitedTasks.Union(running.Select(task => task.Id))],
            Job = KeepRunsActive(next, before.Service(next.Id), running),
        };
    }

    /// <returns>the <see cref="Describe"/> text of the task that the service waits for; null if there is none</returns>
    public static string? DescribeAwaited(StateSnapshot state, Service service)
    {
        foreach (var id in service.AwaitedTasks)
            if (state.Task(id) is { } task && OneShots.IsInProgress(state, task))
                return Describe(state, task);
        return null;
    }

    /// <summary>Completes a message "waiting for ...": names the running one-shot, and says how to stop it.</summary>
    public static string Describe(StateSnapshot state, ServiceTask task)
    {
        var spec = state.SpecOf(task);
        // Suggest a forced update only if there is a newer version. Otherwise it would rerun the same one.
        var hasNewVersion = state.Service(task.ServiceId) is { IsHeld: false } service
            && service.TemplateRevision != task.Revision;
        var advice = hasNewVersion
            ? "To stop that run, and start the new one: swarmnet service update --force"
            : "To stop that run: swarmnet service rm";
        return $"{spec.Name}, which is still running. {advice} {spec.Name}{Namespaces.Flag(spec.Namespace)}";
    }

    private static ImmutableArray<Change> ReplaceService(ImmutableArray<Change> changes, Change update) =>
        ImmutableArray.CreateRange(changes, change =>
            change.Key == update.Key && change.Value is Service ? change with { Value = update.Value } : change);

    /// <summary>Whether the change starts a new run of a one-shot job, or a new update of any other service.</summary>
    private static bool GetsNewTasks(Service old, Service next) => next.Spec.Mode.IsJob
        ? OneShots.IsUnscheduledJob(next.Spec) && next.Job?.LastRun != old.Job?.LastRun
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
}
