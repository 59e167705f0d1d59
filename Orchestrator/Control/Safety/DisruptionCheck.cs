using Orchestrator.Control.Nodes;
using Orchestrator.Control.Store;
using Orchestrator.Control.Volumes;
using Orchestrator.Core.Options;

namespace Orchestrator.Control.Safety;

/// <summary>Decides whether tasks may stop now, like the Kubernetes eviction API, by applying disruption budgets and
/// the <see cref="StopRules"/>. A task that shares the network or volumes of another task depends on that task, and
/// stops together with it. Pure.</summary>
/// <remarks>Use one instance per decision, because each admitted stop counts against the later ones. Propose
/// <see cref="Preconditions"/> in the same transaction as the stops.</remarks>
public sealed class DisruptionCheck(StateSnapshot snapshot, DateTimeOffset now)
{
    /// <summary>Keeps the update steps of a large service from writing all of its task IDs to the Raft log.</summary>
    private const int MaxPreconditions = 256;

    private readonly StateSnapshot _state = snapshot.AllNamespaces;
    private readonly Dictionary<ServiceId, ReadyReplicas> _replicas = [];
    private readonly Dictionary<ServiceId, ImmutableArray<Service>> _peers = [];
    private readonly HashSet<TaskId> _stopped = [];

    /// <summary>The services whose ready tasks must not change before the admitted stops are committed.</summary>
    private readonly Dictionary<ServiceId, bool> _requiresAllTasksByService = [];

    private bool _waitsForRestoreOrPeer;

    private ILookup<(string Namespace, string Budget), Service> ByBudget => field ??= _state.Services.Values
        .SelectMany(service => DisruptionBudget.Of(service.Spec), (service, budget) => (service, budget.Name))
        .ToLookup(item => (item.service.Namespace, item.Name), item => item.service);

    private PrimaryLast DrainOrder =>
        field ??= new(_state, standby => IsReady(standby) && NodeEviction.IsDrained(_state, standby));

    public StateSnapshot State => _state;

    public DateTimeOffset Now => now;

    /// <summary>Whether to retry a rejected stop on a timer, because it awaits a restore or another service.</summary>
    public bool NeedsPolling => _waitsForRestoreOrPeer || SpansServices;

    private bool SpansServices => _replicas.Count > 1;

    public static bool HasBudget(StateSnapshot state, ServiceTask task) =>
        state.Service(task.ServiceId) is { Spec: { Mode.IsJob: false } spec }
        && (ServiceOptions.MaxUnavailable.Of(spec) is not null || DisruptionBudget.Of(spec).Any());

    /// <param name="tasks">tasks that stop together; the tasks that depend on them are included automatically</param>
    /// <returns>why the tasks must keep running; null if they may stop now</returns>
    public string? ReasonToWait(IReadOnlyCollection<ServiceTask> tasks, StopCause cause)
    {
        // Check for a running restore first, because it also delays the stops that ignore budgets.
        var rule = StopRules.Of(cause);
        if (rule.WaitsForRestore && VolumeBeingRestored(tasks) is { } volume)
        {
            _waitsForRestoreOrPeer = true;
            return VolumeLocks.ReasonOf(volume);
        }
        if (rule.Budget is BudgetRule.Ignored or BudgetRule.Preferred)
            return null;
        var serving = ServingTasksOf(tasks, rule);
        if ((FirstViolation(serving, rule) ?? PeerWaitReason(serving, rule)) is { } reason)
            return reason;
        // A drain stops a database's primary after its standbys, so that it fails over only once.
        var drainsPrimary = serving.Any(task => task.Status.IsPrimary && NodeEviction.IsDrained(_state, task));
        return rule.PrimaryLast && drainsPrimary ? DrainOrder.ReasonToWait(serving) : null;
    }

    /// <summary>Whether the stop would exceed a budget, even if its cause may do so as a last resort.</summary>
    public bool ExceedsBudget(IReadOnlyCollection<ServiceTask> tasks, StopCause cause)
    {
        var rule = StopRules.Of(cause);
        return rule.Budget != BudgetRule.Ignored && tasks.Any(task => HasBudget(_state, task))
            && FirstViolation(ServingTasksOf(tasks, rule), rule) is not null;
    }

