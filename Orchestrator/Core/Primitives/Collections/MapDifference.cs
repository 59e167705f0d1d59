namespace Orchestrator.Core.Primitives.Collections;

/// <summary>
/// Diffs a map against one derived from it, by merging their keys in order. Shared B+ tree pages are skipped, so the
/// cost is proportional to the changes. Values are compared by reference.
/// </summary>
public static class MapDifference
{
    /// <summary>The keys whose values differ, in order.</summary>
    public static IEnumerable<MapChange<T>> Between<T>(SortedMap<T> before, SortedMap<T> after) where T : class
    {
        if (ReferenceEquals(before.Root, after.Root))
            yield break;
        var (old, current) = (new Reader<T>(before.Root), new Reader<T>(after.Root));
        while (true)
        {
            if (old.TrySkipWith(current))
                continue;
            var (hasOld, hasCurrent) = (old.TryEnterLeaf(), current.TryEnterLeaf());
            if (!hasOld && !hasCurrent)
                yield break;
            // Negative: the key was removed. Positive: it was added. Zero: both maps have it.
            var order = (hasOld, hasCurrent) switch
            {
                (false, _) => 1,
                (_, false) => -1,
                _ => string.CompareOrdinal(old.Key, current.Key),
            };
            var change = new MapChange<T>(
                order <= 0 ? old.Key : current.Key, order <= 0 ? old.Value : null, order >= 0 ? current.Value : null);
            if (order <= 0)
                old.Next();
            if (order >= 0)
                current.Next();
            if (!ReferenceEquals(change.Before, change.After))
                yield return change;
        }
    }

    /// <summary>A cursor over a tree's entries. While a leaf is read, the next page is the one after it.</summary>
    private sealed class Reader<T>(Page<T>? root) where T : class
    {
        /// <summary>The positions in the ancestors of <see cref="_branch"/>.</summary>
        private readonly Stack<(Branch<T>? Branch, int Slot)> _path = new();

        /// <summary>The first unread page: the root, or a slot of <see cref="_branch"/>. Null at the end.</summary>
        private Page<T>? _next = root;
        private Branch<T>? _branch;
        private int _slot;
        private Leaf<T>? _leaf;
        private int _index;

        public string Key => _leaf!.Slots.KeyAt(_index).Text;

        public T Value => _leaf!.Slots.ValueAt(_index);

        /// <summary>If both readers are between pages, skips a shared next page or descends into branches.</summary>
        /// <returns>false if values must be read next</returns>
        public bool TrySkipWith(Reader<T> other)
        {
            if (_leaf is not null || other._leaf is not null || _next is null || other._next is null)
                return false;
            if (ReferenceEquals(_next, other._next))
            {
                Advance();
                other.Advance();
                return true;
            }
            var (entered, otherEntered) = (TryEnterBranch(), other.TryEnterBranch());
            return entered || otherEntered;
        }

        /// <summary>Descends to the next leaf, unless one is being read. Returns false at the end.</summary>
        public bool TryEnterLeaf()
        {
            if (_leaf is not null)
                return true;
            while (TryEnterBranch())
            {
            }
            if (_next is null)
                return false;
            (_leaf, _index) = ((Leaf<T>)_next, 0);
            Advance();
            return true;
        }

        public void Next()
        {
            if (++_index == _leaf!.Count)
                _leaf = null;
        }

        private bool TryEnterBranch()
        {
            if (_next is not Branch<T> branch)
                return false;
            _path.Push((_branch, _slot));
            (_branch, _slot) = (branch, -1);
            Advance();
            return true;
        }

        private void Advance()
        {
            while (_branch is not null && ++_slot == _branch.Count)
                (_branch, _slot) = _path.Pop();
            _next = _branch?.Slots.ValueAt(_slot);
        }
    }
}

/// <summary>A key whose value has changed. Null means absent.</summary>
public readonly record struct MapChange<T>(string Key, T? Before, T? After) where T : class;
