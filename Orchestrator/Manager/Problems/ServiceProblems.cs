using Orchestrator.Control.Nodes;
using Orchestrator.Control.Scheduling.Explaining;
using Orchestrator.Control.Services;
using Orchestrator.Control.Volumes;
using Orchestrator.Core.Options;

namespace Orchestrator.Manager.Problems;

/// <summary>Finds each service's problem, which is the first of these that applies: it is global and runs on no node,
/// it is in a crash loop, it lacks ready replicas, or a task could not start again. Pure; create one instance per
/// evaluation. A task is degraded while a probe fails, or while one of its containers is being restarted.</summary>
internal sealed class ServiceProblems(StateSnapshot state, DateTimeOffset now)
{
    /// <summary>A task may pull its image, wait for its dependencies and start for this long.</summary>
    public static readonly TimeSpan StartLimit = TimeSpan.FromMinutes(10);

    /// <summary>A new task may be degraded, or lack its data, for this long.</summary>
    public static readonly TimeSpan ReadinessLimit = TimeSpan.FromMinutes(1);

    public const string Check = "services";

    /// <summary>Limits the scheduling diagnoses per evaluation, because each one examines every node.</summary>
    private const int MaxExplained = 20;

    private readonly Dictionary<ServiceId, WriterGate> _writers = [];
    private Explainer? _explainer;
    private int _explained;

    public IEnumerable<Problem> All() => CandidateServices().Where(service => !service.IsHeld)
        .Select(service => OfUnscheduledGlobal(service, state.TasksOf(service.Id).Values) ?? OfReplicas(service))
        .OfType<Problem>();

    public static string NameOf(Service service) =>
        service.Spec.Name + (service.Namespace.Length == 0 ? "" : $" in namespace {service.Namespace}");

    public static string ArgumentsOf(Service service) => service.Spec.Name + Namespaces.Flag(service.Namespace);

    /// <summary>A cheap filter that skips the healthy replicated services, as all are scanned frequently.</summary>
    private IEnumerable<Service> CandidateServices()
    {
        Func<ServiceTask, bool> mayHaveProblem = MayHaveProblem;
        foreach (var service in state.Services.Values)
        {
            var (tasks, revision) = (state.TasksOf(service.Id), service.TemplateRevision);
            // A task that is being replaced does not count, so that no slot counts twice.
            var filledSlots = tasks.CountWhere(
                task => task is { Desired: TaskState.Running, Eviction: null } && task.Revision == revision);
            if (service.Spec.Mode.Kind != ModeKind.Replicated || (ulong)filledSlots < state.ReplicasOf(service)
                || tasks.CountWhere(mayHaveProblem) > 0)
                yield return service;
        }
    }

    private bool MayHaveProblem(ServiceTask task) =>
        TaskExits.HasFailed(task) || UnmetConstraintOf(task) is not null || (task.IsDesiredToRun() && IsFailing(task));

    private bool IsFailing(ServiceTask task) => CrashLoopOf(task) is not null || (!IsReady(task) && IsStuck(task));

    private Problem? OfUnscheduledGlobal(Service service, IEnumerable<ServiceTask> tasks)
    {
        if (service.Spec.Mode.Kind != ModeKind.Global
            || tasks.Any(task => task.IsDesiredToRun() || VolumeLocks.EvictedByLock(task)))
            return null;
        var rejection = RejectionOf(service, service.TemplateRevision, task: null);
        var finding = new Finding(Severity.Warn, Check, $"service {NameOf(service)} runs on no node",
            "no available node meets its requirements"
            + (rejection is null ? ""
                : $"; {rejection.Node.Description.Hostname}: {SanitizedText.Of(rejection.Detail)}"),
            RemedyOf(service, rejection));
        return Problem.Of(ProblemKind.Service, service, finding) with { IsCritical = true };
    }

