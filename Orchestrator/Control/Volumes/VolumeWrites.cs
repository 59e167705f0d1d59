using Orchestrator.Control.Backups;
using Orchestrator.Control.Safety;
using Orchestrator.Control.Store;

namespace Orchestrator.Control.Volumes;

/// <summary>Computes the changes for <c>volume rm</c> and <c>volume reset</c>. Pure; use one per request.</summary>
/// <remarks>Each <see cref="Volume"/> record describes one node's copy of the volume, in one of these states:
/// - Bound: active (tasks may mount it), and all the volume's tasks run on its node, like a local PersistentVolume.
/// - Per node: active, and one of several independent copies. It pins only the replicas in its <c>Slots</c>.
/// - Stale: replaced by another copy, or incomplete because a move or restore has not finished writing it.
/// - Being removed: it has a <c>RemovalId</c>, and its node has not yet confirmed the deletion.
/// A copy's <c>EngineName</c> names its Docker volume, and <c>IsCreated</c> says that Docker has created it. The copy
/// is missing if its node then reports that Docker volume as absent, or as replaced by another one.</remarks>
/// <param name="name">the volume's name with its namespace prefix; the default <c>EngineName</c></param>
public sealed class VolumeWrites(StateSnapshot state, string name, string requestId, DateTimeOffset now)
{
    private readonly string _displayName = EngineNames.DisplayName(name);
    private readonly VolumeUsers _users = new(state);
    private readonly VolumeChangeSet _changeSet = new(state, now);

    private IReadOnlyList<Volume> AllCopies => _changeSet.CopiesOf(name);

    /// <summary>Requests the deletion of the data. Each record is removed once its node has confirmed that.</summary>
    /// <param name="node">null: on all nodes</param>
    /// <param name="onlyStale">deletes only stale copies; abandoned incomplete ones may be the newest, and stay</param>
    /// <param name="incomplete">the Docker name of the one incomplete copy to delete; null for the default</param>
    /// <param name="force">also deletes the volume of a service that a user has scaled to 0</param>
    public IEnumerable<Change> Remove(Node? node, bool onlyStale, string? incomplete = null, bool force = false)
    {
        var copies = AllCopies.Where(copy => node is null || copy.NodeId == node.Id)
            .Where(copy => IsSelected(copy, onlyStale, incomplete)).ToArray();
        if (AllCopies.Count == 0)
            throw VolumeErrors.NotFound(name);
        if (copies.Length == 0)
            throw StorageException.Missing($"volume {_displayName} has no such copy: see swarmnet volume ls");
        var inUse = new InUse(state);
        var references = force && !onlyStale ? inUse.VolumesUnlessScaledToZero : inUse.Volumes;
        if (copies.Select(references.RejectionFor).FirstOrDefault(text => text is not null) is { } inUseError)
            throw StorageException.InUse(inUseError);
        foreach (var copy in copies.Where(copy => copy.RemovalId.Length == 0))
            RequestRemoval(copy);
        // After a cluster restore, nodes may have copies that the state does not list. Tombstones delete those too.
        // None are added while a service needs the volume, because the state may list only its stale copies.
        var removesAllCopies = node is null && !onlyStale && incomplete is null;
        var addsTombstones = removesAllCopies && !IsMountedByAnyService(copies[0], references);
        var preconditions = addsTombstones ? Tombstones.Add(state, _changeSet, name, requestId, now) : [];
        return [.. preconditions, .. _changeSet.Changes];
    }

    /// <summary>Makes the next task start on a new, empty copy. No data is deleted.</summary>
    public IEnumerable<Change> Reset()
    {
        VolumeErrors.RequireUnlocked(AllCopies);
        // A volume that was created by hand has no record yet, but tasks wait for it too, so record it as stale.
        if (AllCopies.Count == 0)
            foreach (var node in state.Nodes.Values.Where(n => n.Description.Volumes?.Find(name)?.IsLocal == true))
                _changeSet.Put(
                    _changeSet.New(name, node, requestId + node.Key) with { IsStale = true, IsCreated = true });
        if (AllCopies.Count == 0)
            throw VolumeErrors.NotFound(name);
        var replaced = CopiesToReset();
        MarkStale(replaced);
        return [.. _changeSet.Changes, .. Evictions(replaced)];
    }

