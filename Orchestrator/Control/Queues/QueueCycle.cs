using Orchestrator.Control.Scheduling;
using Orchestrator.Control.Services;
using Orchestrator.Control.Store;

namespace Orchestrator.Control.Queues;

/// <summary>
/// Orders the pending tasks of one scheduling pass when fair-share queues (one per namespace, as in Kueue) are enabled.
/// Tasks that were nominated for a node by a preemption go first, then the replacement tasks of rolling updates, then
/// batches from the queues by weighted dominant resource fairness. A queue that exceeds its guarantee is borrowing.
/// A queue may also reserve one node for a large task, so that small tasks cannot starve it: see
/// <see cref="NodeReservations"/>. A group is a range of identical tasks in the task array, and a batch is a slice of
/// a group.</summary>
internal sealed class QueueCycle
{
    /// <summary>
    /// Every batch reads the service's placements again. To keep the cost linear, a batch has at least 1/32 as many
    /// tasks as the earlier batches of its group together.
    /// </summary>
    private const int BatchDivisor = 32;

    /// <summary>How long a replacement keeps the right to the capacity of the task that it replaces.</summary>
    private static readonly TimeSpan ReplacementWindow = TimeSpan.FromMinutes(1);

    private readonly StateSnapshot _state;
    private readonly SchedulingCycle _cycle;
    private readonly ServiceTask[] _tasks;
    private readonly QueueShares _shares;
    private readonly NodeReservations _holds;
    private readonly QueuePreemption _preemption;
    private readonly Dictionary<QueueShare, Queue<TaskGroup>> _backlogs = [];
    private readonly Dictionary<QueueShare, TaskGroup> _reservingTasks = [];

    /// <summary>Queues within their fair share, whose reserving tasks are scheduled before others borrow.</summary>
    private readonly List<QueueShare> _entitledQueues = [];

    private readonly Dictionary<(ServiceId Service, ulong Revision), DateTimeOffset> _waitingSince = [];
    private readonly Dictionary<(ServiceId Service, ulong Revision), RequeueEvents> _requeueEvents;

    /// <param name="groups">the groups of all waiting tasks, including those that this decision skips</param>
    /// <param name="waiting">receives the events that the unplaced groups wait for</param>
    public QueueCycle(StateSnapshot state, SchedulingCycle cycle, ServiceTask[] tasks, List<TaskGroup> groups,
        Dictionary<(ServiceId Service, ulong Revision), RequeueEvents> waiting)
    {
        (_state, _cycle, _tasks, _requeueEvents) = (state, cycle, tasks, waiting);
        _shares = new QueueShares(state, groups.Select(group => group.Request.Spec));
        _holds = new NodeReservations(state, cycle, tasks);
        _preemption = new QueuePreemption(state, cycle, _shares, _holds);
        cycle.Blocked = [];
    }

    private enum Category
    {
        Nominated,
        Replacing,
        Reserving,
        Queued,
    }

    /// <param name="groups">by priority, then by waiting time</param>
    public void Place(List<TaskGroup> groups)
    {
        var (nominated, replacing) = (new List<TaskGroup>(), new List<TaskGroup>());
        foreach (var group in groups)
            Split(group, nominated, replacing);
        // A nominated task may go to any node, but must not take capacity that a preemption freed for another task.
        nominated.ForEach(nominee => AdjustAllocation(nominee, +1));
        foreach (var nominee in nominated)
        {
            AdjustAllocation(nominee, -1);
            Schedule(nominee);
        }
        replacing.ForEach(part => Schedule(part, isReplacement: true));
        PlaceByFairShare();
        foreach (var queue in _reservingTasks.Keys.OrderBy(queue => queue.Name, StringComparer.Ordinal).ToArray())
            ScheduleReservingTask(queue);
        if (_cycle.Preemptions.Deadline is { } deadline)
            _cycle.RequeueAt(deadline);
    }

    private void Split(TaskGroup group, List<TaskGroup> nominated, List<TaskGroup> replacing)
    {
        var queue = _shares.Of(group.Request.Spec.Namespace);
        var members = _tasks[group.From..group.To];
        // The wait starts after the restart delay, so restart backoff also limits how often a failing task preempts.
        _waitingSince[group.Key] = members.Min(Restarts.EarliestStartOf);
        foreach (var (category, part) in SortByCategory(group, members))
            if (category == Category.Nominated)
                nominated.AddRange(Enumerable.Range(part.From, part.To - part.From).Select(i => group.Slice(i, i + 1)));
            else if (category == Category.Replacing)
                replacing.Add(part);
            else if (category == Category.Reserving)
                _reservingTasks.Add(queue, part);
            else if (_backlogs.TryGetValue(queue, out var backlog))
                backlog.Enqueue(part);
            else
                _backlogs.Add(queue, new([part]));
    }

