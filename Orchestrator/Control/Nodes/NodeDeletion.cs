using Orchestrator.Control.Pods;
using Orchestrator.Control.Volumes;

namespace Orchestrator.Control.Nodes;

/// <summary>Decides whether a node may be removed from the cluster, and what happens to its tasks. Pure.</summary>
public static class NodeDeletion
{
    /// <summary>Removal replaces tasks at once, so exclusive ones (never to run twice) must have stopped.</summary>
    /// <param name="isHostOff">the user has said so, which releases only the tasks that no fence would stop</param>
    public static string? Problem(StateSnapshot state, Node node, bool isHostOff = false)
    {
        const string OrForce = ", or use node rm --force if you are sure that the host is powered off";
        if (node.IsReady)
            return $"node {node.Id} is not down and can't be removed";
        var running = state.TasksOn(node.Id).Values.Where(task => task.Status.State.HoldsResources()).ToArray();
        if (node.Status.State == NodeState.Unknown && running.Length > 0)
            return $"node {node.Id} is not down and can't be removed: its state is still unknown. "
                + $"Wait until it is down{OrForce}";
        if (isHostOff)
            running = node.Status.HasNoDaemon ? [] : [.. running.Where(task => !NodeEviction.AwaitsNode(state, task))];
        if (running.FirstOrDefault(task => PodIdentity.AwaitsNode(state, task)) is { } pod)
            return $"node {node.Id} may still be running {state.NameOf(pod)}, a pod of a StatefulSet. "
                + $"Bring the node back{OrForce}";
        if (running.FirstOrDefault(task => SharedDatabases.AwaitsNode(state, task)) is { } database)
            return $"node {node.Id} may still be running {state.NameOf(database)}, a database on shared storage. "
                + $"Bring the node back{OrForce}";
        if (running.FirstOrDefault(task => NodeEviction.MayStillRun(state, task)) is { } exclusive)
            return $"node {node.Id} may still be running {state.NameOf(exclusive)}, which is exclusive. "
                + (node.Status.HasNoDaemon ? "Start its daemon" : "Wait until the node has stopped the task") + OrForce;
        return null;
    }

    /// <summary>Also marks the node's unfinished tasks as orphaned, since their status will never arrive.</summary>
    public static IEnumerable<Change> Changes(StateSnapshot state, Node node, DateTimeOffset now) => state
        .TasksOn(node.Id).Values
        .Where(task => !task.Status.State.IsTerminal())
        .Select(task => Change.Update(task with
        {
            Meta = task.Meta.Touched(now),
            Status = task.Status with
            {
                State = TaskState.Orphaned, Timestamp = now, Message = "the node was removed from the cluster",
            },
        }))
        .Append(Change.Delete(node));
}
