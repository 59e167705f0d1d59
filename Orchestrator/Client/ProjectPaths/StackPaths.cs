using Orchestrator.Client.Stacks;

namespace Orchestrator.Client.ProjectPaths;

/// <summary>Handles a Compose file's project paths, which are relative mount sources such as <c>./data</c>. It
/// decides how each one is mounted.</summary>
/// <remarks>A path's source is its absolute form, such as <c>/srv/shop/data</c>. A path is mounted as a bind mount, a
/// volume or an upload (a secret that holds the local files).</remarks>
internal static class StackPaths
{
    /// <summary>Rewrites the plan's mounts, without changing the cluster. <see cref="PathResolver"/> decides which data
    /// each path has, and <see cref="PathSelection"/> which paths become volumes or uploads. A deployed bind mount
    /// keeps its source, even from another checkout.</summary>
    public static async Task<StackPlan> ResolveMountsAsync(
        Invocation cli, StackPlan plan, ProjectStateDto project, CancellationToken ct)
    {
        var (deployed, earlier) = (new DeployedPaths(plan.Name, project), EarlierFolders.Of(plan, project));
        var resolver = new PathResolver(plan, deployed);
        var resolved = resolver.Resolve();
        resolver.Notes.ForEach(cli.Error.WriteLine);
        var mounts = new PathSelection(cli, resolved, deployed, project.MayBind).MountsToConvert(earlier);
        var layout = new PathLayout(cli, resolved, deployed, mounts).Plan();
        if (await SyncedPaths.FindAsync(cli, resolved, deployed, layout, ct) is [_, ..] onNodes)
            layout = new PathLayout(cli, resolved, deployed, [.. mounts.Except(onNodes)]).Plan();
        plan = await new PathUploads(cli, resolved, deployed, layout).ApplyAsync(project.Secrets, ct);
        VolumeKey.RequireApplied(plan);
        plan = plan with { PathTable = resolver.TableAfter(plan) };
        plan = await new CheckoutSources(cli, earlier).ApplyAsync(plan, ct);
        if (cli.Context.HasUploadedProject)
            RequireNoNewBind(plan, project);
        return plan;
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

    /// <summary>The managers bind each service to the node that has these paths.</summary>
    /// <returns>null if there is nothing to bind</returns>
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
