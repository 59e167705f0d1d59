namespace Orchestrator.Control.Volumes;

/// <summary>A pin keeps a service on the node that has the files of its bind mounts, like a required node
/// affinity. Until a task has run there, the pin is unconfirmed: its node may be a guess, with alternative nodes to try
/// next. A pin without paths only makes a service start on the same node as a pinned service. Pure.</summary>
public static class HostPathPins
{
    public static string KeyOf(ServiceSpec spec) => Namespaces.Qualify(spec.Namespace, spec.Name);

    public static HostPathPin? StoredFor(StateSnapshot state, ServiceSpec spec) =>
        state.Placements.IsEmpty || spec.Mode.IsGlobal ? null : state.Placements.GetValueOrDefault(KeyOf(spec))?.Pin;

    /// <returns>the stored pin, reduced to the paths that the spec mounts; null if it mounts none of them</returns>
    public static HostPathPin? Of(StateSnapshot state, ServiceSpec spec)
    {
        if (!spec.Template.HasMounts() || StoredFor(state, spec) is not { } pin)
            return null;
        var mounted = HostPathsOf(spec).ToArray();
        var paths = pin.Paths.RemoveAll(path => !mounted.Any(used => MountSources.Overlap(path.Source, used.Source)));
        return paths.IsEmpty ? null : pin with { Paths = paths };
    }

    /// <summary>The sources of all bind mounts of the spec, pinned or not.</summary>
    public static IEnumerable<ProjectPath> HostPathsOf(ServiceSpec spec) =>
        from mount in spec.Template.AllMounts()
        group mount by MountPaths.HostPathOf(mount) into mounts
        where mounts.Key is not null
        select new ProjectPath { Source = mounts.Key, IsWritable = mounts.Any(mount => !mount.ReadOnly) };

    /// <summary>The records of a namespace that have pinned paths, including those of removed services.</summary>
    public static IEnumerable<PlacementRecord> RecordsIn(StateSnapshot state, string ns) =>
        state.Placements.Values.Where(record => record.Pin is { Paths.IsEmpty: false } && record.Namespace == ns);

    /// <summary>The initial records, plus all that transitively share writable paths with them on a node.</summary>
    public static List<PlacementRecord> WithRecordsSharingData(
        IEnumerable<PlacementRecord> initial, IEnumerable<PlacementRecord> all)
    {
        var group = initial.ToList();
        var others = all.ExceptBy(group.Select(record => record.Key), record => record.Key).ToList();
        for (var at = 0; at < group.Count; at++)
        {
            var pin = group[at].Pin!;
            var shares = others.ToLookup(r => r.Pin!.NodeId == pin.NodeId && ShareData(pin.Paths, r.Pin.Paths));
            group.AddRange(shares[true]);
            others = [.. shares[false]];
        }
        return group;
    }

    /// <summary>Whether two services mount a common path, and at least one of them writes to it.</summary>
    public static bool ShareData(ImmutableArray<ProjectPath> left, ImmutableArray<ProjectPath> right) => left.Any(one =>
        right.Any(other => (one.IsWritable || other.IsWritable) && MountSources.Overlap(one.Source, other.Source)));

    /// <summary>When a host rejoins under a new node ID, transfers the pins of its former IDs to the new ID.</summary>
    public static IEnumerable<Change> AfterRejoin(StateSnapshot state, Node? node)
    {
        if (node is not { IsReady: true, Description.Volumes.FormerNodeIds: { IsEmpty: false } former })
            yield break;
        foreach (var record in state.Placements.Values)
            if (record.Pin is { } pin && former.Contains(pin.NodeId.Value)
                && pin.Hostname == node.Description.Hostname && state.Node(pin.NodeId) is not { IsDown: false })
                yield return Change.Update(record with { Pin = pin with { NodeId = node.Id } });
    }

    /// <summary>Updates a service's pin from a task's status. Once the task has run, the pin is confirmed, or removed
    /// if it has no paths. If the task was rejected for a missing path, the pin moves to the next node.</summary>
    /// <param name="task">the task with its new status</param>
    /// <param name="changed">the uncommitted record changes of this batch of task statuses, by key</param>
    public static void UpdateFrom(StateSnapshot state, ServiceTask task, IDictionary<string, PlacementRecord> changed)
    {
        var spec = state.SpecOf(task);
        var record = WithPendingChange(state.Placements[KeyOf(spec)]);
        if (record.Pin is not { } pin || state.Node(task.NodeId) is not { } node)
            return;
        if (!task.IsDesiredToRun())
        {
            // A first task that is stopped before it is healthy has written too.
            var hasStarted = VolumeMounts.HasRun(task) || task.Status.Container?.ExitCode is not null;
            if (hasStarted && IsWritableGuess(pin) && pin.NodeId == node.Id && Of(state, spec) is not null)
                changed[record.Key] = record with { Pin = pin.ConfirmedOn(node) };
        }
        else if (VolumeMounts.HasRun(task))
        {
            // A confirmed pin changes only with volume failover, where it follows the task to its new node.
            var mayChange = !pin.IsConfirmed || VolumeFailover.Of(state, task.ServiceId) != FailoverPolicy.Never;
            if (pin.Paths.IsEmpty) // needed only for the first start
                changed[record.Key] = record with { Pin = null };
            else if (mayChange && Of(state, spec) is not null)
                changed[record.Key] = record with { Pin = pin.ConfirmedOn(node) };
        }
        else if (IsRejectedForMissingPath(task, pin) && NextNodeToTry(state, pin) is { } next)
        {
            var records = RecordsIn(state, spec.Namespace).Select(WithPendingChange);
            MovePins(WithRecordsSharingData([record], records), next, changed);
        }

        PlacementRecord WithPendingChange(PlacementRecord stored) =>
            changed.TryGetValue(stored.Key, out var pending) ? pending : stored;
    }

    /// <summary>Whether a task may be writing on the node of an unconfirmed pin. Its status will decide.</summary>
    internal static bool MayBeWritten(StateSnapshot state, ServiceSpec spec, HostPathPin pin) =>
        IsWritableGuess(pin) && state.TasksOn(pin.NodeId).Values
            .Any(task => WriterGate.MayRun(task) && KeyOf(state.SpecOf(task)) == KeyOf(spec));

    private static bool IsWritableGuess(HostPathPin pin) => !pin.IsConfirmed && pin.Paths.Any(path => path.IsWritable);

    private static bool IsRejectedForMissingPath(ServiceTask task, HostPathPin pin) =>
        task.Status.State == TaskState.Rejected && task.NodeId == pin.NodeId
        && pin.Paths.Any(path => task.Status.CannotMount(path.Source));

    private static Node? NextNodeToTry(StateSnapshot state, HostPathPin pin) =>
        pin.Alternatives.Select(state.Node).FirstOrDefault(node => node is { IsSchedulable: true });

    /// <summary>Re-pins services that share data to the next node, but only if all of them may move there.</summary>
    private static void MovePins(List<PlacementRecord> group, Node next, IDictionary<string, PlacementRecord> changed)
    {
        if (!group.TrueForAll(record => record.Pin!.Alternatives.Contains(next.Id)))
            return;
        foreach (var record in group)
            changed[record.Key] = record with { Pin = record.Pin!.MovedTo(next) };
    }
}
