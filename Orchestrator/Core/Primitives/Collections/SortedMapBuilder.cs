using System.Diagnostics.CodeAnalysis;

namespace Orchestrator.Core.Primitives.Collections;

/// <summary>A copy-on-write builder for the B+ tree of a <see cref="SortedMap{T}"/>. Not thread-safe.</summary>
public sealed class SortedMapBuilder<T>
{
    private SortedMap<T>? _unchanged;
    private Page<T>? _root;
    private int _changes;

    /// <summary>The owner token of pages that may be changed in place; null once all pages are shared.</summary>
    private object? _owner;

    internal SortedMapBuilder(SortedMap<T> map)
    {
        _unchanged = map;
        _root = map.Root;
        Count = map.Count;
    }

    public int Count { get; private set; }

    /// <summary>Whether a copied page shares the original's key array. A batch that changes over 1 % of the map copies
    /// the keys too, for memory locality.</summary>
    private bool SharesKeys => _changes <= Math.Max(PageSize.MaxSlots, Count / 100);

    /// <summary>A snapshot of the values in key order.</summary>
    public IEnumerable<T> Values => ToImmutable().Values;

    public T this[string key]
    {
        get => TryGetValue(key, out var value) ? value : throw new KeyNotFoundException($"key '{key}' not found");
        set => Put(new SortKey(key), value);
    }

    public bool TryGetValue(string key, [MaybeNullWhen(false)] out T value) =>
        SortedMap<T>.TryFind(_root, new SortKey(key), out value);

    public bool ContainsKey(string key) => TryGetValue(key, out _);

    public T? GetValueOrDefault(string key) => TryGetValue(key, out var value) ? value : default;

    public T GetValueOrDefault(string key, T fallback) => TryGetValue(key, out var value) ? value : fallback;

    public bool Remove(string key)
    {
        var sortKey = new SortKey(key);
        if (_root is null || !SortedMap<T>.TryFind(_root, sortKey, out _))
            return false; // checked first, so that an absent key copies no page
        BeginChange();
        _root = RemoveFrom(_root, sortKey);
        while (_root is Branch<T> { Count: 1 } branch)
            _root = branch.Slots.ValueAt(0);
        if (_root.Count == 0)
            _root = null;
        Count--;
        return true;
    }

    /// <summary>A snapshot of the map. The builder stays usable.</summary>
    public SortedMap<T> ToImmutable()
    {
        _owner = null;
        return _unchanged ??= Count == 0 ? SortedMap<T>.Empty : new SortedMap<T>(_root, Count);
    }

    private void BeginChange()
    {
        _unchanged = null;
        _owner ??= new();
        _changes++;
    }

    private void Put(in SortKey key, T value)
    {
        BeginChange();
        if (_root is null)
        {
            var only = new Slots<T>(1);
            only.Insert(0, key, value);
            _root = new Leaf<T>(_owner!, only);
            Count = 1;
            return;
        }
        _root = InsertInto(_root, key, value, out var sibling);
        if (sibling is null)
            return;
        var slots = new Slots<Page<T>>(2);
        slots.Insert(0, SeparatorOf(_root), _root);
        slots.Insert(1, SeparatorOf(sibling), sibling);
        _root = new Branch<T>(_owner!, slots);
    }

    /// <param name="sibling">the new right sibling if the page was split</param>
    private Page<T> InsertInto(Page<T> page, in SortKey key, T value, out Page<T>? sibling)
    {
        sibling = null;
        if (page is Branch<T> shared)
        {
            var branch = Writable(shared);
            var slot = branch.SlotFor(key);
            if (slot == 0 && key.IsBefore(branch.Slots.KeyAt(0)))
                branch.Slots.SetFirstKey(key);
            branch.Slots.ValueAt(slot) = InsertInto(branch.Slots.ValueAt(slot), key, value, out var split);
            if (split is not null && Insert(ref branch.Slots, slot + 1, SeparatorOf(split), split) is { } pages)
                sibling = new Branch<T>(_owner!, pages);
            return branch;
        }
        var leaf = Writable((Leaf<T>)page);
        var index = leaf.Slots.Find(key);
        if (index >= 0)
        {
            leaf.Slots.ValueAt(index) = value;
            return leaf;
        }
        Count++;
        if (Insert(ref leaf.Slots, ~index, key, value) is { } values)
            sibling = new Leaf<T>(_owner!, values);
        return leaf;
    }

    /// <returns>the right part if the page was split; appending keeps the left page full</returns>
    private static Slots<TValue>? Insert<TValue>(ref Slots<TValue> slots, int slot, in SortKey key, TValue value)
    {
        if (slots.Count < PageSize.MaxSlots)
        {
            slots.Insert(slot, key, value);
            return null;
        }
        var half = slot == slots.Count ? slot : slots.Count / 2;
        var sibling = slots.SplitAt(half);
        if (slot >= half)
            sibling.Insert(slot - half, key, value);
        else
            slots.Insert(slot, key, value);
        return sibling;
    }

    private Page<T> RemoveFrom(Page<T> page, in SortKey key)
    {
        if (page is Leaf<T> shared)
        {
            var leaf = Writable(shared);
            leaf.Slots.RemoveAt(leaf.Slots.Find(key));
            return leaf;
        }
        var branch = Writable((Branch<T>)page);
        var slot = branch.SlotFor(key);
        var child = RemoveFrom(branch.Slots.ValueAt(slot), key);
        branch.Slots.ValueAt(slot) = child;
        if (child.Count == 0)
            branch.Slots.RemoveAt(slot);
        else if (child.Count < PageSize.MinSlots)
            Merge(branch, slot > 0 ? slot - 1 : slot);
        return branch;
    }

    /// <summary>Merges a page with the next one if both fit into one.</summary>
    private void Merge(Branch<T> parent, int slot)
    {
        if (slot + 1 >= parent.Count)
            return;
        ref var left = ref parent.Slots.ValueAt(slot);
        var right = parent.Slots.ValueAt(slot + 1);
        if (left.Count + right.Count > PageSize.MaxSlots)
            return;
        if (left is Leaf<T> leaf)
        {
            var joined = Writable(leaf);
            joined.Slots.Append(((Leaf<T>)right).Slots);
            left = joined;
        }
        else
        {
            var joined = Writable((Branch<T>)left);
            joined.Slots.Append(((Branch<T>)right).Slots);
            left = joined;
        }
        parent.Slots.RemoveAt(slot + 1);
    }

    private static SortKey SeparatorOf(Page<T> page) => page switch
    {
        Leaf<T> leaf => leaf.Slots.KeyAt(0),
        Branch<T> branch => branch.Slots.KeyAt(0),
    };

    private Leaf<T> Writable(Leaf<T> leaf) =>
        leaf.Owner == _owner ? leaf : new Leaf<T>(_owner!, leaf.Slots.Copy(SharesKeys));

    private Branch<T> Writable(Branch<T> branch) =>
        branch.Owner == _owner ? branch : new Branch<T>(_owner!, branch.Slots.Copy(SharesKeys));
}
