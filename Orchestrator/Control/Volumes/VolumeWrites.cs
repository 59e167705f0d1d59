using Orchestrator.Control.Backups;
using Orchestrator.Control.Safety;
using Orchestrator.Control.Volumes.Paths;

namespace Orchestrator.Control.Volumes;

/// <summary>Computes the changes for <c>volume rm</c> and <c>volume reset</c>. Pure; use one per request.</summary>
/// <param name="name">the volume's name with its namespace prefix</param>
public sealed class VolumeWrites(StateSnapshot state, string name, string requestId, DateTimeOffset now)
{
    private readonly string _displayName = EngineNames.DisplayName(name);
    private readonly VolumeChangeSet _changeSet = new(state, now);

    /// <inheritdoc cref="VolumeReset.ToEmptyCopy"/>
    public IEnumerable<Change> Reset() =>
        ResetOfPath()?.Unbind() ?? new VolumeReset(state, name, requestId, now).ToEmptyCopy();

    /// <inheritdoc cref="VolumeReset.ToCopyOn"/>
    public IEnumerable<Change> ResetTo(Node node, string chosen = "")
    {
        if (chosen.Length > 0 || ResetOfPath() is not { } reset)
            return new VolumeReset(state, name, requestId, now).ToCopyOn(node, chosen);
        reset.BindTo(node);
        return reset.Changes;
    }

    /// <summary>Requests the deletion of the data. Each record is removed once its node has confirmed that.</summary>
    /// <param name="node">null: on all nodes</param>
    /// <param name="incomplete">if set, deletes only the incomplete copy whose Docker volume has this name</param>
    /// <param name="force">also deletes the volume of a service that a user has scaled to 0</param>
    public IEnumerable<Change> Remove(Node? node, bool onlyStale, string? incomplete = null, bool force = false)
    {
        var all = _changeSet.CopiesOf(name);
        if (all.Count == 0)
            throw VolumeErrors.NotFound(name);
        var copies = all.Where(copy => node is null || copy.NodeId == node.Id)
            .Where(copy => IsSelected(copy, onlyStale, incomplete))
            // The record of a stale folder lets a move return to that folder.
            .Where(copy => !(onlyStale && node is null && copy.IsFolder)).ToArray();
        if (copies.Length == 0)
            throw StorageException.Missing($"volume {_displayName} has no such copy: see swarmnet volume ls");
        var inUse = new InUse(state);
        var references = force && !onlyStale ? inUse.VolumesUnlessScaledToZero : inUse.Volumes;
        if (copies.Select(references.RejectionFor).FirstOrDefault(text => text is not null) is { } inUseError)
            throw StorageException.InUse(inUseError);
        // An outdated node gets no removal request, even after it has returned from being down.
        if (copies.Select(copy => state.Node(copy.NodeId)).FirstOrDefault(host => host?.IsOutdated == true) is { } old)
            throw StorageException.Conflict($"cannot remove volume {_displayName}: {OutdatedNodes.Describe(old)}");
        foreach (var copy in copies.Where(copy => copy.RemovalId.Length == 0))
            RequestRemoval(copy);
        // After a cluster restore, nodes may have copies that the state does not list. Tombstones delete those too.
        // None are added while a service needs the volume, because the state may list only its stale copies.
        var removesAllCopies = node is null && !onlyStale && incomplete is null;
        var addsTombstones = removesAllCopies && !references.IsMountedByAnyService(copies[0].Name);
        var preconditions = addsTombstones ? Tombstones.Add(state, _changeSet, name, requestId, now) : [];
        return [.. preconditions, .. _changeSet.Changes];
    }

    internal static Volume WithRemovalRequest(Volume copy, string requestId) =>
        copy with { RemovalId = $"{requestId}/{copy.Id}", Warning = "" };

    /// <returns>null unless the name is that of a host path</returns>
    private PathReset? ResetOfPath() => _changeSet.CopiesOf(name) is [{ HostPath: { } path } copy, ..]
        ? new(state, copy.Namespace, path.Source, now)
        : null;

    private static bool IsSelected(Volume copy, bool onlyStale, string? incomplete)
    {
        if (incomplete is not null)
            return copy.IsIncomplete && copy.EngineName == incomplete;
        // An unlocked incomplete copy was left by a move or restore that has ended. It may have the newest data.
        var isLeftOver = copy is { IsIncomplete: true, Lock: null };
        return !onlyStale || (copy.IsStale && !isLeftOver);
    }

    private void RequestRemoval(Volume copy)
    {
        if (copy is { IsManagedPath: true, IsActive: true })
            NestedPaths.FoldersIn(state, copy).ForEach(_changeSet.Delete);
        if (state.Node(copy.NodeId) is not { } host || copy is { IsFolder: true, IsIncomplete: false })
            _changeSet.Delete(copy);
        else if (host.Description.Capabilities.HasFlag(AgentCapabilities.Volumes))
            _changeSet.Put(WithRemovalRequest(copy, requestId));
        else
            throw StorageException.Conflict(
                $"volume {_displayName} is on node {copy.Hostname}, whose runtime cannot remove volumes");
    }
}
