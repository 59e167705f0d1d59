using System.Runtime.CompilerServices;
using Orchestrator.Manager.Events;

namespace Orchestrator.Manager.Api.Events;

internal static class EventStream
{
    /// <summary>Follows events from the cursor. If some were dropped, a gap event says up to which time.</summary>
    public static async IAsyncEnumerable<IReadOnlyList<EventDto>> FollowAsync(
        ManagerContext manager, EventCursor cursor, [EnumeratorCancellation] CancellationToken ct)
    {
        await foreach (var change in manager.Store.WatchAsync(0, ct))
        {
            var log = change.Snapshot.Events;
            var isVisible = VisibilityIn(change.Snapshot, manager.Namespace);
            var next = log.After(cursor).Where(isVisible).Select(EventMapper.Write).ToList();
            if (log.LastDropped.IsAfter(cursor))
                next.Insert(0, EventMapper.Gap(log.LastDroppedAt));
            cursor = EventCursor.After(change.Snapshot.Index);
            if (next.Count > 0)
                yield return next;
        }
    }

    /// <summary>Selects the events that a namespace sees.</summary>
    public static Func<ClusterEvent, bool> VisibilityIn(StateSnapshot state, string ns)
    {
        // Events before this time belong to a removed namespace of the same name. For the default namespace, the
        // lookup finds nothing, because its record has a different key.
        var since = state.All(StoredKinds.Namespaces).GetValueOrDefault(ns)?.Meta.CreatedAt ?? DateTimeOffset.MinValue;
        return evt => IsVisible(evt, ns, since);
    }

    private static bool IsVisible(ClusterEvent evt, string ns, DateTimeOffset since) =>
        evt.Type == StoredKinds.Nodes.Name
        || (evt.At >= since && evt.Attributes.GetValueOrDefault(ClusterEvent.NamespaceAttribute, "") == ns);
}
