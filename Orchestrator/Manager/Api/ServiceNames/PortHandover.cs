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
    /// <param name="state">restricted to the Service's namespace</param>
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
            // Ports with explicit numbers move first. Number 0 requests an assigned one, like an automatic nodePort.
            var moved = kept.RemoveAll(
                config => config.Protocol != port.Protocol || !Requests(next, config.Published, port));
            if (Requests(next, 0, port)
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

    private static bool Requests(ServiceNameSpec name, uint published, MappedPort port) =>
        name.Labels.GetValueOrDefault(RolloutLabels.Published, "").Split(',')
            .Contains(RolloutLabels.PortEntry(published, (uint)port.Port, ApiEnums.Of(port.Protocol)));

    /// <summary>
    /// Finds an allocated port that is not in the workload's spec, so that the managers assigned its number. A port
    /// named after this Service is its own. An unnamed or per-pod port moves only if no other Service needs it.
    /// </summary>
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
            mapped => mapped.Protocol == port.Protocol && mapped.TargetPort == target && Requests(spec, 0, mapped));
    }
}
