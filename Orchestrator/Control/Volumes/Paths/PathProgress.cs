namespace Orchestrator.Control.Volumes.Paths;

/// <summary>Updates the records of host paths from what nodes report. Pure.</summary>
internal static class PathProgress
{
    /// <param name="tasks">with their new statuses</param>
    public static IEnumerable<Change> After(StateSnapshot state, List<ServiceTask> tasks, DateTimeOffset now)
    {
        PathChangeSet? paths = null; // most tasks have no bound path
        foreach (var task in tasks)
        {
            var spec = state.SpecOf(task);
            foreach (var mount in HostMount.AllOf(spec, task.Slot))
                if (PathCopies.OwnCopy(state, spec, mount) is not null && state.Node(task.NodeId) is { } node)
                    Apply(state, paths ??= new(state, now), task, node, mount, tasks);
        }
        return paths?.Changes ?? [];
    }

    /// <summary>A host that joins again has a new node ID, and still has its files.</summary>
    public static IEnumerable<Change> AfterRejoin(StateSnapshot state, Node? node, DateTimeOffset now)
    {
        if (node is not { IsReady: true, Description.Volumes.FormerNodeIds: { IsEmpty: false } former })
            return [];
        var paths = new PathChangeSet(state, now);
        foreach (var copy in PathCopies.All(state))
            if (former.Contains(copy.NodeId.Value) && copy.Hostname == node.Description.Hostname
                && copy is { IsFolder: true, Lock: null } && state.Node(copy.NodeId) is not { IsDown: false }
                && NestedPaths.HolderOf(state, copy.Namespace, copy.HostPath!.Source, copy.NodeId) is null)
                foreach (var service in copy.ServiceNames())
                    paths.Rebind(copy, service, node, copy.IsCreated, hasSameFiles: true);
        return paths.Changes;
    }

    private static void Apply(
        StateSnapshot state, PathChangeSet paths, ServiceTask task, Node node, HostMount mount, List<ServiceTask> batch)
    {
        var spec = state.SpecOf(task);
        foreach (var copy in paths.Around(spec.Namespace, mount).Where(copy => copy.Lists(spec.Name)).ToList())
            if (copy.NodeId != node.Id)
            {
                // The service has continued without the copy, so the newer data is here.
                var values = EffectiveValues.Of(state, task, mount.Mount);
                if (VolumeMounts.HasRun(task) && task.IsDesiredToRun() && task.Eviction is null
                    && (values.OnLoss != FailoverPolicy.Never || !PathCopies.MayBeUsed(state, copy)))
                    paths.Rebind(copy, spec.Name, node, isUsed: true);
            }
            else if (VolumeProgress.HasCreatedContainer(task))
                paths.Bind(spec, copy.HostPath!, node, isUsed: true);
            else if (copy is { IsCreated: false, HostPath.Name: "", Lock: null } && PathCopies.TasksOf(state, copy)
                .All(other => VolumeProgress.IsRejectedOrShutDown(batch.Find(one => one.Id == other.Id) ?? other)))
                // No task has got a container, as when the path is missing, so the next one may try another node.
                foreach (var service in copy.ServiceNames())
                    paths.Unbind(copy, service);
    }
}