    /// <summary>Reorders the group's range of the task array, and yields each category's part of it.</summary>
    private IEnumerable<(Category Category, TaskGroup Part)> SortByCategory(TaskGroup group, ServiceTask[] members)
    {
        var categories = Array.ConvertAll(members, task => CategoryOf(task, group));
        var next = group.From;
        for (var category = Category.Nominated; category <= Category.Queued; category++)
        {
            var from = next;
            for (var at = 0; at < members.Length; at++)
                if (categories[at] == category)
                    _tasks[next++] = members[at];
            if (next > from)
                yield return (category, group.Slice(from, next));
        }
    }

    private Category CategoryOf(ServiceTask task, TaskGroup group)
    {
        if (task.Nomination is { IsHold: false })
            return Category.Nominated;
        if (_holds.HasReservation(task))
            return Category.Reserving;
        return ReplacesInUpdate(task, group) ? Category.Replacing : Category.Queued;
    }

    /// <summary>An update stopped the slot's previous task, and this one needs no more resources than it had.</summary>
    private bool ReplacesInUpdate(ServiceTask task, TaskGroup group)
    {
        if (task.Restart is not { } restart || _state.Task(restart.Replaces) is not { NodeId: not null } old)
            return false;
        var wasUpdated = old.Revision != task.Revision && old.Desired > TaskState.Complete
            && old.Eviction?.Preemptor is null;
        if (!wasUpdated || (old.Status.State.IsTerminal() && _cycle.IsDue(old.Meta.UpdatedAt + ReplacementWindow)))
            return false;
        var freed = ResourceAmount.Of(_state.SpecOf(old));
        return ResourceAmount.Of(group.Request.Spec)
            .All(need => freed.Any(item => item.Resource == need.Resource && item.Amount >= need.Amount));
    }

    /// <param name="sign">+1 counts the task in the usage of its nominated node; -1 undoes that</param>
    private void AdjustAllocation(TaskGroup nominee, int sign)
    {
        if (_cycle.Table.Find(_tasks[nominee.From].Nomination!.Node.Value) is not { } node)
            return;
        node.Allocated = node.Allocated.With(nominee.Request.Spec, allocation: null, sign);
        _cycle.Table.ChangeLog.Add(node.Index);
    }

    private void PlaceByFairShare()
    {
        _entitledQueues.AddRange(_reservingTasks.Keys.Where(queue => queue.WeightedShare <= _shares.FairWeightedShare)
            .OrderBy(queue => queue.Name, StringComparer.Ordinal));
        var backlogs = new PriorityQueue<Backlog, BatchOrder>();
        foreach (var (queue, groups) in _backlogs)
        {
            var backlog = new Backlog(queue, groups);
            backlogs.Enqueue(backlog, backlog.OrderAfter(0));
        }
        while (backlogs.TryDequeue(out var backlog, out var order))
        {
            // A node reservation may have raised the queue's share since it was enqueued. If so, only requeue it.
            if (order == backlog.OrderAfter(0) && !TryScheduleReservingTask(backlog, order.Rank))
                PlaceBatch(backlog, order.Rank, backlogs.TryPeek(out _, out var next) ? next : null);
            if (backlog.HasTasks)
                backlogs.Enqueue(backlog, backlog.OrderAfter(0));
        }
    }

    /// <summary>Schedules a reserving task ahead of the backlog's next batch: the same queue's task unless it has a
    /// lower priority, or else another queue's task if the batch would borrow.</summary>
    /// <returns>whether a reserving task was scheduled</returns>
    private bool TryScheduleReservingTask(Backlog backlog, QueueRank rank)
    {
        QueueShare? due = null;
        if (_reservingTasks.TryGetValue(backlog.Queue, out var reserving)
            && reserving.Priority.Level >= backlog.Head.Priority.Level)
            due = backlog.Queue;
        else if (rank.IsBorrowing && _entitledQueues.Count > 0)
            due = _entitledQueues.FirstOrDefault(queue => queue != backlog.Queue);
        if (due is not null)
            ScheduleReservingTask(due);
        return due is not null;
    }

    private void ScheduleReservingTask(QueueShare queue)
    {
        _entitledQueues.Remove(queue);
        _reservingTasks.Remove(queue, out var reserving);
        Schedule(reserving);
    }

