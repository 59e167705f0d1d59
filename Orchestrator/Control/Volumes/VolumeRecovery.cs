namespace Orchestrator.Control.Volumes;

/// <summary>Repairs the volume table after the cluster state was restored from a backup, by merging the volume copies
/// that one node reports into the stored records. Pure; single use.</summary>
/// <remarks>Tasks mount only active copies. A move, restore or failover activates a successor and marks the old copy as
/// stale. The node keeps this state in an identity file beside the data, with the time of the last change: the
/// generation. The highest generation wins, so nodes may reconnect in any order. A record's <c>Key</c> is
/// the copy's location: its node ID and Docker volume name. <c>StoredGeneration</c> backs <c>Generation</c>.</remarks>
internal sealed class VolumeRecovery(StateSnapshot state, Node node, DateTimeOffset now)
{
    private readonly VolumeChangeSet _changeSet = new(state, now);
    private readonly SortedDictionary<string, Change> _evictions = new(StringComparer.Ordinal); // by task ID

    /// <summary>The node is up, and has identity files to merge. Managers keep an identity in the node's inventory only
    /// if it is newer than their record, so every identity there needs merging.</summary>
    public static bool AppliesTo(Node? node) => node is { IsDown: false, Description.Volumes: { } inventory }
        && inventory.Volumes.Any(volume => volume.Identity is not null);

    /// <summary>The node is up, and its list of volumes is its own report instead of a part of the backup.</summary>
    public static bool HasReportedVolumes(Node? node) =>
        node is { IsDown: false, Description.Volumes: { IsFromBackup: false, Volumes.IsEmpty: false } };

    public ImmutableArray<Change> Decide()
    {
        // Active copies come first, so that a stale one is merged knowing whether its volume has any other copy.
        var reported = node.Description.Volumes!.Volumes
            .Where(volume => volume is { IsLocal: true, Identity: { } identity } && HasNamespace(identity.Name))
            .OrderBy(volume => volume.Identity!.IsStale).ThenByDescending(volume => volume.Identity!.Generation);
        foreach (var volume in reported)
        {
            var copy = ReportedCopy(node, volume, volume.Identity!);
            if (MayBeFromRecoveryDrill(volume.Identity!))
                copy = copy.AsStale();
            else if (volume.Identity!.Successor is { } successor && !IsBeingRemoved(copy))
                MergeSuccessor(successor.ToIdentity(copy.Name) with
                {
                    Owner = copy.Owner, HostPath = copy.HostPath,
                });
            Merge(copy, volume.Identity!);
        }
        return [.. _changeSet.Changes, .. _evictions.Values];
    }

    /// <summary>A disaster recovery drill restores the backup into another cluster, under a restore ID that is unknown
    /// here. A copy that was written there has an untrustworthy generation, so only a user may activate it. Drills run
    /// on spare hosts, so a host that already belonged to this cluster when the copy changed is trusted.</summary>
    private bool MayBeFromRecoveryDrill(VolumeIdentity identity) => identity.RestoreId is { } restoreId
        && !state.Cluster!.Restores.Any(known => known.Id == restoreId) && !WasClusterMemberAt(identity.Generation);

    /// <summary>A host that has rejoined has a new node ID, so its former node records count too.</summary>
    private bool WasClusterMemberAt(long unixMilliseconds) =>
        node.Description.Volumes!.FormerNodeIds.Select(id => state.Nodes.GetValueOrDefault(id)).Append(node)
            .Any(host => host?.Meta.CreatedAt.ToUnixTimeMilliseconds() <= unixMilliseconds);

    private bool HasNamespace(string name) => EngineNames.NamespaceOf(name) is not { Length: > 0 } ns
        || state.All(StoredKinds.Namespaces).ContainsKey(ns);

