using Orchestrator.Client.Commands.Services;
using Orchestrator.Client.Commands.Stacks.Paths;
using Orchestrator.Client.Commands.Tasks;
using Orchestrator.Client.Commands.Volumes;
using Orchestrator.Client.Stacks;
using Orchestrator.Client.Transport;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;

namespace Orchestrator.Client.Commands.Stacks;

/// <summary>Keeps a stack's services on the nodes that have the data of their project paths (relative bind mounts).
/// A path's name is its form in the Compose file, such as <c>./data</c>. Its source is the absolute path, which depends
/// on the checkout. The managers pin each path to a node, like the node affinity of a local PersistentVolume.</summary>
/// <remarks>The API calls a pinned path "bound". Its <c>Local</c> flags mean "on the host of the manager that the CLI
/// talks to": a request's flag refers to the project folder, and a path's flag to the node of its pin.</remarks>
internal static class StackPaths
{
    /// <summary>Rewrites the plan so that deployed project paths keep their source. On a remote client, new paths
    /// become volumes or uploads (secrets that hold the local files). The cluster is not changed.</summary>
    public static async Task<StackPlan> KeepSourcesAsync(Invocation cli, StackPlan plan, CancellationToken ct)
    {
        if (plan.ProjectPaths.IsEmpty)
            return plan;
        var deployed = await DeployedPaths.ReadAsync(cli, plan.Name, ct);
        var serviceNames = plan.Services.Select(service => service.Spec.Name).ToHashSet();
        // A pin is confirmed once a task has run on its node, or a user has chosen the node.
        var oldPaths = deployed.Bindings.Paths.Where(path => path.Confirmed && serviceNames.Contains(path.Service))
            .Concat(deployed.BindMounts(plan)).ToList();
        if (deployed.Bindings.AcceptsUploads)
            plan = await ConvertToUploadsAsync(cli, plan, deployed, oldPaths, ct);
        return KeepOldSources(cli, plan, oldPaths);
    }

    private static async Task<StackPlan> ConvertToUploadsAsync(
        Invocation cli, StackPlan plan, DeployedPaths deployed, List<BoundPathDto> oldPaths, CancellationToken ct)
    {
        plan = MovedPaths.KeepOldPaths(cli, plan, deployed);
        var mounts = await PathSelection.ChooseAsync(cli, plan, deployed, oldPaths, ct); // the mounts to convert
        var uploads = new PathUploads(cli, plan, deployed, mounts).Prepare();
        // A path that is too large or unreadable for an upload stays a bind mount if a node has a copy.
        var onNodes = await SyncedPaths.FindAsync(cli, deployed, mounts, [.. uploads.Rejected], ct);
        if (onNodes.Count > 0)
            uploads = new PathUploads(cli, plan, deployed, mounts.FindAll(mount => !onNodes.Contains(mount))).Prepare();
        // A stored upload is reused if the local files differ from it only by their umask.
        return await UploadModes.ReuseAsync(cli, uploads.Apply(), uploads.Trees, ct);
    }

    /// <summary>Checks the uploads after convergence, because only a volume's node knows whether it has data.</summary>
    /// <exception cref="CliException">a volume that this command populates lacks the uploaded files</exception>
    public static async Task VerifyUploadsAsync(Invocation cli, StackChanges changes, CancellationToken ct)
    {
        List<string> failures = [];
        foreach (var change in changes.Services.Where(item => item.Desired.TaskTemplate.Containers().Any(MountsUpload)))
        {
            var tasks = await cli.Api.ListTasksAsync(
                [new("service", change.Name), new("desired-state", "running")], ct);
            var notices = tasks.Select(task => task.Status)
                .Where(status => status.UploadsNotApplied ?? LegacyErrors.HasUnappliedUploads(status))
                .Select(status => $"{change.Name}: {status.Notice}").Distinct().ToList();
            if (change.Desired.Mounts().Any(mount => changes.PopulatedVolumes.Contains(mount.Source ?? "")))
                failures.AddRange(notices);
            else
                ServiceUpdateCalls.Warn(cli, notices);
        }
        if (failures.Count > 0)
            throw new CliException(
                ExitCode.NotConverged, "tasks do not have the local files of their project paths",
                string.Join('\n', failures), PathUploads.PopulateHint);

        static bool MountsUpload(ContainerSpecDto container) =>
            container.Mounts is [_, ..] && (container.Secrets ?? []).Any(DeployedPaths.IsUpload);
    }

