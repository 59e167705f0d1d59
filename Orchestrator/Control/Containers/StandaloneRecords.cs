namespace Orchestrator.Control.Containers;

/// <param name="RecordId">the <see cref="StandaloneContainer.Id"/> in its label; empty without one</param>
public sealed record ObservedContainer(
    string Id, string RecordId, string Name, bool IsActive, ImmutableArray<PortConfig> BoundPorts);

/// <summary>Syncs the records of standalone (<c>docker run</c>) containers with their engine's listing. A record with
/// no container ID is a reservation: it holds the name and resources while the container is created. Pure.</summary>
public static class StandaloneRecords
{
    /// <summary>A reservation that has no container after this time counts as abandoned by its manager.</summary>
    public static readonly TimeSpan ReservationLifetime = TimeSpan.FromMinutes(2);

    /// <param name="state">must be read before the listing, or a newly created container would seem removed</param>
    /// <returns>changes to commit separately; each is rejected if its record has been modified since</returns>
    public static IEnumerable<Change> Decide(
        StateSnapshot state, NodeId node, IReadOnlyList<ObservedContainer> listed, DateTimeOffset now)
    {
        var byId = listed.ToLookup(container => container.Id);
        var byLabel = listed.ToLookup(container => container.RecordId);
        foreach (var stored in state.Standalones.Values.Where(container => container.NodeId == node))
        {
            var isReserved = stored.ContainerId.Length == 0;
            if ((isReserved ? byLabel[stored.Id] : byId[stored.ContainerId]).FirstOrDefault() is not { } container)
            {
                if (!isReserved || now - stored.Meta.UpdatedAt > ReservationLifetime)
                    yield return Change.Delete(stored);
                continue;
            }
            var nameOwner = state.Named(StoredKinds.Standalones, container.Name)?.Id ?? stored.Id;
            var hasSamePorts = container.BoundPorts.SequenceEqual(stored.BoundPorts);
            var observed = stored with
            {
                ContainerId = container.Id,
                Name = nameOwner == stored.Id ? container.Name : "",
                IsActive = container.IsActive,
                BoundPorts = hasSamePorts ? stored.BoundPorts : container.BoundPorts,
            };
            if (observed != stored)
                yield return Change.Update(observed with { Meta = stored.Meta.Touched(now) });
        }
    }
}
