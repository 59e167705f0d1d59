using Orchestrator.Client.Stacks;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;

namespace Orchestrator.Client.ProjectPaths;

/// <summary>Decides which project paths, such as <c>./data</c>, stay bind mounts of the nodes' own files. The others
/// are converted to a volume, or to an upload (a secret that holds the local files). Above all, a deployed path keeps
/// its kind of mount, so that its data stays in use.</summary>
/// <param name="mayBind">the user has the permission to mount host paths</param>
internal sealed class PathSelection(Invocation cli, StackPlan plan, DeployedPaths deployed, bool mayBind)
{
    /// <param name="earlier">from <see cref="EarlierFolders"/></param>
    public List<ProjectMount> MountsToConvert(List<BoundPathDto> earlier)
    {
        var mounts = ProjectMountsOf(plan);
        var paths = mounts.ConvertAll(mount => mount.ProjectPath);
        var volumePaths = deployed.OverlappingVolumePaths(paths);

        var newMounts = mounts.Where(mount => IsNew(mount.ProjectPath, volumePaths));
        var bindsAll = BindsAllNewPaths(hasMoved: earlier.Exists(path => path.Volume is not null));
        // A project path that no container mounts is the "device" in a volume's driver_opts.
        var onNodes = earlier.Where(path => !BecomesUpload(path, mounts, earlier)).Select(path => path.Name)
            .Concat(plan.ProjectPaths.Values.Except(paths)).ToHashSet();
        onNodes.UnionWith([.. newMounts.Where(NeedsFilesOfNode).Select(mount => mount.ProjectPath)]);

        // A parent or child of such a path must show the same files, so it stays a bind mount too. So do the parents
        // and children of those: if ./a/b is on the nodes, then ./a stays a bind mount, and therefore ./a/c as well.
        var unconverted = paths.FindAll(path => !IsAlreadyConverted(path, volumePaths));
        var bindMountPaths = Graph.Reachable(
            onNodes, path => unconverted.Where(other => PathNames.Overlap(other, path)), path => path)
            .Intersect(unconverted).ToList();
        return mounts.FindAll(mount => !bindMountPaths.Contains(mount.ProjectPath));

        bool NeedsFilesOfNode(ProjectMount mount) =>
            HasTemplate(mount) || onNodes.Contains(plan.WrittenPaths[mount.Source])
            || (!HasKey(mount) && (bindsAll || (mayBind && IsAssumedOnEveryNode(mount))));
    }

    /// <summary>A path that has moved gets the local files again as an upload, unless tasks may have written to it.
    /// For a single file, its writers give that up with <c>:ro</c>.</summary>
    private bool BecomesUpload(BoundPathDto path, List<ProjectMount> mounts, List<BoundPathDto> earlier)
    {
        var readers = mounts.FindAll(mount => PathNames.Overlap(mount.ProjectPath, path.Name));
        if (path.Volume is null || readers.Exists(mount => mount.IsWritable))
            return false;
        if (deployed.UploadsOf(path.Name).Any())
            return true;
        var trees = readers.ConvertAll(mount => LocalTree.Read(cli.Context, mount.Source, excluded: []));
        var isGivenUp = trees.TrueForAll(tree => tree.IsFile) && earlier
            .Where(other => other.Name == path.Name && other.Writable)
            .All(writer => readers.Exists(mount => mount.Service.Spec.Name == writer.Service));
        return (!path.MayHaveData || isGivenUp) && trees.TrueForAll(tree => tree.HasFiles && tree.Pack() is not null);
    }

    /// <summary>The path has no upload, and no volume exists for it, for a parent or for a child.</summary>
    private bool IsNew(string path, List<string> volumePaths) =>
        !deployed.MountsUploadOrVolume(path) && !volumePaths.Exists(other => PathNames.Overlap(other, path));

    /// <summary>A deployed service mounts the path's own upload or volume, or the volume of a parent.</summary>
    private bool IsAlreadyConverted(string path, List<string> volumePaths) => volumePaths
        .Where(outer => PathLayout.IsAtOrBelow(path, outer)).Prepend(path).Any(deployed.MountsUploadOrVolume);

    private bool HasKey(ProjectMount mount) =>
        plan.PathVolumes.Keys.Any(source => PathLayout.IsAtOrBelow(mount.ProjectPath, plan.ProjectPaths[source]));

    private bool BindsAllNewPaths(bool hasMoved)
    {
        if (!cli.Context.PathExists(plan.Folder))
            return true; // there are no local files to upload
        // A client on a node has its files there already. But once a stack has converted paths, it converts new ones.
        return cli.IsOnNode && mayBind && !deployed.HasUploadsOrVolumes && !hasMoved;
    }

    private static List<ProjectMount> ProjectMountsOf(StackPlan plan) => (
        from service in plan.Services
        from container in service.Spec.TaskTemplate.Containers()
        from mount in container.Mounts ?? []
        where mount.Type == "bind" && plan.ProjectPaths.ContainsKey(mount.Source!)
        select new ProjectMount(plan.ProjectPaths[mount.Source!], service, container, mount)).ToList();

    private static bool HasTemplate(ProjectMount mount) =>
        (mount.Source + mount.Target).Contains("{{", StringComparison.Ordinal);

    private bool IsAssumedOnEveryNode(ProjectMount mount) =>
        ServiceOptions.VolumeFailover.Read(mount.Service.Spec.Labels) // the user lets the tasks start on any node
        || cli.Context.IsOnSharedFileSystem(mount.Source);
}
