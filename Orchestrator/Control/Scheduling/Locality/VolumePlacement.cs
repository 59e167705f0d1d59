using Orchestrator.Control.Scheduling.Explaining;
using Orchestrator.Control.Volumes;

namespace Orchestrator.Control.Scheduling.Locality;

/// <summary>Places a group of otherwise identical tasks that may each require or prefer the nodes with their local data
/// (data nodes). Tasks with data nodes are placed first, so that the others spread around them.</summary>
/// <param name="placement">records the placements and rejections</param>
internal sealed class VolumePlacement(SchedulingCycle cycle, TaskGroup group, GroupPlacement placement)
{
    private TaskGroupContext Context => placement.Context;

    public void PlaceAll()
    {
        if (cycle.Volumes.HasNewData(cycle.Tasks[group.From]) && WaitsForRestOfStack())
            return;
        var unrestricted = new List<int>();
        for (var index = group.From; index < group.To; index++)
            if (!TryDecideByData(index))
                unrestricted.Add(index);
        if (unrestricted.Count > 0)
            PlaceAnywhere(unrestricted);
    }

    /// <summary>Clients create a stack's services one by one, and a later service may mount the same data. A new
    /// volume or path therefore waits if its stack has just gained a service, so that its node suits all.</summary>
    private bool WaitsForRestOfStack()
    {
        if (VolumeSharing.LastAdditionToStack(cycle.State, group.Request.Spec) is not { } added)
            return false;
        // The creation time comes from another manager's clock, which may be far ahead.
        var isRecent = (cycle.Now - added).Duration() < cycle.StackDelay;
        if (isRecent)
            cycle.RequeueAt(added + cycle.StackDelay);
        return isRecent;
    }

    private void PlaceAnywhere(List<int> indexes)
    {
        Context.Locality = DataLocation.Anywhere;
        var (newlyBound, failed) = (new List<int>(), new List<int>());
        foreach (var index in indexes)
            if (!cycle.Volumes.Locate(cycle.Tasks[index]).Required.IsEmpty)
                newlyBound.Add(index); // placing an earlier task has bound their shared data to a node
            else if (failed.Count > 0 || !placement.TryPlaceAnywhere(index))
                failed.Add(index);
        if (failed.Count > 0)
        {
            placement.WaitForAnyNode([.. failed]);
            placement.RequeueOn |= RequeueEvents.Volumes;
        }
        foreach (var index in newlyBound)
            TryDecideByData(index);
    }

    /// <summary>Places the task on one of its data nodes, or makes it wait for one.</summary>
    /// <returns>false if it does neither, so the task may go to any node</returns>
    private bool TryDecideByData(int index)
    {
        var task = cycle.Tasks[index];
        var location = cycle.Volumes.Locate(task);
        Context.Locality = location; // the filter "volumes" reads it
        var nodes = location.Nodes.Select(id => cycle.Table.Find(id)).OfType<Candidate>().ToArray();
        if (nodes.Where(node => Accepts(node, task)).MinBy(Context.RankOf) is { } best)
        {
            placement.PlaceOn(index, best);
            return true;
        }
        if (!location.Required.IsEmpty)
        {
            var withAllVolumes = nodes.FirstOrDefault(node => location.MissingOn(node.Node.Id) is null);
            placement.WaitForNode(index, withAllVolumes, location.ExplainRejection(Context, cycle.Table));
            return true;
        }
        if (nodes.FirstOrDefault(node => IsFreeSoon(node, task)) is not { } preferred)
            return false;
        var reason = UnschedulableReason.ForPinnedTask(Context, preferred);
        placement.Reject(index, reason with { RequeueOn = RequeueEvents.All });
        return true;
    }

    /// <summary>A task may restart next to its data on a node that fails only the ready or disk filter.</summary>
    private bool Accepts(Candidate node, ServiceTask task) =>
        NodeFilters.All.FirstFailing(Context, node) is not { } rejection
        || (IsWaivable(rejection) && VolumeDrains.MayPlaceOn(cycle.State, node.Node, task)
            && NodeFilters.All.RemoveAll(IsWaivable).PassAll(Context, node));

    private static bool IsWaivable(NodeFilter filter) => filter.Name is "ready" or "disk";

    /// <summary>Whether this is the replica's previous node, and it is worth waiting for: the node has only missed a
    /// heartbeat, or only the old task blocks it.</summary>
    private bool IsFreeSoon(Candidate node, ServiceTask task)
    {
        var history = cycle.Volumes.History;
        if (history.LastTaskOf(task)?.Eviction is not null || history.LastNodeOf(task) != node.Node.Id)
            return false;
        if (node.Node.Status.State == NodeState.Unknown)
            return true;
        // In a start-first update, the old task stops only after this one runs, so waiting would never end.
        return history.HasPredecessorOn(node.Node.Id, task) && NodeFilters.Static.PassAll(Context, node)
            && cycle.State.Service(task.ServiceId)?.Spec.Update?.Order != UpdateOrder.StartFirst;
    }
}
