using System.Diagnostics.CodeAnalysis;
using Orchestrator.Control.Gateway;
using Orchestrator.Control.Secrets;

namespace Orchestrator.Control.Networks;

/// <summary>Allocates a service's exclusive resources: virtual IPs and published ports. Pure.</summary>
public static class ServiceAllocator
{
    /// <param name="desired">a new or updated service; existing allocations are kept</param>
    public static bool TryAllocate(
        StateSnapshot state, Service desired, [NotNullWhen(true)] out Service? service,
        [NotNullWhen(false)] out string? problem)
    {
        service = null;
        var view = state.In(desired.Namespace);
        problem = NetworkProblem(view, desired.Spec) ?? ServiceFiles.ProblemOf(view, desired.Spec)
            ?? RouteAdmission.Check(view, desired)?.Message;
        if (problem is not null)
            return false;
        var ports = state.Service(desired.Id)?.IngressPorts ?? [];
        if (!KeepsMovedPorts(view, desired)
            && !PublishedPorts.TryChoose(state.AllNamespaces, desired, out ports, out problem))
            return false;
        ImmutableArray<NetworkAddress> primary = [];
        problem = FindAddresses(state, desired, out var addresses)
            ?? FindPrimaryAddresses(state, desired, addresses, out primary);
        if (problem is not null)
            return false;
        if (!ports.IsEmpty && !addresses.IsEmpty && IngressAddress(state, desired.Id, addresses) is { } ingress)
            addresses = addresses.Add(ingress);
        if (state.Service(desired.Id) is { } stored)
        {
            addresses = FormerNetworks.KeptAddresses(state, desired, stored.VirtualAddresses).AddRange(addresses);
            primary = FormerNetworks.KeptAddresses(state, desired, stored.PrimaryAddresses).AddRange(primary);
            desired = desired with { FormerDynamicPorts = FormerPorts.DynamicAfter(state, stored, ports) };
        }
        service = desired with { VirtualAddresses = addresses, PrimaryAddresses = primary, IngressPorts = ports };
        return true;
    }

    /// <summary>Like <see cref="TryAllocate"/>, but adds subnets to networks that are full.</summary>
    /// <param name="growth">adds the subnets; commit it last, as other changes need the old network versions</param>
    public static bool TryAllocateGrowing(
        StateSnapshot state, Service desired, [NotNullWhen(true)] out Service? service,
        out ImmutableArray<Change> growth, [NotNullWhen(false)] out string? problem)
    {
        growth = [];
        if (TryAllocate(state, desired, out service, out problem))
            return true;
        growth = NetworkGrowth.Of(state.AllNamespaces, state.NetworksOf(desired.Spec));
        return !growth.IsEmpty && StateStore.After(state, new Transaction { Changes = growth }, out _) is { } grown
            && TryAllocate(grown, desired, out service, out problem);
    }

    /// <summary>Whether to leave the ingress ports as they are. A Kubernetes Service's ports carry its name. If it
    /// selects another workload, they move to that one at once, while both specs still describe the old state. An
    /// update that changes no port must not undo that move or fail on it.</summary>
    private static bool KeepsMovedPorts(StateSnapshot state, Service desired)
    {
        if (!WorkloadUpdates.AppliesTo(desired.Spec) || state.Service(desired.Id) is not { } stored)
            return false;
        var ports = desired.Spec.Endpoint?.Ports ?? [];
        return (stored.Spec.Endpoint?.Ports ?? []).SequenceEqual(ports)
            && (stored.IngressPorts.Any(IsNamedAfterService) || ports.Any(HasOtherOwner));

        bool IsNamedAfterService(PortConfig port) => state.Named(StoredKinds.ServiceNames, port.Name) is not null;

        bool HasOtherOwner(PortConfig port) => port.Mode == PublishMode.Ingress
            && state.IndexEntries.TryGetValue(IndexKey.Port(port), out var owner) && owner != desired.Key;
    }

