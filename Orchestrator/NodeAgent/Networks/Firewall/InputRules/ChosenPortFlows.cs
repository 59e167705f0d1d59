using Orchestrator.NodeAgent.Networks.Linux;

namespace Orchestrator.NodeAgent.Networks.Firewall.InputRules;

/// <summary>The engine chooses some host ports as a container starts, so their rules come late. This class deletes the
/// conntrack entries from that interval, which sends their clients through the input rules. Not thread-safe.</summary>
internal sealed class ChosenPortFlows(NetworkTools tools, NodeNetworkSettings settings)
{
    /// <summary>Each task's ports in the last pass. A task that is first seen with its ports, as after a restart of
    /// the daemon, keeps its connections.</summary>
    private Dictionary<TaskId, PortSet> _known = [];

    /// <param name="filtered">the ports to which the input rules now apply</param>
    public async Task EndEarlyAsync(IEnumerable<PublishedTask> published, PortSet filtered, CancellationToken ct)
    {
        var current = published.Where(task => task.Addresses.IsEmpty)
            .ToDictionary(task => task.Task, task => PortSet.UnionOf(task.Ports.Select(PortSet.Of)));
        var chosen = PortSet.UnionOf(
            from task in current
            where _known.ContainsKey(task.Key)
            select task.Value.Except(_known[task.Key]).Intersect(filtered));
        string[] matches =
        [
            .. from span in chosen.Spans
               from number in Enumerable.Range(span.First, span.Last - span.First + 1)
               select $"-p {ProtocolName.Of(span.Protocol)} --dport {number} --dst-nat",
        ];
        _known = current;
        if (matches.Length > 0)
            foreach (var family in Conntrack.Families(settings.HasIpv6))
                await new Conntrack(tools, settings.HostNetns).DeleteMatchingAsync(family, matches, ct);
    }
}
