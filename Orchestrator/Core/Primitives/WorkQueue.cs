namespace Orchestrator.Core.Primitives;

/// <summary>A delay queue of keys. A key added twice is queued once, for the earlier time. Not thread-safe.</summary>
public sealed class WorkQueue<TKey> where TKey : IComparable<TKey>
{
    private readonly Dictionary<TKey, DateTimeOffset> _due = [];
    private readonly SortedSet<(DateTimeOffset At, TKey Key)> _byTime = [];

    public int Count => _due.Count;

    public DateTimeOffset? NextDue => _byTime.Count == 0 ? null : _byTime.Min.At;

    public void Add(TKey key, DateTimeOffset at)
    {
        if (_due.TryGetValue(key, out var queued))
        {
            if (queued <= at)
                return;
            _byTime.Remove((queued, key));
        }
        _due[key] = at;
        _byTime.Add((at, key));
    }

    /// <summary>Takes every key that is due, in key order.</summary>
    public IReadOnlyList<TKey> TakeDue(DateTimeOffset now)
    {
        List<TKey> keys = [];
        while (NextDue <= now)
        {
            var first = _byTime.Min;
            _byTime.Remove(first);
            _due.Remove(first.Key);
            keys.Add(first.Key);
        }
        keys.Sort();
        return keys;
    }
}