    private static string? NetworkProblem(StateSnapshot state, ServiceSpec spec)
    {
        var publishes = spec.Endpoint?.Ports.Any(port => port.Mode == PublishMode.Ingress) == true;
        foreach (var attachment in spec.Template.Networks)
        {
            if (attachment.Network is NodeNetworks.Host or NodeNetworks.None && publishes)
                return $"a task on the network {attachment.Network} cannot publish ports through the routing "
                    + "mesh: use another network, or do not publish ports";
            if (NodeNetworks.Has(attachment.Network))
                continue;
            if (state.Network(new NetworkId(attachment.Network)) is not { } network)
                return $"network {attachment.Network} not found";
            if (network.Spec.Ingress)
                return $"Service cannot be explicitly attached to the ingress network \"{network.Spec.Name}\"";
        }
        // A service without networks joins the ingress network for a domain, or to be isolated from other namespaces,
        // unless it shares another task's network.
        var joinsIngress = spec.Template.Networks.IsEmpty
            && (spec.Namespace.Length > 0 || GatewayOptions.Domains.IsSet(spec))
            && !Dependencies.Of(spec).Any(dependency => dependency.Network);
        return (publishes || joinsIngress) && state.NetworksOf(spec).IsEmpty
            ? "service needs ingress network, but no ingress network is present: "
                + "swarmnet network create --driver overlay --ingress ingress"
            : null;
    }

    /// <summary>The ingress VIP is only shown in Docker's API and carries no traffic, so it is optional.</summary>
    private static NetworkAddress? IngressAddress(
        StateSnapshot state, ServiceId service, ImmutableArray<NetworkAddress> others)
    {
        if (state.IngressNetwork is not { } ingress || others.Any(address => address.Network == ingress.Id))
            return null;
        return KeptOrFree(state, ingress, service, state.Service(service)?.VirtualAddresses ?? []);
    }

    /// <summary>Allocates the VIPs of a database's primary replica. A dnsrr service gets them too, because an address
    /// in a client's DNS cache must still reach the primary after a failover.</summary>
    /// <returns>the problem, or null</returns>
    private static string? FindPrimaryAddresses(
        StateSnapshot state, Service desired, ImmutableArray<NetworkAddress> serviceVips,
        out ImmutableArray<NetworkAddress> addresses)
    {
        addresses = [];
        if (ServiceOptions.Primary.Read(desired.Spec.Labels) is null)
            return null;
        var kept = state.Service(desired.Id)?.PrimaryAddresses ?? [];
        foreach (var network in state.NetworksOf(desired.Spec).Where(network => !network.Spec.Ingress))
        {
            var serviceVip = serviceVips.FirstOrDefault(ip => ip.Network == network.Id);
            if (KeptOrFree(state, network, desired.Id, kept, serviceVip) is not { } address)
                return $"network {network.Spec.Name} ({network.Subnet}) has no address left for "
                    + $"primary.{desired.Spec.Name}: stop workloads that do not need the network, or "
                    + NetworkGrowth.RemedyFor(state, network);
            addresses = addresses.Add(address);
        }
        return null;
    }

    /// <returns>the problem, or null</returns>
    private static string? FindAddresses(
        StateSnapshot state, Service desired, out ImmutableArray<NetworkAddress> addresses)
    {
        addresses = [];
        if (desired.Spec.Endpoint?.Mode == EndpointMode.DnsRoundRobin)
            return null;
        var kept = state.Service(desired.Id)?.VirtualAddresses ?? [];
        foreach (var network in state.NetworksOf(desired.Spec))
        {
            if (KeptOrFree(state, network, desired.Id, kept) is not { } address)
                return $"network {network.Spec.Name} ({network.Subnet}) has no address left for a service: stop "
                    + "workloads that do not need the network, use --endpoint-mode dnsrr, or "
                    + NetworkGrowth.RemedyFor(state, network);
            addresses = addresses.Add(address);
        }
        return null;
    }

    private static NetworkAddress? KeptOrFree(
        StateSnapshot state, SwarmNetwork network, ServiceId service, ImmutableArray<NetworkAddress> kept,
        NetworkAddress? taken = null) =>
        kept.FirstOrDefault(address => address.Network == network.Id)
        ?? (FreeAddress.TryFind(state, network, service.Value, out var free, taken) ? free : null);
}
