using Orchestrator.Control.Scheduling;
using Orchestrator.Control.Store;

namespace Orchestrator.Control.Queues;

/// <summary>
/// The order of one decision while queues are enabled: tasks for which others were preempted, then replacements in
/// updates, then the queues in turns, by weighted dominant resource fairness.
/// </summary>
internal sealed class QueueRun
{
    /// <summary>
    /// Every turn reads the service's placements again. A turn therefore has at least this fraction of the tasks that
    /// its group has had in the decision, which keeps the cost linear.
    /// </summary>
    private const int TurnDivisor = 32;

    /// <summary>How long a replacement keeps the right to the capacity of the task that it replaces.</summary>
    private static readonly TimeSpan Handover = TimeSpan.FromMinutes(1);

    private readonly StateSnapshot _state;
    private readonly SchedulingRun _run;
    private readonly ServiceTask[] _tasks;
    private readonly QueueShares _shares;
    private readonly NodeHolds _holds;
    private readonly QueueClaims _claims;
    private readonly Dictionary<QueueShare, Queue<TaskGroup>> _lines = [];
    private readonly Dictionary<QueueShare, TaskGroup> _held = [];

    /// <summary>Queues whose hold comes before the borrowing of other queues, and has not been served yet.</summary>
    private readonly List<QueueShare> _holdsDue = [];

    private readonly Dictionary<(ServiceId Service, ulong Revision), DateTimeOffset> _oldest = [];
    private readonly Dictionary<(ServiceId Service, ulong Revision), WakeEvents> _waiting;

    /// <param name="groups">of all waiting tasks, including those that this decision skips</param>
    /// <param name="waiting">receives the events that the unplaced groups wait for</param>
    public QueueRun(StateSnapshot state, SchedulingRun run, ServiceTask[] tasks, List<TaskGroup> groups,
        Dictionary<(ServiceId Service, ulong Revision), WakeEvents> waiting)
    {
        (_state, _run, _tasks, _waiting) = (state, run, tasks, waiting);
        _shares = new QueueShares(state, groups.Select(group => group.Request.Spec));
        _holds = new NodeHolds(state, run, tasks);
        _claims = new QueueClaims(state, run, _shares, _holds);
        run.Blocked = [];
    }

    private enum Standing
    {
        Nominated,
        Replacing,
        Holding,
        InLine,
    }

    /// <param name="groups">by priority, then by waiting time</param>
    public void Place(List<TaskGroup> groups)
    {
        var (nominated, replacing) = (new List<TaskGroup>(), new List<TaskGroup>());
        foreach (var group in groups)
            Split(group, nominated, replacing);
        // Each nominee may go to any node, but must not take the capacity that was freed for another.
        nominated.ForEach(one => SetAside(one, +1));
        foreach (var one in nominated)
        {
            SetAside(one, -1);
            Serve(one);
        }
        replacing.ForEach(some => Serve(some, isReplacement: true));
        TakeTurns();
        foreach (var queue in _held.Keys.OrderBy(queue => queue.Name, StringComparer.Ordinal).ToArray())
            ServeHeld(queue);
        if (_run.Preemptions.Deadline is { } deadline)
            _run.WakeAt(deadline);
    }

    /// <summary>Moves the tasks that do not wait in line to the front of the group, and files each part.</summary>
    private void Split(TaskGroup group, List<TaskGroup> nominated, List<TaskGroup> replacing)
    {
        var queue = _shares.Of(group.Request.Spec.Namespace);
        var own = _tasks[group.From..group.To];
        _oldest[group.Key] = own.Min(WaitsSince);
        var standings = Array.ConvertAll(own, task => StandingOf(task, group));
        var next = group.From;
        for (var standing = Standing.Nominated; standing <= Standing.InLine; standing++)
        {
            var from = next;
            for (var at = 0; at < own.Length; at++)
                if (standings[at] == standing)
                    _tasks[next++] = own[at];
            if (next == from)
                continue;
            var part = group.Slice(from, next);
            if (standing == Standing.Nominated)
                nominated.AddRange(Enumerable.Range(from, next - from).Select(at => group.Slice(at, at + 1)));
            else if (standing == Standing.Replacing)
                replacing.Add(part);
            else if (standing == Standing.Holding)
                _held.Add(queue, part);
            else if (_lines.TryGetValue(queue, out var line))
                line.Enqueue(part);
            else
                _lines.Add(queue, new([part]));
        }
    }

    /// <summary>Excludes the restart delay, whose backoff then also slows a failing task's preemptions.</summary>
    private static DateTimeOffset WaitsSince(ServiceTask task) =>
        task.Restart?.NotBefore > task.Meta.CreatedAt ? task.Restart.NotBefore : task.Meta.CreatedAt;

    private Standing StandingOf(ServiceTask task, TaskGroup group) =>
        task.Nomination is { IsHold: false } ? Standing.Nominated
        : _holds.IsHolding(task) ? Standing.Holding
        : TakesOver(task, group) ? Standing.Replacing
        : Standing.InLine;

    /// <summary>An update stopped the slot's task for this one, which reserves no more than that.</summary>
    private bool TakesOver(ServiceTask task, TaskGroup group)
    {
        if (task.Restart is not { } restart || _state.Task(restart.Replaces) is not { NodeId: not null } old
            || old.Revision == task.Revision || old.Desired <= TaskState.Complete || old.Eviction?.For is not null
            || (old.Status.State.IsTerminal() && _run.IsDue(old.Meta.UpdatedAt + Handover)))
            return false;
        var freed = Demand.Of(_state.SpecOf(old));
        return Demand.Of(group.Request.Spec)
            .All(wanted => freed.Any(one => one.Resource == wanted.Resource && one.Amount >= wanted.Amount));
    }

