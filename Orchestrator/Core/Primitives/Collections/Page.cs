namespace Orchestrator.Core.Primitives.Collections;

internal static class PageSize
{
    /// <summary>The maximum slots per page: a search reads few cache lines, and a copy is cheap.</summary>
    public const int MaxSlots = 16;

    /// <summary>A page with fewer slots is merged with its neighbour when both fit into one.</summary>
    public const int MinSlots = MaxSlots / 4;
}

/// <summary>One page of a B+ tree: a leaf with values or a branch with pages.</summary>
/// <param name="owner">the token of the builder that may change this page in place; others must copy it</param>
internal closed class Page<T>(object owner)
{
    public object Owner => owner;

    public abstract int Count { get; }
}

internal sealed class Leaf<T>(object owner, Slots<T> slots) : Page<T>(owner)
{
    public Slots<T> Slots = slots;

    public override int Count => Slots.Count;
}

/// <summary>An inner node. A slot's key is above all keys of earlier children, and at most its child's first.</summary>
internal sealed class Branch<T>(object owner, Slots<Page<T>> slots) : Page<T>(owner)
{
    public Slots<Page<T>> Slots = slots;

    public override int Count => Slots.Count;

    /// <summary>The slot whose page holds the key, if any does.</summary>
    public int SlotFor(in SortKey key)
    {
        var index = Slots.Find(key);
        return Math.Max(0, index >= 0 ? index : ~index - 1);
    }
}
