using Orchestrator.Control.Nodes;
using Orchestrator.Control.Store;
using Orchestrator.Control.Volumes;
using Orchestrator.Core.Options;

namespace Orchestrator.Control.Safety;

/// <summary>
/// Decides whether tasks may be stopped voluntarily. Pure; one instance for each decision, in which admitted stops
/// count against later ones. Propose <see cref="Conditions"/> in the same transaction as the stops.
/// </summary>
internal sealed class AvailabilityGate(StateSnapshot snapshot)
{
    /// <summary>A larger service would write all its task ids to the log for each step of an update.</summary>
    private const int MaxRoutineConditions = 256;

    private readonly StateSnapshot _state = snapshot.Unscoped;
    private readonly Dictionary<ServiceId, ReadyReplicas> _replicas = [];
    private readonly HashSet<TaskId> _stopped = [];

    /// <summary>Services whose count admitted a stop; true if every ready task is a condition.</summary>
    private readonly Dictionary<ServiceId, bool> _counted = [];

    private ILookup<(string Namespace, string Budget), Service> Members => field ??= _state.Services.Values
        .SelectMany(service => DisruptionBudget.Of(service.Spec), (service, budget) => (service, budget.Name))
        .ToLookup(one => (one.service.Namespace, one.Name), one => one.service);

    private PrimaryLast DrainOrder =>
        field ??= new(_state, standby => Serves(standby) && NodeFitness.IsDrained(_state, standby));

    /// <summary>The answers so far depend on the tasks of more than one service.</summary>
    public bool SpansServices => _replicas.Count > 1;

    public static bool HasBudget(StateSnapshot state, ServiceTask task) =>
        state.Service(task.ServiceId) is { Spec: { Mode.IsJob: false } spec }
        && (ServiceOptions.MaxUnavailable.Of(spec) is not null || DisruptionBudget.Of(spec).Any());

    /// <param name="tasks">stopped together, and with their sharers</param>
    /// <returns>null if they may stop now</returns>
    public string? ReasonToWait(IReadOnlyCollection<ServiceTask> tasks, StopPurpose purpose)
    {
        foreach (var task in tasks)
            if (VolumeHolds.RestoredBy(_state, task) is { } copy)
                return VolumeHolds.TextOf(copy);
        var serving = ServingAmong(tasks, purpose);
        var ids = serving.Select(task => task.Id).ToHashSet();
        foreach (var limit in LimitsOf(serving, purpose))
        {
            var lost = serving.Where(task => limit.Services.Contains(task.ServiceId)
                    && !ReplicasOf(task.ServiceId).IsReadyWithout(task.Place, ids))
                .DistinctBy(task => (task.ServiceId, task.Place)).ToArray();
            var others = limit.Services.Sum(service => ReplicasOf(service).Unavailable)
                - lost.Count(task => !ReplicasOf(task.ServiceId).IsReady(task.Place));
            if (lost.Length == 0 || others + lost.Length <= limit.Max || (others == 0 && limit.AllowsOneStop))
                continue;
            if (others == 0)
                return $"{limit.Text}, but {Replicas(lost.Length)} would have to stop";
            return $"{limit.Text}, and {Replicas(others)} {(others == 1 ? "is" : "are")} not ready";
        }
        return purpose == StopPurpose.Eviction ? DrainOrder.ReasonToWait(serving) : null;
    }

    /// <summary>Counts the tasks as stopped, unless they must wait.</summary>
    /// <inheritdoc cref="ReasonToWait"/>
    public string? Admit(IReadOnlyCollection<ServiceTask> tasks, StopPurpose purpose)
    {
        if (ReasonToWait(tasks, purpose) is { } reason)
            return reason;
        var serving = ServingAmong(tasks, purpose);
        foreach (var task in serving)
            _counted.TryAdd(task.ServiceId, false);
        foreach (var service in LimitsOf(serving, purpose).SelectMany(limit => limit.Services))
            if (purpose is StopPurpose.VolumeCopy or StopPurpose.Restore || SpansServices
                || ReplicasOf(service).Expected <= MaxRoutineConditions)
                _counted[service] = true;
        CountAsStopped(tasks);
        return null;
    }

    /// <summary>For tasks that the same decision stops regardless of budgets.</summary>
    public void CountAsStopped(IEnumerable<ServiceTask> tasks)
    {
        foreach (var task in WithSharers(_state, tasks))
            if (_stopped.Add(task.Id))
                _replicas.GetValueOrDefault(task.ServiceId)?.Remove(task);
    }

    /// <summary>
    /// Requires the ready tasks that the admitted stops rely on. Of two decisions on the same snapshot, each changes a
    /// task that the other requires, so the store accepts only the first. A service's own decisions are sequential: at
    /// the least, they require the tasks that a backup or move could stop meanwhile.
    /// </summary>
    public IEnumerable<Change> Conditions() => _counted
        .Where(counted => counted.Value || !_state.Volumes.IsEmpty)
        .SelectMany(counted => ReplicasOf(counted.Key).Tasks.Where(task => counted.Value || IsBesideHold(task)))
        .SelectMany(task => WithOwners(_state, task)).DistinctBy(task => task.Id).Select(Change.Require);

