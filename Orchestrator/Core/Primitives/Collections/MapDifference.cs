namespace Orchestrator.Core.Primitives.Collections;

/// <summary>
/// Compares two maps of which one was made from the other: pages that they share are not read, so it costs what has
/// changed and not what there is. Values are the same when they are the same object.
/// </summary>
internal static class MapDifference
{
    /// <summary>The keys whose values differ, in order.</summary>
    public static IEnumerable<MapChange<T>> Between<T>(SortedMap<T> before, SortedMap<T> after) where T : class
    {
        if (ReferenceEquals(before.Root, after.Root))
            yield break;
        var (old, now) = (new Reader<T>(before.Root), new Reader<T>(after.Root));
        while (true)
        {
            if (old.TrySkipWith(now))
                continue;
            var (hasOld, hasNow) = (old.TryOpen(), now.TryOpen());
            if (!hasOld && !hasNow)
                yield break;
            var order = !hasOld ? 1 : !hasNow ? -1 : string.CompareOrdinal(old.Key, now.Key);
            var change = new MapChange<T>(
                order <= 0 ? old.Key : now.Key, order <= 0 ? old.Value : null, order >= 0 ? now.Value : null);
            if (order <= 0)
                old.Next();
            if (order >= 0)
                now.Next();
            if (!ReferenceEquals(change.Before, change.After))
                yield return change;
        }
    }

    /// <summary>Reads a map in order, a page at a time.</summary>
    private sealed class Reader<T> where T : class
    {
        /// <summary>What was not read yet, the next one on top.</summary>
        private readonly Stack<Page<T>> _open = new();
        private Leaf<T>? _leaf;
        private int _at;

        public Reader(Page<T>? root)
        {
            if (root is not null)
                _open.Push(root);
        }

        public string Key => _leaf!.Slots.Items[_at].Key;

        public T Value => _leaf!.Slots.Items[_at].Value;

        /// <summary>Both are between two pages: what comes next is left out if it is the same, else opened.</summary>
        /// <returns>false when there are values to read</returns>
        public bool TrySkipWith(Reader<T> other)
        {
            if (_leaf is not null || other._leaf is not null
                || !_open.TryPeek(out var mine) || !other._open.TryPeek(out var others))
                return false;
            if (ReferenceEquals(mine, others))
            {
                _open.Pop();
                other._open.Pop();
                return true;
            }
            var (opened, otherOpened) = (TryOpenBranch(), other.TryOpenBranch());
            return opened || otherOpened;
        }

        /// <returns>false at the end</returns>
        public bool TryOpen()
        {
            if (_leaf is not null)
                return true;
            while (TryOpenBranch())
            {
            }
            if (!_open.TryPop(out var page))
                return false;
            (_leaf, _at) = ((Leaf<T>)page, 0);
            return true;
        }

        public void Next()
        {
            if (++_at == _leaf!.Count)
                _leaf = null;
        }

        private bool TryOpenBranch()
        {
            if (!_open.TryPeek(out var page) || page is not Branch<T> branch)
                return false;
            _open.Pop();
            for (var i = branch.Count - 1; i >= 0; i--)
                _open.Push(branch.Slots.Items[i].Value);
            return true;
        }
    }
}

/// <summary>A key whose value is another one: null = it is not there.</summary>
internal readonly record struct MapChange<T>(string Key, T? Before, T? After) where T : class;
