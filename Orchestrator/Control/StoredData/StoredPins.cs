using Orchestrator.Control.Volumes;
using Orchestrator.Control.Volumes.Paths;
using Orchestrator.Core.StoredData;

namespace Orchestrator.Control.StoredData;

/// <summary>Translates between the records of host paths and the pins of version 0.7. Pins stay the stored form until
/// the last manager is upgraded. Pure.</summary>
internal static class StoredPins
{
    /// <summary>Of all namespaces. A copy is as old as the oldest record of its services.</summary>
    public static IEnumerable<Volume> CopiesIn(StateSnapshot state) =>
        from record in state.AllNamespaces.Placements.Values
        from path in record.Pin?.Paths ?? []
        group (record, path) by (record.Namespace, path.Source, record.Pin!.NodeId) into uses
        let merged = new HostPath
        {
            Source = uses.Key.Source, Name = uses.MaxBy(use => use.path.Name.Length).path.Name,
            IsWritable = uses.Any(use => use.path.IsWritable),
        }
        // The pin lists its paths newest first, which only their times can say here.
        let createdAt = uses.Min(use => use.record.Meta.CreatedAt.AddTicks(-use.record.Pin!.Paths.IndexOf(use.path)))
        select PathCopies.New(
            uses.Key.Namespace, merged, uses.Key.NodeId, uses.First().record.Pin!.Hostname,
            ObjectMeta.New(createdAt)) with
        {
            IsCreated = uses.Any(use => use.record.Pin!.IsConfirmed),
            Slots = [.. uses.Select(use => PathCopies.SlotOf(use.record.DisplayName)).Distinct()],
        };

    /// <summary>Replaces the pins. Those of a removed namespace have nothing to belong to.</summary>
    public static IEnumerable<Change> Migrate(StateSnapshot state) => CopiesIn(state)
        .Where(copy => copy.Namespace.Length == 0 || state.All(StoredKinds.Namespaces).ContainsKey(copy.Namespace))
        .Select(Change.Create)
        .Concat(state.Placements.Values.Where(record => record.Pin is not null)
            .Select(record => Change.Update(record with { Pin = null })));

    /// <param name="changed">by key; a record without slots is deleted</param>
    public static IEnumerable<Change> Write(
        StateSnapshot state, SortedDictionary<string, Volume> changed, DateTimeOffset now)
    {
        if (changed.Count == 0)
            return [];
        var isChanged = CopiesIn(state).ToLookup(copy => changed.ContainsKey(copy.Key));
        var copiesByService = changed.Values.OrderByDescending(copy => copy.Meta.CreatedAt).Concat(isChanged[false])
            .SelectMany(ServicesOf, (copy, service) => (copy, service)).ToLookup(use => use.service, use => use.copy);
        var records =
            from service in changed.Values.Concat(isChanged[true]).SelectMany(ServicesOf).Distinct()
            select PlacementRecords.RecordOf(state, service, now) with { Pin = PinOf([.. copiesByService[service]]) };
        return PlacementRecords.Changes(state, [.. records], now);

        static IEnumerable<string> ServicesOf(Volume copy) =>
            copy.ServiceNames().Select(name => Namespaces.Qualify(copy.Namespace, name));
    }

    private static HostPathPin? PinOf(List<Volume> copies) => copies is not [var newest, ..] ? null : new()
    {
        NodeId = newest.NodeId, Hostname = newest.Hostname,
        Paths = [.. copies.Where(copy => copy.NodeId == newest.NodeId).Select(copy => copy.HostPath!)],
        IsConfirmed = copies.Exists(copy => copy.NodeId == newest.NodeId && copy.IsCreated),
    };
}
