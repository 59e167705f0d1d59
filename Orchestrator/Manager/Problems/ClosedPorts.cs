using Orchestrator.Control.Scheduling.Explaining;
using Orchestrator.Control.Store;

namespace Orchestrator.Manager.Problems;

/// <summary>A node on which a routing mesh port reaches no task, with the reason that the node reports.</summary>
internal sealed record ClosedPorts(Node Node, string Reason)
{
    public static IEnumerable<ClosedPorts> Of(StateSnapshot state, Service service)
    {
        if (service.IngressPorts.IsEmpty)
            yield break;
        string[] ports = [.. service.IngressPorts.Select(
            port => $"{RefusalDetails.ProtocolOf(port.Protocol)}/{port.Published} ")];
        foreach (var node in state.Nodes.Values.Where(node => node.IsReady))
            if (ProblemOf(node) is { } problem)
                yield return new ClosedPorts(node, problem);
            else
                foreach (var taken in node.Description.Networking!.TakenPorts)
                    if (ports.Any(port => taken.StartsWith(port, StringComparison.Ordinal)))
                        yield return new ClosedPorts(node, taken);
    }

    /// <summary>Why the node has no overlay networking; null if it works.</summary>
    public static string? ProblemOf(Node node) =>
        node.Description.Networking is { Error: "" } ? null : NetworkRefusals.Node(node).Problem;
}