    /// <summary>Makes the next task start on the copy that exists on this node. No data is deleted.</summary>
    /// <param name="chosen">the Docker name of the copy; empty for the default</param>
    public IEnumerable<Change> ResetTo(Node node, string chosen = "")
    {
        VolumeErrors.RequireUnlocked(AllCopies);
        var target = RequireTarget(node, chosen);
        var active = AllCopies.Where(copy => copy.IsActive).ToArray();
        var hasCopyPerReplica = !active.Any(copy => copy.IsBound) && active.Any(copy => !copy.Slots.IsEmpty);
        var replaced = CopiesReplacedBy(target, becomesBound: !hasCopyPerReplica, active);
        MarkStale(replaced);
        var activated = target with
        {
            IsStale = false, IsIncomplete = false, IsPerNode = hasCopyPerReplica, IsCreated = true, Warning = "",
            IsLabelled = false, // a Docker volume that was created by hand lacks the label with the record's ID
            Slots = [.. target.Slots.Union(replaced.SelectMany(copy => copy.Slots))],
        };
        // A cluster that is restored from a backup uses the copy with the highest generation (a timestamp). Put would
        // not raise it for a target that was already active, so it is set here.
        _changeSet.PutKeepingGeneration(_changeSet.WithNextGeneration(activated));
        return [.. _changeSet.Changes, .. Evictions(_users.IsMissing(target) ? [.. replaced, target] : replaced)];
    }

    private static bool IsSelected(Volume copy, bool onlyStale, string? incomplete) => incomplete is not null
        ? copy.IsIncomplete && copy.EngineName == incomplete
        : !onlyStale || (copy.IsStale && !IsAbandonedIncomplete(copy));

    /// <summary>The move or restore that was writing the copy has released its lock without finishing.</summary>
    private static bool IsAbandonedIncomplete(Volume copy) => copy is { IsIncomplete: true, Lock: null };

    private static bool PinsTasks(Volume copy) => copy.IsBound || !copy.Slots.IsEmpty;

    /// <summary>Asks about a hypothetical bound copy, which every service that mounts the name would use.</summary>
    private static bool IsMountedByAnyService(Volume copy, VolumeReferences references) =>
        references.ServicesOf(copy with { IsStale = false, IsPerNode = false, RemovalId = "" }).Any();

    private void RequestRemoval(Volume copy)
    {
        if (state.Node(copy.NodeId) is not { } host)
            _changeSet.Delete(copy);
        else if (host.Description.Capabilities.HasFlag(AgentCapabilities.Volumes))
            _changeSet.Put(copy with { RemovalId = $"{requestId}/{copy.Id}", Warning = "" });
        else // version 0.2 or earlier
            throw StorageException.Conflict($"volume {_displayName} is on node {copy.Hostname}, which cannot "
                + "remove volumes: it needs this version of swarmnet");
    }

    private Volume[] CopiesReplacedBy(Volume target, bool becomesBound, Volume[] active)
    {
        IEnumerable<Volume> replaced = [];
        if (becomesBound) // the target takes over the tasks of all copies
            replaced = active.Where(PinsTasks);
        else if (!target.IsActive) // the target takes over the replicas that a plain reset would start empty
            replaced = CopiesToReset();
        var onSameNode = active.Where(copy => copy.NodeId == target.NodeId); // a node has only one active copy
        return [.. replaced.Union(onSameNode).Where(copy => copy.Key != target.Key)];
    }

    /// <returns>the chosen copy, or else the best complete one, among those that exist on the node</returns>
    private Volume RequireTarget(Node node, string chosen)
    {
        var target = AllCopies.Where(copy => copy.NodeId == node.Id)
            .Append(NewRecordFor(node, chosen)).Where(copy => Exists(node, copy.EngineName))
            .Where(copy => chosen.Length > 0 ? copy.EngineName == chosen : !IsRecordedAsIncomplete(copy))
            // Prefer an active copy that was lost and recreated by hand, then the default name, then any active copy.
            .MaxBy(copy => (copy.IsActive && _users.IsMissing(copy), copy.EngineName == name, copy.IsActive));
        if (chosen.Length == 0 && target is { IsActive: false })
            RequireSingleStaleCopy(node);
        if (target is null && chosen.Length > 0)
            throw StorageException.Missing(
                $"volume {_displayName} has no copy {chosen} on node {node.Description.Hostname}");
        if (target is not { RemovalId.Length: 0 })
            throw StorageException.Conflict($"node {node.Description.Hostname} has no local volume {_displayName}: "
                + "create it there with docker volume create" + (name == _displayName ? "" : $" {name}")
                + ", and copy the data into it first");
        return target;
    }

