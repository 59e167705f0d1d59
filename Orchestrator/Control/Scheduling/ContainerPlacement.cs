using Orchestrator.Control.Networks;
using Orchestrator.Control.Usage;

namespace Orchestrator.Control.Scheduling;

/// <summary>Chooses the node of one standalone container, with the filters and strategies of tasks. Pure.</summary>
/// <param name="Node">null when none fits</param>
/// <param name="Rejections">for each node that does not fit, its name and the first reason</param>
public sealed record ContainerPlacement(Node? Node, ImmutableArray<string> Rejections)
{
    /// <param name="extraFilter">returns the reason to reject a node, or null</param>
    /// <param name="preferred">wins among the nodes that satisfy the most soft constraints and affinities</param>
    /// <param name="seed">the random strategy's seed; unique for each container</param>
    public static ContainerPlacement Choose(
        StateSnapshot state, ServiceSpec spec, Func<Node, string?> extraFilter, NodeId? preferred, string seed,
        UsageSnapshot? usage = null)
    {
        var (nodes, addresses) = (new CandidateTable(state, usage), new TaskAddresses(state));
        RetainedResources.AddTo(nodes, state); // the capacity that is reserved for replacements of stopped tasks
        // The filters and the ranking work on groups of tasks, so the container poses as a service with one task.
        var request = new SchedulingRequest(new ServiceId(seed), revision: 0, spec, state);
        var colocation = new Colocation(state, nodes);
        var group = new TaskGroupContext(request, nodes, colocation, new CycleNetworks(state, addresses));
        var (eligible, rejections) = (new List<Candidate>(), ImmutableArray.CreateBuilder<string>());
        foreach (var candidate in nodes.All)
        {
            var reason = extraFilter(candidate.Node)
                ?? NodeFilters.All.FirstFailing(group, candidate)?.Detail(group, candidate).Problem;
            if (reason is null)
                eligible.Add(candidate);
            else
                rejections.Add($"{candidate.Hostname}: {reason}");
        }
        rejections.Sort(StringComparer.Ordinal);
        var best = eligible.OrderBy(candidate => group.RankOf(candidate).SoftViolations)
            .ThenBy(candidate => candidate.Node.Id != preferred)
            .ThenBy(candidate =>
                request.Strategy == SchedulingStrategy.Random ? StableHash.Of(seed + candidate.Node.Key, 0) : 0)
            .ThenBy(group.RankOf).FirstOrDefault();
        return new(best?.Node, rejections.ToImmutable());
    }

    public static bool MeetsConstraints(Node node, ServiceSpec spec) =>
        ParsedConstraints.Of(spec).Hard.All(constraint => constraint?.Matches(node) == true);
}
