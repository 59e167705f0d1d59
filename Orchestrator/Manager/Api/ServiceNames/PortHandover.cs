using Orchestrator.Control.Store;
using Orchestrator.Core.Names;
using Orchestrator.Manager.Api.Common;

namespace Orchestrator.Manager.Api.ServiceNames;

/// <summary>
/// Moves the published ports of a service name (a Kubernetes Service) in the transaction that switches it to another
/// workload, so that they are never closed and keep their numbers. Only the allocation moves: the deployment then
/// updates both specs, in any order. Pure.
/// </summary>
internal static class PortHandover
{
    /// <param name="state">the view of the name's namespace</param>
    public static ImmutableArray<Change> Of(
        StateSnapshot state, ServiceNameRecord stored, ServiceNameSpec next, DateTimeOffset now)
    {
        if (WorkloadOf(state, stored.Spec) is not { } old || WorkloadOf(state, next) is not { } to
            || stored.Spec.Services[0] == next.Services[0])
            return [];
        var (kept, gained) = (old.IngressPorts, ImmutableArray<PortConfig>.Empty);
        var portName = SlotTargets.PortNameOf(next.Services[0]) ?? next.Name;
        foreach (var port in next.Ports)
        {
            // Explicitly numbered ports move first. Number 0 requests a port that the managers assign.
            var moved = kept.RemoveAll(
                config => config.Protocol != port.Protocol || !Publishes(next, config.Published, port));
            if (Publishes(next, 0, port)
                && AssignedPort(state, stored, old with { IngressPorts = kept }, port) is { } assigned)
                moved = moved.Add(assigned);
            kept = kept.RemoveRange(moved);
            gained = gained.AddRange(
                moved.Select(config => config with { Name = portName, Target = (uint)port.TargetPort }));
        }
        if (gained.IsEmpty)
            return [];
        if (old.Id == to.Id) // from one pod to another
            return [Change.Update(to with { Meta = to.Meta.Touched(now), IngressPorts = kept.AddRange(gained) })];
        return
        [
            Change.Update(old with { Meta = old.Meta.Touched(now), IngressPorts = kept }),
            Change.Update(to with { Meta = to.Meta.Touched(now), IngressPorts = to.IngressPorts.AddRange(gained) }),
        ];
    }

    private static Service? WorkloadOf(StateSnapshot state, ServiceNameSpec name) =>
        name.Services is [var only] && state.ServiceNamed(SlotTargets.ServiceOf(only)) is { } service
        && WorkloadUpdates.AppliesTo(service.Spec)
        && service.VirtualAddresses.Any(address => address.Network == name.Network)
            ? service
            : null;

    private static bool Publishes(ServiceNameSpec name, uint published, MappedPort port) =>
        name.Labels.GetValueOrDefault(RolloutLabels.Published, "").Split(',')
            .Contains(RolloutLabels.PortEntry(published, (uint)port.Port, ApiEnums.Of(port.Protocol)));

    /// <summary>The port whose number the managers assigned, unless another Service of the workload uses it.</summary>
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
        bool NeedsPort(ServiceNameSpec spec) => !assigned.Exists(config => config.Name == spec.Name) && spec.Ports.Any(
            mapped => mapped.Protocol == port.Protocol && mapped.TargetPort == target && Publishes(spec, 0, mapped));
    }
}