    /// <summary>After several moves, the copy with the volume's own name is the oldest one.</summary>
    private void RequireSingleStaleCopy(Node node)
    {
        var copies = AllCopies.Where(copy => copy.NodeId == node.Id && copy is { IsIncomplete: false, RemovalId: "" }
            && Exists(node, copy.EngineName)).OrderByDescending(copy => copy.Generation).ToList();
        var recorded = AllCopies.Where(copy => copy.NodeId == node.Id).Select(copy => copy.EngineName);
        // A node that has joined again has copies without records.
        var unrecorded = (node.Description.Volumes?.Volumes ?? []).Where(found => found.CopyOf == name
            || found.Name == name).Select(found => found.Name).Except(recorded).ToList();
        var names = unrecorded.Union(copies.Select(copy => copy.EngineName)).ToList();
        if (names.Count > 1 && !copies.Exists(copy => copy.IsActive))
            throw StorageException.Conflict($"node {node.Description.Hostname} has several copies of volume "
                + $"{_displayName}: choose one with --copy{(unrecorded.Count == 0 ? ". Newest first" : "")}: "
                + string.Join(", ", names));
    }

    private bool IsRecordedAsIncomplete(Volume copy) => AllCopies.Any(old => old.Key == copy.Key && old.IsIncomplete);

    /// <summary>Version 0.2 and earlier report no inventory, so the volume is assumed to exist.</summary>
    private static bool Exists(Node node, string engineName) =>
        node.Description.Capabilities.HasFlag(AgentCapabilities.Volumes)
            ? node.Description.Volumes?.Find(engineName) is { IsLocal: true }
            : node.Description.RunsContainers;

    /// <summary>Creates a record for a copy that was created by hand, or that a restored state lacks.</summary>
    private Volume NewRecordFor(Node node, string engineName)
    {
        var copy = _changeSet.New(name, node, requestId) with { IsStale = true };
        var belongsToVolume = node.Description.Volumes?.Find(engineName)?.CopyOf == name;
        return belongsToVolume ? copy with { EngineName = engineName } : copy;
    }

    /// <summary>Normally all active copies. If some are unavailable, only those and the unused ones are replaced, so
    /// that healthy replicas keep their data.</summary>
    private Volume[] CopiesToReset()
    {
        var active = AllCopies.Where(copy => copy.IsActive).ToArray();
        var unavailable = active.Where(copy => _users.IsMissing(copy)
            || (PinsTasks(copy) && VolumeFailover.IsLost(state.Node(copy.NodeId)))).ToArray();
        return unavailable.Length == 0
            ? active
            : [.. unavailable.Union(active.Where(copy => copy.Slots.IsEmpty && !_users.UsersOf(copy).Any()))];
    }

    private void MarkStale(Volume[] copies)
    {
        var running = copies.SelectMany(_users.UsersOf)
            .Where(task => task.Status.State is TaskState.Starting or TaskState.Running
                && state.Node(task.NodeId!.Value) is { IsDown: false })
            .Select(state.NameOf).Distinct().Order(StringComparer.Ordinal).ToArray();
        if (running.Length > 0)
            throw StorageException.InUse($"volume {_displayName} is in use by task {running[0]}"
                + (running.Length > 1 ? $" and {running.Length - 1} more" : "")
                + ": remove the service or scale it to 0 first");
        foreach (var copy in copies)
            _changeSet.Put(copy with { IsStale = true, Slots = [] });
    }

    /// <summary>Evicts the tasks that use these copies, so that they stop even if their node is down and returns later.
    /// The preconditions make the request retry if a down node returns before the commit.</summary>
    private IEnumerable<Change> Evictions(Volume[] copies)
    {
        var users = copies.SelectMany(_users.UsersOf).Where(task => task.Status.State.HoldsResources()).ToList();
        var permit = StopPermit.Unconditional(state, StopCause.OutdatedCopy, now); // ignores disruption budgets
        var down = users.Select(task => task.NodeId).Distinct().Select(id => state.Node(id!.Value))
            .OfType<Node>().Where(node => node.IsDown);
        return users.Select(task => Change.Update(permit.Evict(task, $"volume {_displayName} was reset")))
            .Concat(down.Select(Change.Precondition));
    }
}
