using System.Diagnostics;
using System.Text;

namespace Orchestrator.Control.Backups;

/// <summary>The host names, tags and file names of restic snapshots. Users rely on them: never change one.</summary>
/// <remarks>Volumes that are backed up during one stop of their tasks form a consistency group. Each of their snapshots
/// has the group's <c>set=</c> tag, and a <c>with=</c> tag for each sibling volume.
/// A lineage ID identifies a volume's data. A move to another node keeps it, and emptying the volume changes it. By
/// default, only snapshots of the known good lineage are restored, so an emptied volume hides no backup. That is the
/// lineage of the first backup, or the last one that a user has accepted. A backup's <c>LineageId</c> has it.</remarks>
public static class SnapshotNames
{
    public const string Stop = "stop"; // a cold backup, with the tasks stopped
    public const string Live = "live"; // a hot backup, with the tasks running
    public const string Dump = "dump"; // the output of a database's dump command
    public const string Cluster = "cluster";

    /// <summary>The restic host of the pushed images that the cluster state needs.</summary>
    public const string ImageHost = "swarmnet-images";

    private const string KindPrefix = "kind=";
    private const string ClusterPrefix = "cluster=";
    private const string LineageIdPrefix = "lineage=";
    private const string ReplacesPrefix = "replaces="; // names the good lineage, which other data has replaced
    private const string SiblingPrefix = "with=";
    private const string ReplicaPrefix = "replica="; // the owner of an image's volume, in hexadecimal
    private const string AcceptedTag = "accepted";
    private const string SafetySnapshotTag = "before-restore";
    private const string ImagePrefix = "image=";

    private const string GroupPrefix = "set="; // followed by the group's ID, a slash and its number of volumes

    private const int LineageIdLength = 16;

    /// <summary>Only a volume's host name contains a slash, so it never collides with the cluster's.</summary>
    public static string HostOf(string ns, string volume) =>
        volume.Length == 0 ? "swarmnet-cluster" : $"{Namespaces.FromStored(ns)}/{volume}";

    public static string FileOf(BackupRun run) => run.IsCluster ? "cluster.bak" : "dump";

    /// <summary>Retention applies only to snapshots with these tags, so no cluster prunes another's backups.</summary>
    public static ImmutableArray<string> OwnerTags(Cluster cluster) =>
        [ResticSnapshot.Tag, ClusterPrefix + new BackupOwners(cluster).CurrentId];

    public static string? OwnerOf(ResticSnapshot snapshot) => ValuesOf(snapshot, ClusterPrefix).FirstOrDefault();

    /// <summary>Tags a pushed image's snapshot, and the cluster snapshots that need the image.</summary>
    public static string ImageTag(string image) => ImagePrefix + image.Split(':')[^1];

    /// <summary>Tags the dump that is taken before a database restore overwrites the data. The tags put it outside the
    /// known good lineage, so that it is never restored by default.</summary>
    public static ImmutableArray<string> SafetySnapshotTagsOf(Cluster cluster, Volume copy) =>
        [.. OwnerTags(cluster), KindPrefix + Dump, LineageIdPrefix + copy.Id, ReplacesPrefix + copy.LineageId,
            SafetySnapshotTag];

    public static bool IsSafetySnapshot(ResticSnapshot snapshot) => snapshot.Tags.Contains(SafetySnapshotTag);

    /// <param name="copy">the node's copy of the volume that is backed up; null for the cluster state</param>
    /// <param name="runs">all runs of the consistency group, including this one</param>
    public static ImmutableArray<string> TagsOf(BackupRun run, Cluster cluster, Volume? copy, BackupRun[] runs)
    {
        List<string> tags = [.. OwnerTags(cluster), KindPrefix + KindOf(run)];
        if (copy is not null)
            tags.Add(LineageIdPrefix + copy.LineageId);
        if (copy is not null && copy.LineageId != run.LineageId)
            tags.Add(ReplacesPrefix + run.LineageId);
        if (copy?.Owner is { } owner)
            tags.Add(ReplicaPrefix + Convert.ToHexStringLower(Encoding.UTF8.GetBytes(owner.ToText())));
        if (run.AcceptsData) // --accept
            tags.Add(AcceptedTag);
        if (run.Group.Length > 0)
            tags.Add($"{GroupPrefix}{run.Group}/{runs.Length}");
        return [.. tags, .. runs.Where(other => other.Id != run.Id).Select(other => SiblingPrefix + other.Volume)];
    }

