using Orchestrator.Control.Store;
using Orchestrator.Core.Names;

namespace Orchestrator.Control.Volumes;

/// <summary>
/// A unit of work over the volume table: it loads rows on first use, and collects uncommitted changes. Each row is one
/// copy of a named volume, on one node. A copy is active if tasks may use it, and stale once a reset or a failover has
/// replaced it. It is bound if every task that mounts the name must run on its node, as with a local PersistentVolume.
/// A copy's generation is the time of its last change between active and stale, and orders the copies of one name.
/// </summary>
internal sealed class VolumeDraft(StateSnapshot state, DateTimeOffset now)
{
    private readonly Dictionary<string, List<Volume>> _copies = new(StringComparer.Ordinal);
    private readonly Dictionary<(string Name, string Slot), Volume> _bySlot = [];
    private readonly SortedDictionary<string, Change> _changes = new(StringComparer.Ordinal);

    /// <summary>Bound copies come last: the store allows one per name, so the old one must be released first.</summary>
    public IEnumerable<Change> Changes => _changes.Values.OrderBy(change => change.Value is Volume { IsBound: true });

    public static Change ChangeOf(Volume volume) =>
        volume.Meta.Version == 0 ? Change.Create(volume) : Change.Update(volume);

    /// <summary>Includes stale copies.</summary>
    public IReadOnlyList<Volume> CopiesOf(string name) => Load(name);

    public Volume? ActiveOn(string name, NodeId node) => Load(name).Find(copy => copy.NodeId == node && copy.IsActive);

    /// <summary>The active copy with the data of this slot.</summary>
    public Volume? OfSlot(string name, string slot)
    {
        Load(name);
        return _bySlot.GetValueOrDefault((name, slot));
    }

    /// <summary>Creates a row without adding it to the draft.</summary>
    /// <param name="origin">unique text from which the ID is derived</param>
    public Volume New(string name, Node node, string origin) => new()
    {
        Id = $"{StableHash.Of($"{origin}/{name}"):x16}",
        Meta = ObjectMeta.New(now),
        Name = name,
        EngineName = name,
        NodeId = node.Id,
        Hostname = node.Description.Hostname,
    };

    /// <summary>Adds or updates a copy. If that may change which copy is active, the copy gets a new generation, so
    /// that a cluster restored from a backup can identify the newest one.</summary>
    public Volume Put(Volume volume)
    {
        var copies = Load(volume.Name);
        var old = copies.Find(copy => copy.NodeId == volume.NodeId && copy.EngineName == volume.EngineName);
        var mayChangeActiveCopy = old is null ? copies.Count > 0 : old.IsStale != volume.IsStale;
        return PutKeepingGeneration(mayChangeActiveCopy ? WithNextGeneration(volume) : volume);
    }

    public Volume WithNextGeneration(Volume volume)
    {
        if (state.Format < Formats.DataSafety)
            return volume;
        var reported = state.Node(volume.NodeId)?.Description.Volumes?.Find(volume.EngineName)?.Identity;
        var last = Load(volume.Name).Select(copy => copy.Generation).Append(reported?.Generation ?? 0).Max();
        return volume with { StoredGeneration = Math.Max(now.ToUnixTimeMilliseconds(), last + 1) };
    }

    /// <summary>For a change that happened earlier, or whose generation the caller has already set.</summary>
    public Volume PutKeepingGeneration(Volume volume)
    {
        volume = volume with { Meta = volume.Meta.Touched(now) };
        Unload(volume);
        Load(volume.Name).Add(volume);
        Index(volume);
        _changes[volume.Key] = ChangeOf(volume);
        return volume;
    }

    public void Delete(Volume volume)
    {
        Unload(volume);
        if (volume.Meta.Version == 0)
            _changes.Remove(volume.Key);
        else
            _changes[volume.Key] = Change.Delete(volume);
    }

    private List<Volume> Load(string name)
    {
        if (_copies.TryGetValue(name, out var copies))
            return copies;
        copies = [.. state.Volumes.StartingWith($"{name}/").Select(row => row.Value)];
        copies.ForEach(Index);
        return _copies[name] = copies;
    }

    private void Index(Volume volume)
    {
        foreach (var slot in volume.IsActive ? volume.Slots : [])
            _bySlot[(volume.Name, slot)] = volume;
    }

    private void Unload(Volume volume)
    {
        var copies = Load(volume.Name);
        var at = copies.FindIndex(copy => copy.NodeId == volume.NodeId && copy.EngineName == volume.EngineName);
        if (at < 0)
            return;
        foreach (var slot in copies[at].IsActive ? copies[at].Slots : [])
            _bySlot.Remove((volume.Name, slot));
        copies.RemoveAt(at);
    }
}
