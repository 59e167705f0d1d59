using Orchestrator.Control.Safety;
using Orchestrator.Control.Store;
using Orchestrator.Control.Volumes;

namespace Orchestrator.Control.Scheduling.Sharing;

/// <summary>Moves a task back to a node on which <see cref="StrandedDependents"/> wait for it. The reconcile keys are
/// the nodes that have become schedulable, so a task that does not fit there is not moved again and again.</summary>
public sealed class SourceReturnController : IController
{
    public string Name => "source-returns";

    public TableSet Watches { get; } = new(Table.Nodes);

    public IEnumerable<string> KeysOf(StateChange change, StateSnapshot before)
    {
        var nodes = change.Snapshot.Nodes;
        if (change.Snapshot.Volumes.IsEmpty)
            return [];
        return change.Keys is not { } keys ? nodes.Keys : keys.Select(key => key.Key).Where(id =>
            nodes.GetValueOrDefault(id) is { IsSchedulable: true }
            && before.Nodes.GetValueOrDefault(id) is { IsSchedulable: false });
    }

    public ControllerDecision Decide(ReconcileContext context, string key)
    {
        var state = context.State;
        if (state.Node(new NodeId(key)) is not { } node || !state.VolumesOn(node.Id).Any())
            return new ControllerDecision([], null);
        var reason = $"a task that shares its network or volumes has its data on node {node.Description.Hostname}";
        var moves = StrandedDependents.NodesBySource(state).Where(nodes => nodes.Contains(node.Id))
            .Select(nodes => state.TasksOf(nodes.Key).Values.FirstOrDefault(task => MayMove(state, task, node)))
            .OfType<ServiceTask>()
            .Select(task => Change.Update(StopPermit.RequestMove(task, isDrain: false, reason, context.Now)));
        return new ControllerDecision([.. moves.Select(move => Transaction.Of(move))], null);
    }

    private static bool MayMove(StateSnapshot state, ServiceTask task, Node target) =>
        task is { Run: 0, PinnedNode: null, Eviction: null } && SharedTasks.IsActive(task)
        && NodeEligibility.Allows(target, state.SpecOf(task))
        && !DisruptionCheck.WithDependents(state, [task]).Any(member => VolumeFailover.IsPinnedByData(state, member));
}
