using Orchestrator.Client.Stacks;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;

namespace Orchestrator.Client.ProjectPaths;

/// <summary>Keeps the sources of relative bind mounts when a stack is deployed from another checkout. If <c>./data</c>
/// was deployed as <c>/srv/shop/data</c>, a deployment from <c>/tmp/shop</c> must still mount that folder.</summary>
/// <remarks>A path's name is the relative form, and its source is the absolute form.</remarks>
internal static class CheckoutSources
{
    /// <exception cref="CliException">it is unclear which of two folders a service must write to</exception>
    public static async Task<StackPlan> KeepOldSourcesAsync(
        Invocation cli, StackPlan plan, DeployedPaths deployed, List<BoundPathDto> oldPaths, CancellationToken ct)
    {
        var (copies, written) = (new FolderCopies(cli, plan.Folder), WrittenPaths(plan, oldPaths));
        List<string> warnings = [];
        // A service with volume failover is bound to no node, because every node is expected to have its files.
        var specs = plan.Services.Select(service => service.Spec)
            .Where(spec => !ServiceOptions.VolumeFailover.Read(spec.Labels)).ToList();
        foreach (var (newSource, name) in plan.ProjectPaths)
        {
            var services = specs.FindAll(spec => spec.Mounts().Any(mount => mount.Source == newSource));
            if (services.Count == 0 || FindInOldCheckout(name, services, oldPaths) is not { } old)
                continue;
            var oldSource = new Checkout(old.Name, old.Source).SourceOf(name);
            if (oldSource == StackPaths.Normalize(newSource))
                continue;
            if (MayUseNewSource(cli, copies, old, name, newSource) && !await LeavesDataBehindAsync())
            {
                if (old.Writable && old.Name == name && !copies.Unchanged.Contains(oldSource))
                    warnings.Add($"{name} is now {newSource}. The data in {oldSource} is not copied.");
                continue;
            }
            if (old.Writable && old.Name == name && deployed.ContradictingPath(old, newSource) is { } recorded)
                throw new CliException(
                    ExitCode.Conflict, $"{name} was {recorded}, and may or may not be the same folder", null,
                    $"To keep the data, write {oldSource} in place of {name}.\nTo start without it, run this, and "
                        + $"deploy again: swarmnet service rm {string.Join(' ', UsersOf(oldSource))}");
            var node = old.Node.Length == 0 ? "its node" : $"node {old.Node}";
            warnings.Add($"{name} stays at {oldSource} on {node}. To use {newSource} instead, move the data there and "
                + "deploy on that node.");
            foreach (var mount in services.SelectMany(spec => spec.Mounts()).Where(mount => mount.Source == newSource))
                mount.Source = oldSource;
            plan = plan with
            {
                ProjectPaths = plan.ProjectPaths.Remove(newSource).SetItem(oldSource, name),
                LocalFolders = plan.LocalFolders.Remove(newSource), // so that no folder is created there
            };

            // A path inside a written folder shows that folder's data, even if it is mounted read-only.
            async Task<bool> LeavesDataBehindAsync() =>
                written.Find(outer => PathLayout.IsAtOrBelow(name, outer)) is { } folder && await copies.MustKeepAsync(
                    folder, new Checkout(name, oldSource).SourceOf(folder),
                    new Checkout(name, newSource).SourceOf(folder), old.Node, ct);
        }
        copies.RequireNoConflict();
        warnings.ForEach(warning => cli.Error.WriteLine($"Warning: {warning}"));
        return plan;

        IEnumerable<string> UsersOf(string source) =>
            oldPaths.Where(path => path.Source == source).Select(path => path.Service).Where(deployed.HasService)
                .Distinct();
    }

    /// <summary>Whether this host's checkout can replace the old one. After <c>mv /srv/shop /opt/shop</c> the old
    /// source is gone, and after <c>cp</c> the new checkout has files.</summary>
    private static bool MayUseNewSource(
        Invocation cli, FolderCopies copies, BoundPathDto old, string name, string newSource)
    {
        // This host can judge only paths on its own node. A path that is bound to no node may be on this one.
        var isOnManager = old.Local;
        var isOnOtherNode = !isOnManager && old.Node.Length > 0;
        if (isOnOtherNode || !cli.IsOnNode)
            return false;
        if (isOnManager && !cli.Context.PathExists(old.Source))
            return true;
        return copies.HasData(newSource) || copies.HasData(new Checkout(name, newSource).SourceOf(old.Name));
    }

    /// <summary>Finds a deployed path that reveals where the old checkout is. It prefers a path with the same name,
    /// then a parent or child path, then any path of a service that mounts this one.</summary>
    private static BoundPathDto? FindInOldCheckout(
        string name, List<ServiceSpecDto> services, List<BoundPathDto> oldPaths)
    {
        var inProject = oldPaths.FindAll(path => IsInProject(path.Name) && IsInProject(name));
        return oldPaths.Find(path => path.Name == name)
            ?? inProject.Find(path => PathNames.Overlap(path.Name, name))
            ?? inProject.Find(path => services.Exists(spec => spec.Name == path.Service));

        static bool IsInProject(string name) =>
            name.StartsWith("./", StringComparison.Ordinal) && !name.StartsWith("./..", StringComparison.Ordinal);
    }

    /// <summary>The paths that the stack's services write to once the plan is deployed, outermost first.</summary>
    private static List<string> WrittenPaths(StackPlan plan, List<BoundPathDto> oldPaths)
    {
        var planned = plan.Services.SelectMany(service => service.Spec.Mounts()).Where(mount => !mount.ReadOnly)
            .Select(mount => plan.ProjectPaths.GetValueOrDefault(mount.Source ?? "")).OfType<string>();
        var others = oldPaths.Where(path => path.Writable && !plan.Services.Any(one => one.Spec.Name == path.Service));
        return [.. planned.Union(others.Select(path => path.Name)).OrderBy(PathNames.DepthOf)];
    }

    /// <summary>A project folder, located by one of its paths: if ./a is /srv/shop/a, ./b is /srv/shop/b.</summary>
    private readonly record struct Checkout(string KnownName, string KnownSource)
    {
        public string SourceOf(string name) => StackPaths.Normalize(
            Path.Join(KnownSource, Path.GetRelativePath(StackPaths.Normalize(KnownName), StackPaths.Normalize(name))));
    }
}