    /// <summary>Counts the tasks as stopped, unless they must wait. Issues no <see cref="StopPermit"/>.</summary>
    /// <inheritdoc cref="ReasonToWait"/>
    public string? Admit(IReadOnlyCollection<ServiceTask> tasks, StopCause cause)
    {
        if (ReasonToWait(tasks, cause) is { } reason)
            return reason;
        var rule = StopRules.Of(cause);
        if (rule.Budget >= BudgetRule.AtLeastOne) // budgets are enforced, not ignored or merely preferred
            AddPreconditions(ServingTasksOf(tasks, rule), rule);
        CountAsStopped(tasks);
        return null;
    }

    /// <summary>Records tasks that the same decision stops regardless of budgets.</summary>
    public void CountAsStopped(IEnumerable<ServiceTask> tasks)
    {
        foreach (var task in WithDependents(_state, tasks))
            if (_stopped.Add(task.Id))
                _replicas.GetValueOrDefault(task.ServiceId)?.Remove(task);
    }

    /// <summary>Optimistic concurrency checks on the ready tasks that the admitted stops rely on. If two decisions
    /// race, each stops a task that the other one requires unchanged, so the store accepts only the first.</summary>
    public IEnumerable<Change> Preconditions() => _requiresAllTasksByService
        .SelectMany(pair => RequiredTasksOf(pair.Key, requiresAll: pair.Value))
        .SelectMany(task => WithDependencies(_state, task)).DistinctBy(task => task.Id).Select(Change.Precondition);

    public static IEnumerable<ServiceTask> WithDependents(StateSnapshot state, IEnumerable<ServiceTask> tasks) =>
        tasks.SelectMany(task => WithDependents(state, state.DependentTasksOf(task.Id).Values).Prepend(task));

    /// <summary>The task, followed by all tasks that it depends on directly or indirectly.</summary>
    public static IEnumerable<ServiceTask> WithDependencies(StateSnapshot state, ServiceTask task) =>
        (task.Allocation?.Shared ?? []).Select(shared => state.Task(shared.TaskId)).OfType<ServiceTask>()
        .SelectMany(owner => WithDependencies(state, owner)).Prepend(task);

    private static string Replicas(int count) => count == 1 ? "1 replica" : $"{count} replicas";

    /// <param name="requiresAll">if false, returns only the tasks that a concurrent backup or move could stop</param>
    private IEnumerable<ServiceTask> RequiredTasksOf(ServiceId service, bool requiresAll)
    {
        if (requiresAll)
            return ReplicasOf(service).Tasks;
        return _state.Volumes.IsEmpty ? [] : ReplicasOf(service).Tasks.Where(MayUseLockedVolume);
    }

    private Volume? VolumeBeingRestored(IEnumerable<ServiceTask> tasks) => _state.Volumes.IsEmpty
        ? null
        : tasks.Select(task => VolumeLocks.DumpTargetOf(_state, task)).FirstOrDefault(volume => volume is not null);

    private string? FirstViolation(ServiceTask[] serving, StopRule rule)
    {
        var ids = serving.Select(task => task.Id).ToHashSet();
        return LimitsOf(serving, rule).Select(limit => ViolationOf(limit, serving, ids))
            .FirstOrDefault(text => text is not null);
    }

