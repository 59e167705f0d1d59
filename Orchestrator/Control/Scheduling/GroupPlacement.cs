using Orchestrator.Control.Scheduling.Explaining;
using Orchestrator.Control.Scheduling.Locality;
using Orchestrator.Control.Scheduling.Preemption;
using Orchestrator.Control.Volumes;

namespace Orchestrator.Control.Scheduling;

/// <summary>Places one group of identical tasks. A task of a global service goes to its own node, a task with local
/// data to the node that has it, and any other task to the node that the strategy picks.</summary>
/// <param name="blocked">collects the tasks that do not fit, for their queue; if null, they preempt by priority</param>
internal sealed class GroupPlacement(SchedulingCycle cycle, TaskGroup group, List<BlockedTasks>? blocked)
{
    private const int MaxTasksForExactSpread = 64;

    /// <summary>The services that the tasks need on their nodes; null if they share no network or volumes.</summary>
    private readonly IReadOnlySet<ServiceId>? _neededServices =
        group.Request.Dependencies.IsEmpty ? null : cycle.Colocation.NeededBy(group.Request);

    private Func<Candidate?>? _placeOnNextNode;

    public TaskGroupContext Context { get; } = group.IsWholeService
        ? new(group.Request, cycle.Table, cycle.Colocation, cycle.Networks) { Pressure = new(cycle.State, cycle.Table) }
        : cycle.ContextFor(group.Request);

    /// <summary>The events that could make the rejected tasks schedulable, like kube-scheduler's hints.</summary>
    public RequeueEvents RequeueOn { get; set; }

    public RequeueEvents PlaceAll()
    {
        if (cycle.Tasks[group.From].PinnedNode is not null)
        {
            for (var index = group.From; index < group.To; index++)
                PlaceGlobalTask(index);
            return RequeueOn;
        }
        MarkReplacedTasks();
        if (cycle.Volumes.AppliesTo(group.Request.Service, group.Request.Spec))
            new VolumePlacement(cycle, group, this).PlaceAll();
        else
            PlaceAllAnywhere();
        return RequeueOn;
    }

    public bool TryPlaceAnywhere(int index)
    {
        _placeOnNextNode ??= group.Request.Strategy == SchedulingStrategy.Random
            ? new RandomPlacement(Context, cycle.Table, cycle.Seed + ((ulong)group.EarlierTasks << 32)).PlaceNext
            : new RankedPlacement(Context, cycle.Rankings.For(Context), cycle.Table).PlaceNext;
        if (!PassesClusterFilters() || _placeOnNextNode() is not { } node)
            return false;
        Record(index, node);
        return true;
    }

    public void PlaceOn(int index, Candidate node)
    {
        Context.Place(node);
        Record(index, node);
    }

    /// <summary>Leaves the task pending, without preemption.</summary>
    public void Reject(int index, UnschedulableReason reason)
    {
        cycle.Reject(index, reason.Text);
        RequeueOn |= reason.RequeueOn;
    }

    /// <summary>Leaves tasks pending that fit on no node. They may preempt on any node.</summary>
    public void WaitForAnyNode(int[] indexes) =>
        RejectAndPreempt(indexes, UnschedulableReason.Of(Context, cycle.Table), onlyNode: null);

    /// <param name="node">the only node that the task can use; if there is none, the task preempts nothing</param>
    public void WaitForNode(int index, Candidate? node, UnschedulableReason reason)
    {
        if (node is null)
            Reject(index, reason);
        else
            RejectAndPreempt([index], reason, node);
    }

    private void PlaceAllAnywhere()
    {
        var index = group.From;
        while (index < group.To && TryPlaceAnywhere(index))
            index++;
        if (index < group.To) // the tasks are identical, so the remaining ones cannot fit either
            WaitForAnyNode([.. Enumerable.Range(index, group.To - index)]);
    }

