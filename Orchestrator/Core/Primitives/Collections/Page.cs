namespace Orchestrator.Core.Primitives.Collections;

internal static class PageSize
{
    /// <summary>The maximum slots per page: a search reads few cache lines, and a copy is cheap.</summary>
    public const int Most = 16;

    /// <summary>A page with fewer slots is joined with its neighbour when both fit into one.</summary>
    public const int Least = Most / 4;
}

/// <summary>One page of a B+ tree: a leaf with values or a branch with pages.</summary>
/// <param name="owner">the token of the builder that may change this page in place; others must copy it</param>
internal abstract class Page<T>(object owner)
{
    public object Owner => owner;

    public abstract int Count { get; }
}

internal sealed class Leaf<T>(object owner, Slots<T> slots) : Page<T>(owner)
{
    public Slots<T> Slots = slots;

    public override int Count => Slots.Count;
}

/// <summary>The key of a slot is greater than all keys before it and not greater than those of its page.</summary>
internal sealed class Branch<T>(object owner, Slots<Page<T>> slots) : Page<T>(owner)
{
    public Slots<Page<T>> Slots = slots;

    public override int Count => Slots.Count;

    /// <summary>The slot whose page holds the key, if any does.</summary>
    public int SlotFor(in SortKey key)
    {
        var at = Slots.Find(key);
        return Math.Max(0, at >= 0 ? at : ~at - 1);
    }
}