    /// <summary>Keeps the deployed sources: in another checkout, <c>./data</c> is a folder without the data.</summary>
    private static StackPlan KeepOldSources(Invocation cli, StackPlan plan, List<BoundPathDto> oldPaths)
    {
        var specs = plan.Services.Select(service => service.Spec)
            .Where(spec => !ServiceOptions.VolumeFailover.Read(spec.Labels)).ToList();
        foreach (var (source, name) in plan.ProjectPaths)
        {
            var services = specs.FindAll(spec => spec.Mounts().Any(mount => mount.Source == source));
            if (services.Count == 0 || FindOldPath(name, services, oldPaths) is not { } old)
                continue;
            var oldSource = SourceOf(name, old.Name, old.Source);
            if (oldSource == Normalize(source))
                continue;
            if (HasMovedOnThisHost(cli, plan.Folder, old, name, source))
            {
                if (old.Writable && old.Name == name)
                    cli.Error.WriteLine($"Warning: {name} is now {source}. The data in {oldSource} is not copied.");
                continue;
            }
            var node = old.Node.Length == 0 ? "its node" : $"node {old.Node}";
            cli.Error.WriteLine($"Warning: {name} stays at {oldSource} on {node}. To use {source} instead, "
                + "copy the data there and deploy on that node.");
            foreach (var mount in services.SelectMany(spec => spec.Mounts()).Where(mount => mount.Source == source))
                mount.Source = oldSource;
            plan = plan with
            {
                ProjectPaths = plan.ProjectPaths.Remove(source).SetItem(oldSource, name),
                LocalFolders = plan.LocalFolders.Remove(source), // so that no folder is created at the new source
            };
        }
        return plan;
    }

    /// <summary>Whether to use the new source because the project has moved on the CLI's host, which is also the old
    /// path's node. It has moved if the old source is gone, or if the new checkout has data at either path.</summary>
    private static bool HasMovedOnThisHost(Invocation cli, string folder, BoundPathDto old, string name, string source)
    {
        var isOldSourceGone = old.Local && !cli.Context.PathExists(old.Source);
        var isOnThisHost = (old.Local || old.Node.Length == 0) && IsOnDaemonHost(cli, folder);
        var oldPathInNewCheckout = SourceOf(old.Name, name, source);
        return isOnThisHost && (isOldSourceGone || HasData(cli, source) || HasData(cli, oldPathInNewCheckout));
    }

    /// <returns>the request that pins the paths; null if there is nothing to pin</returns>
    public static PathBindRequestDto? BindRequest(Invocation cli, StackChanges changes)
    {
        var paths = changes.ProjectPaths.RemoveRange(changes.ProjectPaths.Keys.Where(cli.Context.IsOnSharedFileSystem));
        if (paths.IsEmpty && changes.AbsolutePaths.Count == 0)
            return null;
        return new PathBindRequestDto
        {
            Services = [.. changes.Services.Select(change => change.Desired)],
            Paths = paths,
            AbsolutePaths = changes.AbsolutePaths.Count == 0 ? null : changes.AbsolutePaths,
            Local = IsOnDaemonHost(cli, changes.Folder),
            Hostname = cli.Context.SshDestination().Split('@')[^1],
        };
    }

    /// <summary>Pins each path to a node, and warns about paths that use another host's files.</summary>
    /// <returns>the new mount source folders to create on this host, omitting those pinned to other nodes</returns>
    public static async Task<ImmutableArray<string>> BindAsync(
        Invocation cli, StackChanges changes, Func<PathBindRequestDto, Task<BoundPathsDto>> bind)
    {
        if (BindRequest(cli, changes) is not { Paths: { } paths } request)
            return changes.NewFolders;
        if (!changes.Services.Any(change => change.IsChange))
        {
            if (cli.Address.SocketPath is null)
                cli.Error.WriteLine("Warning: local changes to these paths are not deployed, because tasks mount them "
                    + $"from their nodes: {string.Join(", ", paths.Values)}");
            return changes.NewFolders;
        }
        if (await TryPinAsync(cli, changes, request, bind) is not { } pins)
            return changes.NewFolders;
        var sourcesOnCliHost = pins.Paths.Where(path => request.Local && path.Local).Select(path => path.Source);
        var remoteSources = paths.Keys.Select(Normalize).Except(sourcesOnCliHost).ToHashSet();
        var remotePins = pins.Paths.Where(path => remoteSources.Contains(path.Source)).ToList();
        Report(cli, changes, pins, remotePins);
        var sourcesOnOtherNodes = remotePins.Where(path => !path.Local).Select(path => path.Source).ToHashSet();
        return changes.NewFolders.RemoveAll(folder => sourcesOnOtherNodes.Contains(Normalize(folder)));
    }

