using Orchestrator.Client.Stacks;

namespace Orchestrator.Client.ProjectPaths;

/// <summary>Creates missing bind sources, but only on this host: on others, a moved task would start empty.</summary>
internal static class BindFolders
{
    /// <summary>The sources in the project that no deployed service mounts, if this host runs tasks.</summary>
    public static List<string> Missing(Invocation cli, StackPlan plan, ProjectStateDto? project) =>
        !cli.IsOnNode || project is not { Drained: false } ? [] :
        [
            .. plan.LocalFolders.Where(folder => Mounts(plan.Services.Select(service => service.Spec), folder)
                && !Mounts(project.Services.Select(service => service.Spec), folder)
                && !cli.Context.PathExists(folder)),
        ];

    public static void Create(Invocation cli, List<string> folders, IEnumerable<BoundPathDto> remotePaths)
    {
        var onOtherNodes = remotePaths.Where(path => !path.Local).Select(path => path.Source);
        foreach (var folder in folders.ExceptBy(onOtherNodes, StackPaths.Normalize))
            if (FileErrors.Try(
                () => cli.Context.CreateFolder(folder),
                e => cli.Error.WriteLine($"Warning: cannot create {folder}, the source of a bind mount: {e.Message}")))
                cli.Error.WriteLine($"Created directory {folder} on this host");
    }

    private static bool Mounts(IEnumerable<ServiceSpecDto> specs, string folder) =>
        specs.Any(spec => spec.Mounts().Any(mount => mount.Source == folder));
}
