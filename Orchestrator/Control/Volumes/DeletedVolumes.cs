namespace Orchestrator.Control.Volumes;

/// <summary>Decides which records end with the Docker volumes that a user has deleted through the Docker API. Without
/// its record, a volume starts empty. Pure.</summary>
public static class DeletedVolumes
{
    /// <summary>A record stays if a stale copy exists, because the user must then choose between that and an empty
    /// volume. It also stays if the deleted volume only had the name of a missing copy.</summary>
    /// <param name="before">the state before the deletion</param>
    public static ImmutableArray<Volume> RecordsOf(StateSnapshot before, Node node, IReadOnlySet<string> engineNames)
    {
        if (!node.Description.Capabilities.HasFlag(AgentCapabilities.Volumes))
            return [];
        var users = new VolumeUsers(before);
        return
        [
            .. before.VolumesOn(node.Id).Where(copy => engineNames.Contains(copy.EngineName) && !users.IsMissing(copy)
                && before.CopiesOf(copy.Name).All(other => !other.IsStale)),
        ];
    }

    public static IEnumerable<Volume> Remaining(StateSnapshot state, ImmutableArray<Volume> records) =>
        records.SelectMany(record => state.CopiesOf(record.Name).Where(copy => copy.Id == record.Id));

    /// <summary>The node confirms the removal with a new list of its volumes. A record that was deleted at once could
    /// return from the old list.</summary>
    public static IEnumerable<Change> RequestRemoval(
        StateSnapshot state, ImmutableArray<Volume> records, string requestId, DateTimeOffset now)
    {
        var changeSet = new VolumeChangeSet(state, now);
        foreach (var copy in Remaining(state, records).Where(copy => copy is { IsActive: true, Lock: null }))
            changeSet.Put(VolumeWrites.WithRemovalRequest(copy, requestId));
        return changeSet.Changes;
    }
}
