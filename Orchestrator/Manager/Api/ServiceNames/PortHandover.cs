using Orchestrator.Control.Store;
using Orchestrator.Core.Names;
using Orchestrator.Manager.Api.Common;

namespace Orchestrator.Manager.Api.ServiceNames;

/// <summary>
/// Moves the published ports of a Kubernetes Service (a <see cref="ServiceNameRecord"/>) in the transaction that points
/// it at another workload, so that they are never closed and keep their numbers. Only the allocated ports move: the
/// deployment then updates the specs of both workloads, in any order. Pure.
/// </summary>
internal static class PortHandover
{
    /// <summary>Requests a published port whose number the managers assign, like an automatic nodePort.</summary>
    private const uint AnyNumber = 0;

    /// <param name="state">restricted to the Service's namespace</param>
    public static ImmutableArray<Change> Of(
        StateSnapshot state, ServiceNameRecord stored, ServiceNameSpec next, DateTimeOffset now)
    {
        if (WorkloadOf(state, stored.Spec) is not { } source || WorkloadOf(state, next) is not { } target
            || stored.Spec.Services[0] == next.Services[0])
            return [];
        var (kept, gained) = (source.IngressPorts, ImmutableArray<PortConfig>.Empty);
        // A published port is named after the one pod (slot) that it targets, or else after its Service.
        var portName = SlotTargets.PortNameOf(next.Services[0]) ?? next.Name;
        foreach (var port in next.Ports)
        {
            var moved = PortsToMove(state, stored, next, source with { IngressPorts = kept }, port);
            kept = kept.RemoveRange(moved);
            gained = gained.AddRange(
                moved.Select(config => config with { Name = portName, Target = (uint)port.TargetPort }));
        }
        if (gained.IsEmpty)
            return [];
        if (source.Id == target.Id) // from one pod to another
            return [WithPorts(target, kept.AddRange(gained), now)];
        return [WithPorts(source, kept, now), WithPorts(target, target.IngressPorts.AddRange(gained), now)];
    }

    private static Change WithPorts(Service workload, ImmutableArray<PortConfig> ports, DateTimeOffset now) =>
        Change.Update(workload with { Meta = workload.Meta.Touched(now), IngressPorts = ports });

    /// <summary>The ports that the Service requests by number, then the one for its automatic nodePort.</summary>
    private static ImmutableArray<PortConfig> PortsToMove(
        StateSnapshot state, ServiceNameRecord stored, ServiceNameSpec next, Service source, MappedPort port)
    {
        var numbered = source.IngressPorts.RemoveAll(
            config => config.Protocol != port.Protocol || !Publishes(next, config.Published, port));
        var automatic = Publishes(next, AnyNumber, port) ? AssignedPort(state, stored, source, port) : null;
        return automatic is null ? numbered : numbered.Add(automatic);
    }

    /// <summary>The Service's only backend; null unless that is a Kubernetes workload on its network.</summary>
    private static Service? WorkloadOf(StateSnapshot state, ServiceNameSpec name) =>
        name.Services is [var only] && state.ServiceNamed(SlotTargets.ServiceOf(only)) is { } service
        && WorkloadUpdates.AppliesTo(service.Spec)
        && service.VirtualAddresses.Any(address => address.Network == name.Network)
            ? service
            : null;

    /// <summary>Whether the Service asks to publish its port under that number, as with a nodePort.</summary>
    private static bool Publishes(ServiceNameSpec name, uint published, MappedPort port) =>
        name.Labels.GetValueOrDefault(RolloutLabels.Published, "").Split(',')
            .Contains(RolloutLabels.PortEntry(published, (uint)port.Port, ApiEnums.Of(port.Protocol)));

    /// <summary>Finds a port whose number the managers assigned, so that it is not in the workload's spec.</summary>
    /// <returns>the port named after this Service, or else an unnamed or per-pod one that no other needs</returns>
    private static PortConfig? AssignedPort(
        StateSnapshot state, ServiceNameRecord name, Service workload, MappedPort port)
    {
        var target = name.Spec.Ports.FirstOrDefault(old => old.Protocol == port.Protocol && old.Port == port.Port)
            ?.TargetPort;
        var assigned = workload.IngressPorts.Except(workload.Spec.Endpoint?.Ports ?? [])
            .Where(config => config.Protocol == port.Protocol && config.Target == target).ToList();
        if (assigned.Find(config => config.Name == name.Spec.Name) is { } named)
            return named;
        var isShared = state.All(StoredKinds.ServiceNames).Values.Any(other =>
            other.Id != name.Id && other.Spec.Services.SequenceEqual(name.Spec.Services) && NeedsPort(other.Spec));
        var portName = SlotTargets.PortNameOf(name.Spec.Services[0]) ?? "";
        return isShared ? null : assigned.Find(config => config.Name == portName);

        // The Service requests an assigned port for the same target, and has none under its own name.
        bool NeedsPort(ServiceNameSpec spec) => !assigned.Exists(config => config.Name == spec.Name)
            && spec.Ports.Any(mapped => mapped.Protocol == port.Protocol && mapped.TargetPort == target
                && Publishes(spec, AnyNumber, mapped));
    }
}
