using Orchestrator.Control.Scheduling;

namespace Orchestrator.Control.Queues;

/// <summary>Gives the queues turns by weighted dominant resource fairness: the queue with the lowest
/// <see cref="QueueRank"/> schedules a batch of identical tasks, until no task is left. A queue above its guaranteed
/// resources is borrowing. A holder is a queue's one task that holds a node (<see cref="NodeHolds"/>).</summary>
/// <param name="holders">batches of one task each</param>
/// <param name="schedule">places a batch, and returns whether it reserved capacity for the last task instead</param>
internal sealed class FairShareTurns(
    SchedulingCycle cycle, QueueShares shares, List<TaskGroup> holders, Func<TaskGroup, bool> schedule)
{
    /// <summary>Every batch reads the service's placements again. To keep the cost linear, a batch has at least 1/32 as
    /// many tasks as the earlier batches of its group together.</summary>
    private const int BatchDivisor = 32;

    /// <summary>The holders that are yet to be scheduled.</summary>
    private readonly Dictionary<QueueShare, TaskGroup> _holders =
        holders.ToDictionary(holder => shares.Of(holder.Request.Spec.Namespace));

    /// <summary>The queues of those holders that started the turns at or below their fair share.</summary>
    private readonly List<QueueShare> _withinFairShare = [];

    public void ScheduleAll(List<TaskGroup> groups)
    {
        QueueShare[] holdingQueues = [.. _holders.Keys.OrderBy(queue => queue.Name, StringComparer.Ordinal)];
        _withinFairShare.AddRange(holdingQueues.Where(queue => queue.WeightedShare <= shares.FairWeightedShare));
        var turns = new PriorityQueue<Backlog, TurnOrder>();
        foreach (var groupsOfQueue in groups.GroupBy(group => shares.Of(group.Request.Spec.Namespace)))
        {
            var backlog = new Backlog(groupsOfQueue.Key, groupsOfQueue.First(), later: new(groupsOfQueue.Skip(1)));
            turns.Enqueue(backlog, backlog.Order());
        }
        while (turns.TryDequeue(out var backlog, out var order))
        {
            if (order == backlog.Order()) // otherwise its holder has raised the queue's share since it was enqueued
                TakeTurn(backlog, order.Rank, turns.TryPeek(out _, out var next) ? next : null);
            if (backlog.HasTasks)
                turns.Enqueue(backlog, backlog.Order());
        }
        foreach (var queue in holdingQueues.Where(_holders.ContainsKey))
            ScheduleHolderOf(queue);
    }

    /// <summary>The queue's own holder goes first, unless it has a lower priority. Before the queue borrows, so do the
    /// holders of other queues that are within their fair share.</summary>
    private void TakeTurn(Backlog backlog, QueueRank rank, TurnOrder? nextQueue)
    {
        if (_holders.TryGetValue(backlog.Queue, out var own) && own.Priority.Level >= backlog.Head.Priority.Level)
            ScheduleHolderOf(backlog.Queue);
        else if (rank.IsBorrowing && _withinFairShare.Find(queue => queue != backlog.Queue) is { } other)
            ScheduleHolderOf(other);
        else
            backlog.Advance(ScheduleBatch(backlog.Head, BatchSize(backlog, rank, nextQueue)));
    }

    private void ScheduleHolderOf(QueueShare queue)
    {
        _withinFairShare.Remove(queue);
        _holders.Remove(queue, out var holder);
        schedule(holder);
    }

    /// <summary>A batch ends where the queue would begin to borrow, or where the next queue would rank first.</summary>
    private static int BatchSize(Backlog backlog, QueueRank rank, TurnOrder? nextQueue)
    {
        var size = Math.Clamp(backlog.Head.EarlierTasks / BatchDivisor, 1, backlog.Head.Count);
        for (; size < backlog.Head.Count; size++)
        {
            var order = backlog.Order(assumePlaced: size);
            if (order.Rank.IsBorrowing != rank.IsBorrowing || (nextQueue is { } next && order.CompareTo(next) >= 0))
                break;
        }
        return size;
    }

    /// <summary>Schedules the first tasks of the group.</summary>
    /// <returns>how many tasks are done for this cycle: the batch, or the whole group if it cannot proceed</returns>
    private int ScheduleBatch(TaskGroup group, int size)
    {
        var batch = group.Slice(group.From, group.From + size);
        var isReserved = schedule(batch);
        var last = batch.To - 1;
        if (cycle.IsPlaced(last) || isReserved)
            return batch.Count;

        // A task without a reason was postponed: its group has a new volume, and waits until its stack is complete.
        if (cycle.ReasonOf(last) is not { } reason)
            return group.Count;

        // Global tasks and tasks with local data each have their own eligible nodes, so the next one may still fit.
        var isGlobal = cycle.Tasks[group.From].PinnedNode is not null;
        if (isGlobal || cycle.Volumes.AppliesTo(group.Request.Service, group.Request.Spec))
            return batch.Count;

        // The remaining tasks are identical, so they cannot fit either.
        for (var index = batch.To; index < group.To; index++)
            cycle.Reject(index, reason);
        return group.Count;
    }

    /// <summary>The lowest goes first. Ties go to the group that has waited longest, then to the first task.</summary>
    private readonly record struct TurnOrder(QueueRank Rank, long SinceTicks, int TaskIndex) : IComparable<TurnOrder>
    {
        public int CompareTo(TurnOrder other) =>
            (Rank, SinceTicks, TaskIndex).CompareTo((other.Rank, other.SinceTicks, other.TaskIndex));
    }

    /// <summary>The pending groups of one queue. <see cref="Head"/> is the rest of the first group.</summary>
    private sealed class Backlog(QueueShare queue, TaskGroup first, Queue<TaskGroup> later)
    {
        private ImmutableArray<ResourceAmount> _requested = ResourceAmount.Of(first.Request.Spec);

        public QueueShare Queue => queue;

        public TaskGroup Head { get; private set; } = first;

        public bool HasTasks => Head.Count > 0;

        public TurnOrder Order(int assumePlaced = 0) =>
            new(Queue.RankFor(_requested, assumePlaced), Head.PendingSince, Head.From);

        public void Advance(int tasks)
        {
            Head = Head.Slice(Head.From + tasks, Head.To);
            if (!HasTasks && later.TryDequeue(out var next))
                (Head, _requested) = (next, ResourceAmount.Of(next.Request.Spec));
        }
    }
}
