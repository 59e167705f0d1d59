namespace Orchestrator.Core.Primitives;

/// <summary>A delay queue of keys. A key added twice is queued once, for the earlier time. Not thread-safe.</summary>
public sealed class WorkQueue<TKey> where TKey : IComparable<TKey>
{
    private readonly SortedDictionary<TKey, DateTimeOffset> _due = [];

    public int Count => _due.Count;

    public void Add(TKey key, DateTimeOffset at)
    {
        if (!_due.TryGetValue(key, out var earlier) || at < earlier)
            _due[key] = at;
    }

    /// <summary>Takes every key that is due, in key order.</summary>
    public IReadOnlyList<TKey> TakeDue(DateTimeOffset now)
    {
        var keys = _due.Where(entry => entry.Value <= now).Select(entry => entry.Key).ToArray();
        foreach (var key in keys)
            _due.Remove(key);
        return keys;
    }

    public DateTimeOffset? NextDue => _due.Count == 0 ? null : _due.Values.Min();
}