    /// <summary>Places the backlog's next tasks until another queue ranks first.</summary>
    private void PlaceBatch(Backlog backlog, QueueRank rank, BatchOrder? nextQueueOrder)
    {
        var head = backlog.Head;
        var count = Math.Min(head.To - head.From, Math.Max(1, head.SliceOffset / BatchDivisor));
        while (head.From + count < head.To && StillRanksFirst(backlog.OrderAfter(count), rank, nextQueueOrder))
            count++;
        var end = head.From + count;
        var hasReserved = Schedule(head.Slice(head.From, end));
        if (_cycle.IsPlaced(end - 1) || hasReserved)
            backlog.Advance(count);
        else if (_cycle.ReasonOf(end - 1) is not { } reason)
            backlog.Advance(head.To - head.From); // the group waits for the rest of its stack
        else if (_tasks[head.From].PinnedNode is not null
            || _cycle.Volumes.AppliesTo(head.Request.Service, head.Request.Spec))
            backlog.Advance(count); // these tasks differ in their eligible nodes, so the next one may still fit
        else
        {
            for (var at = end; at < head.To; at++) // the remaining tasks are identical, so they cannot fit either
                _cycle.Reject(at, reason);
            backlog.Advance(head.To - head.From);
        }
    }

    private static bool StillRanksFirst(BatchOrder order, QueueRank rank, BatchOrder? nextQueueOrder) =>
        order.Rank.IsBorrowing == rank.IsBorrowing && (nextQueueOrder is not { } other || order.CompareTo(other) < 0);

    /// <summary>Places the tasks. A task that does not fit may claim capacity by preemption or reservation.</summary>
    /// <returns>whether capacity was claimed for the last task that did not fit</returns>
    private bool Schedule(TaskGroup batch, bool isReplacement = false)
    {
        var (queue, requested) = (_shares.Of(batch.Request.Spec.Namespace), ResourceAmount.Of(batch.Request.Spec));
        var events = _cycle.Place(_tasks, batch);
        for (var at = batch.From; at < batch.To; at++)
            if (_cycle.IsPlaced(at))
            {
                queue.Admit(requested, 1);
                _holds.Release(_tasks[at]);
            }
            else if (_tasks[at].Nomination is not null)
                events = RequeueEvents.All;
        // Whether a task gets capacity depends on every queue's share, and on the nodes where it could be reclaimed.
        if (events != RequeueEvents.None)
            _requeueEvents[batch.Key] = _requeueEvents.GetValueOrDefault(batch.Key)
                | (events.HasFlag(RequeueEvents.TaskEnds) ? RequeueEvents.All : events);
        return ReserveForBlocked(batch, queue, requested, isReplacement);
    }

    private bool ReserveForBlocked(
        TaskGroup batch, QueueShare queue, ImmutableArray<ResourceAmount> requested, bool isReplacement)
    {
        var isReserved = false;
        foreach (var blocked in _cycle.Blocked!)
            isReserved = _preemption.Resolve(
                new PendingGroup(blocked.Preemptor, queue, requested, _waitingSince[batch.Key])
                    { IsReplacement = isReplacement },
                blocked);
        _cycle.Blocked.Clear();
        return isReserved;
    }

    /// <param name="Since">when the backlog's next group began to wait, in ticks</param>
    /// <param name="From">the index of that group's next task, as a tie-breaker</param>
    private readonly record struct BatchOrder(QueueRank Rank, long Since, int From) : IComparable<BatchOrder>
    {
        public int CompareTo(BatchOrder other) => (Rank, Since, From).CompareTo((other.Rank, other.Since, other.From));
    }

    private sealed class Backlog
    {
        private readonly Queue<TaskGroup> _groups;
        private ImmutableArray<ResourceAmount> _requested;

        public Backlog(QueueShare queue, Queue<TaskGroup> groups)
        {
            (Queue, _groups) = (queue, groups);
            NextGroup();
        }

        public QueueShare Queue { get; }

        public TaskGroup Head { get; private set; }

        public bool HasTasks => Head.From < Head.To;

        /// <param name="earlier">the number of tasks of <see cref="Head"/> to count as already placed</param>
        public BatchOrder OrderAfter(int earlier) => new(Queue.RankFor(_requested, earlier), Head.PendingSince, Head.From);

        public void Advance(int tasks)
        {
            Head = Head.Slice(Head.From + tasks, Head.To);
            if (!HasTasks && _groups.Count > 0)
                NextGroup();
        }

        private void NextGroup()
        {
            Head = _groups.Dequeue();
            _requested = ResourceAmount.Of(Head.Request.Spec);
        }
    }
}
