using Orchestrator.Client.Stacks;
using Orchestrator.Core.Names;

namespace Orchestrator.Client.ProjectPaths;

/// <summary>Updates the stack's path table, from which the next deployment learns where each path has its data.
/// </summary>
internal static class PathTableUpdate
{
    /// <param name="resolved">the result of <see cref="PathResolver"/></param>
    /// <param name="boundSources">the sources in that plan that stay bind mounts</param>
    /// <param name="final">the plan with its final mounts</param>
    /// <returns>null if the table does not change</returns>
    public static PathTableDto? After(
        StackPlan resolved, IEnumerable<string> boundSources, StackPlan final, DeployedPaths deployed)
    {
        var mounted = DeployedPaths.VolumePathsIn(final.Services.Select(service => service.Spec)).ToList();
        var volumes = (
            from pair in resolved.ProjectPaths.RemoveRange(boundSources)
            where deployed.ReachesVolume(pair.Value) || mounted.Exists(path => PathNames.Overlap(path, pair.Value))
            select new RecordedPathDto
            {
                Path = resolved.WrittenPaths[pair.Key], Source = StackPaths.Normalize(pair.Key),
                VolumePath = pair.Value,
            }).Distinct().ToList();
        // A path that leaves the files keeps its entry, so that it finds its data when it returns.
        var absent = deployed.RecordedVolumes
            .Where(old => !volumes.Exists(entry => entry.Path == old.Path || entry.VolumePath == old.VolumePath));
        var binds = final.ProjectPaths
            .Select(pair => new RecordedPathDto { Path = pair.Value, Source = StackPaths.Normalize(pair.Key) })
            .UnionBy(deployed.RecordedBinds, entry => entry.Source);
        var paths = volumes.Concat(absent).Concat(binds).OrderBy(entry => entry.Path, StringComparer.Ordinal).ToList();
        return paths.ToHashSet().SetEquals(deployed.Pins.Recorded ?? []) ? null : new() { Paths = paths };
    }
}
