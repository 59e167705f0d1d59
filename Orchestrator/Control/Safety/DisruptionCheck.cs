using Orchestrator.Control.Nodes;
using Orchestrator.Control.Store;
using Orchestrator.Control.Volumes;
using Orchestrator.Core.Options;

namespace Orchestrator.Control.Safety;

/// <summary>Decides whether tasks may stop now, like the Kubernetes eviction API. Pure. The cause of a stop selects a
/// <see cref="StopRule"/>, which says which of these checks apply, in this order:
/// 1. A task that is restoring a database dump keeps running.
/// 2. The stop must stay within the service's disruption budgets or, if it has none, within the default limits.
/// 3. Peers, which are separate services that form one database cluster, stop one at a time.
/// 4. A drain stops a database's primary after its standbys, so that it fails over only once.
/// A task that shares the network or volumes of another task depends on it, and stops together with it.</summary>
/// <remarks>Use one instance per decision, because each admitted stop counts against the later ones. Propose
/// <see cref="Preconditions"/> in the same transaction as the stops.</remarks>
public sealed class DisruptionCheck(StateSnapshot snapshot, DateTimeOffset now)
{
    /// <summary>Keeps the update steps of a large service from writing all of its task IDs to the Raft log.</summary>
    private const int MaxPreconditions = 256;

    private readonly Dictionary<ServiceId, ReadyReplicas> _replicas = [];
    private readonly Dictionary<ServiceId, ImmutableArray<Service>> _peers = [];
    private readonly HashSet<TaskId> _stopped = [];

    /// <summary>The services that the admitted stops rely on, and which of their tasks get a precondition.</summary>
    private readonly Dictionary<ServiceId, PreconditionScope> _preconditionScopes = [];

    private bool _waitsForRestoreOrPeer;

    private ILookup<(string Namespace, string Budget), Service> ByBudget => field ??= State.Services.Values
        .SelectMany(service => DisruptionBudget.Of(service.Spec), (service, budget) => (service, budget.Name))
        .ToLookup(item => (item.service.Namespace, item.Name), item => item.service);

    private PrimaryLast DrainOrder =>
        field ??= new(State, standby => IsReady(standby) && NodeEviction.IsDrained(State, standby));

    public StateSnapshot State { get; } = snapshot.AllNamespaces;

    public DateTimeOffset Now => now;

    /// <summary>Whether to retry a rejected stop on a timer, because it awaits a restore or another service.</summary>
    public bool NeedsPolling => _waitsForRestoreOrPeer || HasCheckedSeveralServices;

    private bool HasCheckedSeveralServices => _replicas.Count > 1;

    public static bool HasBudget(StateSnapshot state, ServiceTask task) =>
        state.Service(task.ServiceId) is { Spec: { Mode.IsJob: false } spec }
        && (ServiceOptions.MaxUnavailable.Of(spec) is not null || DisruptionBudget.Of(spec).Any());

    /// <param name="tasks">tasks that stop together; the tasks that depend on them are included automatically</param>
    /// <returns>why the tasks must keep running; null if they may stop now</returns>
    public string? ReasonToWait(IReadOnlyCollection<ServiceTask> tasks, StopCause cause)
    {
        var rule = StopRules.Of(cause);
        if (rule.WaitsForRestore && VolumeBeingRestored(tasks) is { } volume) // even if the stop ignores budgets
        {
            _waitsForRestoreOrPeer = true;
            return VolumeLocks.ReasonOf(volume);
        }
        if (!EnforcesBudgets(rule))
            return null;
        var counted = CountedTasksOf(tasks, rule);
        if ((FirstViolation(counted, rule) ?? PeerWaitReason(counted, rule)) is { } reason)
            return reason;
        var drainsPrimary = counted.Any(task => task.Status.IsPrimary && NodeEviction.IsDrained(State, task));
        return rule.PrimaryLast && drainsPrimary ? DrainOrder.ReasonToWait(counted) : null;
    }

