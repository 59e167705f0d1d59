using Orchestrator.Control.Networks;

namespace Orchestrator.Control.Scheduling.Explaining;

/// <summary>Explains network and port rejections. Call each method only after its filter has failed.</summary>
public static class NetworkRejections
{
    internal static RejectionDetail LostNetwork(TaskGroupContext group) => new(
        $"required network {group.Request.MissingNetwork} was removed", "attach the service to another network");

    internal static RejectionDetail Encryption(TaskGroupContext group) => new(
        $"network {group.Request.EncryptedNetwork!.Spec.Name} is encrypted, and "
            + NoEncryption.Describe(group.Networks.UnencryptedNodes),
        NoEncryption.Remedy);

    internal static RejectionDetail CutOff(TaskGroupContext group)
    {
        var (cause, remedy) = PlainOverlay.ProblemOf(group.Networks.State)!.Value;
        return new($"overlay traffic between the node and other nodes is stopped: {cause}", remedy);
    }

    internal static RejectionDetail Addresses(TaskGroupContext group)
    {
        var full = group.Networks.FirstFull(group.Request.Networks)!;
        return new(
            $"all {AddressSpace.Of(full).Count} addresses of network {full.Spec.Name} "
                + $"({string.Join(", ", Subnets.Of(full))}) are in use",
            $"stop unneeded tasks on the network, or {group.Networks.RemedyFor(full)}");
    }

    internal static RejectionDetail PublishedPort(TaskGroupContext group)
    {
        var port = group.Request.Ports.First(port =>
            group.Networks.PublisherOf(port) is { } other && other.Id != group.Request.Service);
        var name = Namespaces.Describe(group.Request.Spec.Namespace, group.Networks.PublisherOf(port)!);
        return new(
            $"port {port.Number}/{ProtocolName.Of(port.Protocol)} is published on every node by {name}",
            $"publish another port, or remove the port from {name}");
    }

    public static RejectionDetail Node(Node node) => node switch
    {
        { Description.Networking: null } => new(
            "the node has not reported its networking", "run swarmnet doctor on the node"),
        { Description.Networking.Error: { Length: > 0 } error } => new(
            $"networking is unavailable on the node: {error}", "run swarmnet doctor on the node"),
        _ => new("the node has no overlay node number yet",
            $"wait for the node to connect; at most {Defaults.MaxNodeNumber} nodes can have a number"),
    };
}
