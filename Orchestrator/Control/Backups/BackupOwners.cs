namespace Orchestrator.Control.Backups;

/// <summary>
/// The IDs that tag the snapshots of this cluster and of the clusters that it was restored from, its originals. Each
/// cluster restore (a fork) adds one. A rehearsal is a test restore beside the running original. Pure.
/// </summary>
public sealed class BackupOwners(Cluster cluster)
{
    /// <summary>Marks the ID of a restored cluster, so that any other cluster can recognize its snapshots.</summary>
    public const string ForkPrefix = "restored-";

    /// <summary>Oldest first.</summary>
    private readonly string[] _ids = [cluster.Id.Value, .. cluster.Forks.Select(fork => fork.Id)];

    public string CurrentId => _ids[^1];

    public bool IsOwn(ResticSnapshot snapshot) => SnapshotNames.OwnerOf(snapshot) == CurrentId;

    /// <returns>the owner's position from 1, the first original, up to this cluster; 0 for any other cluster</returns>
    public int RankOf(ResticSnapshot snapshot) => Array.IndexOf(_ids, SnapshotNames.OwnerOf(snapshot)) + 1;

    /// <summary>This cluster cannot know whether that restore was a recovery or a rehearsal.</summary>
    public bool IsOfUnrelatedFork(ResticSnapshot snapshot) => RankOf(snapshot) == 0
        && SnapshotNames.OwnerOf(snapshot)?.StartsWith(ForkPrefix, StringComparison.Ordinal) == true;

    /// <summary>An original took the snapshot after its restore, so two clusters continue the same data.</summary>
    public bool HasDiverged(ResticSnapshot snapshot)
    {
        var rank = RankOf(snapshot);
        return rank > 0 && rank < _ids.Length && snapshot.Time > cluster.Forks[rank - 1].At;
    }
}