    /// <summary>Whether the run created or restores this snapshot. A run may store only a prefix of the ID.</summary>
    public static bool BelongsTo(ResticSnapshot snapshot, BackupRun run) =>
        run.Snapshot.Length > 0 && snapshot.Id.StartsWith(run.Snapshot, StringComparison.Ordinal);

    public static bool IsEmpty(ResticSnapshot snapshot) => snapshot.Tags.Contains(ResticSnapshot.EmptyTag);

    /// <summary>The user confirmed with <c>--accept</c> that this data supersedes the earlier snapshots.</summary>
    public static bool IsAccepted(ResticSnapshot snapshot) => snapshot.Tags.Contains(AcceptedTag);

    public static bool HasLineageId(ResticSnapshot snapshot) => ValuesOf(snapshot, LineageIdPrefix).Any();

    /// <summary>For a snapshot without a lineage tag, a prefix of its own ID is used.</summary>
    public static string LineageIdOf(ResticSnapshot snapshot) => ValuesOf(snapshot, LineageIdPrefix).FirstOrDefault()
        ?? snapshot.Id[..Math.Min(LineageIdLength, snapshot.Id.Length)];

    /// <returns>the known good lineage ID, if the snapshot has another one; otherwise null</returns>
    public static string? ReplacedLineageIdOf(ResticSnapshot snapshot) =>
        ValuesOf(snapshot, ReplacesPrefix).FirstOrDefault();

    /// <returns>the snapshot's consistency group; null for a volume that was backed up alone</returns>
    public static string? GroupOf(ResticSnapshot snapshot) => ValuesOf(snapshot, GroupPrefix).FirstOrDefault();

    /// <summary>The other volumes of the snapshot's consistency group, without namespace prefixes.</summary>
    public static IEnumerable<string> SiblingsOf(ResticSnapshot snapshot) => ValuesOf(snapshot, SiblingPrefix);

    /// <summary>The replica that mounts the restored volume, even if the cluster has no record of it.</summary>
    /// <returns>null unless the snapshot is of an image's volume with this name</returns>
    public static ImageVolumeOwner? ReplicaOf(ResticSnapshot snapshot, string volume) =>
        ValuesOf(snapshot, ReplicaPrefix).FirstOrDefault(hex => hex.Length % 2 == 0 && hex.All(char.IsAsciiHexDigit))
            is { } tag && ImageVolumeOwner.FromText(Encoding.UTF8.GetString(Convert.FromHexString(tag))) is { } owner
        && ImageVolumes.IsOwnerOf(volume, owner) ? owner : null;

    /// <summary>Whether the group is larger than its sibling tags imply, as after a tag was removed.</summary>
    public static bool HasUnlistedSiblings(ResticSnapshot snapshot) =>
        GroupOf(snapshot)?.EndsWith($"/{SiblingsOf(snapshot).Count() + 1}", StringComparison.Ordinal) == false;

    public static string KindOf(BackupRun backup) => backup.Kind switch
    {
        RunKind.ColdBackup => Stop,
        RunKind.LiveBackup => Live,
        RunKind.DumpBackup => Dump,
        RunKind.ClusterBackup => Cluster,
        _ => throw new UnreachableException("a restore takes no snapshot of its own kind"),
    };

    public static string KindOf(ResticSnapshot snapshot) =>
        Array.Find([Stop, Live, Dump, Cluster], kind => snapshot.Tags.Contains(KindPrefix + kind)) ?? "";

    /// <summary>Any holder of the repository's password can write tags, so malformed values are ignored.</summary>
    private static IEnumerable<string> ValuesOf(ResticSnapshot snapshot, string prefix) => snapshot.Tags
        .Where(tag => tag.StartsWith(prefix, StringComparison.Ordinal)).Select(tag => tag[prefix.Length..])
        .Where(value => value.Length > 0 && value.All(c => char.IsAsciiLetterOrDigit(c) || "_.-/".Contains(c)));
}
