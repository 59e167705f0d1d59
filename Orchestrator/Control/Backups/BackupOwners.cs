namespace Orchestrator.Control.Backups;

/// <summary>
/// Identifies the cluster that took a restic snapshot, by the ID in its tags. Restoring a cluster from a backup forks
/// it and gives it a new ID. A cluster's lineage is the IDs of its ancestors, followed by its own. Pure.
/// </summary>
public sealed class BackupOwners(Cluster cluster)
{
    /// <summary>Marks the ID of a restored cluster, so that any other cluster can recognize its snapshots.</summary>
    public const string ForkPrefix = "restored-";

    /// <summary>Oldest first.</summary>
    private readonly string[] _ids = [cluster.Id.Value, .. cluster.Forks.Select(fork => fork.Id)];

    public string CurrentId => _ids[^1];

    public bool IsOwn(ResticSnapshot snapshot) => SnapshotNames.OwnerOf(snapshot) == CurrentId;

    /// <returns>the position in the lineage, from 1 for the oldest ancestor; 0 for any other cluster</returns>
    public int RankOf(ResticSnapshot snapshot) => Array.IndexOf(_ids, SnapshotNames.OwnerOf(snapshot)) + 1;

    /// <summary>The snapshot is from a fork outside this lineage, which may be a real recovery or a test.</summary>
    public bool IsOfUnrelatedFork(ResticSnapshot snapshot) => RankOf(snapshot) == 0
        && SnapshotNames.OwnerOf(snapshot)?.StartsWith(ForkPrefix, StringComparison.Ordinal) == true;

    /// <summary>An ancestor took the snapshot after the fork, so the data of the two clusters has diverged.</summary>
    public bool HasDiverged(ResticSnapshot snapshot)
    {
        var rank = RankOf(snapshot);
        return rank > 0 && rank < _ids.Length && snapshot.Time > cluster.Forks[rank - 1].At;
    }
}
