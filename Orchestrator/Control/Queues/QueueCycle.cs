using Orchestrator.Control.Scheduling;
using Orchestrator.Control.Services;
using Orchestrator.Control.Store;

namespace Orchestrator.Control.Queues;

/// <summary>Schedules one cycle's pending tasks if fair-share queues are enabled; <see cref="Place"/> gives the order.
/// As in Kueue, each namespace is a queue (<see cref="QueueShare"/>), which borrows once it exceeds its guaranteed
/// resources. A queue may reserve one node for a large task, so that small tasks cannot starve that task.</summary>
/// <remarks>A <see cref="TaskGroup"/> is a range of identical tasks in <c>_tasks</c>. A batch is part of one.</remarks>
internal sealed class QueueCycle
{
    /// <summary>Every batch reads the service's placements again. To keep the cost linear, a batch has at least 1/32 as
    /// many tasks as the earlier batches of its group together.</summary>
    private const int BatchDivisor = 32;

    /// <summary>How long a replacement keeps the right to the capacity of the task that it replaces.</summary>
    private static readonly TimeSpan ReplacementWindow = TimeSpan.FromMinutes(1);

    private readonly StateSnapshot _state;
    private readonly SchedulingCycle _cycle;
    private readonly ServiceTask[] _tasks;
    private readonly QueueShares _shares;
    private readonly NodeReservations _reservations;
    private readonly QueuePreemption _preemption;
    private readonly Dictionary<QueueShare, Queue<TaskGroup>> _backlogs = [];
    private readonly Dictionary<QueueShare, TaskGroup> _reservedTasks = [];

    /// <summary>The queues with a reservation that use no more of the cluster than their weight entitles them to. Their
    /// reserved tasks are scheduled before another queue may borrow.</summary>
    private readonly List<QueueShare> _queuesWithinFairShare = [];

    private readonly Dictionary<(ServiceId Service, ulong Revision), DateTimeOffset> _pendingSince = [];
    private readonly Dictionary<(ServiceId Service, ulong Revision), RequeueEvents> _requeueEvents;

    /// <param name="groups">the groups of all pending tasks, including those that this cycle skips</param>
    /// <param name="requeueEvents">receives the events that the unscheduled groups wait for</param>
    public QueueCycle(StateSnapshot state, SchedulingCycle cycle, ServiceTask[] tasks, List<TaskGroup> groups,
        Dictionary<(ServiceId Service, ulong Revision), RequeueEvents> requeueEvents)
    {
        (_state, _cycle, _tasks, _requeueEvents) = (state, cycle, tasks, requeueEvents);
        _shares = new QueueShares(state, groups.Select(group => group.Request.Spec));
        _reservations = new NodeReservations(state, cycle, tasks);
        _preemption = new QueuePreemption(state, cycle, _shares, _reservations);
        cycle.Blocked = []; // cycle.Place now lists the tasks that do not fit here; Schedule preempts for them
    }

    private enum Category
    {
        Nominated,
        Replacing,
        HoldsReservation,
        Queued,
    }

    /// <param name="groups">by priority, then by waiting time</param>
    public void Place(List<TaskGroup> groups)
    {
        var (nominated, replacing) = (new List<TaskGroup>(), new List<TaskGroup>());
        foreach (var group in groups)
            Split(group, nominated, replacing);
        // 1. Tasks that an earlier preemption nominated for a node. Each may go to any node, but must not take the
        // capacity that was freed for another one, so that capacity counts as allocated until that task's turn.
        nominated.ForEach(task => AdjustAllocation(task, +1));
        foreach (var task in nominated)
        {
            AdjustAllocation(task, -1);
            Schedule(task);
        }
        // 2. The replacement tasks of rolling updates.
        replacing.ForEach(batch => Schedule(batch, isReplacement: true));
        // 3. All other tasks, by weighted dominant resource fairness.
        PlaceByFairShare();
        // 4. The tasks with a node reservation that step 3 did not schedule.
        foreach (var queue in _reservedTasks.Keys.OrderBy(queue => queue.Name, StringComparer.Ordinal).ToArray())
            ScheduleReservedTask(queue);
        if (_cycle.Preemptions.Deadline is { } deadline)
            _cycle.RequeueAt(deadline);
    }

