namespace Orchestrator.Control.Queues;

/// <summary>A namespace's fair-share queue, as in Kueue or YARN. Shares are fractions of the cluster.</summary>
/// <param name="Resources">CPU, memory, and the generic resources that the queue holds or is guaranteed</param>
/// <param name="FairShare">for an idle queue, the share that it would have with a waiting task</param>
public sealed record QueueReport(
    string Name, QueueSettings Settings, ImmutableArray<QueueResource> Resources, double FairShare)
{
    public int WaitingTasks { get; init; }

    /// <summary>When the oldest waiting task was created.</summary>
    public DateTimeOffset? WaitingSince { get; init; }

    public double DominantShare => Resources.Max(resource => resource.Share);

    /// <summary>All queues, ordered by name. Scans the nodes and the waiting tasks.</summary>
    public static ImmutableArray<QueueReport> Of(StateSnapshot state)
    {
        var waiting = Scheduling.Explaining.PendingTasks.Of(state).ToLookup(
            tasks => Namespaces.FromStored(tasks.Revision.Spec.Namespace), StringComparer.Ordinal);
        var shares = new QueueShares(state, waiting.SelectMany(group => group).Select(tasks => tasks.Revision.Spec));
        return
        [
            .. shares.All.OrderBy(queue => queue.Name, StringComparer.Ordinal).Select(queue => new QueueReport(
                queue.Name, queue.Settings, ResourcesOf(queue, shares),
                (double)queue.Weight / (shares.ActiveWeight + (queue.IsActive ? 0 : queue.Weight)))
            {
                WaitingTasks = waiting[queue.Name].Sum(tasks => tasks.Count),
                WaitingSince = waiting[queue.Name].Min(tasks => (DateTimeOffset?)tasks.Since),
            }),
        ];
    }

    private static ImmutableArray<QueueResource> ResourcesOf(QueueShare queue, QueueShares shares) =>
    [
        .. queue.Resources.Where(name => queue.Allocated(name) > 0 || queue.Guaranteed(name) > 0)
            .Order(StringComparer.Ordinal).Prepend(ResourceNames.Memory).Prepend(ResourceNames.Cpu).Distinct()
            .Select(name => new QueueResource(name, shares.Capacity.GetValueOrDefault(name),
                long.CreateSaturating(queue.Guaranteed(name)), long.CreateSaturating(queue.Allocated(name)))),
    ];
}

/// <param name="Capacity">the capacity of the whole cluster</param>
public sealed record QueueResource(string Name, long Capacity, long Guaranteed, long Allocated)
{
    public long Borrowed => Math.Max(0, Allocated - Guaranteed);

    public double Share => Capacity > 0 ? (double)Allocated / Capacity : 0;
}
