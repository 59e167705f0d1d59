using Orchestrator.Control.Backups;
using Orchestrator.Control.Safety;
using Orchestrator.Control.Volumes.Paths;

namespace Orchestrator.Control.Volumes;

/// <summary>Implements <c>volume reset</c>, which changes the copy that a volume's next task starts on. A copy is the
/// Docker volume on one node. Replaced copies become stale, and no data is deleted. Pure; single use.</summary>
/// <param name="name">the volume's name with its namespace prefix</param>
internal sealed class VolumeReset(StateSnapshot state, string name, string requestId, DateTimeOffset now)
{
    private readonly string _displayName = EngineNames.DisplayName(name);
    private readonly VolumeUsers _users = new(state);
    private readonly VolumeChangeSet _changeSet = new(state, now);
    private readonly Volume[] _active = [.. state.CopiesOf(name).Where(copy => copy.IsActive)];

    /// <summary>Makes the next task start on a new, empty copy.</summary>
    public IEnumerable<Change> ToEmptyCopy()
    {
        VolumeErrors.RequireUnlocked(state, state.CopiesOf(name));
        if (!state.CopiesOf(name).Any())
            RecordHandMadeCopiesAsStale();
        var replaced = CopiesToGiveUp();
        MarkStaleOrThrowIfInUse(replaced);
        return [.. _changeSet.Changes, .. Evictions(replaced)];
    }

    /// <summary>Makes the next task start on a copy that exists on this node.</summary>
    /// <param name="chosen">the Docker name of the copy; empty for the default</param>
    public IEnumerable<Change> ToCopyOn(Node node, string chosen)
    {
        VolumeErrors.RequireUnlocked(state, state.CopiesOf(name));
        if (node.IsOutdated) // even if it is down, because no task could start there
            throw StorageException.Conflict(OutdatedNodes.Describe(node));
        var target = new ResetTarget(state, node, _changeSet.New(name, node, requestId)).Require(chosen);
        var hasCopyPerReplica =
            !_active.Any(copy => copy.IsBound) && _active.Any(copy => !copy.Slots.IsEmpty) && !MergesInto(target);
        var replaced = CopiesReplacedBy(target, becomesBound: !hasCopyPerReplica);
        MarkStaleOrThrowIfInUse(replaced);
        var activated = target with
        {
            IsStale = false, IsIncomplete = false, IsCreated = true, Warning = "", IsUnlisted = false,
            IsPerNode = hasCopyPerReplica || target.HostPath is not null,
            IsLabelled = false, // may be hand-made; VolumeController sets this again if it finds the ID label
            Slots = [.. target.Slots.Union(replaced.SelectMany(copy => copy.Slots))], // takes over their replicas
        };
        if (target.IsStale) // its generation is the time when it became stale
            activated = activated.WithRewind(DateTimeOffset.FromUnixTimeMilliseconds(target.Generation), now);
        // A cluster that is restored from a backup uses the copy with the highest generation (a timestamp). The user's
        // choice must win there, so the target gets a new generation even if it was active already.
        var newest = _changeSet.WithNextGeneration(activated);
        _changeSet.PutKeepingGeneration(newest); // unlike Put, does not raise the generation a second time
        foreach (var copy in replaced)
            NestedPaths.Follow(state, _changeSet, copy, newest);
        var evictions = Evictions(_users.IsMissing(target) ? [.. replaced, target] : replaced)
            .Concat(target.IsActive ? [] : KeptVolumeEvictions.For(state, newest, now));
        return [.. _changeSet.Changes, .. evictions.DistinctBy(change => (change.Table, change.Key))];
    }

    private static bool PinsTasks(Volume copy) => copy.IsBound || !copy.Slots.IsEmpty;

