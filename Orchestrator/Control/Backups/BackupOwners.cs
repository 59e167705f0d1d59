namespace Orchestrator.Control.Backups;

/// <summary>Identifies the cluster that took a restic snapshot, by the cluster ID in its tags. Restoring a cluster from
/// a backup gives it a new ID, and the original cluster becomes its ancestor. Pure.</summary>
public sealed class BackupOwners(Cluster cluster)
{
    /// <summary>Marks the ID of a restored cluster, so that any other cluster can recognize its snapshots.</summary>
    public const string RestorePrefix = "restored-";

    /// <summary>The IDs of this cluster's ancestors, oldest first, followed by its own ID.</summary>
    private readonly string[] _ancestry = [cluster.Id.Value, .. cluster.Restores.Select(restore => restore.Id)];

    public string CurrentId => _ancestry[^1];

    public bool IsOwn(ResticSnapshot snapshot) => SnapshotNames.OwnerOf(snapshot) == CurrentId;

    /// <returns>the position of the snapshot's cluster in the ancestry, from 1; 0 for an unrelated cluster</returns>
    public int RankOf(ResticSnapshot snapshot) => Array.IndexOf(_ancestry, SnapshotNames.OwnerOf(snapshot)) + 1;

    public bool IsInAncestry(ResticSnapshot snapshot) => RankOf(snapshot) > 0;

    /// <summary>The snapshot is from a restore outside this ancestry, which may be a real recovery or a test.</summary>
    public bool IsOfUnrelatedRestore(ResticSnapshot snapshot) => !IsInAncestry(snapshot)
        && SnapshotNames.OwnerOf(snapshot)?.StartsWith(RestorePrefix, StringComparison.Ordinal) == true;

    /// <summary>An ancestor took the snapshot after the restore, so the two clusters' data has diverged.</summary>
    public bool HasDiverged(ResticSnapshot snapshot)
    {
        var rank = RankOf(snapshot);
        return rank > 0 && rank < _ancestry.Length && snapshot.Time > cluster.Restores[rank - 1].At;
    }
}