    private Problem? OfReplicas(Service service)
    {
        // A failed job is skipped, or else each of its runs would raise the problem again.
        if (service.Job?.Runs.LastOrDefault(run => !run.IsActive) is { Outcome: JobOutcome.Failed })
            return null;
        // A global task on a lost node is ignored, because the node is reported separately.
        var desired = state.TasksOf(service.Id).Values.Where(task => task.IsDesiredToRun()
            && !(task.PinnedNode is not null && NodeEviction.IsNodeLost(state, task)));
        var crashLoop = desired.Select(CrashLoopOf).FirstOrDefault(reason => reason is not null)
            ?? SlowCrashLoopOf(service);
        // A job has no replicas to keep ready, so only its crash loops are reported.
        var slots = service.Spec.Mode.IsJob ? [] : desired.GroupBy(task => task.SlotKey).ToList();
        var ready = slots.Count(slot => slot.Any(IsReady));
        var finding = crashLoop is null
            ? OfMissingReplicas(service, slots, ready) ?? OfUnmetConstraint(service, desired)
            : new Finding(Severity.Warn, Check, $"service {NameOf(service)} is in a crash loop",
                SanitizedText.Of(crashLoop), DebugHint(service));
        if (finding is null)
            return null;
        return Problem.Of(ProblemKind.Service, service, finding) with
        {
            IsCritical = ready == 0, LostNode = crashLoop is null ? LostNodeOf(service, slots) : null,
        };
    }

    /// <returns>null unless each unready replica is on a lost node, or has found no node since it was</returns>
    private NodeId? LostNodeOf(Service service, List<IGrouping<TaskSlot, ServiceTask>> slots)
    {
        var placed = state.TasksOf(service.Id).Values.Where(task => task.NodeId is not null)
            .ToLookup(task => task.SlotKey);
        var last = slots.Where(slot => !slot.Any(IsReady))
            .Select(slot => placed[slot.Key].MaxBy(task => task.Meta.CreatedAt)).ToList();
        return last.TrueForAll(task => task is not null && state.Node(task.NodeId) is { IsReady: false })
            ? last.FirstOrDefault()?.NodeId
            : null;
    }

    /// <returns>null unless an unready replica is stuck, or has had no task for too long</returns>
    private Finding? OfMissingReplicas(Service service, List<IGrouping<TaskSlot, ServiceTask>> slots, int ready)
    {
        var expected = service.Spec.Mode.Kind == ModeKind.Replicated ? (int)state.ReplicasOf(service) : slots.Count;
        var stuck = slots.Where(slot => !slot.Any(IsReady)).SelectMany(slot => slot).FirstOrDefault(IsStuck);
        var lacksTasks = slots.Count < expected && now - service.Meta.UpdatedAt >= StartLimit
            && !state.TasksOf(service.Id).Values.Any(VolumeLocks.EvictedByLock);
        if (ready >= expected || (stuck is null && !lacksTasks))
            return null;
        return new(Severity.Warn, Check, $"service {NameOf(service)} has {ready} of {expected} replicas ready",
            SanitizedText.Of(stuck is null ? "no tasks were created for the others" : CauseOf(stuck)),
            stuck is null ? ExplainHint(service) : RemedyOf(service, stuck));
    }

    private Finding? OfUnmetConstraint(Service service, IEnumerable<ServiceTask> tasks) =>
        tasks.Select(UnmetConstraintOf).FirstOrDefault(reason => reason is not null) is { } unmet
            ? new(Severity.Warn, Check, $"service {NameOf(service)} could not start again",
                SanitizedText.Of(unmet), ServiceAdvice.Set(
                    service, "--constraint-rm CONSTRAINT", "other \"deploy.placement.constraints\"",
                    "another nodeSelector or affinity"))
            : null;

    /// <summary>For a task with data that keeps running only because no other node could take it. Its node no longer
    /// meets a constraint, so the task could not start again if it ended.</summary>
    private string? UnmetConstraintOf(ServiceTask task)
    {
        var isRunning = task is { Desired: TaskState.Running, Status.State: TaskState.Running };
        if (!isRunning || state.SpecOf(task).Template is not { Placement.Constraints.IsEmpty: false } template)
            return null;
        var unmet = state.HasMounts(state.SpecOf(task)) ? TasksToEvict.UnmetConstraint(state, task) : null;
        return unmet is not null && TasksToEvict.IsKept(state, task) ? unmet : null;
    }

