namespace Orchestrator.Control.Store;

/// <summary>Compares two states of which one came from the other; it costs what has changed.</summary>
internal static class StateDifference
{
    /// <summary>The objects that are not the same in both.</summary>
    public static ImmutableArray<ChangedKey> Between(StateSnapshot before, StateSnapshot after) =>
        [.. StoredKinds.All.SelectMany(kind => kind.ChangedKeys(before, after))];
}
