using Orchestrator.Allocation;
using Orchestrator.Model;

namespace Orchestrator.Scheduling.Explaining;

/// <summary>Why tasks cannot join their networks, or publish their ports; each asked only when it is so.</summary>
internal static class NetworkRefusals
{
    public static RefusalDetail LostNetwork(SpecialNodes group) => new(
        $"asked the network {group.Request.LostNetwork}, it was removed", "name another network in the service");

    public static RefusalDetail Encryption(SpecialNodes group) => new(
        $"network {group.Request.EncryptedNetwork!.Spec.Name} is encrypted, and "
            + OpenNodes.Describe(group.Networks.Open),
        OpenNodes.Remedy);

    public static RefusalDetail Addresses(SpecialNodes group)
    {
        var full = group.Networks.FirstFull(group.Request.Networks)!;
        return new(
            $"all {AddressSpace.Of(full).Count} addresses of network {full.Spec.Name} "
                + $"({string.Join(", ", Subnets.Of(full))}) are in use",
            $"end tasks on it that are not needed, or {group.Networks.RemedyFor(full)}");
    }

    public static RefusalDetail PublishedPort(SpecialNodes group)
    {
        var port = group.Request.Ports.First(port =>
            group.Networks.PublisherOf(port) is { } other && other.Id != group.Request.Service);
        var name = group.Networks.PublisherOf(port)!.Spec.Name;
        return new(
            $"port {port.Number}/{RefusalDetails.ProtocolOf(port.Protocol)} is published on every node by {name}",
            $"publish another port, or take it from {name}");
    }

    public static RefusalDetail Node(Node node) => node switch
    {
        { Description: { Networking: null, DaemonVersion: var version } } => new(
            $"its version of swarmnet{(version.Length > 0 ? $" ({version})" : "")} knows no networks",
            "upgrade swarmnet there"),
        { Description.Networking.Error: { Length: > 0 } error } => new(
            $"it cannot carry networks: {error}", "see what is wrong there: swarmnet doctor"),
        { Number: > 0 } => new(
            "its version of swarmnet does not support networks with several subnets", "upgrade swarmnet there"),
        _ => new("it has no number in the networks yet",
            $"it gets one when it is heard of, if it is not beyond {Defaults.MostNodeNumbers} nodes"),
    };
}
