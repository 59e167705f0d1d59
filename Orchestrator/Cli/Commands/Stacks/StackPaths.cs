using Orchestrator.Api.Contracts;
using Orchestrator.Cli.Commands.Services;
using Orchestrator.Cli.Commands.Volumes;
using Orchestrator.Compose;
using Orchestrator.Model.Options;

namespace Orchestrator.Cli.Commands.Stacks;

/// <summary>Keeps the services of a stack with the data in their project paths.</summary>
internal static class StackPaths
{
    /// <summary>
    /// In another checkout, <c>./data</c> is another absolute path, which does not have the data. Such mounts keep
    /// their bound source.
    /// </summary>
    public static async Task<StackPlan> KeepSourcesAsync(Invocation run, StackPlan plan, CancellationToken ct)
    {
        if (plan.ProjectPaths.IsEmpty)
            return plan;
        var specs = plan.Services.Select(service => service.Spec)
            .Where(spec => !ServiceOptions.VolumeFailover.Read(spec.Labels)).ToList();
        var bound = (await run.Api.ListPathsAsync(ct))
            .Where(path => path.Confirmed && specs.Exists(spec => spec.Name == path.Service))
            .ToLookup(path => path.Name);
        foreach (var (source, name) in plan.ProjectPaths)
        {
            var mounts = specs.SelectMany(spec => spec.Mounts()).Where(mount => mount.Source == source).ToList();
            if (mounts.Count == 0 || bound[name].FirstOrDefault() is not { } old || old.Source == Normalize(source))
                continue;
            // On the node itself, the user can see both folders, and may have moved the project.
            if (old.Local && IsLocal(run, plan.Folder)
                && (run.Context.PathExists(source) || !run.Context.PathExists(old.Source)))
            {
                if (old.Writable)
                    run.Error.WriteLine($"Warning: {name} is now {source}. The data in {old.Source} is not copied.");
                continue;
            }
            run.Error.WriteLine($"Warning: {name} stays at {old.Source} on node {old.Node}. To use {source} instead, "
                + "copy the data there and deploy on that node.");
            mounts.ForEach(mount => mount.Source = old.Source);
            plan = plan with
            {
                ProjectPaths = plan.ProjectPaths.Remove(source).SetItem(old.Source, name),
                LocalFolders = plan.LocalFolders.Remove(source),
            };
        }
        return plan;
    }

    /// <returns>those of <see cref="StackSteps.NewFolders"/> that belong on this host</returns>
    public static async Task<ImmutableArray<string>> BindAsync(Invocation run, StackSteps steps, CancellationToken ct)
    {
        var paths = steps.ProjectPaths.RemoveRange(steps.ProjectPaths.Keys.Where(run.Context.IsOnSharedFileSystem));
        if (paths.IsEmpty || !steps.Services.Any(step => step.IsChange))
            return steps.NewFolders;
        var request = new PathBindRequestDto
        {
            Services = [.. steps.Services.Select(step => step.Wanted)],
            Paths = paths,
            Local = IsLocal(run, steps.Folder),
            Hostname = run.Context.SshDestination().Split('@')[^1],
        };
        BoundPathsDto bound;
        try
        {
            bound = await run.Api.BindPathsAsync(request, ct);
        }
        catch (CliException e) when (PathClient.IsUnsupported(e) || e.Status == 403)
        {
            run.Error.WriteLine($"Warning: {paths.Keys.First()} is not bound to a node, so a task may start on a node "
                + $"without its data: {(e.Status == 403 ? e.Message : "a manager runs an older version")}. "
                + "Use a placement constraint.");
            return steps.NewFolders;
        }
        ServiceUpdateCalls.Warn(run, bound.Warnings);
        var isHere = bound.Paths.IntersectBy(paths.Keys.Select(Normalize), path => path.Source)
            .ToLookup(path => request.Local && bound.Paths.Any(one => one.Local && one.Source == path.Source));
        foreach (var node in isHere[false].GroupBy(path => path.Node))
            run.Error.WriteLine($"Warning: these bind mounts use the files on node {node.Key}, and nothing is copied "
                + $"from this host: {string.Join(", ", node.Select(path => path.Source))}");
        return steps.NewFolders.RemoveAll(folder => isHere[false].Any(path => path.Source == Normalize(folder)));
    }

    /// <summary>The web UI also uses the socket, but sees no files.</summary>
    private static bool IsLocal(Invocation run, string folder) =>
        run.Address.SocketPath is not null && run.Context.PathExists(folder);

    private static string Normalize(string source) => Path.TrimEndingDirectorySeparator(Path.GetFullPath(source, "/"));
}
