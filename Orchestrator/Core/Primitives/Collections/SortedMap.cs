using System.Collections;
using System.Diagnostics.CodeAnalysis;

namespace Orchestrator.Core.Primitives.Collections;

/// <summary>
/// An immutable map with ordinal string keys, as a B+ tree: several times faster to read and to change than
/// <see cref="ImmutableSortedDictionary{TKey, TValue}"/>, and smaller.
/// </summary>
[SuppressMessage("Naming", "CA1710", Justification = "a map is what everybody calls it")]
public sealed class SortedMap<T> : IReadOnlyDictionary<string, T>
{
    private readonly Page<T>? _root;
    private readonly int _count;
    private readonly Func<T, bool>? _filter;

    internal SortedMap(Page<T>? root, int count, Func<T, bool>? filter = null)
    {
        _root = root;
        _count = count;
        _filter = filter;
    }

    [SuppressMessage("Design", "CA1000", Justification = "as the immutable collections have it")]
    public static SortedMap<T> Empty { get; } = new(null, 0);

    /// <summary>Takes linear time on a <see cref="Filtered"/> view.</summary>
    public int Count => _filter is null ? _count : Values.Count();

    public bool IsEmpty => _filter is null ? _count == 0 : !Values.Any();

    public IEnumerable<string> Keys
    {
        get
        {
            foreach (var leaf in Leaves())
                for (var i = 0; i < leaf.Slots.Count; i++)
                    if (IsVisible(leaf.Slots.ValueAt(i)))
                        yield return leaf.Slots.KeyAt(i).Text;
        }
    }

    public IEnumerable<T> Values
    {
        get
        {
            foreach (var leaf in Leaves())
                for (var i = 0; i < leaf.Slots.Count; i++)
                    if (IsVisible(leaf.Slots.ValueAt(i)))
                        yield return leaf.Slots.ValueAt(i);
        }
    }

    internal Page<T>? Root =>
        _filter is null ? _root : throw new InvariantException("a filtered view cannot be compared or changed");

    public T this[string key] =>
        TryGetValue(key, out var value) ? value : throw new KeyNotFoundException($"key '{key}' not found");

    public bool TryGetValue(string key, [MaybeNullWhen(false)] out T value)
    {
        if (TryFind(_root, new SortKey(key), out value) && IsVisible(value))
            return true;
        value = default;
        return false;
    }

    /// <summary>Unlike an enumeration, this allocates nothing, which suits periodic scans of many small maps.</summary>
    public int CountWhere(Func<T, bool> matches) => _root is null ? 0 : CountBelow(_root, matches);

    /// <summary>A read-only view without the values that the filter rejects. It copies nothing.</summary>
    public SortedMap<T> Filtered(Func<T, bool> filter) => new(Root, _count, filter);

    public bool ContainsKey(string key) => TryGetValue(key, out _);

    public T? GetValueOrDefault(string key) => TryGetValue(key, out var value) ? value : default;

    public T GetValueOrDefault(string key, T fallback) => TryGetValue(key, out var value) ? value : fallback;

    public SortedMapBuilder<T> ToBuilder() => new(this);

    /// <summary>A range scan of the entries whose keys start with the prefix, in order.</summary>
    public IEnumerable<KeyValuePair<string, T>> StartingWith(string prefix)
    {
        var pending = new Stack<Page<T>>();
        if (_root is not null)
            pending.Push(_root);
        // Only the path to the first match needs a search; later pages are read from their start.
        for (var isFirst = true; pending.TryPop(out var page);)
        {
            if (page is Branch<T> branch)
            {
                var firstChild = isFirst ? branch.SlotFor(new SortKey(prefix)) : 0;
                for (var i = branch.Count - 1; i >= firstChild; i--)
                    pending.Push(branch.Slots.ValueAt(i));
                continue;
            }
            var slots = ((Leaf<T>)page).Slots;
            var found = isFirst ? slots.Find(new SortKey(prefix)) : 0;
            for (var i = found >= 0 ? found : ~found; i < slots.Count; i++)
            {
                if (!slots.KeyAt(i).Text.StartsWith(prefix, StringComparison.Ordinal))
                    yield break;
                if (IsVisible(slots.ValueAt(i)))
                    yield return KeyValuePair.Create(slots.KeyAt(i).Text, slots.ValueAt(i));
            }
            isFirst = false;
        }
    }

    public IEnumerator<KeyValuePair<string, T>> GetEnumerator()
    {
        foreach (var leaf in Leaves())
            for (var i = 0; i < leaf.Slots.Count; i++)
                if (IsVisible(leaf.Slots.ValueAt(i)))
                    yield return KeyValuePair.Create(leaf.Slots.KeyAt(i).Text, leaf.Slots.ValueAt(i));
    }

    IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();

    internal static bool TryFind(Page<T>? page, in SortKey key, [MaybeNullWhen(false)] out T value)
    {
        while (page is Branch<T> branch)
            page = branch.Slots.ValueAt(branch.SlotFor(key));
        if (page is Leaf<T> leaf && leaf.Slots.Find(key) is >= 0 and var index)
        {
            value = leaf.Slots.ValueAt(index);
            return true;
        }
        value = default;
        return false;
    }

    private bool IsVisible(T value) => _filter is null || _filter(value);

    private int CountBelow(Page<T> page, Func<T, bool> matches)
    {
        var count = 0;
        for (var i = 0; i < page.Count; i++)
            if (page is not Leaf<T> leaf)
                count += CountBelow(((Branch<T>)page).Slots.ValueAt(i), matches);
            else if (IsVisible(leaf.Slots.ValueAt(i)) && matches(leaf.Slots.ValueAt(i)))
                count++;
        return count;
    }

    private IEnumerable<Leaf<T>> Leaves() => _root switch
    {
        null => [],
        Leaf<T> only => [only],
        var root => LeavesBelow(root),
    };

    private static IEnumerable<Leaf<T>> LeavesBelow(Page<T> root)
    {
        var pending = new Stack<Page<T>>();
        pending.Push(root);
        while (pending.TryPop(out var page))
            if (page is Leaf<T> leaf)
                yield return leaf;
            else if (page is Branch<T> branch)
                for (var i = branch.Count - 1; i >= 0; i--)
                    pending.Push(branch.Slots.ValueAt(i));
    }
}
