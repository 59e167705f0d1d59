using Orchestrator.Control.Networks;
using Orchestrator.Core.Names;

namespace Orchestrator.Manager.Sessions.Networks;

/// <summary>Decides at which address and target port the traffic of a published port reaches a task. The target 0 means
/// that the task gets no traffic for that port, which nodes of every version understand. Pure.</summary>
internal static class PortTargets
{
    public static bool HasIngressPort(ServiceSpec spec) =>
        spec.Endpoint?.Ports.Any(port => port.Mode == PublishMode.Ingress) == true;

    /// <summary>A published port may target a single slot (replica), so it is disabled for the other slots.</summary>
    public static RoutedTask RestrictToSlots(RoutedTask task, Service? service)
    {
        foreach (var port in service?.IngressPorts ?? [])
            if (!SlotTargets.PortIncludes(port.Name, task.Name))
                task = task with { Ports = task.Ports.Insert(0, port with { Target = 0 }) }; // the first match counts
        return task;
    }

    /// <summary>The served ports that the task's own revision lacks, or leads to another target. For example, after an
    /// update from <c>80:8080</c> to <c>80:9090</c>, the old tasks still receive port 80 on 8080.</summary>
    /// <param name="served">the service's ports, and those that only its old tasks have</param>
    public static ImmutableArray<PortConfig> TargetOverrides(
        StateSnapshot state, ServiceTask task, Service service, ImmutableArray<PortConfig> served)
    {
        var own = service.IngressPorts;
        if (service.TemplateRevision != task.Revision)
            own = WorkloadPorts.OfOldTasks(state, service) ?? [.. FormerPorts.OfRevision(service, state.SpecOf(task))];
        else if (served.Length == own.Length)
            return [];
        return [.. served.Select(port => port with { Target = TargetOf(port, own) }).Except(served)];
    }

    /// <summary>Published ports and proxies use the first address, and replies must leave by the same interface:
    /// otherwise <c>rp_filter</c> drops the request, and a UDP reply has the wrong source. Replies take the default
    /// route, for which a node prefers a network that is not internal, then one with IPv6.</summary>
    public static ImmutableArray<NetworkAddress> DefaultRouteFirst(StateSnapshot state, ServiceTask task)
    {
        if (task.Addresses.Length == 1)
            return task.Addresses;
        var publishes = state.SpecOf(task).Endpoint is { Ports.IsEmpty: false };
        return
        [
            .. task.Addresses.OrderBy(address => state.Network(address.Network) is { Spec.Internal: true })
                .ThenByDescending(address => address.Address6.Length > 0
                    && (publishes || state.Network(address.Network) is { Spec.Ipv6: true })),
        ];
    }

    private static uint TargetOf(PortConfig port, ImmutableArray<PortConfig> taskPorts) => taskPorts.FirstOrDefault(
        own => (own.Mode, own.Protocol, own.Published) == (port.Mode, port.Protocol, port.Published))?.Target ?? 0;
}