    /// <summary>Choosing an intact per-node copy makes it the only one. But while replicas run on healthy copies and
    /// another copy is unavailable, the choice concerns only the replicas of that one.</summary>
    private bool MergesInto(Volume target) => target.IsActive && !_users.IsMissing(target)
        && !(_active.Any(IsUnavailable) && _active.Any(copy => !IsUnavailable(copy) && _users.UsersOf(copy).Any()));

    private bool IsUnavailable(Volume copy) =>
        _users.IsMissing(copy) || (PinsTasks(copy) && VolumeFailover.IsLost(state.Node(copy.NodeId)));

    /// <summary>A Docker volume that was created by hand has no record, and the next task would adopt it. A stale
    /// record prevents that.</summary>
    private void RecordHandMadeCopiesAsStale()
    {
        var nodes = state.Nodes.Values.Where(host => host.Description.Volumes?.Find(name)?.IsLocal == true).ToList();
        if (nodes.Count == 0)
            throw VolumeErrors.NotFound(name);
        OutdatedNodes.RequireNone(state, nodes.Select(node => (NodeId?)node.Id));
        foreach (var node in nodes)
            _changeSet.Put(_changeSet.New(name, node, requestId + node.Key) with { IsStale = true, IsCreated = true });
    }

    private Volume[] CopiesReplacedBy(Volume target, bool becomesBound)
    {
        IEnumerable<Volume> replaced = [];
        if (becomesBound) // the target takes over the tasks of all copies
            replaced = _active.Where(PinsTasks);
        else if (!target.IsActive) // the target is per-node, and replaces the same copies as ToEmptyCopy
            replaced = CopiesToGiveUp();
        else if (!_users.IsMissing(target))
            replaced = _active.Where(IsUnavailable);
        var onSameNode = _active.Where(copy => copy.NodeId == target.NodeId); // a node has only one active copy
        return [.. replaced.Union(onSameNode).Where(copy => copy.Key != target.Key)];
    }

    /// <summary>Normally all active copies. If a copy is unavailable (missing from its node, or on a lost node),
    /// returns only the unavailable and the unused copies, so that healthy replicas keep their data.</summary>
    private Volume[] CopiesToGiveUp()
    {
        var unavailable = Array.FindAll(_active, IsUnavailable);
        var unused = _active.Where(copy => copy.Slots.IsEmpty && !_users.UsersOf(copy).Any());
        return unavailable.Length == 0 ? _active : [.. unavailable.Union(unused)];
    }

    private void MarkStaleOrThrowIfInUse(Volume[] copies)
    {
        OutdatedNodes.RequireNone(state, OutdatedNodes.NodesOf(copies));
        var running = copies.SelectMany(_users.UsersOf)
            .Where(task => task.Status.State is TaskState.Starting or TaskState.Running
                && state.Node(task.NodeId!.Value) is { IsDown: false })
            .Select(state.NameOf).Distinct().Order(StringComparer.Ordinal).ToArray();
        if (running.Length > 0)
            throw StorageException.InUse($"volume {_displayName} is in use by task {running[0]}"
                + (running.Length > 1 ? $" and {running.Length - 1} more" : "")
                + ": remove the service or scale it to 0 first");
        foreach (var copy in copies)
            _changeSet.Put(copy.AsStale());
    }

    /// <summary>Evicts the tasks that use these copies, so that they stop even if their node is down and returns later.
    /// The preconditions make the request retry if a down node returns before the commit.</summary>
    private IEnumerable<Change> Evictions(Volume[] copies)
    {
        var users = copies.SelectMany(_users.UsersOf).Where(task => task.Status.State.HoldsResources()).ToList();
        var permit = StopPermit.Unconditional(StopCause.OutdatedCopy, now); // ignores disruption budgets
        var down = users.Select(task => task.NodeId).Distinct().Select(id => state.Node(id!.Value))
            .OfType<Node>().Where(node => node.IsDown);
        return users.Select(task => Change.Update(permit.Evict(task, $"volume {_displayName} was reset")))
            .Concat(down.Select(Change.Precondition));
    }
}
