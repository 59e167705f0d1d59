using Orchestrator.Control.Scheduling.Preemption;
using Orchestrator.Control.Volumes;

namespace Orchestrator.Control.Scheduling;

/// <summary>Schedules pending tasks. As in kube-scheduler, cluster events requeue unschedulable tasks.</summary>
public sealed class SchedulingController : IController
{
    private const string PendingTasksKey = "pending";

    /// <summary>The size of one transaction of assignments. Batches bound log entries and the work lost to a conflict.
    /// Smaller ones cost more: each lists its nodes and copies the state that it changes.</summary>
    private const int BatchBytes = 4 << 20;

    /// <summary>The estimated size of an assigned task: IDs, timestamps and a status message.</summary>
    private const int RowBytes = 400;

    private const int RestartAttemptBytes = 16;

    /// <summary>A network ID, and the longest IPv4 and IPv6 addresses.</summary>
    private const int AddressBytes = 90;

    /// <summary>A concurrent change to any one node rejects the whole batch.</summary>
    private const int MaxNodesPerBatch = 2000;

    /// <summary>Pending reasons can be long.</summary>
    private const int MaxReasonsPerBatch = 500;

    /// <summary>The delay lets a client create all services of a stack before a new volume's node is chosen.</summary>
    private readonly Scheduler _scheduler = new() { StackDelay = TimeSpan.FromSeconds(2) };

    /// <summary>The kinds of change since the last decision that may let a task fit. Initially all.</summary>
    private RequeueEvents _events = RequeueEvents.All;

    private StateSnapshot _lastDecisionState = StateSnapshot.Empty;
    private ImmutableArray<Placed> _lastPlaced = [];

    public string Name => "scheduler";

    public TableSet Watches { get; } = new(
        Table.Clusters, Table.Nodes, Table.Services, Table.Tasks, Table.Networks, Table.Containers, Table.Volumes,
        Table.Standalones /* docker run */, Table.Namespaces, Table.Placements, Table.GatewaySettings);

    /// <summary>Also collects the change's events for the next decision.</summary>
    public IEnumerable<string> KeysOf(StateChange change, StateSnapshot before)
    {
        if (!change.Snapshot.HasUnscheduledTasks)
            return [];
        if (change.Keys is not { } keys)
        {
            _events = RequeueEvents.All;
            return [PendingTasksKey];
        }
        var hasNewWork = false;
        foreach (var key in keys)
            hasNewWork |= RecordEvents(key, change.Snapshot, before);
        var mayUnblockTask = (_events & _scheduler.AwaitedEvents) != 0;
        return hasNewWork || mayUnblockTask ? [PendingTasksKey] : [];
    }

    /// <returns>true if a task became pending, or must be retried because its service was relabelled</returns>
    private bool RecordEvents(ChangedKey key, StateSnapshot after, StateSnapshot before)
    {
        // A change may have been reverted between the snapshots, so also compare with the last decision's state.
        if (_lastDecisionState.Index > before.Index)
            _events |= SchedulingEvents.Of(key, after, _lastDecisionState);
        if (key.Table == Table.Tasks)
        {
            var (task, old) = (after.Task(new(key.Key)), before.Task(new(key.Key)));
            _events |= SchedulingEvents.OfTask(task, old);
            return SchedulingEvents.StartsWaiting(task, old);
        }
        _events |= SchedulingEvents.Of(key, after, before);
        return SchedulingEvents.IsRelabelled(key, after, before) && _scheduler.ForceRetry(new ServiceId(key.Key));
    }

    public ControllerDecision Decide(ReconcileContext context, string key)
    {
        // Uncommitted placements held capacity, which may have made other tasks unschedulable.
        if (_lastPlaced.Any(placed => context.State.Task(placed.Task.Id)?.NodeId != placed.Node.Id))
            _events = RequeueEvents.All;
        var decision = _scheduler.Decide(
            context.State, context.Now, seed: context.State.Index, _events, usage: context.Usage);
        (_events, _lastDecisionState, _lastPlaced) = (RequeueEvents.None, context.State, decision.Placed);
        var assignments = InBatches(decision.Placed).Select(batch => Assign(context.State, batch, context.Now));
        var preempted = decision.Preempted.Select(item => Evict(item, decision, context.Now));
        var preemptors = decision.Preempted.Select(item => item.For.Id).ToHashSet(); // Evict stores their reasons
        var unschedulable = decision.Refused.Where(item => HasChanged(item) && !preemptors.Contains(item.Task.Id))
            .Select(item => WithReason(item, context.Now))
            .Chunk(MaxReasonsPerBatch).Select(batch => Transaction.Of(batch));
        return new ControllerDecision([.. assignments, .. preempted, .. unschedulable], decision.RequeueAt);
    }

