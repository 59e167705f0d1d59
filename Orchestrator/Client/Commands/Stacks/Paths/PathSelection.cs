using Orchestrator.Client.Stacks;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;

namespace Orchestrator.Client.Commands.Stacks.Paths;

/// <summary>Decides which project paths, such as <c>./data</c>, stay bind mounts of the nodes' own files. These are the
/// bind paths. The others are converted to a volume, or to an upload (a secret that holds the local files).</summary>
/// <param name="mayBind">the user has the permission to mount host paths</param>
internal sealed class PathSelection(Invocation cli, StackPlan plan, DeployedPaths deployed, bool mayBind)
{
    private readonly HashSet<string> _bindPaths = [];

    /// <param name="earlier">the bind-mounted paths of earlier deployments, each with its service</param>
    public List<ProjectMount> MountsToConvert(IEnumerable<BoundPathDto> earlier)
    {
        var mounts = ProjectMountsOf(plan);
        var paths = mounts.ConvertAll(mount => mount.ProjectPath);
        var volumePaths = deployed.OverlappingVolumePaths(paths);

        // 1. Deployed bind mounts stay, so that their data stays in use. A removed service's read-only ones left none.
        var kept = earlier.Where(path => path.Writable || deployed.HasService(path.Service));
        _bindPaths.UnionWith(kept.Select(path => path.Name).Where(name => name.Length > 0));
        // A project path that no container mounts is the "device" in a volume's driver_opts, which the node mounts.
        _bindPaths.UnionWith(plan.ProjectPaths.Values.Except(paths));

        // 2. A new path is a bind path if its files are expected on the nodes.
        AddNewBindPaths(mounts.Where(mount => !HasUploadOrVolume(mount.ProjectPath, volumePaths)));

        // 3. So is a path that contains or lies inside a bind path, because both must show the same files.
        _bindPaths.UnionWith(paths.FindAll(path => StaysBindMount(path, volumePaths)));

        // 4. The rule applies once more: if ./a/b has added its parent ./a in step 3, ./a/c stays a bind mount too.
        return mounts.FindAll(mount => !StaysBindMount(mount.ProjectPath, volumePaths));
    }

    /// <summary>Also true if the volume is that of a parent or child path, or if no service mounts it.</summary>
    private bool HasUploadOrVolume(string path, List<string> volumePaths) =>
        deployed.MountsUploadOrVolume(path) || volumePaths.Exists(other => PathNames.Overlap(other, path));

    /// <summary>A path that services already mount as an upload or from a volume stays so, to keep its data.</summary>
    private bool StaysBindMount(string path, List<string> volumePaths)
    {
        var enclosingVolumes = volumePaths.Where(outer => PathNames.RelativePath(outer, path) is not null);
        if (deployed.MountsUploadOrVolume(path) || enclosingVolumes.Any(deployed.MountsUploadOrVolume))
            return false;
        return _bindPaths.Any(bindPath => PathNames.Overlap(bindPath, path));
    }

    private void AddNewBindPaths(IEnumerable<ProjectMount> newMounts)
    {
        var bindsAll = BindsAllNewPaths();
        foreach (var mount in newMounts)
        {
            if (_bindPaths.Contains(mount.ProjectPath))
                continue;
            if (bindsAll || HasTemplate(mount) || (mayBind && IsAssumedOnEveryNode(mount)))
                _bindPaths.Add(mount.ProjectPath);
            else if (MayHaveOldData(mount))
            {
                cli.Error.WriteLine($"Warning: {mount.ProjectPath} stays a path on the nodes, where the removed "
                    + $"service {mount.Service.Spec.Name} may have left data. To start without that data, use a named "
                    + "volume.");
                _bindPaths.Add(mount.ProjectPath);
            }
        }
    }

    private bool BindsAllNewPaths()
    {
        if (!cli.Context.PathExists(plan.Folder))
            return true; // the web UI has no local files to upload
        // A client on a node has its files there already. But once a stack has converted paths, it converts new ones.
        var isCliOnNode = cli.Address.SocketPath is not null;
        return isCliOnNode && mayBind && !deployed.HasUploadsOrVolumes;
    }

    /// <summary>Whether a removed service of the same name had writable bind mounts, and so may have left data at this
    /// path on a node. A path that looks like configuration files is assumed to hold no data.</summary>
    private bool MayHaveOldData(ProjectMount mount) =>
        mount.IsWritable && deployed.Bindings.RemovedWriters.Contains(mount.Service.Spec.Name)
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
