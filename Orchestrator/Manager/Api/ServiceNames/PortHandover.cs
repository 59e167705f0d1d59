using Orchestrator.Control.Store;
using Orchestrator.Core.Names;
using Orchestrator.Manager.Api.Common;

namespace Orchestrator.Manager.Api.ServiceNames;

/// <summary>Moves a Kubernetes Service's published ports when the Service switches to another workload. The ports move
/// in the same transaction as the switch, so they are never closed and keep their numbers. Only the port allocations
/// change here. The deployment updates the specs of both workloads afterwards, in any order. Pure.</summary>
/// <remarks>A Kubernetes Service is a <see cref="ServiceNameSpec"/>. A workload is a <see cref="Service"/>.</remarks>
internal static class PortHandover
{
    /// <summary>Requests a published port whose number the managers assign, like an automatic nodePort.</summary>
    private const uint AutomaticNodePort = 0;

    /// <param name="state">restricted to the Service's namespace</param>
    public static ImmutableArray<Change> Of(
        StateSnapshot state, ServiceNameRecord stored, ServiceNameSpec next, DateTimeOffset now)
    {
        if (WorkloadOf(state, stored.Spec) is not { } oldWorkload || WorkloadOf(state, next) is not { } newWorkload
            || BackendOf(stored.Spec) == BackendOf(next))
            return [];
        var (kept, moved) = (oldWorkload.IngressPorts, ImmutableArray<PortConfig>.Empty);
        var newName = PodPortNameOf(next) ?? next.Name; // a port's name records the pod or Service that owns it
        foreach (var port in next.Ports)
        {
            var toMove = PortsToMove(state, stored, next, oldWorkload with { IngressPorts = kept }, port);
            kept = kept.RemoveRange(toMove);
            moved = moved.AddRange(toMove.Select(old => old with { Name = newName, Target = (uint)port.TargetPort }));
        }
        if (moved.IsEmpty)
            return [];
        if (oldWorkload.Id == newWorkload.Id) // the Service selects another pod of the same workload
            return [SetPorts(newWorkload, kept.AddRange(moved), now)];
        return [SetPorts(oldWorkload, kept, now), SetPorts(newWorkload, newWorkload.IngressPorts.AddRange(moved), now)];
    }

    /// <summary>What the Service selects: a workload, such as <c>db</c>, or one pod, such as <c>db.2</c>.</summary>
    private static string BackendOf(ServiceNameSpec service) => service.Services[0];

    /// <summary>The name of the ports that route to the selected pod; null if a whole workload is selected.</summary>
    private static string? PodPortNameOf(ServiceNameSpec service) => SlotTargets.PortNameOf(BackendOf(service));

    private static Change SetPorts(Service workload, ImmutableArray<PortConfig> ports, DateTimeOffset now) =>
        Change.Update(workload with { Meta = workload.Meta.Touched(now), IngressPorts = ports });

    /// <summary>The workload's ports that the Service requests, by number or as an automatic nodePort.</summary>
    private static ImmutableArray<PortConfig> PortsToMove(
        StateSnapshot state, ServiceNameRecord stored, ServiceNameSpec next, Service workload, MappedPort port)
    {
        var numbered = workload.IngressPorts.RemoveAll(
            config => config.Protocol != port.Protocol || !Publishes(next, config.Published, port));
        var automatic = Publishes(next, AutomaticNodePort, port) ? AutomaticPort(state, stored, workload, port) : null;
        return automatic is null ? numbered : numbered.Add(automatic);
    }

    /// <summary>The Service's only backend; null unless that is a Kubernetes workload on its network.</summary>
    private static Service? WorkloadOf(StateSnapshot state, ServiceNameSpec service) =>
        service.Services is [var backend] && state.ServiceNamed(SlotTargets.ServiceOf(backend)) is { } workload
        && WorkloadUpdates.AppliesTo(workload.Spec)
        && workload.VirtualAddresses.Any(address => address.Network == service.Network)
            ? workload
            : null;

    /// <summary>Whether the Service requests <paramref name="nodePort"/> as the published number of its port.</summary>
    private static bool Publishes(ServiceNameSpec service, uint nodePort, MappedPort port) =>
        service.Labels.GetValueOrDefault(RolloutLabels.Published, "").Split(',')
            .Contains(RolloutLabels.PortEntry(nodePort, (uint)port.Port, ApiEnums.Of(port.Protocol)));

    /// <summary>Finds the automatic nodePort of a Service's port; null if there is none that may move.</summary>
    private static PortConfig? AutomaticPort(
        StateSnapshot state, ServiceNameRecord service, Service workload, MappedPort port)
    {
        var oldPort = service.Spec.Ports.FirstOrDefault(old => old.Protocol == port.Protocol && old.Port == port.Port);
        var targetPort = oldPort?.TargetPort;
        // The candidates lead to that target port, and have assigned numbers, which are not in the workload's spec.
        var candidates = workload.IngressPorts.Except(workload.Spec.Endpoint?.Ports ?? [])
            .Where(config => config.Protocol == port.Protocol && config.Target == targetPort).ToList();
        if (OwnPortOf(service.Spec) is { } ownPort)
            return ownPort;
        // Otherwise all Services with the same backend and target port share one port. It stays while one needs it.
        var isStillNeeded = state.All(StoredKinds.ServiceNames).Values.Any(other => other.Id != service.Id
            && other.Spec.Services.SequenceEqual(service.Spec.Services) && NeedsSharedPort(other.Spec));
        var sharedPortName = PodPortNameOf(service.Spec) ?? ""; // a whole workload's shared port has no name
        return isStillNeeded ? null : candidates.Find(config => config.Name == sharedPortName);

        // A port that an earlier switch has moved for a Service is named after that Service.
        PortConfig? OwnPortOf(ServiceNameSpec owner) => candidates.Find(config => config.Name == owner.Name);

        bool NeedsSharedPort(ServiceNameSpec other) => OwnPortOf(other) is null
            && other.Ports.Any(mapped => mapped.Protocol == port.Protocol && mapped.TargetPort == targetPort
                && Publishes(other, AutomaticNodePort, mapped));
    }
}