    /// <summary>Whether the stop would exceed a budget, even if its cause may do so as a last resort.</summary>
    public bool ExceedsBudget(IReadOnlyCollection<ServiceTask> tasks, StopCause cause)
    {
        var rule = StopRules.Of(cause);
        return rule.Budget != BudgetRule.Ignored && tasks.Any(task => HasBudget(State, task))
            && FirstViolation(CountedTasksOf(tasks, rule), rule) is not null;
    }

    /// <summary>Counts the tasks as stopped in later checks, unless they must wait. The caller stops them.</summary>
    /// <inheritdoc cref="ReasonToWait"/>
    public string? Admit(IReadOnlyCollection<ServiceTask> tasks, StopCause cause)
    {
        if (ReasonToWait(tasks, cause) is { } reason)
            return reason;
        var rule = StopRules.Of(cause);
        if (EnforcesBudgets(rule))
            AddPreconditions(CountedTasksOf(tasks, rule), rule);
        CountAsStopped(tasks);
        return null;
    }

    /// <summary>Records tasks that the same decision stops regardless of budgets.</summary>
    public void CountAsStopped(IEnumerable<ServiceTask> tasks)
    {
        foreach (var task in WithDependents(State, tasks))
            if (_stopped.Add(task.Id))
                _replicas.GetValueOrDefault(task.ServiceId)?.Remove(task);
    }

    /// <summary>Optimistic concurrency checks on the ready tasks that the admitted stops rely on. If two decisions
    /// race, each stops a task that the other one requires unchanged, so the store accepts only the first.</summary>
    public IEnumerable<Change> Preconditions() => _preconditionScopes
        .SelectMany(pair => TasksInScope(pair.Key, pair.Value))
        .SelectMany(task => WithDependencies(State, task)).DistinctBy(task => task.Id).Select(Change.Precondition);

    public static IEnumerable<ServiceTask> WithDependents(StateSnapshot state, IEnumerable<ServiceTask> tasks) =>
        tasks.SelectMany(task => WithDependents(state, state.DependentTasksOf(task.Id).Values).Prepend(task));

    public static IEnumerable<ServiceTask> WithDependencies(StateSnapshot state, ServiceTask task) =>
        (task.Allocation?.Shared ?? []).Select(shared => state.Task(shared.TaskId)).OfType<ServiceTask>()
        .SelectMany(owner => WithDependencies(state, owner)).Prepend(task);

    private static bool EnforcesBudgets(StopRule rule) => rule.Budget is BudgetRule.AtLeastOne or BudgetRule.Strict;

    /// <summary>Backups and volume moves are the only causes whose rule stops replicas one by one.</summary>
    private static bool IsBackupOrMove(StopRule rule) => rule.StopConcurrency == StopConcurrency.OneByOne;

    private static int ParallelismOf(Service service) =>
        (int)Math.Min((service.Spec.Update ?? new()).Parallelism, int.MaxValue);

    private static string Replicas(int count) => count == 1 ? "1 replica" : $"{count} replicas";

    private Volume? VolumeBeingRestored(IEnumerable<ServiceTask> tasks) => State.Volumes.IsEmpty
        ? null
        : tasks.Select(task => VolumeLocks.DumpTargetOf(State, task)).FirstOrDefault(volume => volume is not null);

    private string? FirstViolation(ServiceTask[] counted, StopRule rule)
    {
        var ids = counted.Select(task => task.Id).ToHashSet();
        return LimitsOf(counted, rule).Select(limit => ViolationOf(limit, counted, ids))
            .FirstOrDefault(text => text is not null);
    }

    private string? ViolationOf(Limit limit, ServiceTask[] counted, HashSet<TaskId> countedIds)
    {
        var stopping = SlotsLeftUnready(counted.Where(task => limit.Services.Contains(task.ServiceId)), countedIds);
        var alreadyDown = limit.Services.Sum(service => ReplicasOf(service).Unavailable);
        // A stopping slot whose task is still starting is also already down, and must not count twice.
        var othersDown = alreadyDown - stopping.Count(task => !ReplicasOf(task.ServiceId).IsReady(task.SlotKey));
        if (stopping.Length == 0 || othersDown + stopping.Length <= limit.MaxTotalUnavailable)
            return null;
        if (othersDown == 0)
            return limit.AllowsOneStop ? null : $"{limit.Text}, but {Replicas(stopping.Length)} would have to stop";
        return $"{limit.Text}, and {Replicas(othersDown)} {(othersDown == 1 ? "is" : "are")} not ready";
    }