    private void Split(TaskGroup group, List<TaskGroup> nominated, List<TaskGroup> replacing)
    {
        var queue = _shares.Of(group.Request.Spec.Namespace);
        var members = _tasks[group.From..group.To];
        // The wait starts after the restart delay, so restart backoff also limits how often a failing task preempts.
        _pendingSince[group.Key] = members.Min(Restarts.EarliestStartOf);
        foreach (var (category, part) in SortByCategory(group, members))
            if (category == Category.Nominated)
                nominated.AddRange(Enumerable.Range(part.From, part.To - part.From).Select(i => group.Slice(i, i + 1)));
            else if (category == Category.Replacing)
                replacing.Add(part);
            else if (category == Category.HoldsReservation)
                _reservedTasks.Add(queue, part);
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
        if (task.Nomination is { IsHold: false }) // a node reservation is stored as a nomination with IsHold
            return Category.Nominated;
        if (_reservations.HasReservation(task))
            return Category.HoldsReservation;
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

    /// <param name="sign">+1 counts the task as allocated on its nominated node; -1 undoes that</param>
    private void AdjustAllocation(TaskGroup task, int sign)
    {
        if (_cycle.Table.Find(_tasks[task.From].Nomination!.Node.Value) is not { } node)
            return;
        node.Allocated = node.Allocated.With(task.Request.Spec, allocation: null, sign);
        _cycle.Table.ChangeLog.Add(node.Index); // tells the cached node rankings that this node has changed
    }

    /// <summary>Repeatedly takes the queue with the lowest share, and schedules a batch or a reserved task.</summary>
    private void PlaceByFairShare()
    {
        var withinFairShare = _reservedTasks.Keys.Where(queue => queue.WeightedShare <= _shares.FairWeightedShare);
        _queuesWithinFairShare.AddRange(withinFairShare.OrderBy(queue => queue.Name, StringComparer.Ordinal));
        var heap = new PriorityQueue<Backlog, SortKey>();
        foreach (var backlog in _backlogs.Select(pair => new Backlog(pair.Key, pair.Value)))
            heap.Enqueue(backlog, backlog.Key());
        while (heap.TryDequeue(out var backlog, out var key))
        {
            var isKeyCurrent = key == backlog.Key(); // a reserved task may have raised the queue's share
            if (isKeyCurrent && QueueWithDueReservation(backlog, key.Rank) is { } due)
                ScheduleReservedTask(due);
            else if (isKeyCurrent)
                PlaceBatch(backlog, key.Rank, heap.TryPeek(out _, out var next) ? next : null);
            if (backlog.HasTasks)
                heap.Enqueue(backlog, backlog.Key());
        }
    }

    /// <summary>The queue whose reserved task goes before the backlog's next batch, or null. The backlog's own reserved
    /// task does unless it has a lower priority. Another queue's does if the batch would borrow.</summary>
    private QueueShare? QueueWithDueReservation(Backlog backlog, QueueRank rank)
    {
        if (_reservedTasks.TryGetValue(backlog.Queue, out var own) && own.Priority.Level >= backlog.Head.Priority.Level)
            return backlog.Queue;
        var mayYield = rank.IsBorrowing && _queuesWithinFairShare.Count > 0;
        return mayYield ? _queuesWithinFairShare.Find(queue => queue != backlog.Queue) : null;
    }

    private void ScheduleReservedTask(QueueShare queue)
    {
        _queuesWithinFairShare.Remove(queue);
        _reservedTasks.Remove(queue, out var task);
        Schedule(task);
    }

    /// <summary>Places the backlog's next tasks until another queue ranks first.</summary>
    private void PlaceBatch(Backlog backlog, QueueRank rank, SortKey? nextQueueKey)
    {
        var head = backlog.Head;
        var (remaining, earlierTasks) = (head.To - head.From, head.SliceOffset);
        var count = Math.Min(remaining, Math.Max(1, earlierTasks / BatchDivisor));
        while (count < remaining && StillRanksFirst(backlog.Key(assumePlaced: count)))
            count++;
        var end = head.From + count;
        var hasReserved = Schedule(head.Slice(head.From, end));
        if (_cycle.IsPlaced(end - 1) || hasReserved)
            backlog.Advance(count);
        else if (_cycle.ReasonOf(end - 1) is not { } reason) // neither placed nor rejected
            backlog.Advance(remaining); // the group waits for the rest of its stack, which may share its new volumes
        else if (_tasks[head.From].PinnedNode is not null
            || _cycle.Volumes.AppliesTo(head.Request.Service, head.Request.Spec))
            backlog.Advance(count); // these tasks differ in their eligible nodes, so the next one may still fit
        else
        {
            for (var at = end; at < head.To; at++) // the remaining tasks are identical, so they cannot fit either
                _cycle.Reject(at, reason);
            backlog.Advance(remaining);
        }

        bool StillRanksFirst(SortKey key) =>
            key.Rank.IsBorrowing == rank.IsBorrowing && (nextQueueKey is not { } other || key.CompareTo(other) < 0);
    }

    /// <summary>Places the tasks. For a task that does not fit, tries preemption or a node reservation.</summary>
    /// <returns>whether capacity was reserved for the last task that did not fit</returns>
    private bool Schedule(TaskGroup batch, bool isReplacement = false)
    {
        var (queue, requested) = (_shares.Of(batch.Request.Spec.Namespace), ResourceAmount.Of(batch.Request.Spec));
        var events = _cycle.Place(_tasks, batch);
        for (var at = batch.From; at < batch.To; at++)
            if (_cycle.IsPlaced(at))
            {
                queue.Admit(requested, 1);
                _reservations.Release(_tasks[at]);
            }
            else if (_tasks[at].Nomination is not null)
                events = RequeueEvents.All;
        // Whether a task gets capacity depends on every queue's share, and on the nodes where it could be reclaimed.
        if (events != RequeueEvents.None)
            _requeueEvents[batch.Key] = _requeueEvents.GetValueOrDefault(batch.Key)
                | (events.HasFlag(RequeueEvents.TaskEnds) ? RequeueEvents.All : events);
        var isReserved = false;
        foreach (var blocked in _cycle.Blocked!)
            isReserved = _preemption.Resolve(
                new PendingGroup(blocked.Preemptor, queue, requested, _pendingSince[batch.Key])
                    { IsReplacement = isReplacement },
                blocked);
        _cycle.Blocked.Clear();
        return isReserved;
    }

    /// <summary>The lowest goes first. Ties go to the group that has waited longest, then to the first task.</summary>
    private readonly record struct SortKey(QueueRank Rank, long SinceTicks, int TaskIndex) : IComparable<SortKey>
    {
        public int CompareTo(SortKey other) =>
            (Rank, SinceTicks, TaskIndex).CompareTo((other.Rank, other.SinceTicks, other.TaskIndex));
    }

    /// <summary>The pending groups of one queue. <see cref="Head"/> is the rest of the first group.</summary>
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

        public SortKey Key(int assumePlaced = 0) =>
            new(Queue.RankFor(_requested, assumePlaced), Head.PendingSince, Head.From);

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
