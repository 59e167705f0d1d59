using Orchestrator.Client.Commands.Volumes;
using Orchestrator.Core.Names;

namespace Orchestrator.Client.Commands.Stacks.Paths;

/// <summary>Falls back to a bind mount for a path that cannot be uploaded, if a node already has that path.</summary>
/// <remarks>Version 0.3 did not upload relative bind mounts, so its scripts copy a project to the nodes.</remarks>
internal static class SyncedPaths
{
    /// <param name="uses">the stack's mounts of paths that are relative to the Compose file</param>
    /// <param name="rejected">the paths that are too large or unreadable</param>
    /// <returns>the mounts that stay bind mounts; empty if the fallback is not possible</returns>
    public static async Task<List<ProjectMount>> FindAsync(
        Invocation cli, DeployedPaths deployed, List<ProjectMount> uses, List<PathRoot> rejected, CancellationToken ct)
    {
        // A mounted parent of a rejected path stays a bind mount too, and so does every mount inside that parent.
        var overlapping = uses.FindAll(use => rejected.Exists(root => PathNames.Overlap(root.Name, use.Name)));
        var bindMounts = uses.FindAll(use => overlapping.Exists(other => PathNames.Overlap(other.Name, use.Name)));
        // A bind mount would hide the data in an existing volume.
        if (bindMounts.Count == 0 || deployed.OverlappingVolumePaths([.. bindMounts.Select(use => use.Name)]).Count > 0)
            return [];
        var sources = bindMounts.Where(use => rejected.Exists(root => root.Name == use.Name)).Select(use => use.Source);
        var nodes = (await cli.Api.FindPathsAsync(sources.Distinct(), ct)).Nodes;
        if (nodes.Count == 0)
            return [];
        foreach (var root in rejected)
            cli.Error.WriteLine($"Warning: {root.Name} is not uploaded: {root.Tree.Problem}. Tasks mount the copy on "
                + $"their node instead. These nodes have one: {string.Join(", ", nodes)}");
        return bindMounts;
    }
}
