using System.Runtime.InteropServices;

namespace Orchestrator.Core.Primitives.Collections;

/// <summary>Builds a map of maps, with one builder per changed inner map. Empty inner maps are removed.</summary>
public sealed class GroupedMapBuilder<T>(SortedMap<SortedMap<T>> maps)
{
    private SortedMap<SortedMap<T>> _maps = maps;
    private Dictionary<string, SortedMapBuilder<T>>? _builders;

    /// <summary>The inner map's builder, valid until <see cref="ToImmutable"/>.</summary>
    public SortedMapBuilder<T> Open(string group)
    {
        _builders ??= new(StringComparer.Ordinal);
        ref var builder = ref CollectionsMarshal.GetValueRefOrAddDefault(_builders, group, out _);
        return builder ??= _maps.GetValueOrDefault(group, SortedMap<T>.Empty).ToBuilder();
    }

    public SortedMap<SortedMap<T>> ToImmutable()
    {
        if (_builders is null)
            return _maps;
        var groups = _maps.ToBuilder();
        foreach (var (group, builder) in _builders)
            if (builder.Count == 0)
                groups.Remove(group);
            else
                groups[group] = builder.ToImmutable();
        _builders = null;
        return _maps = groups.ToImmutable();
    }
}
