namespace Orchestrator.Control.Volumes;

/// <summary>Decides which records end with the Docker volumes that a user has deleted through the Docker API. Without
/// its record, a volume starts empty. Pure.</summary>
public static class DeletedVolumes
{
    /// <summary>The IDs of the records that would end with the node's Docker volumes, by the volumes' names.</summary>
    /// <remarks>A record stays if a stale copy exists, because the user must then choose between that and an empty
    /// volume. It also stays if the deleted volume only had the name of a missing copy, or if the node is
    /// outdated, and so gets no removal request to confirm.</remarks>
    /// <param name="before">the state before the deletion</param>
    public static ImmutableSortedDictionary<string, string> RecordsOn(StateSnapshot before, Node node)
    {
        if (node.IsOutdated || !node.Description.Capabilities.HasFlag(AgentCapabilities.Volumes))
            return StringMap.Empty;
        var users = new VolumeUsers(before);
        return StringMap.Empty.SetItems(
            from copy in before.VolumesOn(node.Id)
            where !copy.IsFolder && !users.IsMissing(copy)
                && before.CopiesOf(copy.Name).All(other => !other.IsStale)
            select KeyValuePair.Create(copy.EngineName, copy.Id));
    }

    public static IEnumerable<Volume> Remaining(StateSnapshot state, NodeId node, IReadOnlySet<string> records) =>
        state.VolumesOn(node).Where(copy => records.Contains(copy.Id));

    /// <summary>The node confirms the removal with a new list of its volumes. A record that was deleted at once could
    /// return from the old list.</summary>
    public static IEnumerable<Change> RequestRemoval(
        StateSnapshot state, NodeId node, IReadOnlySet<string> records, string requestId, DateTimeOffset now)
    {
        var changeSet = new VolumeChangeSet(state, now);
        foreach (var copy in Remaining(state, node, records).Where(copy => copy is { IsActive: true, Lock: null }))
            changeSet.Put(VolumeWrites.WithRemovalRequest(copy, requestId));
        return changeSet.Changes;
    }
}
