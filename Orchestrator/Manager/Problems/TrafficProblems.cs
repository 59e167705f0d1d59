namespace Orchestrator.Manager.Problems;

/// <summary>Connected nodes whose tasks cannot reach each other. Pure.</summary>
internal static class TrafficProblems
{
    /// <summary>A firewall breaks many links, so each is attributed to the end with more broken links.</summary>
    public static IEnumerable<Problem> Of(StateSnapshot state)
    {
        if (state.Nodes.Values.All(node => node.Description.Networking is not { UnreachablePeers.IsEmpty: false }))
            yield break;
        var nodes = state.Nodes.Values
            .Where(node => node is { IsReady: true, Number: > 0, Description.Networking.Error.Length: 0 })
            .ToDictionary(node => node.Number);
        var links = nodes.Values.SelectMany(node => node.Description.Networking!.UnreachablePeers
            .Where(nodes.ContainsKey)
            .SelectMany(peer => new[] { (From: node.Number, To: peer), (From: peer, To: node.Number) }))
            .Distinct().ToLookup(link => link.From, link => link.To);
        var reported = new HashSet<int>();
        foreach (var peers in links.OrderByDescending(group => group.Count()).ThenBy(group => group.Key))
        {
            if (peers.All(reported.Contains))
                continue;
            reported.Add(peers.Key);
            var node = nodes[peers.Key];
            var others = RouteProblems.Names([.. peers.Order().Select(peer => nodes[peer].Description.Hostname)]);
            var finding = new Finding(Severity.Warn, "networks",
                $"tasks on node {node.Description.Hostname} cannot reach tasks on {others}",
                "the nodes are connected to the managers, but their overlay traffic is dropped",
                "run swarmnet doctor on these nodes, and allow the UDP port that it names in every firewall between");
            yield return Problem.Of(ProblemKind.Network, node, finding) with { IsCritical = true };
        }
    }
}
