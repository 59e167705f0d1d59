using Orchestrator.Control.Safety;
using Orchestrator.Control.Volumes;

namespace Orchestrator.Control.Nodes;

/// <summary>Evicts tasks that a node may no longer run, whenever the node changes. Like Kubernetes' Eviction API,
/// <see cref="StopPermit"/> enforces disruption budgets. A drain only marks each task with a graceful eviction, and the
/// service's reconciler then moves it.</summary>
public sealed class NodeController : IController
{
    /// <summary>Blocked evictions are polled: no watch fires when a replica gets ready or a restore ends.</summary>
    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(1);

    public string Name => "nodes";

    public TableSet Watches { get; } =
        new(Table.Clusters, Table.Nodes, Table.Services, Table.Tasks, Table.Volumes, Table.VolumeMoves);

    public IEnumerable<string> KeysOf(StateChange change, StateSnapshot before)
    {
        if (change.Keys is not { } keys || keys.Any(key => key.Table == Table.Clusters))
            return change.Snapshot.Nodes.Keys;
        var drained = new Lazy<string[]>(() => change.Snapshot.Volumes.IsEmpty ? [] :
        [
            .. change.Snapshot.Nodes.Values.Where(node => node.Spec.Availability == Availability.Drain)
                .Select(node => node.Key),
        ]);
        return keys.SelectMany(key => key.Table switch
        {
            // Whether a drain keeps a task also depends on its volumes, their moves, and the nodes that can take them.
            Table.Nodes => [key.Key, .. drained.Value],
            Table.Volumes or Table.VolumeMoves => drained.Value,
            Table.Tasks when DrainedNodeOf(change.Snapshot, key.Key) is { } node => [node],
            Table.Services => drained.Value.Concat(NodesOnFailoverChange(new(key.Key), change.Snapshot, before)),
            _ => [],
        });
    }

    /// <summary>The nodes of a service's tasks, if its volume failover policy has changed. That policy decides whether
    /// a drain keeps the tasks until their volumes have moved.</summary>
    private static IEnumerable<string> NodesOnFailoverChange(ServiceId id, StateSnapshot now, StateSnapshot before) =>
        before.Service(id) is null || VolumeFailover.Of(now, id) == VolumeFailover.Of(before, id)
            ? []
            : now.TasksOf(id).Values.Select(task => task.NodeId?.Value).OfType<string>();

    /// <summary>Finds a task that began to run only after the drain of its node had marked the other tasks.</summary>
    private static string? DrainedNodeOf(StateSnapshot state, string key) =>
        state.Tasks.TryGetValue(key, out var task) && task.IsDesiredToRun() && LacksDrainMark(state, task)
            ? task.NodeId!.Value.Value
            : null;

    public ControllerDecision Decide(ReconcileContext context, string key)
    {
        if (context.State.Node(new NodeId(key)) is not { } node)
            return new ControllerDecision([], null);
        var budgets = new DisruptionCheck(context.State, context.Now);
        var toEvict = TasksToEvict.Find(context.State, node);
        var evictions = new List<Change>();
        foreach (var (task, cause, reason) in toEvict)
            if (StopPermit.Request(budgets, [task], cause, out _) is { } permit) // null while the eviction is blocked
                evictions.Add(Change.Update(permit.Evict(task, reason)));
        var changes = evictions.Concat(DrainChanges(context, node)).DistinctBy(change => change.Key).ToList();
        // The transactions apply only if the node is unchanged, so that a node that has recovered keeps its tasks.
        Change[] conditions =
            [Change.Precondition(node), .. budgets.Preconditions().ExceptBy(changes.Select(c => c.Key), c => c.Key)];
        var parts = changes.Chunk(ControllerDecision.MaxPartSize)
            .Select(part => new Transaction { Changes = [.. conditions, .. part] });
        return new ControllerDecision(
            [.. parts], evictions.Count < toEvict.Length ? context.Now + RetryInterval : null);
    }

    /// <summary>Marks the tasks that a drain applies to for a graceful move, and unmarks the others.</summary>
    private static IEnumerable<Change> DrainChanges(ReconcileContext context, Node node)
    {
        var tasks = context.State.TasksOn(node.Id).Values.Where(task => task.IsDesiredToRun());
        var cancelledMoves = tasks
            .Where(task => task.Eviction is { IsDrain: true } && !NodeEviction.IsBeingDrained(context.State, task))
            .Select(task => Change.Update(StopPermit.CancelMove(task) with { Meta = task.Meta.Touched(context.Now) }));
        if (node.Spec.Availability != Availability.Drain)
            return cancelledMoves;
        var reason = $"node {node.Description.Hostname} is drained";
        return tasks.Where(task => LacksDrainMark(context.State, task))
            // A global task cannot move. It is marked only to start a stated deadline, which overrides its protection.
            .Where(task => task.PinnedNode is null || NodeEviction.IsProtectedFromDrain(context.State, task)
                || DrainedJobs.JobThatKeeps(context.State, task) is not null)
            .Select(task => Change.Update(StopPermit.RequestMove(task, isDrain: true, reason, context.Now)))
            .Concat(cancelledMoves);
    }

    private static bool LacksDrainMark(StateSnapshot state, ServiceTask task) =>
        task.Status.State == TaskState.Running && NodeEviction.DrainEvictionOf(task) is null
        && NodeEviction.IsBeingDrained(state, task); // false while the task waits for a volume move
}
