using Orchestrator.Control.Upgrades;

namespace Orchestrator.Control.Volumes;

/// <summary>A unit of work over the volume table: it loads records on first use, and collects uncommitted changes.
/// </summary>
internal sealed class VolumeChangeSet(StateSnapshot state, DateTimeOffset now)
{
    private readonly Dictionary<string, List<Volume>> _copies = new(StringComparer.Ordinal);
    private readonly Dictionary<(string Name, string Slot), Volume> _bySlot = [];
    private readonly SortedDictionary<string, Change> _changes = new(StringComparer.Ordinal);

    public StateSnapshot State => state;

    public DateTimeOffset Now => now;

    /// <summary>The store allows one bound copy per volume, so a bound copy comes after the old one's change.</summary>
    public IEnumerable<Change> Changes => _changes.Values.OrderBy(change => change.Value is Volume { IsBound: true });

    public static Change ChangeOf(Volume volume) =>
        volume.Meta.Version == 0 ? Change.Create(volume) : Change.Update(volume);

    /// <summary>Includes stale copies.</summary>
    public IReadOnlyList<Volume> CopiesOf(string name) => Load(name);

    public Volume? ActiveOn(string name, NodeId node) => Load(name).Find(copy => copy.NodeId == node && copy.IsActive);

    /// <summary>The active copy with the data of a replica, such as <c>db.1</c>.</summary>
    public Volume? OfSlot(string name, string slot)
    {
        Load(name);
        return _bySlot.GetValueOrDefault((name, slot));
    }

    /// <summary>Creates a record without adding it to the change set.</summary>
    /// <param name="idSeed">unique text from which the ID is derived</param>
    public Volume New(string name, Node node, string idSeed) => new()
    {
        Id = $"{StableHash.Of($"{idSeed}/{name}"):x16}",
        Meta = ObjectMeta.New(now),
        Name = name,
        EngineName = name,
        NodeId = node.Id,
        Hostname = node.Description.Hostname,
        Owner = Load(name).Where(copy => copy.Owner is not null).MaxBy(copy => copy.IsActive)?.Owner,
        HostPath = PathOf(name),
        IsManagedPath = PathOf(name) is not null,
    };

    /// <returns>the value of <see cref="Volume.IsUnlisted"/> for a copy that becomes active</returns>
    public bool IsUnlisted(Volume copy) =>
        state.AllowsNewFields() && !copy.IsFolder
        && state.Node(copy.NodeId)?.Description.Volumes?.Find(copy.EngineName)?.Id != copy.Id;

    /// <summary>Adds or updates a copy. If that may change which copy is active, the copy gets a new generation (a
    /// timestamp), so that a cluster restored from a backup can identify the newest copy.</summary>
    public Volume Put(Volume volume)
    {
        var copies = Load(volume.Name);
        var old = copies.Find(copy => copy.NodeId == volume.NodeId && copy.EngineName == volume.EngineName);
        var mayChangeActiveCopy = old is null ? copies.Count > 0 : old.IsStale != volume.IsStale;
        return PutKeepingGeneration(mayChangeActiveCopy ? WithNextGeneration(volume) : volume);
    }

    public Volume WithNextGeneration(Volume volume)
    {
        var reported = state.Node(volume.NodeId)?.Description.Volumes?.Find(volume.EngineName)?.Identity;
        var highest = Load(volume.Name).Select(copy => copy.Generation).Append(reported?.Generation ?? 0).Max();
        return volume.WithGeneration(Math.Max(now.ToUnixTimeMilliseconds(), highest + 1));
    }

    /// <summary>Adds or updates a copy whose change happened earlier, or whose generation the caller has set.</summary>
    public Volume PutKeepingGeneration(Volume volume)
    {
        volume = volume with { Meta = volume.Meta.Touched(now) };
        RemoveFromCache(volume);
        Load(volume.Name).Add(volume);
        IndexSlots(volume);
        _changes[volume.Key] = ChangeOf(volume);
        return volume;
    }

    public void Delete(Volume volume)
    {
        RemoveFromCache(volume);
        if (volume.Meta.Version == 0)
            _changes.Remove(volume.Key);
        else
            _changes[volume.Key] = Change.Delete(volume);
    }

    private HostPath? PathOf(string name) => Load(name).MaxBy(copy => copy.IsActive)?.HostPath;

    private List<Volume> Load(string name)
    {
        if (_copies.TryGetValue(name, out var copies))
            return copies;
        copies = [.. state.CopiesOf(name)];
        copies.ForEach(IndexSlots);
        return _copies[name] = copies;
    }

    private void IndexSlots(Volume volume)
    {
        foreach (var slot in volume.IsActive ? volume.Slots : [])
            _bySlot[(volume.Name, slot)] = volume;
    }

    private void RemoveFromCache(Volume volume)
    {
        var copies = Load(volume.Name);
        var index = copies.FindIndex(copy => copy.NodeId == volume.NodeId && copy.EngineName == volume.EngineName);
        if (index < 0)
            return;
        foreach (var slot in copies[index].IsActive ? copies[index].Slots : [])
            _bySlot.Remove((volume.Name, slot));
        copies.RemoveAt(index);
    }
}
