namespace Orchestrator.Control.Store;

/// <summary>Diffs a snapshot against one derived from it, in time proportional to the changes.</summary>
public static class StateDifference
{
    public static ImmutableArray<ChangedKey> Between(StateSnapshot before, StateSnapshot after) =>
        [.. StoredKinds.All.SelectMany(kind => kind.ChangedKeys(before, after))];
}