    private string? ViolationOf(Limit limit, ServiceTask[] serving, HashSet<TaskId> servingIds)
    {
        var stopping = SlotsLeftUnready(serving.Where(task => limit.Services.Contains(task.ServiceId)), servingIds);
        // A slot whose task is still starting is already unavailable. Subtract it, so that it does not count twice.
        var othersDown = limit.Services.Sum(service => ReplicasOf(service).Unavailable)
            - stopping.Count(task => !ReplicasOf(task.ServiceId).IsReady(task.SlotKey));
        if (stopping.Length == 0 || othersDown + stopping.Length <= limit.Max)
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

    /// <summary>Peers are separate services that form one database cluster. They must stop one at a time.</summary>
    private string? PeerWaitReason(ServiceTask[] serving, StopRule rule)
    {
        var withPeers = Array.FindAll(serving, task => !PeersOf(task, rule).IsEmpty);
        if (withPeers.Length == 0)
            return null;
        foreach (var task in SlotsLeftUnready(withPeers, [.. serving.Select(item => item.Id)]))
        {
            if (rule.StopConcurrency != StopConcurrency.OneByOne && ParallelismOf(_state.Service(task.ServiceId)!) == 0)
                continue; // parallelism 0 lets all peers stop at once, except for a backup or move
            var awaited = PeersOf(task, rule)
                .Where(other => !Array.Exists(serving, item => item.ServiceId == other.Id))
                .FirstOrDefault(other => PeerOutages.MustWaitFor(_state, other, task, IsReady, now));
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
        if (rule.StopConcurrency == StopConcurrency.None)
            return [];
        if (!_peers.TryGetValue(task.ServiceId, out var others))
            _peers[task.ServiceId] = others = DatabasePeers.OthersOf(_state, _state.Service(task.ServiceId)!);
        return others;
    }

    private void AddPreconditions(ServiceTask[] serving, StopRule rule)
    {
        foreach (var task in serving)
            _requiresAllTasksByService.TryAdd(task.ServiceId, false);
        // The updates and drains of one service are decided sequentially by its reconciler and cannot race each other,
        // so a large service does not need a precondition on every task.
        var isSequential = rule.StopConcurrency == StopConcurrency.Parallelism && !SpansServices;
        foreach (var service in LimitsOf(serving, rule).SelectMany(limit => limit.Services))
            if (!isSequential || ReplicasOf(service).Expected <= MaxPreconditions)
                _requiresAllTasksByService[service] = true;
        foreach (var peer in serving.SelectMany(task => PeersOf(task, rule)))
            _requiresAllTasksByService[peer.Id] = true;
    }

    private static int ParallelismOf(Service service) =>
        (int)Math.Min((service.Spec.Update ?? new()).Parallelism, int.MaxValue);

    private bool MayUseLockedVolume(ServiceTask task) =>
        (HasDependencies(task) || _state.SpecOf(task).Template.HasMounts())
        && _state.VolumesOn(task.NodeId!.Value).Any(volume => volume.Lock is not null);

    private static bool HasDependencies(ServiceTask task) => task.Allocation is { Shared.IsEmpty: false };

    /// <summary>The tasks whose stop reduces availability. Unready tasks are excluded, so that an update can repair a
    /// broken service. A backup or move (OneByOne) repairs nothing, so it also counts the starting tasks.</summary>
    private ServiceTask[] ServingTasksOf(IEnumerable<ServiceTask> tasks, StopRule rule) =>
    [
        .. WithDependents(_state, tasks).Where(task => _state.Service(task.ServiceId) is not null
            && (IsReady(task) || (rule.StopConcurrency == StopConcurrency.OneByOne && IsStarting(task)))),
    ];

    private bool IsStarting(ServiceTask task) =>
        task is { Run: 0, Status.CurrentState: TaskState.Starting } && IsNotStopping(task);

    /// <summary>The task is ready, and neither it nor a dependency is stopping. <c>Run: 0</c> excludes jobs.</summary>
    private bool IsReady(ServiceTask task) => task is { Run: 0, Status.IsServing: true, NodeId: { } node }
        && _state.Node(node) is { IsDown: false }
        && (HasDependencies(task) ? WithDependencies(_state, task).All(IsNotStopping) : IsNotStopping(task));

    private bool IsNotStopping(ServiceTask task) =>
        task.Suspension is null && !ReservationTable.IsStopping(task) && !_stopped.Contains(task.Id);

    private ReadyReplicas ReplicasOf(ServiceId service)
    {
        if (!_replicas.TryGetValue(service, out var replicas))
            _replicas[service] = replicas = new(_state, _state.Service(service)!, IsReady);
        return replicas;
    }

    private IEnumerable<Limit> LimitsOf(ServiceTask[] tasks, StopRule rule) =>
        tasks.DistinctBy(task => task.ServiceId).SelectMany(task => HasBudget(_state, task)
            ? BudgetsOf(_state.Service(task.ServiceId)!, rule)
            : DefaultLimitsOf(_state.Service(task.ServiceId)!, rule));

    private IEnumerable<Limit> BudgetsOf(Service service, StopRule rule)
    {
        var allowsOneStop = rule.Budget == BudgetRule.AtLeastOne;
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
        if (rule.StopConcurrency == StopConcurrency.OneByOne)
            return [new([service.Id], 1, true, $"service {name} stops one replica at a time (see --max-unavailable)")];
        var parallelism = ParallelismOf(service);
        if (rule.StopConcurrency == StopConcurrency.None || parallelism == 0 || _state.Volumes.IsEmpty
            || !ReplicasOf(service.Id).IsInterruptedByVolumeOperation)
            return [];
        return [new([service.Id], parallelism, true, $"a backup, restore or move has interrupted service {name}")];
    }

    /// <param name="Max">the allowed unavailable replicas, summed over the services</param>
    /// <param name="AllowsOneStop">tasks that must stop together may exceed the limit if all others are ready</param>
    private sealed record Limit(ServiceId[] Services, int Max, bool AllowsOneStop, string Text);
}
