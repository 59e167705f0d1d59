using Orchestrator.Leader.Backups;
using Orchestrator.Model;

namespace Orchestrator.Orchestration.Backups;

/// <summary>The host names, tags and file names of snapshots. Users rely on them with plain restic: never change one.
/// </summary>
internal static class SnapshotNames
{
    public const string Stop = "stop";
    public const string Live = "live";
    public const string Dump = "dump";
    public const string Cluster = "cluster";

    private const string KindPrefix = "kind=";
    private const string ClusterPrefix = "cluster=";

    /// <summary>Only the host of a volume contains a slash, so no volume can reach the cluster's snapshots.</summary>
    public static string HostOf(string space, string volume) =>
        volume.Length == 0 ? "swarmnet-cluster" : $"{Namespaces.FromStored(space)}/{volume}";

    public static string FileOf(BackupRun run) => run.IsCluster ? "cluster.bak" : "dump";

    /// <summary>Retention applies to these only, so a new cluster never prunes the backups of a lost one.</summary>
    public static ImmutableArray<string> OwnerTags(ClusterId cluster) =>
        [ResticSnapshot.Tag, ClusterPrefix + cluster.Value];

    /// <returns>the id of the cluster that took the snapshot; null if it is <paramref name="own"/></returns>
    public static string? OtherClusterOf(ResticSnapshot snapshot, ClusterId own) =>
        snapshot.Tags.Where(tag => tag.StartsWith(ClusterPrefix, StringComparison.Ordinal))
            .Select(tag => BackupWorker.Clean(tag[ClusterPrefix.Length..])).FirstOrDefault(id => id != own.Value);

    public static ImmutableArray<string> TagsOf(BackupRun run, ClusterId cluster) =>
        [.. OwnerTags(cluster), KindPrefix + KindOf(run)];

    public static string KindOf(BackupRun run) => run.IsCluster ? Cluster : run.Settings.Consistency switch
    {
        BackupConsistency.Stop => Stop,
        BackupConsistency.Live => Live,
        BackupConsistency.Command => Dump,
    };

    public static string KindOf(ResticSnapshot snapshot) =>
        Array.Find([Stop, Live, Dump, Cluster], kind => snapshot.Tags.Contains(KindPrefix + kind)) ?? "";
}