    /// <summary>One task for each slot (replica) that these stops would leave without a ready task.</summary>
    private ServiceTask[] SlotsLeftUnready(IEnumerable<ServiceTask> tasks, HashSet<TaskId> stopped) =>
    [
        .. tasks.Where(task => !ReplicasOf(task.ServiceId).IsReadyWithout(task.SlotKey, stopped))
            .DistinctBy(task => (task.ServiceId, task.SlotKey)),
    ];

    private string? PeerWaitReason(ServiceTask[] counted, StopRule rule)
    {
        var withPeers = Array.FindAll(counted, task => !PeersOf(task, rule).IsEmpty);
        if (withPeers.Length == 0)
            return null;
        foreach (var task in SlotsLeftUnready(withPeers, [.. counted.Select(item => item.Id)]))
        {
            if (!IsBackupOrMove(rule) && ParallelismOf(State.Service(task.ServiceId)!) == 0)
                continue; // update parallelism 0 lets all peers stop at once
            var awaited = PeersOf(task, rule)
                .Where(other => !Array.Exists(counted, item => item.ServiceId == other.Id))
                .FirstOrDefault(other => PeerOutages.MustWaitFor(State, other, task, IsReady, now));
            if (awaited is null)
                continue;
            _waitsForRestoreOrPeer = true;
            return $"services with the same image and their own volumes stop in turn, and {awaited.Spec.Name} is "
                + "not ready yet";
        }
        return null;
    }

    private ImmutableArray<Service> PeersOf(ServiceTask task, StopRule rule)
    {
        if (rule.StopConcurrency == StopConcurrency.None) // no limit on concurrent stops
            return [];
        if (!_peers.TryGetValue(task.ServiceId, out var others))
            _peers[task.ServiceId] = others = DatabasePeers.OthersOf(State, State.Service(task.ServiceId)!);
        return others;
    }

    /// <summary>A stop relies on all ready tasks that share a limit with it, and on those of its peers. Otherwise it
    /// relies only on its service's tasks on locked volumes, which a concurrent backup or move could stop.</summary>
    private void AddPreconditions(ServiceTask[] counted, StopRule rule)
    {
        foreach (var task in counted)
            _preconditionScopes.TryAdd(task.ServiceId, PreconditionScope.TasksOnLockedVolumes);
        // The updates and drains of one service are decided sequentially by its reconciler and cannot race each other,
        // so a large service does not need a precondition on every task.
        var isSequential = rule.StopConcurrency == StopConcurrency.Parallelism && !HasCheckedSeveralServices;
        foreach (var service in LimitsOf(counted, rule).SelectMany(limit => limit.Services))
            if (!isSequential || ReplicasOf(service).Expected <= MaxPreconditions)
                _preconditionScopes[service] = PreconditionScope.AllReadyTasks;
        foreach (var peer in counted.SelectMany(task => PeersOf(task, rule)))
            _preconditionScopes[peer.Id] = PreconditionScope.AllReadyTasks;
    }

    private IEnumerable<ServiceTask> TasksInScope(ServiceId service, PreconditionScope scope)
    {
        if (scope == PreconditionScope.AllReadyTasks)
            return ReplicasOf(service).Tasks;
        return State.Volumes.IsEmpty ? [] : ReplicasOf(service).Tasks.Where(MayUseLockedVolume);
    }

    private bool MayUseLockedVolume(ServiceTask task) =>
        (HasDependencies(task) || State.SpecOf(task).Template.HasMounts())
        && State.VolumesOn(task.NodeId!.Value).Any(volume => volume.Lock is not null);

