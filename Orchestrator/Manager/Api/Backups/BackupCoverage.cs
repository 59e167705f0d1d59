using Orchestrator.Control.Backups;
using Orchestrator.Control.Volumes;
using Orchestrator.Control.Volumes.Paths;
using Orchestrator.Manager.Problems;

namespace Orchestrator.Manager.Api.Backups;

/// <summary>Finds the volumes whose data the backups do not protect. Pure.</summary>
internal static class BackupCoverage
{
    private const int MaxNames = 20;

    /// <summary>The findings are only warnings, because a volume may not need a backup.</summary>
    public static IEnumerable<Finding> Of(StateSnapshot state)
    {
        var catalog = new BackupCatalog(state);
        List<Volume> withoutPolicy = [], neverBackedUp = [], onSameHost = [];
        var volumes = state.Volumes.Values.Where(volume => volume is { IsActive: true, IsCreated: true });
        foreach (var volume in volumes.DistinctBy(volume => volume.Name))
        {
            var last = catalog.BackupsOf(volume.Namespace, catalog.BackupNameOf(volume.Namespace, volume.DisplayName))
                .LastOrDefault(run => run.Phase == BackupPhase.Succeeded);
            if (catalog.PolicyOf(volume.Namespace, volume.DisplayName) is null)
            {
                if (volume.HostPath is null && !KeptVolumes.IsCache(state, volume))
                    withoutPolicy.Add(volume);
            }
            else if (last is null)
                neverBackedUp.Add(volume);
            else if (last.Settings.Repository.IsFolder && !last.IsOnNetworkStorage && last.NodeId == volume.NodeId)
                onSameHost.Add(volume);
        }
        const string DataLoss = "the data is lost with its node or disk";
        const string S3Flags = "--repository s3:https://HOST/BUCKET --password-secret NAME --access-key-secret NAME "
            + "--secret-key-secret NAME";
        var paths = PathCopies.All(state).Where(copy => copy.IsManagedPath && copy.HostPath!.IsWritable)
            .Concat(state.Services.Values.SelectMany(service => PathCopies.Of(state, service.Spec)))
            .Where(copy => catalog.PolicyOf(copy.Namespace, copy.DisplayName) is null && !catalog.IsSavedAsPart(copy))
            .DistinctBy(copy => copy.Name).OrderBy(copy => !copy.HostPath!.IsWritable).ToList();
        if (paths is [var first, ..])
            yield return new(Severity.Warn, BackupProblems.Check,
                "backups do not cover the bind mounts "
                + ShortList.Of(paths.ConvertAll(copy => copy.HostPath!.Source), MaxNames),
                "the files are lost with their node or disk, and their services then wait",
                $"swarmnet volume backup {S3Flags} --schedule @daily {first.PathArguments()}");
        if (withoutPolicy.Count > 0)
            yield return Warn(catalog, withoutPolicy, "no backup", DataLoss, $"{S3Flags} --schedule @daily ");
        if (neverBackedUp.Count > 0)
            yield return Warn(catalog, neverBackedUp, "a policy, but no backup yet", DataLoss, "");
        if (onSameHost.Count > 0)
            yield return Warn(catalog, onSameHost, "a backup only in a folder on the same host",
                "the backup is lost with the host, unless the folder is shared or copied", $"{S3Flags} ");
    }

    /// <summary>Warns about sibling volumes, which the same tasks write to, if they have no backup policy.</summary>
    public static IEnumerable<string> WarningsOf(StateSnapshot state, string ns, IEnumerable<string> volumes)
    {
        var (catalog, siblings) = (new BackupCatalog(state), new VolumeSiblings(state, ns));
        foreach (var volume in volumes.Take(MaxNames))
            foreach (var other in siblings.Of(volume).Where(other => catalog.PolicyOf(ns, other) is null
                && !BackupCatalog.ActiveCopies(state, ns, other).Any(catalog.IsSavedAsPart)))
                yield return $"the tasks of volume {volume} also write to volume {other}, which has no backup policy. "
                    + $"To save it too: swarmnet volume backup --like {volume} {BackupCatalog.Arguments(ns, other)}";
    }

    /// <summary>Warns if sibling volumes have no policy, or one that does not match the policy just set.</summary>
    public static IEnumerable<string> WarningsOf(StateSnapshot state, BackupPolicy policy)
    {
        if (policy.IsCluster)
            return [];
        var (catalog, siblings) = (new BackupCatalog(state), new VolumeSiblings(state, policy.Namespace));
        var volumes = catalog.VolumesOf(policy).DefaultIfEmpty(policy.Volume).Take(MaxNames).ToArray();
        var siblingPolicies = volumes.SelectMany(siblings.Of).Select(other => catalog.PolicyOf(policy.Namespace, other))
            .OfType<BackupPolicy>().DistinctBy(other => other.Key);
        return WarningsOf(state, policy.Namespace, volumes)
            .Concat(siblingPolicies.Select(other => MismatchOf(policy, other)).OfType<string>());
    }

    private static string? MismatchOf(BackupPolicy policy, BackupPolicy other)
    {
        if (policy.Settings.Consistency != BackupConsistency.Stop
            || other.Settings.Consistency != BackupConsistency.Stop)
            return $"the same tasks write to volume {other.Volume}, which is saved at a different time: only volumes "
                + "with --consistency stop are saved together";
        if ((policy.Schedule, policy.TimeZone, policy.Settings.Retention)
            != (other.Schedule, other.TimeZone, other.Settings.Retention))
            return $"volume {other.Volume} is saved in the same stop, but has another schedule or retention: each "
                + "schedule saves both volumes, and a snapshot stays while either policy keeps it";
        return null;
    }

    private static Finding Warn(BackupCatalog catalog, List<Volume> volumes, string what, string why, string flags)
    {
        var names = ShortList.Of(
            volumes.ConvertAll(volume => Namespaces.Qualify(volume.Namespace, volume.DisplayName)), MaxNames);
        var (ns, first) = (volumes[0].Namespace, volumes[0].DisplayName);
        return new(Severity.Warn, BackupProblems.Check,
            volumes.Count == 1 ? $"volume {names} has {what}" : $"volumes {names} have {what}", why,
            $"swarmnet volume backup {flags}{BackupCatalog.Arguments(ns, catalog.BackupNameOf(ns, first))}");
    }
}
