using Orchestrator.Control.Safety;
using Orchestrator.Control.Scheduling.Affinities;
using Orchestrator.Control.Scheduling.Sharing;
using Orchestrator.Control.Store;

namespace Orchestrator.Control.Scheduling;

/// <summary>Resolves affinities and sharing dependencies against the state and this run's placements.</summary>
internal sealed class Colocation
{
    private readonly StateSnapshot _state;
    private readonly CandidateTable _table;
    private readonly Dictionary<string, AffinityIndex> _affinities = new(StringComparer.Ordinal);

    public Colocation(StateSnapshot state, CandidateTable table)
    {
        (_state, _table) = (state, table);
    }

    public RunPlacements Placed { get; } = new();

    public GroupAffinities AffinitiesOf(SchedulingRequest request) => IndexOf(request).For(request);

    public GroupDependencies DependenciesOf(SchedulingRequest request) =>
        SharedTasks.Of(request, _state, _table, Placed);

    /// <summary>The nodes of the other <see cref="MemberServices"/>; a node is listed once per member on it.</summary>
    public IEnumerable<Candidate> NodesOfMembers(SchedulingRequest request)
    {
        if (!request.Spec.Template.HasMounts() || _state.Service(request.Service) is not { } service)
            return [];
        return MemberServices.OthersOf(_state, service).SelectMany(member =>
            _state.PlacedOf(member.Id).Select(placed => _table.Find(placed.Key)).OfType<Candidate>()
                .Union(Placed.Of(member.Id).Select(placed => _table[placed.Node])));
    }

    /// <summary>The services whose tasks must be on a node for the group to run there.</summary>
    public IReadOnlySet<ServiceId> NeededBy(SchedulingRequest request) =>
        SharedTasks.WithDependencies(
            request.Dependencies, IndexOf(request).NeededBy(request), _state.In(request.Spec.Namespace));

    /// <summary>Affinities match only within the request's namespace.</summary>
    private AffinityIndex IndexOf(SchedulingRequest request)
    {
        var ns = request.Spec.Namespace;
        if (!_affinities.TryGetValue(ns, out var index))
            _affinities.Add(ns, index = new AffinityIndex(_state.In(ns), _table, Placed));
        return index;
    }
}