    private bool IsReady(ServiceTask task) => task.Status.IsServing && !NodeEviction.IsNodeLost(state, task);

    /// <summary>Whether an unready task is a problem, rather than starting normally or exiting as expected.</summary>
    private bool IsStuck(ServiceTask task)
    {
        // An exit with code 0 and no restart is a problem only if the service has a domain or an ingress port.
        if (task.Status.State == TaskState.Complete && Restarts.IsFinal(state, task))
            return state.Service(task.ServiceId) is { } service
                && (GatewayOptions.Domains.IsSet(service.Spec) || !service.IngressPorts.IsEmpty);
        if (NodeEviction.IsNodeLost(state, task) || task.Status.State.IsTerminal() || task.Restart is { Failures: > 0 })
            return true;
        if (WaitsForVolumeOperation(task))
            return false;
        if (AwaitedServerOf(task) is not null || MissingDependencyOf(task) is not null)
            return true;
        if (state.IsUnscheduled(task) && task.Status.Error.Length > 0)
            return true; // the scheduler has found no node
        if (state.ReplacedTaskOf(task) is { Status.State: TaskState.Complete })
            return true; // the program exits with code 0, and is restarted
        return IsPastStartup(task);
    }

    private string? MissingDependencyOf(ServiceTask task) =>
        task.Desired == TaskState.Ready && state.Service(task.ServiceId) is { } service
            ? StartGate.MissingDependency(state, service)
            : null;

    /// <returns>the task or its predecessor, if that may still run a database on a node that is down</returns>
    private ServiceTask? AwaitedServerOf(ServiceTask task)
    {
        if (SharedDatabases.AwaitsNode(state, task))
            return task;
        if (task.Desired != TaskState.Ready || !WritableMounts.Exist(state.SpecOf(task).Template))
            return null;
        var writers = _writers.GetOrAdd(task.ServiceId, id => new(state, [.. state.TasksOf(id).Values]));
        return writers.PredecessorOf(task) is { } old && SharedDatabases.AwaitsNode(state, old) ? old : null;
    }

    /// <summary>Whether an unready task has been ready before, or has used up its time to become ready.</summary>
    private bool IsPastStartup(ServiceTask task)
    {
        var isResuming = task.Status is { IsRestarting: true, Suspension: not null }; // after a volume operation
        if (task.Status.State == TaskState.Running && !isResuming)
            return true; // a task reaches Running only once its probes pass
        var age = now - (isResuming ? task.Meta.UpdatedAt : task.Meta.CreatedAt);
        // Such a task is not just slow to start: it waits for its data, as when the disk is not mounted.
        var lacksData = task.Status is { State: < TaskState.Starting, Error.Length: > 0 } && LocalData.Has(state, task);
        return age >= (FailureCauses.IsDegraded(task) || lacksData ? ReadinessLimit : StartLimit);
    }

    /// <summary>A backup, restore or move has locked the task's volume, and reports its own timeouts.</summary>
    private bool WaitsForVolumeOperation(ServiceTask task) =>
        task.Suspension is not null // its containers are stopped in place
        || task.IsIsolated // it gets no traffic while a database dump is loaded
        || VolumeLocks.EvictedByLock(task)
        || (state.IsUnscheduled(task) && VolumeLocks.IsStoppedByLock(state, task) // it replaces an evicted task
            && state.In(state.SpecOf(task).Namespace).Volumes.Values.Any(volume => volume.Lock is not null));

    private string? CrashLoopOf(ServiceTask task)
    {
        if (FailingSlot.Of(state, task, now) is { Failures: >= Defaults.CrashLoopFailures, RetryAt: not null } slot)
            return $"{state.NameOf(task)} failed {slot.Failures} times in a row"
                + (slot.Failed is { } failed ? $": {failed.Status.Error}" : "");
        if (!FailureCauses.IsDegraded(task))
            return null;
        var name = FailureCauses.ContainerOf(task);
        var restarts = task.Status.Containers.FirstOrDefault(container => container.Name == name)?.Restarts
            ?? task.Status.Restarts;
        return restarts >= Defaults.CrashLoopFailures
            ? $"a container of {state.NameOf(task)} was restarted {restarts} times: {task.Status.Error}"
            : null;
    }

