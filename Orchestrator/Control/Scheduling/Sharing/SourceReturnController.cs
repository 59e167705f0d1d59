using Orchestrator.Control.Safety;
using Orchestrator.Control.Volumes;

namespace Orchestrator.Control.Scheduling.Sharing;

/// <summary>Moves a task back to a node on which another task waits for it. For example, a sidecar shares the network
/// of <c>web</c> (its source), and has a volume on node a. When a is drained, <c>web</c> moves to node b, but the
/// sidecar stays pending, because it needs both its volume and <c>web</c>. Once a is schedulable again, this controller
/// moves <c>web</c> back.</summary>
/// <remarks>The reconcile keys are the nodes that have become schedulable, so a task that does not fit there is not
/// moved again and again.</remarks>
public sealed class SourceReturnController : IController
{
    public string Name => "source-returns";

    public TableSet Watches { get; } = new(Table.Nodes);

    public IEnumerable<string> KeysOf(StateChange change, StateSnapshot before)
    {
        var nodes = change.Snapshot.Nodes;
        if (change.Snapshot.Volumes.IsEmpty)
            return [];
        if (change.Keys is not { } keys)
            return nodes.Keys;
        return keys.Select(key => key.Key).Where(id => nodes.GetValueOrDefault(id) is { IsSchedulable: true }
            && before.Nodes.GetValueOrDefault(id) is { IsSchedulable: false });
    }

    public ControllerDecision Decide(ReconcileContext context, string key)
    {
        var state = context.State;
        if (state.Node(new NodeId(key)) is not { } node || !state.VolumesOn(node.Id).Any())
            return new ControllerDecision([], null);
        var reason = $"a task that shares its network or volumes has its data on node {node.Description.Hostname}";
        var moves =
            from nodesOfSource in StrandedDependents.NodesBySource(state)
            where nodesOfSource.Contains(node.Id)
            let source = nodesOfSource.Key
            let task = state.TasksOf(source).Values.FirstOrDefault(each => MayMove(state, each, node))
            where task is not null
            select Transaction.Of(Change.Update(StopPermit.RequestMove(task, isDrain: false, reason, context.Now)));
        return new ControllerDecision([.. moves], null);
    }

    /// <summary>The tasks of jobs and global services never move. Nor does a task that is tied to its node by its own
    /// data, or by the data of a task that shares its network or volumes.</summary>
    private static bool MayMove(StateSnapshot state, ServiceTask task, Node target)
    {
        var isJobOrGlobal = task.IsOfJob() || task.PinnedNode is not null;
        if (isJobOrGlobal || task.Eviction is not null || !SharedTasks.IsActive(task))
            return false;
        var movingTogether = DisruptionCheck.WithDependents(state, [task]);
        return NodeEligibility.Allows(target, state.SpecOf(task))
            && !movingTogether.Any(member => VolumeFailover.IsPinnedByData(state, member));
    }
}
