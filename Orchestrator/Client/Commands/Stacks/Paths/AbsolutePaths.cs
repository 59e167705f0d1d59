using Orchestrator.Client.Commands.Volumes;
using Orchestrator.Core.Model;

namespace Orchestrator.Client.Commands.Stacks.Paths;

/// <summary>Finds the absolute paths that get a home node, as project paths do.</summary>
internal static class AbsolutePaths
{
    /// <summary>Existing services keep their placement: their data may be on several nodes already.</summary>
    /// <returns>see <see cref="PathBindRequestDto.AbsolutePaths"/></returns>
    public static async Task<IReadOnlyDictionary<string, IReadOnlyList<string>>> FindAsync(
        Invocation run, StackSteps steps, CancellationToken ct)
    {
        var written =
            from step in steps.Services
            where step is { Before: null, Wanted.Mode: not ({ Global: not null } or { GlobalJob: not null }) }
            from mount in step.Wanted.Mounts()
            where mount is { Type: "bind", ReadOnly: false } && !steps.ProjectPaths.ContainsKey(mount.Source!)
            select MountSources.Normalize(mount.Source!);
        var found = new Dictionary<string, IReadOnlyList<string>>(StringComparer.Ordinal);
        foreach (var path in written.Distinct().Where(MayHoldData))
            if (await run.Api.FindPathsAsync([path], ct) is { OnLocalDisk: true } search)
                found[path] = search.Nodes;
        return found;
    }

    private static bool MayHoldData(string path) => MountSources.MayHoldData(path) && !MountSources.IsSystemPath(path)
        && !path.Contains("{{", StringComparison.Ordinal);
}