    /// <summary>Detects a task that runs for a while before each crash, which resets its failure count.</summary>
    private string? SlowCrashLoopOf(Service service)
    {
        var crashed = state.TasksOf(service.Id).Values.Where(task =>
            TaskExits.HasFailed(task) && Restarts.RanStably(task)
            && task.Revision >= service.TemplateRevision && now - task.Meta.UpdatedAt < Defaults.FailureWindow
            && (task.Run == 0 || service.Job!.Runs.Any(run => run.Number == task.Run && run.IsActive))); // 0: not a job
        var worst = crashed.GroupBy(task => task.SlotKey).MaxBy(slot => slot.Count())?.ToList() ?? [];
        if (worst.Count < Defaults.CrashLoopFailures)
            return null;
        var last = worst.MaxBy(task => task.Meta.UpdatedAt)!;
        return $"{state.NameOf(last)} failed {worst.Count} times within an hour: {last.Status.Error}"; // FailureWindow
    }

    private string CauseOf(ServiceTask task)
    {
        var name = state.NameOf(task);
        if (AwaitedServerOf(task) is { } server)
            return $"{name}: {SharedDatabases.Reason(state, server)}";
        if (NodeEviction.IsNodeLost(state, task))
            return $"the node of {name} is down";
        if (task.Status.Error.Length > 0)
            return $"{name}: {task.Status.Error}";
        if (task.Status.State == TaskState.Complete)
            return $"{name} has exited with code 0";
        var replaced = state.ReplacedTaskOf(task);
        if (replaced is { Status.Error.Length: > 0 })
            return $"{name}: {replaced.Status.Error}";
        if (replaced is { Status.State: TaskState.Complete })
            return $"{name} exits with code 0, and is restarted";
        return StartGate.ReasonToWait(state, state.Service(task.ServiceId)!) is { } reason
            ? $"{name}: {reason}"
            : $"{name} is still {task.Status.CurrentState.Name()}";
    }

    private string RemedyOf(Service service, ServiceTask task)
    {
        if (AwaitedServerOf(task) is { } server)
            return SharedDatabases.Remedy(state, server);
        if (NodeEviction.IsNodeLost(state, task))
            return "start that node, or replace it with swarmnet node replace";
        if (Restarts.IsFinal(state, task))
            return $"{ExplainHint(service)}; to start it again, run swarmnet service update --force "
                + ArgumentsOf(service);
        if (MissingDependencyOf(task) is { } missing)
            return $"create service {missing}, or correct the dependencies of {NameOf(service)}";
        return state.IsUnscheduled(task) && _explained < MaxExplained
            ? RemedyOf(service, RejectionOf(service, task.Revision, task))
            : DebugHint(service);
    }

    private static string RemedyOf(Service service, RejectedNode? rejection) => rejection is null
        ? ExplainHint(service)
        : $"for node {rejection.Node.Description.Hostname}, {rejection.Remedy}; {ExplainHint(service)}";

    private RejectedNode? RejectionOf(Service service, ulong revision, ServiceTask? task)
    {
        if (_explained++ >= MaxExplained || state.Revision(service.Id, revision) is not { } stored)
            return null;
        _explainer ??= new Explainer(state, now);
        // Prefer the reason why the volume's node was rejected. The other nodes merely lack the volume.
        return _explainer.Explain(stored, task).Rejections.OrderBy(group => group.Filter == "volumes")
            .SelectMany(group => group.Shown).FirstOrDefault();
    }

    private static string ExplainHint(Service service) => $"see swarmnet explain service {ArgumentsOf(service)}";

    private string DebugHint(Service service) =>
        $"see the task's last output: swarmnet explain service {ArgumentsOf(service)}"
        + (ServiceAdvice.Rollback(state, service, now) is { } rollback ? $"\n{rollback}" : "");
}
