using Orchestrator.Core.Primitives.Collections;

namespace Orchestrator.Control.Store;

/// <summary>The amount of one resource that the placed tasks of one namespace reserve.</summary>
/// <param name="Stopping">the part of <paramref name="Total"/> whose tasks are stopping or evicted</param>
public readonly record struct ReservedAmount(long Total, long Stopping);

/// <summary>Builds the next snapshot's <see cref="StateSnapshot.Reservations"/>.</summary>
internal sealed class ReservationTable(SortedMap<ReservedAmount> stored)
{
    private Dictionary<(string Namespace, string Resource), ReservedAmount>? _changes;

    public static bool IsStopping(ServiceTask task) =>
        !task.IsDesiredToRun() || task.Eviction is { IsGraceful: false };

    /// <param name="old">null for a new task</param>
    /// <param name="task">null for a removed task</param>
    public void Replace(ServiceTask? old, ServiceTask? task, RevisionList revisions)
    {
        var (before, after) = (UseOf(old), UseOf(task));
        if (before == after)
            return;
        if (before is { } removed)
            Add(revisions.Find(removed.Revision)!.Spec, removed.IsStopping, -1);
        if (after is { } added)
            Add(revisions.Find(added.Revision)!.Spec, added.IsStopping, +1);
    }

    public SortedMap<ReservedAmount> ToImmutable()
    {
        if (_changes is null)
            return stored;
        var next = stored.ToBuilder();
        foreach (var ((ns, resource), change) in _changes)
        {
            var key = $"{ns}/{resource}";
            var (total, stopping) = stored.GetValueOrDefault(key);
            if (total + change.Total == 0)
                next.Remove(key);
            else
                next[key] = new(total + change.Total, stopping + change.Stopping);
        }
        return next.ToImmutable();
    }

    private static (ulong Revision, bool IsStopping)? UseOf(ServiceTask? task) =>
        task is not null && TaskTable.OccupiesNode(task) ? (task.Revision, IsStopping(task)) : null;

    private void Add(ServiceSpec spec, bool isStopping, int sign)
    {
        if (spec.Template.TotalReservations() is not { } reserved)
            return;
        Add(spec.Namespace, ResourceNames.Cpu, sign * reserved.NanoCpus, isStopping);
        Add(spec.Namespace, ResourceNames.Memory, sign * reserved.MemoryBytes, isStopping);
        foreach (var generic in reserved.Generic)
            Add(spec.Namespace, ResourceNames.OfGeneric(generic.Kind), sign * generic.Count, isStopping);
    }

    private void Add(string ns, string resource, long amount, bool isStopping)
    {
        if (amount == 0)
            return;
        ref var sum = ref (_changes ??= []).Entry((ns, resource));
        sum = new(sum.Total + amount, sum.Stopping + (isStopping ? amount : 0));
    }
}