    /// <returns>null if pinning is forbidden, or a manager is older than version 0.4</returns>
    private static async Task<BoundPathsDto?> TryPinAsync(
        Invocation cli, StackChanges changes, PathBindRequestDto request,
        Func<PathBindRequestDto, Task<BoundPathsDto>> bind)
    {
        try
        {
            return await bind(request);
        }
        catch (CliException e) when (PathClient.IsUnsupported(e) || e.Status == 403)
        {
            var first = request.Paths!.Keys.Concat(changes.AbsolutePaths.Keys).First();
            cli.Error.WriteLine($"Warning: {first} is not bound to a node, so a task may start on a node "
                + $"without its data: {(e.Status == 403 ? e.Message : "a manager runs an older version")}. "
                + "Use a placement constraint.");
            return null;
        }
    }

    private static void Report(Invocation cli, StackChanges changes, BoundPathsDto pins, List<BoundPathDto> remotePins)
    {
        ServiceUpdateCalls.Warn(cli, pins.Warnings);
        foreach (var path in pins.Paths.Where(path => path.Writable && changes.AbsolutePaths.ContainsKey(path.Source)))
            cli.Error.WriteLine($"Service {path.Service} writes to {path.Source}, so it stays on "
                + (path.Confirmed ? $"node {path.Node}." : "the node where it first runs."));
        foreach (var node in remotePins.DistinctBy(path => (path.Node, path.Source)).GroupBy(path => path.Node))
            cli.Error.WriteLine($"Warning: these bind mounts use the files on node {node.Key}, and nothing is copied "
                + $"from this host: {string.Join(", ", node.Select(path => path.Source))}");
    }

    /// <summary>Finds a deployed path that reveals where the old checkout is. It prefers a path with the same name,
    /// then a parent or child path, then any path of a service that mounts this one.</summary>
    private static BoundPathDto? FindOldPath(string name, List<ServiceSpecDto> services, List<BoundPathDto> oldPaths)
    {
        var inProject = oldPaths.FindAll(path => IsInProject(path.Name) && IsInProject(name));
        return oldPaths.Find(path => path.Name == name)
            ?? inProject.Find(path => PathNames.Overlap(path.Name, name))
            ?? inProject.Find(path => services.Exists(spec => spec.Name == path.Service));

        static bool IsInProject(string name) =>
            name.StartsWith("./", StringComparison.Ordinal) && !name.StartsWith("./..", StringComparison.Ordinal);
    }

    /// <summary>Derives a path's source from another path's: if ./a is /srv/shop/a, then ./b is /srv/shop/b.</summary>
    private static string SourceOf(string name, string knownName, string knownSource) =>
        Normalize(Path.Join(knownSource, Path.GetRelativePath(Normalize(knownName), Normalize(name))));

    /// <summary>Placeholder files, which only keep an empty folder in version control, do not count as data.</summary>
    private static bool HasData(Invocation cli, string path)
    {
        try
        {
            return cli.Context.ListFolder(path) is { } names
                ? !names.All(LocalTree.IsPlaceholder)
                : cli.Context.PathExists(path);
        }
        catch (Exception e) when (e is UnauthorizedAccessException or IOException)
        {
            return true; // a database makes its folder private
        }
    }

    /// <summary>Whether the CLI runs on the daemon's host. The web UI uses the socket too, but sees no files.</summary>
    private static bool IsOnDaemonHost(Invocation cli, string folder) =>
        cli.Address.SocketPath is not null && cli.Context.PathExists(folder);

    private static string Normalize(string source) => Path.TrimEndingDirectorySeparator(Path.GetFullPath(source, "/"));
}
