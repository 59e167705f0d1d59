using Orchestrator.Control.Gateway;
using Orchestrator.Control.Stacks;

namespace Orchestrator.Control.Networks;

/// <summary>The routing mesh ports that an update has removed from a service, but that its old tasks still have. Each
/// task serves the ports of its own revision, so a failed update closes no port. Pure.</summary>
/// <remarks>A Kubernetes workload has none. Its ports belong to its Services, and change without its tasks.</remarks>
public static class FormerPorts
{
    /// <summary>Those of the <see cref="Held"/> ports that no newer spec has put to another use.</summary>
    public static ImmutableArray<PortConfig> Served(StateSnapshot state, Service service) =>
        [.. Held(state, service).Where(port => IsFree(state.AllNamespaces, port))];

    public static IEnumerable<PortConfig> Held(StateSnapshot state, Service service)
    {
        if (service.Revision == 1 || WorkloadUpdates.AppliesTo(service.Spec))
            return [];
        var revisions = state.TasksOf(service.Id).Values
            .Where(task => task.Revision != service.TemplateRevision && task.IsDesiredToRun()
                && task.Status.State.HoldsResources())
            .Select(task => task.Revision).Distinct().OrderDescending();
        return (
            from revision in revisions
            from port in OfRevision(service, state.Revision(service.Id, revision)!.Spec)
            where !BypassesNewRule(state, service, revision, port)
            select port).ExceptBy(service.IngressPorts.Select(KeyOf), KeyOf);
    }

    /// <summary>The routing mesh ports of an old revision, with their assigned numbers.</summary>
    public static IEnumerable<PortConfig> OfRevision(Service service, ServiceSpec spec) =>
        (spec.Endpoint?.Ports ?? []).Where(port => port.Mode == PublishMode.Ingress).SelectMany(port =>
        {
            if (port.Published != 0)
                return [port];
            var former = service.FormerDynamicPorts.Where(other => HaveSameTarget(port, other)).ToList();
            return former.Count > 0 ? former : [.. service.IngressPorts.Where(other => HaveSameTarget(port, other))];
        });

    /// <summary>The ports that a service may not take yet. Within one stack, a port moves at once.</summary>
    internal static Dictionary<HostPort, Service> ReservedAgainst(StateSnapshot state, Service desired)
    {
        var (reserved, stack) = (new Dictionary<HostPort, Service>(), StackObjects.StackOf(desired));
        foreach (var other in state.Services.Values.Where(other => other.Id != desired.Id))
            if (stack is null || other.Namespace != desired.Namespace || StackObjects.StackOf(other) != stack)
                foreach (var port in Served(state, other))
                    reserved.TryAdd(KeyOf(port), other);
        return reserved;
    }

    /// <summary>The next <see cref="Service.FormerDynamicPorts"/>.</summary>
    /// <param name="next">the service's next ingress ports</param>
    internal static ImmutableArray<PortConfig> DynamicAfter(
        StateSnapshot state, Service stored, ImmutableArray<PortConfig> next)
    {
        if (WorkloadUpdates.AppliesTo(stored.Spec))
            return [];
        var candidates = stored.FormerDynamicPorts.Concat(stored.IngressPorts).Except(next).ToList();
        if (candidates.Count == 0)
            return [];
        var dynamic = state.ActiveTasksOf(stored.Id).DistinctBy(task => task.Revision)
            .SelectMany(task => state.SpecOf(task).Endpoint?.Ports ?? [])
            .Where(port => port is { Mode: PublishMode.Ingress, Published: 0 }).ToList();
        var stated = (stored.Spec.Endpoint?.Ports ?? []).Select(KeyOf);
        return
        [
            .. candidates.ExceptBy(stated, KeyOf).Where(port => dynamic.Exists(own => HaveSameTarget(own, port))),
        ];
    }

    private static bool IsFree(StateSnapshot state, PortConfig port) =>
        !state.IndexEntries.ContainsKey(IndexKey.Port(port))
        && !(GatewayPorts.PlacementOf(state).Uses(port.Protocol, port.Published) && RouteIndex.HasRoutes(state))
        && !state.Services.Values.SelectMany(service => service.Spec.Endpoint?.Ports ?? []).Any(other =>
            other.Mode == PublishMode.Host && other.Protocol == port.Protocol && other.Published <= port.Published
            && port.Published <= Math.Max(other.Published, other.PublishedEnd));

    /// <summary>Only the gateway enforces access rules. An update that adds one and removes a port closes that port at
    /// once, because every request must pass the newest rules.</summary>
    private static bool BypassesNewRule(StateSnapshot state, Service service, ulong revision, PortConfig port) =>
        port.Protocol == PortProtocol.Tcp
        && AccessRules.Of(service.Spec).Except(AccessRules.Of(RevisionRouting.LastOf(state, service.Id, revision).Spec))
            .Any()
        && !GatewayOptions.UnprotectedPorts.Of(service.Spec).Any(text => OptionTypes.ParsePort(text) == port.Target);

    private static bool HaveSameTarget(PortConfig first, PortConfig other) =>
        (first.Protocol, first.Target) == (other.Protocol, other.Target);

    private static HostPort KeyOf(PortConfig port) => new(port.Protocol, port.Published);
}