    private static bool HasChanged(Unschedulable pending) =>
        pending.Task.Status.Error != pending.Reason || pending.Task.Nomination != pending.Nomination;

    private static IEnumerable<ImmutableArray<Placed>> InBatches(ImmutableArray<Placed> placed)
    {
        var (start, bytes) = (0, 0);
        var nodes = new HashSet<Node>(ReferenceEqualityComparer.Instance);
        for (var at = 0; at < placed.Length; at++)
        {
            bytes += RowBytes + (RestartAttemptBytes * (placed[at].Task.Restart?.Attempts.Length ?? 0))
                + (AddressBytes * placed[at].Addresses.Length) + (RowBytes * placed[at].Volumes.Length);
            nodes.Add(placed[at].Node);
            if (bytes < BatchBytes && nodes.Count < MaxNodesPerBatch && at + 1 < placed.Length)
                continue;
            yield return placed[start..(at + 1)];
            (start, bytes) = (at + 1, 0);
            nodes.Clear();
        }
    }

    /// <summary>Requires the nodes to be unchanged, so a node drained or removed meanwhile gets no task.</summary>
    private static Transaction Assign(StateSnapshot state, ImmutableArray<Placed> batch, DateTimeOffset now)
    {
        var status = new TaskStatus
        {
            State = TaskState.Assigned, Timestamp = now, Message = "scheduler assigned task to node",
        };
        var nodes = batch.Select(placed => placed.Node).Distinct<Node>(ReferenceEqualityComparer.Instance)
            .Select(Change.Precondition);
        var tasks = batch.Select(placed => Change.Update(placed.Task with
        {
            NodeId = placed.Node.Id,
            Allocation = placed.Allocation,
            Nomination = null,
            IsIsolated = placed.Volumes.Any(DumpLoads.IsLoading), // no traffic while a database dump is restored
            Addresses = placed.Addresses,
            Meta = placed.Task.Meta.Touched(now),
            Status = status,
        }));
        // Each placement adds its slot to the volume's record, so the version with the most slots is the newest.
        var volumes = batch.Where(placed => !placed.Volumes.IsEmpty).SelectMany(placed => placed.Volumes)
            .GroupBy(volume => volume.Key, (_, versions) => versions.MaxBy(volume => volume.Slots.Length)!)
            .Select(VolumeChangeSet.ChangeOf);
        return new Transaction { Changes = [.. nodes, .. Predecessors(state, batch), .. volumes, .. tasks] };
    }

    /// <summary>The status with a predecessor's first write to an image's volume binds the replica to that node, so it
    /// must reject a placement that has not seen it.</summary>
    private static IEnumerable<Change> Predecessors(StateSnapshot state, ImmutableArray<Placed> batch) =>
        from service in batch.Where(placed => state.TasksOf(placed.Task.ServiceId).Count > 1)
            .GroupBy(placed => placed.Task.ServiceId, placed => placed.Task.SlotKey)
        let slots = service.ToHashSet()
        from task in state.TasksOf(service.Key).Values
        where !task.Status.Volumes.IsEmpty && !task.Status.State.IsTerminal() && slots.Contains(task.SlotKey)
            && KeptVolumes.MayYetKeep(state, task)
        select Change.Precondition(task);

    /// <summary>Commits only if the pending task and the node are unchanged.</summary>
    private static Transaction Evict(Preempted item, SchedulingDecision decision, DateTimeOffset now)
    {
        var preemptor = WithReason(decision.Refused.First(pending => pending.Task.Id == item.For.Id), now);
        return Transaction.Of([Change.Precondition(item.Node), preemptor, .. item.Victims.Select(Change.Update)]);
    }

    /// <summary>Keeps the status timestamp, which records since when the task is pending.</summary>
    private static Change WithReason(Unschedulable pending, DateTimeOffset now) => Change.Update(pending.Task with
    {
        Meta = pending.Task.Meta.Touched(now),
        Status = pending.Task.Status with { Error = pending.Reason },
        Nomination = pending.Nomination,
    });
}