    private void PlaceGlobalTask(int index)
    {
        var task = cycle.Tasks[index];
        if (cycle.Volumes.Blockers.Of(task) is { } blocker) // waits for a backup, restore, move or node report
        {
            Reject(index, blocker.ExplainRejection(Context, cycle.Table) with { RequeueOn = RequeueEvents.Volumes });
            return;
        }
        var node = cycle.Table.Find(task.PinnedNode);
        if (node is not null && NodeFilters.All.PassAll(Context, node))
        {
            PlaceOn(index, node);
            return;
        }
        WaitForNode(index, node, UnschedulableReason.ForPinnedTask(Context, node));
        RequeueOn |= RequeueEvents.Volumes; // the end of a restore makes the restored task preemptible
    }

    /// <summary>Completes a placement whose resources the context has already allocated.</summary>
    private void Record(int index, Candidate node)
    {
        var (task, request) = (cycle.Tasks[index], group.Request);
        cycle.Accept(index, new Placed(task, node.Node, Context.LastAllocation)
        {
            Addresses = request.Networks.IsEmpty ? [] : cycle.Networks.AllocateAddresses(request.Networks),
            Volumes = cycle.State.HasMounts(request.Spec) ? cycle.Volumes.Bind(task, node.Node) : [],
        });
        cycle.Retained.MarkPlaced(task);
        if (_neededServices is not null)
            cycle.Preemptions.Protect(node, _neededServices);
        cycle.Colocation.Placed.Add(task, node.Index);
    }

    private void RejectAndPreempt(int[] indexes, UnschedulableReason reason, Candidate? onlyNode)
    {
        foreach (var index in indexes)
            Reject(index, reason);
        var mayPreempt = blocked is not null || group.Priority.MayPreempt;
        if (!mayPreempt || !PassesClusterFilters())
            return;
        var preemptor = new Preemptor(Context, group.Priority, cycle.Colocation.NeededBy(group.Request))
        {
            OnlyNode = onlyNode, AreQueuesEnabled = blocked is not null,
        };
        if (blocked is not null)
        {
            blocked.Add(new BlockedTasks(preemptor, indexes, reason.Text));
            return;
        }
        var preemption = new PriorityPreemption(cycle, preemptor);
        foreach (var index in indexes)
            if (preemption.TryReserveFor(cycle.Tasks[index]) is { } waitingReason)
                cycle.Reject(index, waitingReason);
    }

    /// <summary>These filters reject all nodes or none, so one node is enough to test them.</summary>
    private bool PassesClusterFilters() =>
        cycle.Table.Count > 0 && NodeFilters.Cluster.PassAll(Context, cycle.Table[0]);

    /// <summary>Makes spreading ignore the old tasks of a move or an update. Otherwise an update could leave all
    /// replicas on one node.</summary>
    private void MarkReplacedTasks()
    {
        // Fair-share queues split a group into batches, so also mark the tasks that the earlier batches replace.
        for (var index = group.From - group.EarlierTasks; index < group.To; index++)
            MarkTaskReplacedBy(cycle.Tasks[index]);
        // Also ignore the old tasks whose replacements an earlier cycle has placed. With few replicas, counting them
        // could send the remaining replacements to the node of the first.
        var tasksOfService = cycle.State.TasksOf(group.Request.Service);
        if (cycle.Tasks[group.From].Restart is null || tasksOfService.Count > MaxTasksForExactSpread)
            return;
        foreach (var task in tasksOfService.Values)
            if (task.NodeId is not null && task.IsDesiredToRun())
                MarkTaskReplacedBy(task);
    }

    private void MarkTaskReplacedBy(ServiceTask task)
    {
        if (cycle.State.ReplacedTaskOf(task) is not { } old || !old.Status.State.HoldsResources())
            return;
        var isMoveOrUpdate = old.Eviction is { IsGraceful: true } || old.Revision != task.Revision;
        if (isMoveOrUpdate && cycle.Table.Find(old.NodeId) is { } node)
            Context.AddTerminating(node);
    }
}

/// <summary>Identical tasks that fit nowhere now.</summary>
/// <param name="Indexes">their positions in <see cref="SchedulingCycle.Tasks"/></param>
internal sealed record BlockedTasks(Preemptor Preemptor, int[] Indexes, string Reason);
