using Orchestrator.Client.Commands.Stacks.Paths;
using Orchestrator.Client.Stacks;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;

namespace Orchestrator.Client.Commands.Stacks;

/// <summary>Keeps the sources of relative bind mounts when a stack is deployed from another checkout. If <c>./data</c>
/// was deployed as <c>/srv/shop/data</c>, a deployment from <c>/tmp/shop</c> must still mount that folder.</summary>
/// <remarks>A path's name is the relative form, and its source is the absolute form.</remarks>
internal static class CheckoutSources
{
    public static StackPlan KeepOldSources(Invocation cli, StackPlan plan, List<BoundPathDto> oldPaths)
    {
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
            if (HasProjectMoved(cli, plan.Folder, old, name, newSource))
            {
                if (old.Writable && old.Name == name)
                    cli.Error.WriteLine($"Warning: {name} is now {newSource}. The data in {oldSource} is not copied.");
                continue;
            }
            var node = old.Node.Length == 0 ? "its node" : $"node {old.Node}";
            cli.Error.WriteLine($"Warning: {name} stays at {oldSource} on {node}. To use {newSource} instead, "
                + "copy the data there and deploy on that node.");
            foreach (var mount in services.SelectMany(spec => spec.Mounts()).Where(mount => mount.Source == newSource))
                mount.Source = oldSource;
            plan = plan with
            {
                ProjectPaths = plan.ProjectPaths.Remove(newSource).SetItem(oldSource, name),
                LocalFolders = plan.LocalFolders.Remove(newSource), // so that no folder is created there
            };
        }
        return plan;
    }

    /// <summary>Whether the user has moved the project on this host, so that the new source is the right one. After
    /// <c>mv /srv/shop /opt/shop</c> the old source is gone, and after <c>cp</c> the new checkout has data.</summary>
    private static bool HasProjectMoved(Invocation cli, string folder, BoundPathDto old, string name, string newSource)
    {
        // This host can judge only paths on its own node. A path that is bound to no node may be on this one.
        var isOnManager = StackPaths.IsBoundToManager(old);
        var isOnOtherNode = !isOnManager && old.Node.Length > 0;
        if (isOnOtherNode || !StackPaths.IsOnDaemonHost(cli, folder))
            return false;
        if (isOnManager && !cli.Context.PathExists(old.Source))
            return true;
        return HasData(cli, newSource) || HasData(cli, new Checkout(name, newSource).SourceOf(old.Name));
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

    /// <summary>Placeholder files, which only keep an empty folder in version control, do not count as data.</summary>
    private static bool HasData(Invocation cli, string path) => FileErrors.OrElse(
        () => cli.Context.ListFolder(path) is { } names
            ? !names.All(LocalTree.IsPlaceholder)
            : cli.Context.PathExists(path),
        fallback: true); // a database makes its folder private

    /// <summary>A project folder, located by one of its paths: if ./a is /srv/shop/a, ./b is /srv/shop/b.</summary>
    private readonly record struct Checkout(string KnownName, string KnownSource)
    {
        public string SourceOf(string name) => StackPaths.Normalize(
            Path.Join(KnownSource, Path.GetRelativePath(StackPaths.Normalize(KnownName), StackPaths.Normalize(name))));
    }
}
