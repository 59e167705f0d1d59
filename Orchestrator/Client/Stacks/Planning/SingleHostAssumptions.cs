using System.Net;
using Orchestrator.Client.Stacks.Reading;

namespace Orchestrator.Client.Stacks.Planning;

/// <summary>Warns of settings that rely on Docker Compose's single host and long-lived containers.</summary>
internal static class SingleHostAssumptions
{
    public static void Warn(
        ImmutableArray<PlannedService> services, ImmutableArray<DesiredNetworkDto> networks, ProblemList problems)
    {
        var separable =
            from caller in services
            where caller.Spec.TaskTemplate!.Networks is [{ Target: "host" }]
            from callee in services
            where (callee.Spec.EndpointSpec?.Ports ?? []).Any(IsOnLoopback) && !HaveSameConstraints(caller, callee)
            select (caller, callee);
        foreach (var (caller, callee) in separable)
            problems.Warning(caller.Source, $"services.{caller.Key}", $"it reaches the loopback port of {callee.Key} "
                + "only on the same node: give both services the constraint node.hostname==NAME");
        foreach (var service in services.Where(service => service.Spec.Mode?.Replicated?.Replicas > 1))
            if (service.Spec.EndpointSpec?.Ports?.FirstOrDefault(IsFixedOnAddress) is { } port)
                problems.Warning(service.Source, $"services.{service.Key}.ports", "each replica needs its own node, "
                    + $"because the port is published on {port.HostIp}: add nodes, or run one replica");
        var unattachable = networks.Where(network => network.Spec is { Attachable: false })
            .Select(network => network.Name).ToList();
        foreach (var service in services
            .Where(service => MayStartContainers(service) && unattachable.Exists(name => Mentions(service, name))))
            problems.Warning(service.Source, $"services.{service.Key}", "containers that it starts through Docker's "
                + "socket cannot join the network that it names: give a new network attachable: true");
    }

    private static bool MayStartContainers(PlannedService service) =>
        (service.Spec.TaskTemplate!.ContainerSpec!.Mounts ?? [])
        .Any(mount => mount is { ReadOnly: false, Source: "/var/run/docker.sock" or "/run/docker.sock" });

    /// <summary>Backup tools and monitoring agents mount the socket too, but name no network for containers.</summary>
    private static bool Mentions(PlannedService service, string network) =>
        service.Spec.TaskTemplate!.ContainerSpec is { } container && (container.Env ?? []).Concat(container.Args ?? [])
            .Any(text => text.Contains(network, StringComparison.Ordinal));

    private static bool IsFixedOnAddress(PortConfigDto port) =>
        port is { HostIp.Length: > 0, PublishedPort: > 0, PublishedPortEnd: null or 0 };

    private static bool IsOnLoopback(PortConfigDto port) =>
        IPAddress.TryParse(port.HostIp, out var address) && IPAddress.IsLoopback(address);

    private static bool HaveSameConstraints(PlannedService first, PlannedService other) =>
        first.Spec.TaskTemplate!.Placement?.Constraints is [_, ..] constraints
        && constraints.ToHashSet().SetEquals(other.Spec.TaskTemplate!.Placement?.Constraints ?? []);
}
