using Orchestrator.Control.Safety;
using Orchestrator.Control.Store;
using Orchestrator.Control.Volumes;

namespace Orchestrator.Control.Nodes;

/// <summary>Takes tasks away from a node that may not run them any more, whenever the node changed.</summary>
public sealed class NodeController : IController
{
    /// <summary>Neither a replica that becomes ready nor the end of a restore triggers this controller.</summary>
    private static readonly TimeSpan GatePoll = TimeSpan.FromSeconds(1);

    public string Name => "nodes";

    public TableSet Watches { get; } = new(Table.Clusters, Table.Nodes, Table.Services, Table.Tasks);

    public IEnumerable<string> KeysOf(StateChange change, StateSnapshot before)
    {
        if (change.Keys is not { } keys || keys.Any(key => key.Table == Table.Clusters))
            return change.Snapshot.Nodes.Keys;
        return keys.SelectMany(key => key.Table switch
        {
            Table.Nodes => [key.Key],
            Table.Tasks when StaysOnDrained(change.Snapshot, key.Key) is { } node => [node],
            Table.Services => AfterFailoverChange(new ServiceId(key.Key), change.Snapshot, before),
            _ => [],
        });
    }

    /// <summary>The policy decides whether a drain keeps the service's tasks until their volumes have moved.</summary>
    private static IEnumerable<string> AfterFailoverChange(ServiceId id, StateSnapshot now, StateSnapshot before) =>
        before.Service(id) is null || VolumeFailover.Of(now, id) == VolumeFailover.Of(before, id)
            ? []
            : now.TasksOf(id).Values.Select(task => task.NodeId?.Value).OfType<string>();

    /// <summary>A task that came to run after its node was looked at does not know yet that it has to go.</summary>
    private static string? StaysOnDrained(StateSnapshot state, string key) =>
        state.Tasks.TryGetValue(key, out var task) && task.Desired <= TaskState.Complete
            && task.Status.State == TaskState.Running && NodeFitness.DrainEvictionOf(task) is null
            && NodeFitness.IsDrained(state, task)
            ? task.NodeId!.Value.Value
            : null;

    public ControllerDecision Decide(ReconcileContext context, string key)
    {
        if (context.State.Node(new NodeId(key)) is not { } node)
            return new ControllerDecision([], null);
        var gate = new AvailabilityGate(context.State, context.Now);
        var unfit = UnfitTasks.Find(context.State, node);
        var evictions = new List<Change>();
        foreach (var (task, cause, reason) in unfit)
            if (StopPermit.Request(gate, [task], cause, out _) is { } permit)
                evictions.Add(Change.Update(permit.Evict(task, reason)));
        var changes = evictions.Concat(Drained(context, node)).DistinctBy(change => change.Key).ToList();
        // For the node as it was: one that got back what it lost keeps its tasks.
        Change[] conditions =
            [Change.Require(node), .. gate.Conditions().ExceptBy(changes.Select(one => one.Key), one => one.Key)];
        var parts = changes.Chunk(ControllerDecision.MostInOnePart)
            .Select(part => new Transaction { Changes = [.. conditions, .. part] });
        return new ControllerDecision([.. parts], evictions.Count < unfit.Length ? context.Now + GatePoll : null);
    }

    /// <summary>
    /// What runs on a drained node leaves it within the limits of its service; what has not left by the end of that
    /// stays.
    /// </summary>
    private static IEnumerable<Change> Drained(ReconcileContext context, Node node)
    {
        if (context.State.Level < Formats.Lifecycle)
            return [];
        var tasks = context.State.TasksOn(node.Id).Values.Where(task => task.Desired <= TaskState.Complete);
        var kept = tasks.Where(task => task.Eviction is { Drains: true } && !NodeFitness.IsDrained(context.State, task))
            .Select(task => Change.Update(StopPermit.CancelMove(task) with { Meta = task.Meta.Touched(context.Now) }));
        if (node.Spec.Availability != Availability.Drain)
            return kept;
        var reason = $"node {node.Description.Hostname} is drained";
        // A global service's task needs the mark only to count the deadline that may override its budget.
        return tasks.Where(task => task.Status.State == TaskState.Running && NodeFitness.DrainEvictionOf(task) is null
                && (task.OnlyNode is null || NodeFitness.IsProtected(context.State, task))
                && NodeFitness.IsDrained(context.State, task))
            .Select(task => Change.Update(StopPermit.RequestMove(task, isDrain: true, reason, context.Now)))
            .Concat(kept);
    }
}
