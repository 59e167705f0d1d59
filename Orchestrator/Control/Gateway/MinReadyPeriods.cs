using System.Runtime.CompilerServices;
using Orchestrator.Core.Primitives.Collections;

namespace Orchestrator.Control.Gateway;

/// <summary>Chooses how long a task of a new version must stay ready during an update before it counts as running
/// (<see cref="Assignment.MinReady"/>), like Kubernetes' minReadySeconds.</summary>
public static class MinReadyPeriods
{
    /// <summary>Caches the revisions that serve traffic, so that a pass over a service's tasks is linear.</summary>
    private static readonly ConditionalWeakTable<SortedMap<ServiceTask>, HashSet<ulong>> ServingRevisions = [];

    /// <summary>False in a rollback, which must also be able to restore tasks that never listen on a port.</summary>
    public static bool AppliesTo(Service service, ulong revision) =>
        service.UpdateStatus is { State: UpdateState.Updating } && revision == service.TemplateRevision
        && AppliesTo(service.Spec);

    /// <summary>Only for a service that the HTTP gateway routes a domain to, and that sets no update order.</summary>
    public static bool AppliesTo(ServiceSpec spec) =>
        spec is { HasAutomaticOrder: true, Update: null or { Order: null } } && GatewayOptions.Domains.IsSet(spec);

    /// <returns>null if no period applies; zero if the task's revision already serves traffic, or if waiting could
    /// prolong an outage</returns>
    public static TimeSpan? Of(StateSnapshot state, ServiceTask task)
    {
        if (state.Service(task.ServiceId) is not { } service || !AppliesTo(service, task.Revision))
            return null;
        var serving = ServingRevisions.GetValue(
            state.TasksOf(service.Id), static tasks => [.. tasks.Values.Where(ServesTraffic).Select(t => t.Revision)]);
        var prolongsOutage = serving.Count == 0 || task.StartsAfter is not null; // StartsAfter: a stop-first update
        return prolongsOutage || serving.Contains(task.Revision) ? TimeSpan.Zero : LengthOf(service);
    }

    /// <summary>Whether old tasks keep running as fallbacks during the period.</summary>
    public static bool UsesFallbacks(Service service) =>
        AppliesTo(service, service.TemplateRevision)
        && service.UpdateStatus!.Canary == 0 && DefaultOrder.Of(service.Spec) == UpdateOrder.StartFirst;

    private static bool ServesTraffic(ServiceTask task) =>
        task.IsDesiredToRun() && task.Status is { IsServing: true, AwaitsMinReady: false };

    private static TimeSpan LengthOf(Service service)
    {
        var monitor = service.Spec.Update?.Monitor ?? Defaults.UpdateMonitor;
        // The period counts against the update deadline, and must leave most of that time for the task to start.
        TimeSpan[] limits = [Defaults.UpdateMonitor, monitor, ServiceOptions.UpdateDeadline.Of(service.Spec) / 4];
        return limits.Min();
    }
}
