namespace Orchestrator.Core.Primitives.Collections;

/// <summary>The keys and values of a B+ tree page, in key order.</summary>
/// <remarks>A copy may share the key array, which is two thirds of the bytes, until it changes a key. Most changes only
/// replace a value, and new arrays are costly: the garbage collector moves each long-lived page twice.</remarks>
internal struct Slots<TValue>(int capacity)
{
    private SortKey[] _keys = new SortKey[capacity];
    private Cell[] _values = new Cell[capacity];
    private bool _sharesKeys;

    public int Count { get; private set; }

    public readonly ref readonly SortKey KeyAt(int index) => ref _keys[index];

    public readonly ref TValue ValueAt(int index) => ref _values[index].Value;

    /// <summary>The key's index, or the bitwise complement of its insertion point.</summary>
    public readonly int Find(in SortKey key)
    {
        // Pages of a large map are seldom cached. This scan loads their cache lines in parallel, where a binary search
        // would wait for each in turn. It narrows the search to the slots with the same prefix (Head) as the key.
        var keys = new ReadOnlySpan<SortKey>(_keys, 0, Count);
        var (low, high, head) = (0, -1, key.Head);
        foreach (ref readonly var stored in keys)
        {
            low += stored.Head < head ? 1 : 0;
            high += stored.Head <= head ? 1 : 0;
        }
        while (low <= high)
        {
            var middle = (low + high) >> 1;
            var order = string.CompareOrdinal(keys[middle].Text, key.Text);
            if (order == 0)
                return middle;
            if (order < 0)
                low = middle + 1;
            else
                high = middle - 1;
        }
        return ~low;
    }

    /// <summary>The original must not change afterwards. The copy's values have room for one insertion.</summary>
    public readonly Slots<TValue> Copy(bool sharesKeys)
    {
        var length = Math.Min(Count + 1, PageSize.MaxSlots);
        var keys = sharesKeys ? _keys : Resized(_keys, length);
        return this with { _keys = keys, _values = Resized(_values, length), _sharesKeys = sharesKeys };
    }

    public void SetFirstKey(in SortKey key)
    {
        Reserve(Count); // unshares the keys
        _keys[0] = key;
    }

    public void Insert(int index, in SortKey key, TValue value)
    {
        Reserve(Count + 1);
        _keys.AsSpan(index..Count).CopyTo(_keys.AsSpan(index + 1));
        _values.AsSpan(index..Count).CopyTo(_values.AsSpan(index + 1));
        (_keys[index], _values[index].Value) = (key, value);
        Count++;
    }

    public void RemoveAt(int index)
    {
        Reserve(Count); // unshares the keys
        _keys.AsSpan((index + 1)..Count).CopyTo(_keys.AsSpan(index));
        _values.AsSpan((index + 1)..Count).CopyTo(_values.AsSpan(index));
        Count--;
        (_keys[Count], _values[Count]) = (default, default);
    }

    /// <summary>Removes the slots from that index to the end, and returns them.</summary>
    public Slots<TValue> SplitAt(int index)
    {
        var second = Slice(index, Count - index);
        if (index < Count)
            this = Slice(0, index);
        return second;
    }

    public void Append(in Slots<TValue> other)
    {
        Reserve(Count + other.Count);
        Array.Copy(other._keys, 0, _keys, Count, other.Count);
        Array.Copy(other._values, 0, _values, Count, other.Count);
        Count += other.Count;
    }

    private readonly Slots<TValue> Slice(int from, int count)
    {
        // An empty slice is the new page after an append. Further keys in ascending order will fill it.
        var slice = new Slots<TValue>(count == 0 ? PageSize.MaxSlots : count + 1) { Count = count };
        Array.Copy(_keys, from, slice._keys, 0, count);
        Array.Copy(_values, from, slice._values, 0, count);
        return slice;
    }

    /// <summary>Unshares or grows the arrays. Unsharing adds no spare capacity: most copies change only once.</summary>
    private void Reserve(int count)
    {
        if (!_sharesKeys && count <= _keys.Length)
            return;
        var keys = Resized(_keys, _sharesKeys ? count : Math.Clamp(2 * Count, count, PageSize.MaxSlots));
        if (_values.Length < keys.Length)
            _values = Resized(_values, keys.Length);
        (_keys, _sharesKeys) = (keys, false);
    }

    private readonly TItem[] Resized<TItem>(TItem[] items, int length)
    {
        var copy = new TItem[length];
        items.AsSpan(0, Count).CopyTo(copy);
        return copy;
    }

    /// <summary>Wraps a value, because writes to an array of structs need no covariance check.</summary>
    private struct Cell
    {
        public TValue Value;
    }
}
