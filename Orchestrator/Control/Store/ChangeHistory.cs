namespace Orchestrator.Control.Store;

/// <summary>A ring buffer of recently changed keys, so that watchers process only what changed.</summary>
internal sealed class ChangeHistory
{
    private const int Limit = 16_384;
    private readonly IndexedKey[] _ring = new IndexedKey[Limit];
    private long _next;
    private ulong _droppedUpTo;

    /// <summary>Valid until the next change: watchers that keep up all request the same keys.</summary>
    private (ulong Index, ImmutableArray<ChangedKey> Keys)? _lastResult;

    /// <summary>States before this index share no data with later ones.</summary>
    public ulong ResetIndex { get; private set; }

    public void Add(ulong index, ImmutableArray<Change> changes)
    {
        _lastResult = null;
        foreach (var change in changes)
        {
            if (change.Kind == ChangeKind.Precondition)
                continue;
            ref var slot = ref _ring[_next++ % Limit];
            _droppedUpTo = Math.Max(_droppedUpTo, slot.Index);
            slot = new IndexedKey(index, new ChangedKey(change.Table, change.Key));
        }
    }

    /// <summary>Everything may have changed at this index.</summary>
    public void Reset(ulong index)
    {
        Array.Clear(_ring);
        _next = 0;
        _lastResult = null;
        (_droppedUpTo, ResetIndex) = (index, index);
    }

    /// <summary>Distinct keys changed after the index, oldest first; null if some were dropped.</summary>
    public ImmutableArray<ChangedKey>? Since(ulong index)
    {
        if (index < _droppedUpTo)
            return null;
        if (_lastResult is not { } last || last.Index != index)
            _lastResult = last = (index, Collect(index));
        return last.Keys;
    }

    private ImmutableArray<ChangedKey> Collect(ulong index)
    {
        var start = _next;
        while (start > Math.Max(0, _next - Limit) && _ring[(start - 1) % Limit].Index > index)
            start--;
        var seen = new HashSet<ChangedKey>((int)(_next - start));
        var keys = ImmutableArray.CreateBuilder<ChangedKey>((int)(_next - start));
        for (; start < _next; start++)
            if (seen.Add(_ring[start % Limit].Key))
                keys.Add(_ring[start % Limit].Key);
        return keys.DrainToImmutable();
    }

    private record struct IndexedKey(ulong Index, ChangedKey Key);
}