    private Volume ReportedCopy(Node host, EngineVolume dockerVolume, VolumeIdentity identity) =>
        _changeSet.New(identity.Name, host, idSeed: "") with // no seed is needed, because the ID is overwritten
        {
            Id = identity.Id, EngineName = dockerVolume.Name, StoredDataId = identity.StoredDataId,
            Slots = identity.Slots, StoredGeneration = Math.Max(identity.Generation, 1), IsStale = identity.IsStale,
            IsPerNode = identity.IsPerNode, IsIncomplete = identity.IsIncomplete, IsCreated = true,
            IsLabelled = dockerVolume.Id == identity.Id, // the Docker volume has a label with the copy's ID
            Owner = identity.Owner ?? _changeSet.CopiesOf(identity.Name).Select(copy => copy.Owner)
                .FirstOrDefault(owner => owner is not null),
            HostPath = identity.HostPath, IsManagedPath = identity.HostPath is not null,
        };

    private bool IsBeingRemoved(Volume copy) =>
        _changeSet.CopiesOf(copy.Name).Any(stored => stored.Key == copy.Key && stored.RemovalId.Length > 0);

    /// <summary>Merges the successor that a stale copy names. If the cluster state was lost just after the cutover of a
    /// move or restore, the successor's own node may not have updated its identity file yet.</summary>
    private void MergeSuccessor(VolumeIdentity successor)
    {
        foreach (var host in state.Nodes.Values.Where(HasReportedVolumes))
            foreach (var volume in host.Description.Volumes!.Volumes)
                if (volume.IsLocal && volume.Id == successor.Id
                    && (volume.Identity?.Generation ?? 0) < successor.Generation)
                    Merge(ReportedCopy(host, volume, successor), successor);
    }

    private void Merge(Volume copy, VolumeIdentity identity)
    {
        if (Tombstones.NewerThan(_changeSet, copy) is { } tombstone)
            MergeRemoved(copy, tombstone);
        else if (copy.IsStale)
            MergeStale(copy, identity);
        else
            new ActiveCopyMerger(state, _changeSet, _evictions, now).Merge(copy); // may add to _evictions
    }

    /// <summary>A user removed the volume while this copy was unknown. Requests the copy's removal too.</summary>
    /// <param name="tombstone">a record without data, whose generation is the time of that removal</param>
    private void MergeRemoved(Volume copy, Volume tombstone)
    {
        var existing = _changeSet.CopiesOf(copy.Name).FirstOrDefault(stored => stored.Key == copy.Key);
        var wasNameReused = existing?.Generation > tombstone.Generation;
        // A node rejects a removal that is older than its copy, so such a request does not count.
        var isRemovalRequested = existing is { RemovalId.Length: > 0 } && existing.Generation >= copy.Generation;
        if (wasNameReused || isRemovalRequested)
            return;
        // As in "volume rm", a removal's ID combines the IDs of the user's request and of the copy.
        _changeSet.PutKeepingGeneration(
            copy.AsStale() with { Meta = existing?.Meta ?? copy.Meta, RemovalId = $"{tombstone.RemovalId}/{copy.Id}" });
    }

    private void MergeStale(Volume copy, VolumeIdentity identity)
    {
        var storedCopies = _changeSet.CopiesOf(copy.Name);
        if (storedCopies.Any(stored => stored.Id == copy.Id || stored.Key == copy.Key))
            return;
        var isOnlyCompleteCopy = !copy.IsIncomplete && storedCopies.All(stored => stored.IsIncomplete);
        // A cache does not wait for a newer copy that may not even exist.
        var mayWait = !identity.IsUnrecorded && (!KeptVolumes.IsCache(state, copy) || identity.Successor is not null);
        _changeSet.PutKeepingGeneration(
            isOnlyCompleteCopy && mayWait ? AsPlaceholder(copy) : KeptVolumes.Recovered(copy, storedCopies));
    }

    /// <summary>Stores a stale copy as active, because its successor may not be reported yet. Without an active copy,
    /// tasks would start with an empty volume. The node refuses to mount the placeholder, so the tasks wait. The
    /// placeholder has the lowest generation, so the successor replaces it once that is reported.</summary>
    private static Volume AsPlaceholder(Volume staleCopy) => staleCopy.WithGeneration(1) with { IsStale = false };
}
