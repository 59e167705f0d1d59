namespace Orchestrator.Control.Volumes;

/// <summary>Recognizes the copies that this cluster has named for a task since its last restore. If such a copy has no
/// record, the managers have deleted it because no task got a container. The engine may have created the Docker volume
/// all the same, but that has no data. Pure.</summary>
/// <remarks>The first half of an ID is the suffix of the copy's name, and the second half is a checksum.</remarks>
internal static class FreshCopyIds
{
    private const int Half = 8;

    public static string From(StateSnapshot state, string id)
    {
        var history = $"{state.Cluster?.Id}/{state.Cluster?.Restores.LastOrDefault()?.Id}";
        return $"{id[..Half]}{(uint)StableHash.Of($"{history}/{id[..Half]}"):x8}";
    }

    /// <summary>A node stores an identity with each copy that a container has mounted.</summary>
    public static bool IsUnused(StateSnapshot state, EngineVolume found) =>
        found is { Identity: null, Id.Length: 2 * Half } && found.Id == From(state, found.Id);
}
