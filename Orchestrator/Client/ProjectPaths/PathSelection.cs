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
    /// <param name="earlier">the bind-mounted paths of earlier deployments, each with its service</param>
    public List<ProjectMount> MountsToConvert(IEnumerable<BoundPathDto> earlier)
    {
        var mounts = ProjectMountsOf(plan);
        var paths = mounts.ConvertAll(mount => mount.ProjectPath);
        var volumePaths = deployed.OverlappingVolumePaths(paths);

        // These paths need the nodes' own files.
        var onNodes = PathsStillOnNodes(earlier).Concat(VolumeDevices(paths)).ToHashSet();
        AddNewPathsOnNodes(onNodes, [.. mounts.Where(mount => IsNew(mount.ProjectPath, volumePaths))]);

        // A parent or child of such a path must show the same files, so it stays a bind mount too. So do the parents
        // and children of those: if ./a/b is on the nodes, then ./a stays a bind mount, and therefore ./a/c as well.
        var unconverted = paths.FindAll(path => !IsAlreadyConverted(path, volumePaths));
        var relatives = unconverted.FindAll(path => OverlapsAny(path, onNodes));
        var bindMountPaths = unconverted.FindAll(path => OverlapsAny(path, relatives));
        return mounts.FindAll(mount => !bindMountPaths.Contains(mount.ProjectPath));
    }

    /// <summary>Omits the read-only paths of removed services, which cannot have left data on a node.</summary>
    private IEnumerable<string> PathsStillOnNodes(IEnumerable<BoundPathDto> earlier) => earlier
        .Where(path => path.Writable || deployed.HasService(path.Service))
        .Select(path => path.Name).Where(name => name.Length > 0);

    /// <summary>A project path that no container mounts is the "device" in a volume's driver_opts.</summary>
    private IEnumerable<string> VolumeDevices(List<string> mounted) => plan.ProjectPaths.Values.Except(mounted);

    /// <summary>The path has no upload, and no volume exists for it, for a parent or for a child.</summary>
    private bool IsNew(string path, List<string> volumePaths) =>
        !deployed.MountsUploadOrVolume(path) && !OverlapsAny(path, volumePaths);

    /// <summary>A deployed service mounts the path's own upload or volume, or the volume of a parent.</summary>
    private bool IsAlreadyConverted(string path, List<string> volumePaths)
    {
        var parentsWithVolume = volumePaths.Where(outer => PathNames.RelativePath(outer, path) is not null);
        return parentsWithVolume.Prepend(path).Any(deployed.MountsUploadOrVolume);
    }

    private static bool OverlapsAny(string path, IEnumerable<string> others) =>
        others.Any(other => PathNames.Overlap(other, path));

    private void AddNewPathsOnNodes(HashSet<string> onNodes, List<ProjectMount> newMounts)
    {
        var chosenVolumes = plan.PathVolumes.Keys.Select(source => plan.ProjectPaths[source]).ToList();
        var bindsAll = BindsAllNewPaths();
        foreach (var mount in newMounts)
        {
            if (onNodes.Contains(mount.ProjectPath))
                continue;
            if (HasTemplate(mount) || onNodes.Contains(plan.WrittenPaths[mount.Source]))
                onNodes.Add(mount.ProjectPath);
            else if (chosenVolumes.Exists(outer => PathLayout.IsAtOrBelow(mount.ProjectPath, outer)))
                continue; // the key overrides the defaults below
            else if (bindsAll || (mayBind && IsAssumedOnEveryNode(mount)))
                onNodes.Add(mount.ProjectPath);
            else if (MayHaveOldData(mount))
            {
                cli.Error.WriteLine($"Warning: {mount.ProjectPath} stays a path on the nodes, where the removed "
                    + $"service {mount.Service.Spec.Name} may have left data. To start without that data, use a named "
                    + $"volume, or set {PlannedPathVolume.Key} on the mount.");
                onNodes.Add(mount.ProjectPath);
            }
        }
    }

    private bool BindsAllNewPaths()
    {
        if (!cli.Context.PathExists(plan.Folder))
            return true; // there are no local files to upload
        // A client on a node has its files there already. But once a stack has converted paths, it converts new ones.
        return cli.IsOnNode && mayBind && !deployed.HasUploadsOrVolumes;
    }

    /// <summary>Whether a removed service of the same name had writable bind mounts, and so may have left data at this
    /// path on a node. A path that looks like configuration files is assumed to hold no data.</summary>
    private bool MayHaveOldData(ProjectMount mount) =>
        mount.IsWritable && deployed.Pins.RemovedWriters.Contains(mount.Service.Spec.Name)
        && !VolumeRules.IsConfiguration(plan, [mount], LocalTree.Read(cli.Context, mount.Source, []));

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
