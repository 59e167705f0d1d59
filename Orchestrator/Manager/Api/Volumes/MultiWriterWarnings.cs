using Orchestrator.Control.Volumes;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;

namespace Orchestrator.Manager.Api.Volumes;

/// <summary>Warns that a task and its replacement can write to the same files. Pure.</summary>
internal static class MultiWriterWarnings
{
    public static IEnumerable<string> Of(ServiceSpec spec)
    {
        if (spec.Mode.IsJob || WritableMounts.Of(spec.Template).FirstOrDefault(IsSharedData) is not { } mount)
            yield break;
        var prefix = spec.Name.Length == 0 ? "" : $"{spec.Name}: ";
        var data = $"{(mount.Type == MountType.Bind ? "path" : "volume")} {mount.Source}";
        var isDatabase = DatabaseImages.IsDatabase(spec.Template.Container);
        if (isDatabase && IsRemoteVolume(mount) && !ExclusiveServices.IsOnePerSlot(spec))
            yield return $"{prefix}if its node is cut off, a second database server starts on the shared {data} while "
                + $"the first one still runs: add --exclusive (label {ServiceOptions.Exclusive.Label})";
        foreach (var (name, policy) in new[] { ("update", spec.Update), ("rollback", spec.Rollback) })
            if (policy?.Order == UpdateOrder.StartFirst && isDatabase)
                yield return $"{prefix}the {name} order start-first would let two database servers write to {data}, "
                    + "so the old task stops first";
            else if (policy?.Order == UpdateOrder.StartFirst)
                yield return $"{prefix}with the {name} order start-first, the old and the new task write to {data} at "
                    + $"the same time, which corrupts a database. Use stop-first (--{name}-order, {name}_config.order "
                    + "in Compose, strategy Recreate in Kubernetes), or mount it read-only";
    }

    private static bool IsRemoteVolume(Mount mount) => mount.Type == MountType.Volume
        && !VolumeMounts.IsLocal(mount) && VolumeDrivers.BindPathOf(mount.Volume?.Driver) is null;

    /// <summary>A source that is templated with the task's ID or name gives each task its own data.</summary>
    private static bool IsSharedData(Mount mount) => MountSources.MayContainData(mount.Source)
        && !mount.Source.Contains(".Task.ID", StringComparison.Ordinal)
        && !mount.Source.Contains(".Task.Name", StringComparison.Ordinal);
}
