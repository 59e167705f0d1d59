using Orchestrator.Client.Commands.Volumes;
using Orchestrator.Client.Stacks;
using Orchestrator.Core.Names;

namespace Orchestrator.Client.ProjectPaths;

/// <summary>Finds project paths that cannot be uploaded, but that the user has synced to a node, such as with rsync.
/// Their mounts stay bind mounts.</summary>
internal static class SyncedPaths
{
    /// <returns>the mounts that stay bind mounts; empty if that is not possible</returns>
    public static async Task<List<ProjectMount>> FindAsync(
        Invocation cli, StackPlan plan, DeployedPaths deployed, PathLayout layout, CancellationToken ct)
    {
        var (mounts, rejected) = (layout.Binds, layout.Storages.FindAll(storage => storage.Tree.Pack() is null));
        // A mounted parent of a rejected path stays a bind mount too, and so does every mount inside that parent.
        var affected = mounts.FindAll(
            mount => rejected.Exists(path => PathNames.Overlap(path.ProjectPath, mount.ProjectPath)));
        var binds = mounts.FindAll(
            mount => affected.Exists(other => PathNames.Overlap(other.ProjectPath, mount.ProjectPath)));
        // A bind mount would hide the data in an existing volume.
        if (binds.Count == 0 || deployed.OverlappingVolumePaths(binds.ConvertAll(bind => bind.ProjectPath)).Count > 0)
            return [];
        if (binds.Exists(bind => plan.PathVolumes.ContainsKey(bind.Source))) // the files ask for a volume
            return [];
        var sources = binds.Where(bind => rejected.Exists(path => path.ProjectPath == bind.ProjectPath))
            .Select(bind => bind.Source);
        var nodes = (await cli.Api.FindPathsAsync(sources.Distinct(), ct)).Nodes;
        if (nodes.Count == 0)
            return [];
        foreach (var path in rejected)
            cli.Error.WriteLine($"Warning: {path.Name} is not uploaded: {path.Tree.Problem}. Tasks mount the "
                + $"copy on their node instead. These nodes have one: {string.Join(", ", nodes)}");
        return binds;
    }
}
