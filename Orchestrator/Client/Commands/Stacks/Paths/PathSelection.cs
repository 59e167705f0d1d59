using Orchestrator.Client.Commands.Access;
using Orchestrator.Client.Stacks;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;

namespace Orchestrator.Client.Commands.Stacks.Paths;

/// <summary>A container's mount of a project path: a source that is relative to the Compose file.</summary>
/// <param name="Name">the relative form, such as <c>./data</c>, which is the same in every checkout</param>
internal sealed record PathUse(string Name, PlannedService Service, ContainerSpecDto Container, MountDto Mount)
{
    public string Source { get; } = Mount.Source!;

    public string Target => Path.TrimEndingDirectorySeparator(Mount.Target!);
}

/// <summary>
/// Decides which project paths stay bind mounts on the nodes. The others become volumes, or uploads (secrets that hold
/// the local files). The first deployment of a path decides for all later ones, so that its data stays in use.
/// </summary>
internal static class PathSelection
{
    /// <param name="onNodes">the paths that earlier deployments have mounted from the nodes</param>
    /// <returns>the mounts that become uploads or volumes</returns>
    public static async Task<List<PathUse>> ChooseAsync(
        Invocation run, StackPlan plan, DeployedPaths deployed, IEnumerable<BoundPathDto> onNodes, CancellationToken ct)
    {
        var uses = (
            from service in plan.Services
            from container in service.Spec.TaskTemplate.Containers()
            from mount in container.Mounts ?? []
            where mount.Type == "bind" && plan.ProjectPaths.ContainsKey(mount.Source!)
            select new PathUse(plan.ProjectPaths[mount.Source!], service, container, mount)).ToList();
        var mayMount = (await run.Api.GetIdentityAsync(null, null, null, ct)).Permissions.Contains("use host-mount");
        // Needs local files, which the web UI lacks. On a node itself, a new stack uses bind mounts if it may.
        var prefersUploads = run.Context.PathExists(plan.Folder)
            && (run.Address.SocketPath is null || !mayMount || deployed.HasUploadsOrVolumes);
        var volumes = deployed.VolumePaths([.. uses.Select(use => use.Name)]);
        var bindMounts = onNodes.Where(path => path.Writable || deployed.HasService(path.Service))
            .Select(path => path.Name).Where(name => name.Length > 0).ToHashSet();
        // Project paths without a bind mount are the "device" options of volumes.
        bindMounts.UnionWith(plan.ProjectPaths.Values.Except(uses.Select(use => use.Name)));
        foreach (var use in uses.Where(use => !deployed.IsInUse(use.Name) && !bindMounts.Contains(use.Name)))
        {
            if (volumes.Exists(path => PathNames.Overlap(path, use.Name)))
                continue;
            if (!prefersUploads || HasTemplate(use) || (mayMount && IsOnEveryNode(run, use)))
                bindMounts.Add(use.Name);
            else if (!use.Mount.ReadOnly && deployed.Bindings.RemovedWriters.Contains(use.Service.Spec.Name)
                && !PathUploads.IsConfiguration(plan, [use], LocalTree.Read(run.Context, use.Source, [])))
            {
                run.Error.WriteLine($"Warning: {use.Name} stays a path on the nodes, where the removed service "
                    + $"{use.Service.Spec.Name} may have left data. To start without that data, use a named volume.");
                bindMounts.Add(use.Name);
            }
        }
        // A parent of such a path stays a bind mount too, and so does everything in that parent.
        bindMounts.UnionWith(uses.FindAll(IsBindMount).Select(use => use.Name));
        return uses.FindAll(use => !IsBindMount(use));

        bool IsBindMount(PathUse use) => bindMounts.Any(name => PathNames.Overlap(name, use.Name))
            && !deployed.IsInUse(use.Name)
            && !volumes.Exists(path => PathNames.Within(path, use.Name) is not null && deployed.IsInUse(path));
    }

    private static bool HasTemplate(PathUse use) => (use.Source + use.Target).Contains("{{", StringComparison.Ordinal);

    private static bool IsOnEveryNode(Invocation run, PathUse use) =>
        ServiceOptions.VolumeFailover.Read(use.Service.Spec.Labels) || run.Context.IsOnSharedFileSystem(use.Source);
}
