using Orchestrator.Control.Store;
using Orchestrator.Core.Names;
using Orchestrator.Manager.Api.Common;

namespace Orchestrator.Manager.Api.ServiceNames;

/// <summary>Moves a Kubernetes Service's published ports when the Service switches to another workload. The ports move
/// in the same transaction as the switch, so they are never closed and keep their numbers. Only the port allocations
/// change here. The deployment updates the specs of both workloads afterwards, in any order. Pure.</summary>
/// <remarks>The type <see cref="ServiceNameRecord"/> is a Kubernetes Service, and the type <c>Service</c> a workload.
/// A published port's name records its owner: the one pod that it targets, or else the Kubernetes Service.</remarks>
internal static class PortHandover
{
    /// <summary>Requests a published port whose number the managers assign, like an automatic nodePort.</summary>
    private const uint AutomaticNodePort = 0;

    /// <param name="state">restricted to the Service's namespace</param>
    public static ImmutableArray<Change> Of(
        StateSnapshot state, ServiceNameRecord stored, ServiceNameSpec next, DateTimeOffset now)
    {
        if (WorkloadOf(state, stored.Spec) is not { } source || WorkloadOf(state, next) is not { } target
            || BackendOf(stored.Spec) == BackendOf(next))
            return [];
        var (keptPorts, movedPorts) = (source.IngressPorts, ImmutableArray<PortConfig>.Empty);
        var portName = SlotTargets.PortNameOf(BackendOf(next)) ?? next.Name;
        foreach (var port in next.Ports)
        {
            var toMove = PortsToMove(state, stored, next, source with { IngressPorts = keptPorts }, port);
            keptPorts = keptPorts.RemoveRange(toMove);
            movedPorts = movedPorts.AddRange(
                toMove.Select(config => config with { Name = portName, Target = (uint)port.TargetPort }));
        }
        if (movedPorts.IsEmpty)
            return [];
        if (source.Id == target.Id) // the Service selects another pod of the same workload
            return [WithPorts(target, keptPorts.AddRange(movedPorts), now)];
        return [WithPorts(source, keptPorts, now), WithPorts(target, target.IngressPorts.AddRange(movedPorts), now)];
    }

    /// <summary>The name of a workload, or of one StatefulSet pod. Only the latter has a port name.</summary>
    private static string BackendOf(ServiceNameSpec spec) => spec.Services[0];

    private static Change WithPorts(Service workload, ImmutableArray<PortConfig> ports, DateTimeOffset now) =>
        Change.Update(workload with { Meta = workload.Meta.Touched(now), IngressPorts = ports });

    /// <summary>The source's ports that the Service requests, by explicit number or as an automatic nodePort.</summary>
    private static ImmutableArray<PortConfig> PortsToMove(
        StateSnapshot state, ServiceNameRecord stored, ServiceNameSpec next, Service source, MappedPort port)
    {
        var numbered = source.IngressPorts.RemoveAll(
            config => config.Protocol != port.Protocol || !Publishes(next, config.Published, port));
        var automatic = Publishes(next, AutomaticNodePort, port) ? AutomaticPort(state, stored, source, port) : null;
        return automatic is null ? numbered : numbered.Add(automatic);
    }

    /// <summary>The Service's only backend; null unless that is a Kubernetes workload on its network.</summary>
    private static Service? WorkloadOf(StateSnapshot state, ServiceNameSpec name) =>
        name.Services is [var only] && state.ServiceNamed(SlotTargets.ServiceOf(only)) is { } service
        && WorkloadUpdates.AppliesTo(service.Spec)
        && service.VirtualAddresses.Any(address => address.Network == name.Network)
            ? service
            : null;

    /// <summary>Whether the Service requests <paramref name="nodePort"/> as the published number of its port.</summary>
    private static bool Publishes(ServiceNameSpec spec, uint nodePort, MappedPort port) =>
        spec.Labels.GetValueOrDefault(RolloutLabels.Published, "").Split(',')
            .Contains(RolloutLabels.PortEntry(nodePort, (uint)port.Port, ApiEnums.Of(port.Protocol)));

    /// <summary>Finds the automatic nodePort of a Service's port. Its number is not in the workload's spec.</summary>
    private static PortConfig? AutomaticPort(
        StateSnapshot state, ServiceNameRecord stored, Service workload, MappedPort port)
    {
        var target = stored.Spec.Ports.FirstOrDefault(old => old.Protocol == port.Protocol && old.Port == port.Port)
            ?.TargetPort;
        var assigned = workload.IngressPorts.Except(workload.Spec.Endpoint?.Ports ?? [])
            .Where(config => config.Protocol == port.Protocol && config.Target == target).ToList();
        if (assigned.Find(config => config.Name == stored.Spec.Name) is { } named)
            return named;
        // A port that no Kubernetes Service owns may be shared. It moves only if no other Service needs it.
        var isShared = state.All(StoredKinds.ServiceNames).Values.Any(other =>
            other.Id != stored.Id && other.Spec.Services.SequenceEqual(stored.Spec.Services) && NeedsPort(other.Spec));
        var portName = SlotTargets.PortNameOf(BackendOf(stored.Spec)) ?? "";
        return isShared ? null : assigned.Find(config => config.Name == portName);

        // The other Service requests an automatic nodePort for the same target, and owns no such port.
        bool NeedsPort(ServiceNameSpec spec) => !assigned.Exists(config => config.Name == spec.Name)
            && spec.Ports.Any(mapped => mapped.Protocol == port.Protocol && mapped.TargetPort == target
                && Publishes(spec, AutomaticNodePort, mapped));
    }
}
