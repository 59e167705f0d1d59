using Orchestrator.Control.Volumes;

namespace Orchestrator.Control.Scheduling.Locality;

/// <summary>Lets one scheduling cycle choose among the nodes that suit a new pin equally well, as when none has data at
/// an absolute path. The first placement decides for all services that share the pin's paths.</summary>
internal sealed class OpenPins(StateSnapshot state)
{
    private readonly Dictionary<string, (Node Node, List<PlacementRecord> Group)> _chosen = new(StringComparer.Ordinal);

    /// <param name="pin">the stored pin of the spec</param>
    public IEnumerable<NodeId> NodesFor(ServiceSpec spec, HostPathPin pin)
    {
        if (_chosen.TryGetValue(HostPathPins.KeyOf(spec), out var choice))
            return [choice.Node.Id];
        return OpenGroupOf(spec) is { } group
            ? pin.Alternatives.Where(id => group.TrueForAll(record => record.Pin!.Alternatives.Contains(id)))
                .Prepend(pin.NodeId)
            : [pin.NodeId];
    }

    /// <returns>the records to store with the placement</returns>
    public ImmutableArray<PlacementRecord> Place(ServiceSpec spec, Node node)
    {
        if (!_chosen.TryGetValue(HostPathPins.KeyOf(spec), out var choice))
        {
            if (OpenGroupOf(spec) is not { } group)
                return [];
            choice = (node, group);
            foreach (var record in group)
                _chosen[record.Key] = choice;
        }
        return
        [
            .. choice.Group.Where(record => record.Pin!.Alternatives.Contains(choice.Node.Id))
                .Select(record => record with { Pin = record.Pin!.MovedTo(choice.Node) }),
        ];
    }

    /// <returns>null once a task of the group has had a node, or if its files are in a project folder</returns>
    private List<PlacementRecord>? OpenGroupOf(ServiceSpec spec)
    {
        if (HostPathPins.Of(state, spec) is not { IsConfirmed: false, Alternatives.IsEmpty: false })
            return null;
        var group = HostPathPins.WithRecordsSharingData(
            [state.Placements[HostPathPins.KeyOf(spec)]],
            HostPathPins.RecordsIn(state, spec.Namespace).Where(record => ServiceOf(record) is not null));
        return group.TrueForAll(IsOpen) ? group : null;
    }

    private bool IsOpen(PlacementRecord record) => !record.Pin!.IsConfirmed && !record.Pin.HasProjectPaths
        && ServiceOf(record) is { } service && state.TasksOf(service.Id).Values.All(task => task.NodeId is null);

    private Service? ServiceOf(PlacementRecord record) => state.In(record.Namespace).ServiceNamed(record.DisplayName);
}