    /// <summary>A sharer stops when a task whose network or volumes it shares stops.</summary>
    public static IEnumerable<ServiceTask> WithSharers(StateSnapshot state, IEnumerable<ServiceTask> tasks) =>
        tasks.SelectMany(task => WithSharers(state, state.SharersOf(task.Id).Values).Prepend(task));

    /// <summary>The task, and the tasks whose network or volumes it shares, directly or not.</summary>
    public static IEnumerable<ServiceTask> WithOwners(StateSnapshot state, ServiceTask task) =>
        (task.Grant?.Shared ?? []).Select(shared => state.Task(shared.TaskId)).OfType<ServiceTask>()
        .SelectMany(owner => WithOwners(state, owner)).Prepend(task);

    private static string Replicas(int count) => count == 1 ? "1 replica" : $"{count} replicas";

    private bool IsBesideHold(ServiceTask task) =>
        (task.Grant is { Shared.IsEmpty: false } || _state.SpecOf(task).Template.HasMounts())
        && _state.VolumesOn(task.NodeId!.Value).Any(copy => copy.Hold is not null);

    /// <summary>
    /// Stopping any other task costs no availability, so an update can repair a broken service. A backup or move
    /// repairs nothing, so it also spares a task that is about to serve.
    /// </summary>
    private ServiceTask[] ServingAmong(IEnumerable<ServiceTask> tasks, StopPurpose purpose) =>
    [
        .. WithSharers(_state, tasks).Where(task => _state.Service(task.ServiceId) is not null
            && (Serves(task) || (purpose == StopPurpose.VolumeCopy && IsStarting(task)))),
    ];

    private bool IsStarting(ServiceTask task) =>
        task is { Run: 0, Status.CurrentState: TaskState.Starting } && Stays(task);

    private bool Serves(ServiceTask task) => task is { Run: 0, Status.Serves: true, NodeId: { } node }
        && _state.Node(node) is { IsDown: false }
        && (task.Grant is { Shared.IsEmpty: false } ? WithOwners(_state, task).All(Stays) : Stays(task));

    private bool Stays(ServiceTask task) =>
        task.Suspension is null && !ReservationTable.IsLeaving(task) && !_stopped.Contains(task.Id);

    private ReadyReplicas ReplicasOf(ServiceId service)
    {
        if (!_replicas.TryGetValue(service, out var replicas))
            _replicas[service] = replicas = new(_state, _state.Service(service)!, Serves);
        return replicas;
    }

    private IEnumerable<Limit> LimitsOf(ServiceTask[] tasks, StopPurpose purpose) =>
        tasks.DistinctBy(task => task.ServiceId).SelectMany(task => HasBudget(_state, task)
            ? BudgetsOf(_state.Service(task.ServiceId)!, purpose)
            : DefaultLimitsOf(_state.Service(task.ServiceId)!, purpose));

    private IEnumerable<Limit> BudgetsOf(Service service, StopPurpose purpose)
    {
        var allowsOneStop = purpose is StopPurpose.Update or StopPurpose.Restore;
        foreach (var budget in DisruptionBudget.Of(service.Spec))
        {
            ServiceId[] members = [.. Members[(service.Namespace, budget.Name)].Select(one => one.Id).Distinct()];
            var allowed = budget.MaxUnavailableOf(members.Sum(member => ReplicasOf(member).Expected));
            yield return new(
                members, allowed, allowsOneStop, $"disruption budget {budget.Name} allows {allowed} unavailable");
        }
        if (ServiceOptions.MaxUnavailable.Of(service.Spec) is { } max)
            yield return new(
                [service.Id], max, allowsOneStop, $"service {service.Spec.Name} has --max-unavailable {max}");
    }

    /// <summary>Updates and drains are paced by the parallelism, of which a backup or move uses a part.</summary>
    private Limit[] DefaultLimitsOf(Service service, StopPurpose purpose)
    {
        var name = service.Spec.Name;
        if (purpose == StopPurpose.VolumeCopy)
            return [new([service.Id], 1, true, $"service {name} stops one replica at a time (see --max-unavailable)")];
        var parallelism = (int)Math.Min((service.Spec.Update ?? new()).Parallelism, int.MaxValue);
        if (purpose == StopPurpose.Restore || parallelism == 0 || _state.Volumes.IsEmpty
            || !ReplicasOf(service.Id).IsInterruptedByHold)
            return [];
        return [new([service.Id], parallelism, true, $"a backup, restore or move has interrupted service {name}")];
    }

    /// <param name="Max">unavailable replicas of all the services together</param>
    /// <param name="AllowsOneStop">tasks that can only stop together may exceed it while all others are ready</param>
    private sealed record Limit(ServiceId[] Services, int Max, bool AllowsOneStop, string Text);
}
