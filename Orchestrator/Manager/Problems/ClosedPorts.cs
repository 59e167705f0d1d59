using Orchestrator.Control.Scheduling.Explaining;

namespace Orchestrator.Manager.Problems;

/// <summary>A node on which a routing mesh port reaches no task, with the reason that the node reports.</summary>
internal sealed record ClosedPorts(Node Node, string Reason)
{
    public static IEnumerable<ClosedPorts> Of(StateSnapshot state, Service service)
    {
        if (service.IngressPorts.IsEmpty)
            yield break;
        // A node reports a port that another process holds as "tcp/80 nginx (812)".
        string[] prefixes = [.. service.IngressPorts.Select(
            port => $"{ProtocolName.Of(port.Protocol)}/{port.Published} ")];
        foreach (var node in state.Nodes.Values.Where(node => node.IsReady))
            if (ProblemOf(node) is { } problem)
                yield return new ClosedPorts(node, problem);
            else
                foreach (var conflict in node.Description.Networking!.PortConflicts)
                    if (prefixes.Any(prefix => conflict.StartsWith(prefix, StringComparison.Ordinal)))
                        yield return new ClosedPorts(node, conflict);
    }

    /// <summary>Why the node has no overlay networking, as the scheduler would explain it; null if it works.</summary>
    public static string? ProblemOf(Node node) =>
        node.Description.Networking is { Error: "" } ? null : NetworkRejections.Node(node).Problem;
}
