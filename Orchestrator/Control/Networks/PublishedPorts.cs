using System.Diagnostics.CodeAnalysis;

namespace Orchestrator.Control.Networks;

/// <summary>
/// Allocates ingress ports, which are exclusive to one service on every node. Several services may request the same
/// host-mode port; the scheduler places them on different nodes. Pure.
/// </summary>
public static class PublishedPorts
{
    /// <summary>The start of the dynamic port range, as in Docker.</summary>
    private const uint FirstDynamic = 30_000;

    private const uint LastDynamic = 32_767;

    /// <param name="ports">with their assigned numbers, in spec order</param>
    public static bool TryChoose(
        StateSnapshot state, Service desired, out ImmutableArray<PortConfig> ports,
        [NotNullWhen(false)] out string? problem)
    {
        (ports, problem) = ([], null);
        if (desired.Spec.Endpoint is not { Ports.IsEmpty: false } endpoint)
            return true;
        var publishes = endpoint.Ports.Any(port => port.Mode == PublishMode.Ingress);
        var hostPorts = publishes ? HostPortsOf(state, desired.Id) : [];
        var reserved = FormerPorts.ReservedAgainst(state, desired);
        problem = FirstConflict(state, desired, hostPorts, reserved)?.Message;
        if (problem is not null)
            return false;
        var taken = new HashSet<HostPort>(hostPorts.Keys.Concat(reserved.Keys));
        taken.UnionWith(endpoint.Ports.Select(KeyOf));
        var previous = PreviousPorts(state, state.Service(desired.Id));
        foreach (var port in endpoint.Ports.Where(port => port.Mode == PublishMode.Ingress))
        {
            var number = port.Published != 0
                ? port.Published
                : TakePrevious(port, previous, taken) ?? TakeFree(state, desired.Id, port, taken);
            if (number == 0)
            {
                problem = $"all ports from {FirstDynamic} to {LastDynamic} are in use: specify the published port";
                return false;
            }
            ports = ports.Add(port with { Published = number });
        }
        return true;
    }

    public static PortConflict? FindConflict(StateSnapshot state, Service desired)
    {
        state = state.AllNamespaces;
        var reserved = FormerPorts.ReservedAgainst(state, desired);
        return FirstConflict(state, desired, HostPortsOf(state, desired.Id), reserved);
    }

    private static PortConflict? FirstConflict(
        StateSnapshot state, Service desired, Dictionary<HostPort, Service> hostPorts,
        Dictionary<HostPort, Service> reserved) =>
        desired.Spec.Endpoint?.Ports
            .Select(port => ConflictOf(state, desired, port, hostPorts) ?? ReservationOf(desired, port, reserved))
            .FirstOrDefault(conflict => conflict is not null);

    private static PortConflict? ReservationOf(Service desired, PortConfig port, Dictionary<HostPort, Service> reserved)
    {
        if (!reserved.TryGetValue(KeyOf(port), out var holder))
            return null;
        var name = holder.Namespace == desired.Namespace
            ? $"service '{holder.Spec.Name}'"
            : "a service of another namespace";
        return new(port, $"port '{port.Published}' is still in use by the old tasks of {name}: wait until its update "
            + "has replaced them, or choose another port");
    }

    /// <summary>The rollback of an unfinished update returns to the numbers from before it.</summary>
    private static ImmutableArray<PortConfig> PreviousPorts(StateSnapshot state, Service? service) => service switch
    {
        { UpdateStatus: { IsInProgress: true } or { IsPaused: true } } =>
            [.. service.FormerDynamicPorts.Where(port => OwnerOf(state, port) is null), .. service.IngressPorts],
        _ => service?.IngressPorts ?? [],
    };

    /// <summary>Adds the number that this port had before to the taken ones; null if it had none.</summary>
    private static uint? TakePrevious(PortConfig port, ImmutableArray<PortConfig> previous, HashSet<HostPort> taken)
    {
        foreach (var old in previous.Where(old => old.Protocol == port.Protocol && old.Target == port.Target))
        {
            // A port that leads to a single replica (slot) keeps its number only under the same name.
            var needsSameName = SlotTargets.IsSlotPort(old.Name) || SlotTargets.IsSlotPort(port.Name);
            if (needsSameName && old.Name != port.Name)
                continue;
            if (taken.Add(KeyOf(old)))
                return old.Published;
        }
        return null;
    }

