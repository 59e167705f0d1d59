using Orchestrator.Control.Store;
using Orchestrator.Core.Names;

namespace Orchestrator.Control.Volumes;

/// <summary>
/// A service's <see cref="PathHome"/> is the node that has the files of its relative bind mounts. The paths are bound
/// to that node, so the tasks must run there. Finds the homes, and updates them from task statuses. Each is stored in
/// the service's <see cref="PlacementRecord"/> (a row). Pure.
/// </summary>
public static class PathHomes
{
    public static string KeyOf(ServiceSpec spec) => Namespaces.Qualify(spec.Namespace, spec.Name);

    public static PathHome? StoredFor(StateSnapshot state, ServiceSpec spec) =>
        state.Placements.IsEmpty || spec.Mode.IsPerNode ? null : state.Placements.GetValueOrDefault(KeyOf(spec))?.Home;

    /// <returns>with only the paths that the spec mounts; null if it mounts none of them</returns>
    public static PathHome? Of(StateSnapshot state, ServiceSpec spec)
    {
        if (!spec.Template.HasMounts() || StoredFor(state, spec) is not { } home)
            return null;
        var mounted = HostPathsOf(spec).ToArray();
        var paths = home.Paths.RemoveAll(path => !mounted.Any(used => MountSources.Overlap(path.Source, used.Source)));
        return paths.IsEmpty ? null : home with { Paths = paths };
    }

    /// <summary>All host paths that the spec mounts, bound or not.</summary>
    public static IEnumerable<ProjectPath> HostPathsOf(ServiceSpec spec) =>
        from mount in spec.Template.AllMounts()
        group mount by MountPaths.HostPathOf(mount) into mounts
        where mounts.Key is not null
        select new ProjectPath { Source = mounts.Key, IsWritable = mounts.Any(mount => !mount.ReadOnly) };

    /// <summary>The records of a namespace that have bound paths, including those of removed services.</summary>
    public static IEnumerable<PlacementRecord> RecordsIn(StateSnapshot state, string ns) =>
        state.Placements.Values.Where(row => row.Home is { Paths.IsEmpty: false } && row.Namespace == ns);

    /// <summary>Adds all records on the same node that share writable paths with these, directly or not.</summary>
    public static List<PlacementRecord> WithSharers(
        IEnumerable<PlacementRecord> first, IEnumerable<PlacementRecord> all)
    {
        var group = first.ToList();
        var others = all.ExceptBy(group.Select(row => row.Key), row => row.Key).ToList();
        for (var at = 0; at < group.Count; at++)
        {
            var home = group[at].Home!;
            var shares = others.ToLookup(row => row.Home!.NodeId == home.NodeId && ShareData(home, row.Home));
            group.AddRange(shares[true]);
            others = [.. shares[false]];
        }
        return group;
    }

    /// <summary>One of them writes to a path that the other mounts.</summary>
    public static bool ShareData(PathHome left, PathHome right) =>
        left.Paths.Any(path => path.IsWritable && right.Overlaps(path.Source))
        || right.Paths.Any(path => path.IsWritable && left.Overlaps(path.Source));

    /// <summary>Binds the paths of a host's former nodes to its current one.</summary>
    public static IEnumerable<Change> AfterRejoin(StateSnapshot state, Node? node)
    {
        if (node is not { IsReady: true, Description.Volumes.FormerNodeIds: { IsEmpty: false } former })
            yield break;
        foreach (var row in state.Placements.Values)
            if (row.Home is { } home && former.Contains(home.NodeId.Value)
                && home.Hostname == node.Description.Hostname && state.Node(home.NodeId) is not { IsDown: false })
                yield return Change.Update(row with { Home = home with { NodeId = node.Id } });
    }

    /// <summary>Confirms the home when a task has run, or tries another node if a path is missing there.</summary>
    /// <param name="task">the task with its new status</param>
    /// <param name="changed">the records that this batch of statuses changes, by key</param>
    public static void UpdateFrom(StateSnapshot state, ServiceTask task, IDictionary<string, PlacementRecord> changed)
    {
        var spec = state.SpecOf(task);
        var row = Current(state.Placements[KeyOf(spec)]);
        if (row.Home is not { } home || task.Desired > TaskState.Complete
            || task.NodeId is not { } id || state.Node(id) is not { } node)
            return;
        if (VolumeMounts.HasRun(task))
        {
            if (home.Paths.IsEmpty)
                changed[row.Key] = row with { Home = null };
            else if (Of(state, spec) is not null
                && (!home.IsConfirmed || VolumeFailover.Of(state, task.ServiceId) != FailoverPolicy.Never))
                changed[row.Key] = row with { Home = home.ConfirmedOn(node) };
            return;
        }
        var isPathMissing = task.Status.State == TaskState.Rejected && id == home.NodeId
            && home.Paths.Any(path => task.Status.CannotMount(path.Source));
        if (!isPathMissing)
            return;
        if (home.Alternatives.Select(state.Node).FirstOrDefault(other => other is { IsSchedulable: true }) is { } next)
            MoveHomes(WithSharers([row], RecordsIn(state, spec.Namespace).Select(Current)), id, next, changed);

        PlacementRecord Current(PlacementRecord stored) => changed.TryGetValue(stored.Key, out var now) ? now : stored;
    }

    /// <summary>Services that share data move together, or not at all.</summary>
    private static void MoveHomes(
        List<PlacementRecord> group, NodeId previous, Node next, IDictionary<string, PlacementRecord> changed)
    {
        if (!group.TrueForAll(row => row.Home!.Alternatives.Contains(next.Id)))
            return;
        foreach (var row in group)
            changed[row.Key] = row with
            {
                Home = row.Home! with
                {
                    NodeId = next.Id,
                    Hostname = next.Description.Hostname,
                    Alternatives = row.Home.Alternatives.Remove(next.Id).Add(previous),
                },
            };
    }
}
