using Orchestrator.Control.Backups;
using Orchestrator.Control.Safety;
using Orchestrator.Control.Store;

namespace Orchestrator.Control.Volumes;

/// <summary>
/// Decides the changes of <c>volume rm</c> and <c>volume reset</c>. Pure; use one instance per decision. A copy is a
/// local volume on one node. Tasks use active copies: a bound one pins all tasks, like a local PersistentVolume, and
/// others pin the replicas in their <c>Slots</c>. A stale copy was replaced, but keeps its data. A hold locks a copy
/// for a move, backup or restore; a copy is incomplete until that has filled it.
/// </summary>
/// <param name="name">in the form of <see cref="Volume.Name"/></param>
public sealed class VolumeWrites(StateSnapshot state, string name, string requestId, DateTimeOffset now)
{
    private readonly string _plainName = EngineNames.DisplayName(name);
    private readonly VolumeUsers _users = new(state);
    private readonly VolumeDraft _draft = new(state, now);

    /// <summary>Requests the deletion of the data. A record is removed once its node confirms the deletion.</summary>
    /// <param name="node">null: on all nodes</param>
    /// <param name="onlyStale">skips the incomplete copies that were kept, which may have the newest data</param>
    /// <param name="incomplete">engine name of the one incomplete copy to delete; null for the default</param>
    /// <param name="force">also deletes the volume of a service that a user has scaled to 0</param>
    public IEnumerable<Change> Remove(Node? node, bool onlyStale, string? incomplete = null, bool force = false)
    {
        var copies = _draft.CopiesOf(name).Where(copy => node is null || copy.NodeId == node.Id)
            .Where(copy => IsSelected(copy, onlyStale, incomplete)).ToArray();
        if (copies.Length == 0)
            throw _draft.CopiesOf(name).Count == 0 ? VolumeRefusals.NotFound(name) : StorageException.Missing(
                $"volume {_plainName} has no such copy: see swarmnet volume ls");
        var inUse = new InUse(state);
        var needs = force && !onlyStale ? inUse.VolumesUnlessScaledToZero : inUse.Volumes;
        if (copies.Select(needs.RefusalFor).FirstOrDefault(text => text is not null) is { } refusal)
            throw StorageException.InUse(refusal);
        foreach (var copy in copies.Where(copy => copy.Removal.Length == 0))
            RequestRemoval(copy);
        // Tombstones extend the removal to copies that are unknown after a cluster restore. None are added while a
        // service needs the name, because the restored state may know only its stale copies.
        var removesAllCopies = node is null && !onlyStale && incomplete is null;
        var asBoundCopy = copies[0] with { IsStale = false, IsPerNode = false, Removal = "" };
        var addsTombstones = removesAllCopies && !needs.ServicesOf(asBoundCopy).Any();
        var conditions = addsTombstones ? Tombstones.Add(state, _draft, name, requestId, now) : [];
        return [.. conditions, .. _draft.Changes];
    }

    /// <summary>The next task starts on a new, empty copy. No data is deleted.</summary>
    public IEnumerable<Change> Reset()
    {
        VolumeRefusals.RequireNoHold(_draft.CopiesOf(name));
        // Tasks also wait for copies that were created by hand, which have no record yet.
        if (_draft.CopiesOf(name).Count == 0)
            foreach (var node in state.Nodes.Values.Where(n => n.Description.Volumes?.Find(name)?.IsLocal == true))
                _draft.Put(_draft.New(name, node, requestId + node.Key) with { IsStale = true, IsCreated = true });
        if (_draft.CopiesOf(name).Count == 0)
            throw VolumeRefusals.NotFound(name);
        var replaced = CopiesToReplace();
        MarkStale(replaced);
        return [.. _draft.Changes, .. Evictions(replaced)];
    }

    /// <summary>The next task starts on the copy that exists on this node. No data is deleted.</summary>
    /// <param name="chosen">engine name of the copy; empty for the default</param>
    public IEnumerable<Change> ResetTo(Node node, string chosen = "")
    {
        VolumeRefusals.RequireNoHold(_draft.CopiesOf(name));
        var target = RequireTarget(node, chosen);
        var active = _draft.CopiesOf(name).Where(copy => copy.IsActive).ToArray();
        // The target pins all tasks, unless the active copies belong to individual replicas.
        var isBound = active.Any(copy => copy.IsBound) || active.All(copy => copy.Slots.IsEmpty);
        var replaced = SupersededBy(target, isBound, active).Union(active.Where(copy => copy.NodeId == node.Id))
            .Where(copy => copy.Key != target.Key).ToArray();
        MarkStale(replaced);
        _draft.PutKeepingGeneration(_draft.WithNextGeneration(target) with
        {
            IsStale = false, IsPerNode = !isBound, IsCreated = true, IsLabelled = false, IsIncomplete = false,
            Warning = "",
            Slots = [.. target.Slots.Union(replaced.SelectMany(copy => copy.Slots))],
        });
        return [.. _draft.Changes, .. Evictions(_users.IsMissing(target) ? [.. replaced, target] : replaced)];
    }

