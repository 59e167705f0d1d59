using Orchestrator.Control.Store;
using Orchestrator.Core.Names;

namespace Orchestrator.Control.Volumes;

/// <summary>
/// A unit of work over the volume table: its rows, loaded on first use, plus uncommitted changes. A row is a copy: a
/// named volume's data on one node. Tasks use active copies, and a stale one was replaced. A bound copy pins all its
/// tasks to its node, like a local PersistentVolume. Generations are timestamps that order a name's copies.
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

    /// <summary>Stale copies included.</summary>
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

    /// <summary>Raises the generation if the active copy may change, so a restored cluster finds the newest.</summary>
    public Volume Put(Volume volume)
    {
        var copies = Load(volume.Name);
        var old = copies.Find(copy => copy.NodeId == volume.NodeId && copy.EngineName == volume.EngineName);
        var isTransition = old is null ? copies.Count > 0 : old.IsStale != volume.IsStale;
        return PutKeepingGeneration(isTransition ? WithNextGeneration(volume) : volume);
    }

    public Volume WithNextGeneration(Volume volume)
    {
        if (state.Format < Formats.DataSafety)
            return volume;
        var reported = state.Node(volume.NodeId)?.Description.Volumes?.Find(volume.EngineName)?.Identity;
        var last = Load(volume.Name).Select(copy => copy.Generation).Append(reported?.Generation ?? 0).Max();
        return volume with { StoredGeneration = Math.Max(now.ToUnixTimeMilliseconds(), last + 1) };
    }

    /// <summary>Records a past change, so the generation is not raised.</summary>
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