    /// <summary>Adds a free number of the dynamic range to the taken ones; 0 if none is free.</summary>
    private static uint TakeFree(StateSnapshot state, ServiceId service, PortConfig port, HashSet<HostPort> taken)
    {
        const uint Count = LastDynamic - FirstDynamic + 1;
        // Start at a hash, so that concurrently created services rarely collide.
        var start = StableHash.Of(service.Value) % Count;
        var gateway = GatewayPorts.PlacementOf(state);
        for (var attempts = 0u; attempts < Count; attempts++)
        {
            var chosen = port with { Published = FirstDynamic + (uint)((start + attempts) % Count) };
            if (OwnerOf(state, chosen) is null && ClusterUse(state, chosen) is null
                && !gateway.Uses(chosen.Protocol, chosen.Published) && taken.Add(KeyOf(chosen)))
                return chosen.Published;
        }
        return 0;
    }

    private static PortConflict? ConflictOf(
        StateSnapshot state, Service desired, PortConfig port, Dictionary<HostPort, Service> hostPorts)
    {
        if (port is not { Published: not 0, PublishedEnd: 0 })
            return null; // a dynamic port, or a range of host ports
        if (OwnerOf(state, port) is { } owner && owner.Id != desired.Id)
            return InUse(desired, port, owner, "an ingress port");
        if (port.Mode != PublishMode.Ingress)
            return null;
        if (hostPorts.TryGetValue(KeyOf(port), out var other))
            return InUse(desired, port, other, "a host-published port");
        return ClusterUse(state, port) is { } use
            ? new(port, $"port '{port.Published}' is already in use {use}",
                IsDataPort: port.Protocol == PortProtocol.Udp)
            : null;
    }

    private static PortConflict InUse(Service desired, PortConfig port, Service owner, string usage) =>
        owner.Namespace != desired.Namespace
            ? new(port, $"port '{port.Published}' is already in use by a service of another namespace as {usage}")
            : new(port,
                $"port '{port.Published}' is already in use by service '{owner.Spec.Name}' ({owner.Id}) as {usage}",
                owner.Spec.Name);

    private static Service? OwnerOf(StateSnapshot state, PortConfig port) =>
        state.IndexEntries.TryGetValue(IndexKey.Port(port), out var owner) ? state.Service(new ServiceId(owner)) : null;

    /// <summary>Publishing a port that the cluster itself uses would disconnect the nodes.</summary>
    private static string? ClusterUse(StateSnapshot state, PortConfig port) => port.Protocol switch
    {
        PortProtocol.Udp when port.Published == state.Cluster?.Spec.DataPort => "for traffic between nodes",
        PortProtocol.Tcp when state.Nodes.Values.Any(node =>
            node.ManagerAddress.EndsWith($":{port.Published}", StringComparison.Ordinal)) => "by the managers",
        PortProtocol.Tcp when state.Access is { TlsPort: > 0 } access && port.Published == access.TlsPort =>
            "by the API",
        _ => null,
    };

    /// <summary>Host-mode ports, both requested and dynamically assigned to tasks.</summary>
    private static Dictionary<HostPort, Service> HostPortsOf(StateSnapshot state, ServiceId except)
    {
        var all = new Dictionary<HostPort, Service>();
        foreach (var service in state.Services.Values)
        {
            if (service.Id == except || service.Spec.Endpoint is not { Ports.IsEmpty: false } endpoint)
                continue;
            foreach (var port in HostPort.Of(service.Spec))
                all.TryAdd(port with { Address = "" }, service);
            var hasDynamicHostPorts = endpoint.Ports.Any(port =>
                port.Mode == PublishMode.Host && (port.Published == 0 || port.PublishedEnd != 0));
            if (!hasDynamicHostPorts)
                continue;
            foreach (var task in state.TasksOf(service.Id).Values.Where(TaskTable.OccupiesNode))
                foreach (var port in task.Allocation?.Ports ?? [])
                    all.TryAdd(KeyOf(port), service);
        }
        return all;
    }

    /// <summary>Omits the listen address, because an ingress port takes its number on all addresses.</summary>
    private static HostPort KeyOf(PortConfig port) => new(port.Protocol, port.Published);
}

/// <param name="Owner">the name of the service that has the port; null unless it is in the same namespace</param>
public sealed record PortConflict(PortConfig Port, string Message, string? Owner = null, bool IsDataPort = false);