    private void SetAside(TaskGroup nominee, int sign)
    {
        if (_run.Table.Find(_tasks[nominee.From].Nomination!.Node.Value) is not { } node)
            return;
        node.Usage = node.Usage.With(nominee.Request.Spec, grant: null, sign);
        _run.Table.Journal.Add(node.Index);
    }

    private void TakeTurns()
    {
        _holdsDue.AddRange(_held.Keys.Where(queue => queue.Level <= _shares.FairLevel)
            .OrderBy(queue => queue.Name, StringComparer.Ordinal));
        var lines = new PriorityQueue<Line, TurnOrder>();
        foreach (var (queue, groups) in _lines)
        {
            var line = new Line(queue, groups);
            lines.Enqueue(line, line.Order(0));
        }
        while (lines.TryDequeue(out var line, out var order))
        {
            // A hold that was served meanwhile has raised the queue's share.
            if (order == line.Order(0) && !ServeHoldsBefore(line, order.Rank))
                TakeTurn(line, order.Rank, lines.TryPeek(out _, out var next) ? next : null);
            if (line.HasTasks)
                lines.Enqueue(line, line.Order(0));
        }
    }

    /// <returns>whether there was one to serve</returns>
    private bool ServeHoldsBefore(Line line, QueueRank rank)
    {
        var due = _held.TryGetValue(line.Queue, out var own) && own.Priority.Level >= line.Head.Priority.Level
            ? line.Queue
            : rank.IsBorrowing && _holdsDue.Count > 0 ? _holdsDue.FirstOrDefault(queue => queue != line.Queue) : null;
        if (due is not null)
            ServeHeld(due);
        return due is not null;
    }

    private void ServeHeld(QueueShare queue)
    {
        _holdsDue.Remove(queue);
        _held.Remove(queue, out var held);
        Serve(held);
    }

    /// <summary>Serves the line's next tasks until another queue ranks first.</summary>
    private void TakeTurn(Line line, QueueRank rank, TurnOrder? rival)
    {
        var head = line.Head;
        var count = Math.Min(head.To - head.From, Math.Max(1, head.Earlier / TurnDivisor));
        while (head.From + count < head.To && line.Order(count) is var order
            && order.Rank.IsBorrowing == rank.IsBorrowing && (rival is not { } other || order.CompareTo(other) < 0))
            count++;
        var end = head.From + count;
        var hasClaims = Serve(head.Slice(head.From, end));
        if (_run.IsPlaced(end - 1) || hasClaims)
            line.Advance(count);
        else if (_run.ReasonOf(end - 1) is not { } reason)
            line.Advance(head.To - head.From); // the group waits for the rest of its stack
        else if (_tasks[head.From].OnlyNode is not null
            || _run.Volumes.AppliesTo(head.Request.Service, head.Request.Spec))
            line.Advance(count); // each of these tasks has its own nodes
        else
        {
            for (var at = end; at < head.To; at++)
                _run.Refuse(at, reason);
            line.Advance(head.To - head.From);
        }
    }

    /// <returns>whether capacity was set aside for the last of these tasks</returns>
    private bool Serve(TaskGroup these, bool isReplacement = false)
    {
        var (queue, demand) = (_shares.Of(these.Request.Spec.Namespace), Demand.Of(these.Request.Spec));
        var wakes = _run.Place(_tasks, these);
        for (var at = these.From; at < these.To; at++)
            if (_run.IsPlaced(at))
            {
                queue.Admit(demand, 1);
                _holds.Release(_tasks[at]);
            }
            else if (_tasks[at].Nomination is not null)
                wakes = WakeEvents.All;
        // Whether a task gets capacity depends on every queue's share, and on the nodes where it could be reclaimed.
        if (wakes != WakeEvents.None)
            _waiting[these.Key] = _waiting.GetValueOrDefault(these.Key)
                | (wakes.HasFlag(WakeEvents.TaskEnds) ? WakeEvents.All : wakes);
        var hasClaim = false;
        foreach (var blocked in _run.Blocked!)
            hasClaim = _claims.Resolve(
                new Claimant(blocked.Who, queue, demand, _oldest[these.Key]) { IsReplacement = isReplacement },
                blocked);
        _run.Blocked.Clear();
        return hasClaim;
    }

    /// <param name="Since">when the line's next group began to wait</param>
    /// <param name="From">makes the order total</param>
    private readonly record struct TurnOrder(QueueRank Rank, long Since, int From) : IComparable<TurnOrder>
    {
        public int CompareTo(TurnOrder other) => (Rank, Since, From).CompareTo((other.Rank, other.Since, other.From));
    }

    /// <summary>The waiting groups of one queue.</summary>
    private sealed class Line
    {
        private readonly Queue<TaskGroup> _groups;
        private ImmutableArray<Demand> _demand;

        public Line(QueueShare queue, Queue<TaskGroup> groups)
        {
            (Queue, _groups) = (queue, groups);
            NextGroup();
        }

        public QueueShare Queue { get; }

        public TaskGroup Head { get; private set; }

        public bool HasTasks => Head.From < Head.To;

        /// <param name="earlier">tasks of the head that are assumed to be placed</param>
        public TurnOrder Order(int earlier) => new(Queue.RankFor(_demand, earlier), Head.Since, Head.From);

        public void Advance(int tasks)
        {
            Head = Head.Slice(Head.From + tasks, Head.To);
            if (!HasTasks && _groups.Count > 0)
                NextGroup();
        }

        private void NextGroup()
        {
            Head = _groups.Dequeue();
            _demand = Demand.Of(Head.Request.Spec);
        }
    }
}
