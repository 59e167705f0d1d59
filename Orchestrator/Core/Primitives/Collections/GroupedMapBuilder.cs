using System.Runtime.InteropServices;

namespace Orchestrator.Core.Primitives.Collections;

/// <summary>Builds a map of maps, with one builder per changed inner map. Empty inner maps are removed.</summary>
public sealed class GroupedMapBuilder<T>(SortedMap<SortedMap<T>> maps)
{
    private SortedMap<SortedMap<T>> _maps = maps;
    private Dictionary<string, SortedMapBuilder<T>>? _open;

    /// <summary>The inner map's builder, valid until <see cref="ToImmutable"/>.</summary>
    public SortedMapBuilder<T> Open(string group)
    {
        _open ??= new(StringComparer.Ordinal);
        ref var open = ref CollectionsMarshal.GetValueRefOrAddDefault(_open, group, out _);
        return open ??= _maps.GetValueOrDefault(group, SortedMap<T>.Empty).ToBuilder();
    }

    public SortedMap<SortedMap<T>> ToImmutable()
    {
        if (_open is null)
            return _maps;
        var groups = _maps.ToBuilder();
        foreach (var (group, open) in _open)
            if (open.Count == 0)
                groups.Remove(group);
            else
                groups[group] = open.ToImmutable();
        _open = null;
        return _maps = groups.ToImmutable();
    }
}