    private static bool IsSelected(Volume copy, bool onlyStale, string? incomplete) => incomplete is not null
        ? copy.IsIncomplete && copy.EngineName == incomplete
        : !onlyStale || (copy.IsStale && !IsKeptIncomplete(copy));

    private static bool IsKeptIncomplete(Volume copy) => copy is { IsIncomplete: true, Hold: null };

    private static bool PinsTasks(Volume copy) => copy.IsBound || !copy.Slots.IsEmpty;

    private void RequestRemoval(Volume copy)
    {
        if (state.Node(copy.NodeId) is not { } host)
            _draft.Delete(copy);
        else if (host.Description.Abilities.HasFlag(AgentAbilities.Volumes))
            _draft.Put(copy with { Removal = $"{requestId}/{copy.Id}", Warning = "" });
        else // version 0.2 or earlier
            throw StorageException.Conflict($"volume {_plainName} is on node {copy.Hostname}, which cannot "
                + "remove volumes: it needs this version of swarmnet");
    }

    /// <summary>A bound target takes over all replicas. Any other replaces copies only if it was not active.</summary>
    private IEnumerable<Volume> SupersededBy(Volume target, bool isBound, Volume[] active)
    {
        if (isBound)
            return active.Where(PinsTasks);
        return target.IsActive ? [] : CopiesToReplace();
    }

    /// <returns>the chosen copy, or else the best complete one, among those that exist on the node</returns>
    private Volume RequireTarget(Node node, string chosen)
    {
        var target = _draft.CopiesOf(name).Where(copy => copy.NodeId == node.Id)
            .Append(NewRecordFor(node, chosen)).Where(copy => Exists(node, copy.EngineName))
            .Where(copy => chosen.Length > 0 ? copy.EngineName == chosen : !IsRecordedAsIncomplete(copy))
            // An active copy that exists but counts as missing has just been restored by hand.
            .MaxBy(copy => (copy.IsActive && _users.IsMissing(copy), copy.EngineName == name, copy.IsActive));
        if (target is null && chosen.Length > 0)
            throw StorageException.Missing(
                $"volume {_plainName} has no copy {chosen} on node {node.Description.Hostname}");
        if (target is not { Removal.Length: 0 })
            throw StorageException.Conflict($"node {node.Description.Hostname} has no local volume {_plainName}: "
                + "create it there with docker volume create" + (name == _plainName ? "" : $" {name}")
                + ", and copy the data into it first");
        return target;
    }

    private bool IsRecordedAsIncomplete(Volume copy) =>
        _draft.CopiesOf(name).Any(other => other.Key == copy.Key && other.IsIncomplete);

    /// <summary>Version 0.2 and earlier report no inventory, so the volume is assumed to exist.</summary>
    private static bool Exists(Node node, string engineName) =>
        node.Description.Abilities.HasFlag(AgentAbilities.Volumes)
            ? node.Description.Volumes?.Find(engineName) is { IsLocal: true }
            : node.Description.RunsImages;

    /// <summary>A record for a copy that was created by hand, or that a restored state lacks.</summary>
    private Volume NewRecordFor(Node node, string engineName)
    {
        var row = _draft.New(name, node, requestId) with { IsStale = true };
        return node.Description.Volumes?.Find(engineName)?.CopyOf == name ? row with { EngineName = engineName } : row;
    }

    /// <summary>All active copies. If some are unavailable, only those and unused ones: healthy data stays.</summary>
    private Volume[] CopiesToReplace()
    {
        var active = _draft.CopiesOf(name).Where(copy => copy.IsActive).ToArray();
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
            throw StorageException.InUse($"volume {_plainName} is in use by task {running[0]}"
                + (running.Length > 1 ? $" and {running.Length - 1} more" : "")
                + ": remove the service or scale it to 0 first");
        foreach (var copy in copies)
            _draft.Put(copy with { IsStale = true, Slots = [] });
    }

    /// <summary>
    /// Tasks that were placed for these copies must not continue, even if their node returns later. If it returns
    /// before the commit, the request is decided again.
    /// </summary>
    private IEnumerable<Change> Evictions(Volume[] copies)
    {
        var users = copies.SelectMany(_users.UsersOf).Where(task => task.Status.State.HoldsResources()).ToList();
        var permit = StopPermit.Unconditional(state, StopCause.OutdatedCopy, now);
        var down = users.Select(task => task.NodeId).Distinct().Select(id => state.Node(id!.Value))
            .OfType<Node>().Where(node => node.IsDown);
        return users.Select(task => Change.Update(permit.Evict(task, $"volume {_plainName} was reset")))
            .Concat(down.Select(Change.Require));
    }
}
