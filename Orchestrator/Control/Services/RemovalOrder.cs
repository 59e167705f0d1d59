using Orchestrator.Control.Nodes;
using Orchestrator.Control.Safety;

namespace Orchestrator.Control.Services;

/// <summary>
/// Stops removed services in reverse dependency order, like <c>docker compose down</c>, whatever the order of the
/// requests. The service record is deleted at once. While dependent services still run, its tasks keep running too,
/// and a <see cref="DeferredStop"/> on its last revision records that. Pure.
/// </summary>
public static class RemovalOrder
{
    /// <summary>How long to wait for a request to remove a dependent: clients remove services one by one.</summary>
    internal static readonly TimeSpan RequestWindow = TimeSpan.FromSeconds(5);

    /// <summary>Added to a task's grace period. A task that takes longer to stop is hung.</summary>
    internal static readonly TimeSpan StopMargin = TimeSpan.FromSeconds(30);

    internal static readonly TimeSpan MaxWait = TimeSpan.FromMinutes(10);

    public static ImmutableArray<Change> RemovalChanges(StateSnapshot state, Service service, DateTimeOffset now)
    {
        if (state.Revision(service.Id, service.Revision) is not { } last
            || !Dependents.RevisionsOf(state, last).Any(dependent => WaitsFor(state, last, dependent, now, now)))
            return [Change.Delete(service)];
        var stop = new DeferredStop { RemovedAt = now };
        if (HasReachableTask(state, service.Id))
            stop = stop with
            {
                VirtualAddresses = service.VirtualAddresses, PrimaryAddresses = service.PrimaryAddresses,
            };
        // The deletion comes first: it releases the virtual IPs, which the revision then reserves.
        return [Change.Delete(service), Change.Update(last with { DeferredStop = stop })];
    }

    /// <summary>Whether the removed service's tasks must keep running for its dependents.</summary>
    public static bool MustWait(StateSnapshot state, ServiceRevision last, DateTimeOffset now) =>
        last.DeferredStop is { } stop && (now - stop.RemovedAt).Duration() < MaxWait && !IsNameReused(state, last)
        && Dependents.RevisionsOf(state, last).Any(dependent => WaitsFor(state, last, dependent, stop.RemovedAt, now));

    /// <returns>a removed dependent that is itself waiting; null if there is none</returns>
    public static ServiceId? WaitingDependentOf(StateSnapshot state, ServiceRevision last) =>
        Dependents.RevisionsOf(state, last).FirstOrDefault(dependent => dependent.DeferredStop is not null)?.ServiceId;

    /// <summary>The IDs of removed services whose stop is deferred.</summary>
    public static IEnumerable<string> Waiting(StateSnapshot state) => state.ByService.Count == state.Services.Count
        ? [] // every service that has revisions still exists
        : state.ServicesWithHistory.Where(id => !state.Services.ContainsKey(id)
            && state.RevisionsOf(new(id)).LastOrDefault()?.DeferredStop is not null);

    /// <summary>Rebuilds a removed service, without published ports and domains, for its dependents to reach.</summary>
    /// <returns>null unless it has tasks that keep running for its dependents</returns>
    public static Service? StillServing(StateSnapshot state, ServiceId id)
    {
        if (state.RevisionsOf(id).LastOrDefault() is not { DeferredStop: { } stop } last || IsNameReused(state, last)
            || !HasReachableTask(state, id))
            return null;
        var labels = last.Spec.Labels.Remove(GatewayOptions.Domains.Label).Remove(AutoscaleOptions.Policy.Label);
        return new Service
        {
            Id = id, Spec = last.Spec with { Labels = labels }, Revision = last.Number,
            VirtualAddresses = stop.VirtualAddresses, PrimaryAddresses = stop.PrimaryAddresses,
        };
    }

    public static bool MayKeepRunning(ServiceTask task) =>
        task is { Desired: TaskState.Running, Status.State: TaskState.Starting or TaskState.Running };

    private static bool HasReachableTask(StateSnapshot state, ServiceId id) =>
        state.TasksOf(id).Values.Any(task => MayKeepRunning(task) && !task.Addresses.IsEmpty);

    /// <summary>A new service has taken the name, and may need the resources or the data.</summary>
    private static bool IsNameReused(StateSnapshot state, ServiceRevision last) =>
        state.In(last.Spec.Namespace).ServiceNamed(last.Spec.Name) is not null;

    /// <summary>Whether the removed service must wait for this dependent to be removed or to stop its tasks.</summary>
    private static bool WaitsFor(
        StateSnapshot state, ServiceRevision last, ServiceRevision dependent, DateTimeOffset removedAt,
        DateTimeOffset now)
    {
        // A dependent that still exists counts only briefly, and only in the same stack: its removal may follow.
        if (state.Service(dependent.ServiceId) is not null)
            return StackOf(last) is { } stack && StackOf(dependent) == stack
                && (now - removedAt).Duration() < RequestWindow;
        // Keep the order along a chain: a deferred dependent counts even without tasks, such as a finished migration.
        if (dependent.DeferredStop is not null)
            return true;
        var grace = state.StopGraceOf(dependent.ServiceId) ?? Defaults.StopGracePeriod;
        return state.TasksOf(dependent.ServiceId).Values.Any(task => IsRunningOnLiveNode(task) && !IsHung(task));

        bool IsRunningOnLiveNode(ServiceTask task) =>
            task.Status.State is TaskState.Starting or TaskState.Running && !NodeEviction.IsNodeLost(state, task);

        bool IsHung(ServiceTask task) =>
            !task.IsDesiredToRun() && now - task.Meta.UpdatedAt - StopMargin >= grace;
    }

    private static string? StackOf(ServiceRevision last) => last.Spec.Labels.GetValueOrDefault(StackLabels.Namespace);
}
