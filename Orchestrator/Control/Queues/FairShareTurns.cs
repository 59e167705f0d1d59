using Orchestrator.Control.Scheduling;

namespace Orchestrator.Control.Queues;

/// <summary>Gives the queues (namespaces) turns by weighted dominant resource fairness: the queue with the lowest
/// <see cref="QueueRank"/> schedules a batch, until no task is left. A batch is a slice of a group of identical tasks.
/// To schedule a task is to try to place it. A queue above its guaranteed resources is borrowing. A queue's fair share
/// is a separate amount: its part of the cluster by weight.</summary>
/// <remarks>So that small tasks cannot starve a large one, each queue may hold a node for one large pending task
/// (<see cref="NodeHolds"/>). In each cycle, the hold takes effect only when the large task is scheduled. A large task
/// is therefore scheduled just before the tasks that must not take its node.</remarks>
/// <param name="largeTasks">the tasks that hold a node, as batches of one task each</param>
/// <param name="schedule">schedules a batch; true if the last task must wait, but has reserved capacity</param>
internal sealed class FairShareTurns(
    SchedulingCycle cycle, QueueShares shares, List<TaskGroup> largeTasks, Func<TaskGroup, bool> schedule)
{
    /// <summary>Every batch reads the service's placements again. To keep the cost linear, a batch has at least 1/32 as
    /// many tasks as the earlier batches of its group together.</summary>
    private const int BatchDivisor = 32;

    /// <summary>The large tasks that are yet to be scheduled.</summary>
    private readonly Dictionary<QueueShare, TaskGroup> _largeTasks =
        largeTasks.ToDictionary(task => shares.Of(task.Request.Spec.Namespace));

    /// <summary>The queues in <see cref="_largeTasks"/> that started the turns at or below their fair share.</summary>
    private readonly List<QueueShare> _withinFairShare = [];

    public void ScheduleAll(List<TaskGroup> groups)
    {
        QueueShare[] withLargeTask = [.. _largeTasks.Keys.OrderBy(queue => queue.Name, StringComparer.Ordinal)];
        _withinFairShare.AddRange(withLargeTask.Where(queue => queue.WeightedShare <= shares.FairWeightedShare));
        var turns = new PriorityQueue<Backlog, TurnOrder>();
        foreach (var groupsOfQueue in groups.GroupBy(group => shares.Of(group.Request.Spec.Namespace)))
        {
            var backlog = new Backlog(groupsOfQueue.Key, groupsOfQueue.First(), later: new(groupsOfQueue.Skip(1)));
            turns.Enqueue(backlog, backlog.Order());
        }
        while (turns.TryDequeue(out var backlog, out var order))
        {
            // Another queue's turn may have scheduled this queue's large task, which makes the queued order outdated.
            if (order == backlog.Order())
                TakeTurn(backlog, order.Rank, turns.TryPeek(out _, out var next) ? next : null);
            if (backlog.HasTasks)
                turns.Enqueue(backlog, backlog.Order());
        }
        foreach (var queue in withLargeTask.Where(_largeTasks.ContainsKey))
            ScheduleLargeTaskOf(queue);
    }

    /// <summary>A large task goes before its own queue's tasks, except those of higher priority. If its queue is within
    /// its fair share, it also goes before any task for which another queue would borrow.</summary>
    private void TakeTurn(Backlog backlog, QueueRank rank, TurnOrder? nextQueue)
    {
        if (_largeTasks.TryGetValue(backlog.Queue, out var own) && own.Priority.Level >= backlog.Head.Priority.Level)
            ScheduleLargeTaskOf(backlog.Queue);
        else if (rank.IsBorrowing && _withinFairShare.Find(queue => queue != backlog.Queue) is { } other)
            ScheduleLargeTaskOf(other);
        else
            backlog.Advance(ScheduleBatch(backlog.Head, BatchSize(backlog, rank, nextQueue)));
    }

    private void ScheduleLargeTaskOf(QueueShare queue)
    {
        _withinFairShare.Remove(queue);
        _largeTasks.Remove(queue, out var task);
        schedule(task);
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

    /// <returns>how many tasks are done for this cycle: the batch, or the whole group if it cannot proceed</returns>
    private int ScheduleBatch(TaskGroup group, int size)
    {
        var batch = group.Slice(group.From, group.From + size);
        var isReserved = schedule(batch);
        var last = batch.To - 1;
        if (cycle.IsPlaced(last) || isReserved)
            return batch.Count;

        // A null rejection reason means that the whole group was postponed. The group mounts a new volume, whose node
        // must also suit the services that a running stack deployment has yet to create.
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