    private static bool HasDependencies(ServiceTask task) => task.Allocation is { Shared.IsEmpty: false };

    /// <summary>The stopping tasks that count against a limit. Unready tasks do not, so that an update can repair a
    /// broken service. A backup or move repairs nothing, so it also counts the tasks that are starting.</summary>
    private ServiceTask[] CountedTasksOf(IEnumerable<ServiceTask> tasks, StopRule rule) =>
    [
        .. WithDependents(State, tasks).Where(task => State.Service(task.ServiceId) is not null
            && (IsReady(task) || (IsBackupOrMove(rule) && IsStarting(task)))),
    ];

    private bool IsStarting(ServiceTask task) =>
        task is { Run: 0, Status.CurrentState: TaskState.Starting } && IsNotStopping(task);

    /// <summary>The task is ready, and neither it nor a dependency is stopping. <c>Run: 0</c> excludes jobs.</summary>
    private bool IsReady(ServiceTask task) => task is { Run: 0, Status.IsServing: true, NodeId: { } node }
        && State.Node(node) is { IsDown: false }
        && (HasDependencies(task) ? WithDependencies(State, task).All(IsNotStopping) : IsNotStopping(task));

    private bool IsNotStopping(ServiceTask task) =>
        task.Suspension is null && !ReservationTable.IsStopping(task) && !_stopped.Contains(task.Id);

    private ReadyReplicas ReplicasOf(ServiceId service)
    {
        if (!_replicas.TryGetValue(service, out var replicas))
            _replicas[service] = replicas = new(State, State.Service(service)!, IsReady);
        return replicas;
    }

    private IEnumerable<Limit> LimitsOf(ServiceTask[] tasks, StopRule rule) =>
        tasks.DistinctBy(task => task.ServiceId).SelectMany(task => HasBudget(State, task)
            ? BudgetsOf(State.Service(task.ServiceId)!, rule)
            : DefaultLimitsOf(State.Service(task.ServiceId)!, rule));

    private IEnumerable<Limit> BudgetsOf(Service service, StopRule rule)
    {
        var allowsOneStop = rule.Budget == BudgetRule.AtLeastOne; // even under a budget of 0, to allow progress
        foreach (var budget in DisruptionBudget.Of(service.Spec))
        {
            ServiceId[] covered = [.. ByBudget[(service.Namespace, budget.Name)].Select(item => item.Id).Distinct()];
            var allowed = budget.MaxUnavailableOf(covered.Sum(id => ReplicasOf(id).Expected));
            yield return new(
                covered, allowed, allowsOneStop, $"disruption budget {budget.Name} allows {allowed} unavailable");
        }
        if (ServiceOptions.MaxUnavailable.Of(service.Spec) is { } max)
            yield return new(
                [service.Id], max, allowsOneStop, $"service {service.Spec.Name} has --max-unavailable {max}");
    }

    /// <summary>The limits for a service without a disruption budget. A backup or move stops one replica at a time.
    /// While a backup, restore or move keeps a replica down, the update parallelism limits the other stops.</summary>
    private Limit[] DefaultLimitsOf(Service service, StopRule rule)
    {
        var name = service.Spec.Name;
        if (IsBackupOrMove(rule))
            return [new([service.Id], 1, true, $"service {name} stops one replica at a time (see --max-unavailable)")];
        var parallelism = ParallelismOf(service);
        if (rule.StopConcurrency == StopConcurrency.None || parallelism == 0 || State.Volumes.IsEmpty
            || !ReplicasOf(service.Id).IsInterruptedByVolumeOperation)
            return [];
        return [new([service.Id], parallelism, true, $"a backup, restore or move has interrupted service {name}")];
    }

    /// <param name="AllowsOneStop">tasks that must stop together may exceed the limit if all others are ready</param>
    private sealed record Limit(ServiceId[] Services, int MaxTotalUnavailable, bool AllowsOneStop, string Text);

    private enum PreconditionScope { TasksOnLockedVolumes, AllReadyTasks }
}
