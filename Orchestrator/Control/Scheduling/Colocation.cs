using Orchestrator.Control.Safety;
using Orchestrator.Control.Scheduling.Affinities;
using Orchestrator.Control.Scheduling.Sharing;

namespace Orchestrator.Control.Scheduling;

/// <summary>Resolves placement rules that refer to other tasks, including those placed in this scheduler pass:
/// affinities, and dependencies like Docker's <c>--network container:</c> and <c>--volumes-from</c>.</summary>
internal sealed class Colocation(StateSnapshot state, CandidateTable table)
{
    private readonly Dictionary<string, AffinityIndex> _affinities = new(StringComparer.Ordinal);

    public CyclePlacements Placed { get; } = new();

    public GroupAffinities AffinitiesOf(SchedulingRequest request) => IndexOf(request).For(request);

    public GroupDependencies DependenciesOf(SchedulingRequest request) => SharedTasks.Of(request, state, table, Placed);

    /// <summary>The nodes of the other members of the service's group, once per such service.</summary>
    public IEnumerable<Candidate> NodesOfDatabasePeers(SchedulingRequest request)
    {
        if (state.Service(request.Service) is not { } service || !ServiceGroups.IsCandidate(state, service))
            return [];
        return ServiceGroups.OthersOf(state, service).SelectMany(peer =>
            state.TaskCountsByNode(peer.Id).Select(placed => table.Find(placed.Key)).OfType<Candidate>()
                .Union(Placed.Of(peer.Id).Select(placed => table[placed.Node])));
    }

    /// <summary>The services whose tasks must be on a node before the requested tasks can run there.</summary>
    public IReadOnlySet<ServiceId> NeededBy(SchedulingRequest request) => SharedTasks.WithDependencies(
        request.Dependencies, IndexOf(request).NeededBy(request), state.In(request.Spec.Namespace));

    /// <summary>Affinities match only within the request's namespace.</summary>
    private AffinityIndex IndexOf(SchedulingRequest request) =>
        _affinities.Entry(request.Spec.Namespace) ??= new(state.In(request.Spec.Namespace), table, Placed);
}
