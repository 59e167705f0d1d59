using Orchestrator.Client.Stacks;

namespace Orchestrator.Client.ProjectPaths;

/// <summary>Handles a Compose file's project paths, which are relative mount sources such as <c>./data</c>. It
/// decides how each one is mounted.</summary>
/// <remarks>A path's source is its absolute form, such as <c>/srv/shop/data</c>. A path is mounted as a bind mount, a
/// volume or an upload (a secret that holds the local files). A pin ties a bind mount's service to one node.</remarks>
internal static class StackPaths
{
    /// <summary>Rewrites the plan's mounts, without changing the cluster. <see cref="PathResolver"/> decides which data
    /// each path has, and <see cref="PathSelection"/> which paths become volumes or uploads. A deployed bind mount
    /// keeps its source, even from another checkout.</summary>
    public static async Task<StackPlan> ResolveMountsAsync(
        Invocation cli, StackPlan plan, ProjectStateDto project, CancellationToken ct)
    {
        var deployed =
            new DeployedPaths(plan.Name, project.Paths, [.. project.Services.Select(one => one.Spec)], project.Volumes);
        var serviceNames = plan.Services.Select(service => service.Spec.Name).ToHashSet();
        // A pin is confirmed once a task has run on its node, or a user has chosen the node.
        var deployedBinds = deployed.Pins.Paths.Where(path => path.Confirmed && serviceNames.Contains(path.Service))
            .Concat(deployed.BindMounts(plan)).ToList();
        var resolver = new PathResolver(plan, deployed);
        var resolved = resolver.Resolve();
        resolver.Notes.ForEach(cli.Error.WriteLine);
        plan = await ConvertToUploadsAsync(cli, resolved, project, deployed, deployedBinds, ct);
        VolumeKey.RequireApplied(plan);
        var final = await CheckoutSources.KeepOldSourcesAsync(cli, plan, deployed, deployedBinds, ct);
        if (cli.Context.HasUploadedProject)
            RequireNoNewBind(final, project);
        return final with { PathTable = PathTableUpdate.After(resolved, plan.ProjectPaths.Keys, final, deployed) };
    }

    /// <summary>A browser's folder has no location, so such a path would be an arbitrary one of the node.</summary>
    private static void RequireNoNewBind(StackPlan plan, ProjectStateDto project)
    {
        var mounted = project.Services.SelectMany(service => service.Spec.Mounts()).SelectMany(mount =>
            (mount.VolumeOptions?.DriverConfig?.Options?.Values ?? []).Append(mount.Source));
        if (plan.ProjectPaths.Keys.Except(mounted).FirstOrDefault() is { } source)
            throw CliException.Usage(
                $"{plan.ProjectPaths[source!]} must be a path on the nodes, but this project is not on a node", null,
                "Write the absolute path, or use a named volume.");
    }

    private static async Task<StackPlan> ConvertToUploadsAsync(
        Invocation cli, StackPlan plan, ProjectStateDto project, DeployedPaths deployed,
        List<BoundPathDto> deployedBinds,
        CancellationToken ct)
    {
        var mounts = new PathSelection(cli, plan, deployed, project.MayBind).MountsToConvert(deployedBinds);
        var uploads = new PathUploads(cli, plan, deployed, mounts).Prepare(); // only reads; Apply changes the plan
        // A path that is too large or unreadable for an upload stays a bind mount if a node has a copy.
        var onNodes = await SyncedPaths.FindAsync(cli, plan, deployed, mounts, [.. uploads.Rejected], ct);
        mounts = mounts.FindAll(mount => !onNodes.Contains(mount));
        if (onNodes.Count > 0)
            uploads = new PathUploads(cli, plan, deployed, mounts).Prepare();
        // Files that a volume would not take stay on this host.
        if (await uploads.FindDataVolumesAsync(ct) is [_, ..] dataVolumes)
            uploads = new PathUploads(cli, plan, deployed, mounts) { DataVolumes = dataVolumes }.Prepare();
        // A stored upload is reused if the local files differ from it only by their umask.
        return UploadModes.Reuse(cli.Context, uploads.Apply(), uploads.Trees, project.Secrets);
    }

    /// <summary>The managers pin each service to the node that has these paths, which the API calls binding.</summary>
    /// <returns>null if there is nothing to pin</returns>
    public static PathBindRequestDto? PathsToBind(Invocation cli, StackPlan plan)
    {
        var paths = plan.ProjectPaths.RemoveRange(plan.ProjectPaths.Keys.Where(cli.Context.IsOnSharedFileSystem));
        return paths.IsEmpty ? null : new()
        {
            Paths = paths, Local = cli.IsOnNode,
            Hostname = cli.Context.SshDestination().Split('@')[^1],
        };
    }

    public static string Normalize(string source) => Path.TrimEndingDirectorySeparator(Path.GetFullPath(source, "/"));
}
