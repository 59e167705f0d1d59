using Orchestrator.Control.Nodes;
using Orchestrator.Control.Volumes;

namespace Orchestrator.Control.Safety;

/// <summary>Decides whether tasks may stop now, like the Kubernetes eviction API. Pure. The cause of a stop selects a
/// <see cref="StopRule"/>, which says which of these checks apply, in this order:
/// 1. A task that is restoring a database dump keeps running.
/// 2. The stop must stay within the service's disruption budgets or, if it has none, within the default limits.
/// 3. The members of a group (peers) stop one at a time, and only after the update of a peer has ended.
/// 4. A drain stops a database's primary after its standbys, so that it fails over only once.
/// A task that shares the network or volumes of another task depends on it, and stops together with it.</summary>
/// <remarks>Use one instance per decision, because each admitted stop counts against the later ones. Propose
/// <see cref="Preconditions"/> in the same transaction as the stops.</remarks>
public sealed class DisruptionCheck(StateSnapshot snapshot, DateTimeOffset now)
{
    private readonly TaskAvailability _availability = new(snapshot.AllNamespaces);
    private readonly Dictionary<ServiceId, ImmutableArray<Service>> _peers = [];
    private bool _waitsForRestoreOrPeer;

    public StateSnapshot State { get; } = snapshot.AllNamespaces;

    public DateTimeOffset Now => now;

    /// <summary>Whether to retry a rejected stop on a timer, because it awaits a restore or another service.</summary>
    public bool NeedsPolling => _waitsForRestoreOrPeer || _availability.HasCountedSeveralServices;

    private StopLimits Limits => field ??= new(State, _availability);

    private StopPreconditions Assumptions => field ??= new(State, _availability, Limits);

    private PrimaryLast DrainOrder =>
        field ??= new(State, standby => _availability.IsReady(standby) && NodeEviction.IsBeingDrained(State, standby));

    public static bool HasBudget(StateSnapshot state, ServiceTask task) =>
        state.Service(task.ServiceId) is { } service && HasBudget(service.Spec);

    public static bool HasBudget(ServiceSpec spec) => !spec.Mode.IsJob
        && (ServiceOptions.MaxUnavailable.Of(spec) is not null || DisruptionBudget.Of(spec).Any()
            || ServiceGroups.DeclaredBy(spec) is not null);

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
        if ((Limits.FirstViolation(counted, rule) ?? PeerWaitReason(counted, rule)) is { } reason)
            return reason;
        var drainsPrimary = counted.Any(task => task.Status.IsPrimary && NodeEviction.IsBeingDrained(State, task));
        return rule.PrimaryLast && drainsPrimary ? DrainOrder.ReasonToWait(counted) : null;
    }

    /// <summary>Whether the stop would exceed a budget, even if its cause may do so as a last resort.</summary>
    public bool ExceedsBudget(IReadOnlyCollection<ServiceTask> tasks, StopCause cause)
    {
        var rule = StopRules.Of(cause);
        return rule.Budget != BudgetRule.Ignored && tasks.Any(task => HasBudget(State, task))
            && Limits.FirstViolation(CountedTasksOf(tasks, rule), rule) is not null;
    }

    /// <summary>Counts the tasks as stopped in later checks, unless they must wait. The caller stops them.</summary>
    /// <inheritdoc cref="ReasonToWait"/>
    public string? Admit(IReadOnlyCollection<ServiceTask> tasks, StopCause cause)
    {
        if (ReasonToWait(tasks, cause) is { } reason)
            return reason;
        var rule = StopRules.Of(cause);
        if (EnforcesBudgets(rule))
        {
            var counted = CountedTasksOf(tasks, rule);
            Assumptions.Add(counted, rule, counted.SelectMany(task => PeersOf(task, rule)));
        }
        CountAsStopped(tasks);
        return null;
    }

    /// <summary>Records tasks that the same decision stops regardless of budgets.</summary>
    public void CountAsStopped(IEnumerable<ServiceTask> tasks) =>
        _availability.CountAsStopped(WithDependents(State, tasks));

    /// <summary>Version checks on the ready tasks that the admitted stops rely on.</summary>
    public IEnumerable<Change> Preconditions() => Assumptions.ToChanges();

    public static IEnumerable<ServiceTask> WithDependents(StateSnapshot state, IEnumerable<ServiceTask> tasks) =>
        tasks.SelectMany(task => WithDependents(state, state.DependentTasksOf(task.Id).Values).Prepend(task));

    public static IEnumerable<ServiceTask> WithDependencies(StateSnapshot state, ServiceTask task) =>
        (task.Allocation?.Shared ?? []).Select(shared => state.Task(shared.TaskId)).OfType<ServiceTask>()
        .SelectMany(owner => WithDependencies(state, owner)).Prepend(task);

    private static bool EnforcesBudgets(StopRule rule) => rule.Budget is BudgetRule.AtLeastOne or BudgetRule.Strict;

    private Volume? VolumeBeingRestored(IEnumerable<ServiceTask> tasks) => State.Volumes.IsEmpty
        ? null
        : tasks.Select(task => VolumeLocks.DumpTargetOf(State, task)).FirstOrDefault(volume => volume is not null);

    /// <summary>The tasks whose stop reduces availability. Unready tasks do not, so that an update can repair a broken
    /// service. A backup or move repairs nothing, so it also counts the tasks that are starting.</summary>
    private ServiceTask[] CountedTasksOf(IEnumerable<ServiceTask> tasks, StopRule rule) =>
    [
        .. WithDependents(State, tasks).Where(task => State.Service(task.ServiceId) is not null
            && (_availability.IsReady(task) || (rule.IsBackupOrMove && _availability.IsStarting(task)))),
    ];

    private string? PeerWaitReason(ServiceTask[] counted, StopRule rule)
    {
        var withPeers = Array.FindAll(counted, task => !PeersOf(task, rule).IsEmpty);
        if (withPeers.Length == 0)
            return null;
        foreach (var task in _availability.SlotsLeftUnready(withPeers, [.. counted.Select(item => item.Id)]))
        {
            var service = State.Service(task.ServiceId)!;
            if (!rule.IsBackupOrMove && !ServiceGroups.TakesTurns(service, (ulong)StopLimits.ParallelismOf(service)))
                continue;
            var awaited = PeersOf(task, rule)
                .Where(other => !Array.Exists(counted, item => item.ServiceId == other.Id))
                .Where(other => ServiceGroups.HasOneReplica(other)) // larger ones could await each other
                .FirstOrDefault(other => PeerOutages.MustWaitFor(State, other, task, _availability.IsReady, now));
            if (awaited is null)
                continue;
            _waitsForRestoreOrPeer = true;
            return $"the members of a group stop in turn (see --member-of), and {awaited.Spec.Name} is not ready yet";
        }
        return null;
    }

    private ImmutableArray<Service> PeersOf(ServiceTask task, StopRule rule)
    {
        if (rule.StopConcurrency == StopConcurrency.None) // no limit on concurrent stops
            return [];
        return _peers.GetOrAdd(task.ServiceId, id => ServiceGroups.OthersOf(State, State.Service(id)!));
    }
}
