using System.Collections.Concurrent;

namespace Orchestrator.Manager.Api.Engines;

/// <summary>A thread-safe cache that forgets all entries when it is full.</summary>
internal sealed class BoundedCache<T>(int capacity) where T : struct
{
    private readonly ConcurrentDictionary<string, T> _entries = new(StringComparer.Ordinal);

    public void Set(string key, T value)
    {
        if (_entries.Count >= capacity)
            _entries.Clear();
        _entries[key] = value;
    }

    public T? Find(string key) => _entries.TryGetValue(key, out var value) ? value : null;
}
