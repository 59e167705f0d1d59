using Orchestrator.Control.Scheduling;
using Orchestrator.Control.Services;

namespace Orchestrator.Control.Queues;

/// <summary>Schedules one cycle's pending tasks if fair-share queues are enabled. As in Kueue, each namespace is a
/// queue (<see cref="QueueShare"/>). The tasks are scheduled in the order of their <see cref="Category"/>.</summary>
/// <remarks>A group is all identical pending tasks of a service revision. A batch is a slice of a group.</remarks>
internal sealed class QueueCycle
{
    /// <summary>How long a replacement keeps the right to the capacity of the task that it replaces.</summary>
    private static readonly TimeSpan ReplacementWindow = TimeSpan.FromMinutes(1);

    private readonly SchedulingCycle _cycle;
    private readonly QueueShares _shares;
    private readonly NodeHolds _holds;
    private readonly QueuePreemption _preemption;
    private readonly Dictionary<GroupKey, DateTimeOffset> _pendingSince = [];
    private readonly Dictionary<GroupKey, RequeueEvents> _requeueEvents;

    /// <param name="groups">the groups of all pending tasks, including those that this cycle skips</param>
    /// <param name="requeueEvents">receives the events that the unscheduled groups wait for</param>
    public QueueCycle(SchedulingCycle cycle, List<TaskGroup> groups, Dictionary<GroupKey, RequeueEvents> requeueEvents)
    {
        (_cycle, _requeueEvents) = (cycle, requeueEvents);
        _shares = new QueueShares(cycle.State, groups.Select(group => group.Request.Spec));
        _holds = new NodeHolds(cycle);
        _preemption = new QueuePreemption(cycle, _shares, _holds);
    }

    private enum Category
    {
        /// <summary>An earlier cycle has preempted tasks for it, on the node that its nomination names.</summary>
        Nominated,

        /// <summary>It replaces a task in a rolling update.</summary>
        Replacing,

        /// <summary>It holds a node (<see cref="NodeHolds"/>). It is scheduled among the queued tasks.</summary>
        Holding,

        /// <summary>It waits for its queue's turn (<see cref="FairShareTurns"/>).</summary>
        Queued,
    }

    /// <param name="groups">by priority, then by waiting time</param>
    public void Place(List<TaskGroup> groups)
    {
        var batches = Enum.GetValues<Category>().ToDictionary(category => category, _ => new List<TaskGroup>());
        foreach (var group in groups)
        {
            var members = _cycle.Tasks[group.From..group.To];
            // The wait starts after the restart delay, so restart backoff also limits how often a task preempts.
            _pendingSince[group.Key] = members.Min(Restarts.EarliestStartOf);
            SortIntoBatches(group, members, batches);
        }
        ScheduleNominated(batches[Category.Nominated]);
        foreach (var batch in batches[Category.Replacing])
            Schedule(batch, isReplacement: true);
        new FairShareTurns(_cycle, _shares, batches[Category.Holding], batch => Schedule(batch))
            .ScheduleAll(batches[Category.Queued]);
        if (_cycle.Preemptions.Deadline is { } deadline)
            _cycle.RequeueAt(deadline);
    }

    /// <summary>Sorts the group's range of the cycle's tasks by category, so that each category is one batch.</summary>
    private void SortIntoBatches(TaskGroup group, ServiceTask[] members, Dictionary<Category, List<TaskGroup>> batches)
    {
        var categories = Array.ConvertAll(members, task => CategoryOf(task, group));
        var next = group.From;
        for (var category = Category.Nominated; category <= Category.Queued; category++)
        {
            var from = next;
            for (var at = 0; at < members.Length; at++)
                if (categories[at] == category)
                    _cycle.Tasks[next++] = members[at];
            if (next > from)
                batches[category].Add(group.Slice(from, next));
        }
    }

    private Category CategoryOf(ServiceTask task, TaskGroup group)
    {
        if (task.Nomination is { IsHold: false })
            return Category.Nominated;
        if (_holds.HasHold(task))
            return Category.Holding;
        return ReplacesInUpdate(task, group) ? Category.Replacing : Category.Queued;
    }

    /// <summary>An update stopped the slot's previous task, and this one needs no more resources than it had.</summary>
    private bool ReplacesInUpdate(ServiceTask task, TaskGroup group)
    {
        if (_cycle.State.ReplacedTaskOf(task) is not { NodeId: not null, Desired: > TaskState.Complete } old)
            return false;
        if (old.Revision == task.Revision || old.Eviction?.Preemptor is not null)
            return false;
        if (old.Status.State.IsTerminal() && _cycle.IsDueElseRequeue(old.Meta.UpdatedAt + ReplacementWindow))
            return false;
        var freed = ResourceAmount.Of(_cycle.State.SpecOf(old));
        return ResourceAmount.Of(group.Request.Spec)
            .All(need => freed.Any(item => item.Resource == need.Resource && item.Amount >= need.Amount));
    }

    /// <summary>Schedules the tasks one by one. Each may go to any node, but must not take the capacity that was freed
    /// for another one, so that capacity counts as allocated until that task's turn.</summary>
    private void ScheduleNominated(List<TaskGroup> batches)
    {
        foreach (var batch in batches)
            for (var index = batch.From; index < batch.To; index++)
                CountOnNominatedNode(_cycle.Tasks[index], batch.Request.Spec, +1);
        foreach (var batch in batches)
            for (var index = batch.From; index < batch.To; index++)
            {
                CountOnNominatedNode(_cycle.Tasks[index], batch.Request.Spec, -1);
                Schedule(batch.Slice(index, index + 1));
            }
    }

    private void CountOnNominatedNode(ServiceTask task, ServiceSpec spec, int sign)
    {
        if (_cycle.Table.Find(task.Nomination!.Node) is { } node)
            _cycle.Table.SetAllocated(node, node.Allocated.With(spec, allocation: null, sign));
    }

    /// <summary>Places the tasks. For a task that does not fit, tries to preempt or to hold a node.</summary>
    /// <returns>whether capacity was reserved for the last task that did not fit</returns>
    private bool Schedule(TaskGroup batch, bool isReplacement = false)
    {
        var (queue, requested) = (_shares.Of(batch.Request.Spec.Namespace), ResourceAmount.Of(batch.Request.Spec));
        var blocked = new List<BlockedTasks>();
        var events = _cycle.Place(batch, blocked);
        // TaskEnds means that the tasks lack capacity. Whether they get it also depends on every queue's share, and on
        // the nodes where it could be reclaimed, so any event may help.
        if (events.HasFlag(RequeueEvents.TaskEnds))
            events = RequeueEvents.All;
        for (var index = batch.From; index < batch.To; index++)
            if (_cycle.IsPlaced(index))
            {
                queue.Admit(requested);
                _holds.Release(_cycle.Tasks[index]);
            }
            else if (_cycle.Tasks[index].Nomination is not null)
                events = RequeueEvents.All; // every cycle must renew the nomination
        if (events != RequeueEvents.None)
            _requeueEvents.Entry(batch.Key) |= events;
        var isReserved = false;
        foreach (var tasks in blocked)
            isReserved = _preemption.TryReserve(new(tasks, queue, requested, _pendingSince[batch.Key], isReplacement));
        return isReserved;
    }
}
