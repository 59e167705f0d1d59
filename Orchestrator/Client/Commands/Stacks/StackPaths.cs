using Orchestrator.Client.Commands.Services;
using Orchestrator.Client.Commands.Stacks.Paths;
using Orchestrator.Client.Commands.Tasks;
using Orchestrator.Client.Commands.Volumes;
using Orchestrator.Client.Stacks;
using Orchestrator.Client.Transport;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;

namespace Orchestrator.Client.Commands.Stacks;

/// <summary>Keeps a stack's services on the nodes that have the data of their relative bind mounts (project paths).
/// The managers pin each path to a node, like the node affinity of a local PersistentVolume.</summary>
/// <remarks>A path's name is relative, as in the Compose file: <c>./data</c>. Its source is the absolute path on the
/// host, which depends on the checkout: <c>/srv/shop/data</c>.</remarks>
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

    /// <summary>Keeps the deployed sources when a stack is deployed from another checkout. If <c>./data</c> was
    /// deployed as <c>/srv/shop/data</c>, a deployment from <c>/tmp/shop</c> must still mount that folder.</summary>
    private static StackPlan KeepOldSources(Invocation cli, StackPlan plan, List<BoundPathDto> oldPaths)
    {
        var specs = plan.Services.Select(service => service.Spec)
            .Where(spec => !ServiceOptions.VolumeFailover.Read(spec.Labels)).ToList();
        foreach (var (newSource, name) in plan.ProjectPaths)
        {
            var services = specs.FindAll(spec => spec.Mounts().Any(mount => mount.Source == newSource));
            if (services.Count == 0 || FindInOldCheckout(name, services, oldPaths) is not { } old)
                continue;
            var oldSource = new Checkout(old.Name, old.Source).SourceOf(name);
            if (oldSource == Normalize(newSource))
                continue;
            if (HasMovedOnThisHost(cli, plan.Folder, old, new Checkout(name, newSource)))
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

    /// <summary>Whether the user has moved the project on this host, so that the new source is the right one. That is
    /// assumed if the old source is gone, or if the new checkout has data at either path.</summary>
    private static bool HasMovedOnThisHost(Invocation cli, string folder, BoundPathDto old, Checkout newCheckout)
    {
        var isOldSourceGone = IsPinnedToManager(old) && !cli.Context.PathExists(old.Source);
        var isUnpinned = old.Node.Length == 0;
        var isOnThisHost = (IsPinnedToManager(old) || isUnpinned) && IsOnDaemonHost(cli, folder);
        var movedSource = newCheckout.SourceOf(old.Name);
        return isOnThisHost && (isOldSourceGone || HasData(cli, newCheckout.KnownSource) || HasData(cli, movedSource));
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
        Invocation cli, StackChanges changes, Func<PathBindRequestDto, Task<BoundPathsDto>> send)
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
        if (await TryPinAsync(cli, changes, request, send) is not { } response)
            return changes.NewFolders;
        var remotePins = RemotePins(request, response);
        Report(cli, changes, response, remotePins);
        var onOtherNodes = remotePins.Where(pin => !IsPinnedToManager(pin)).Select(pin => pin.Source).ToHashSet();
        return changes.NewFolders.RemoveAll(folder => onOtherNodes.Contains(Normalize(folder)));
    }

    /// <summary>The pins of the project paths whose tasks do not see the CLI's files. Tasks see them only if the CLI
    /// runs on the manager's host, and the path is pinned to that manager.</summary>
    private static List<BoundPathDto> RemotePins(PathBindRequestDto request, BoundPathsDto response)
    {
        var isCliOnManager = request.Local;
        var onCliHost = response.Paths.Where(pin => isCliOnManager && IsPinnedToManager(pin)).Select(pin => pin.Source);
        var otherSources = request.Paths!.Keys.Select(Normalize).Except(onCliHost).ToHashSet();
        return response.Paths.Where(pin => otherSources.Contains(pin.Source)).ToList();
    }

    /// <summary>Whether the path's node is the manager that the CLI is connected to.</summary>
    private static bool IsPinnedToManager(BoundPathDto path) => path.Local;

    /// <returns>null if pinning is forbidden, or a manager is older than version 0.4</returns>
    private static async Task<BoundPathsDto?> TryPinAsync(
        Invocation cli, StackChanges changes, PathBindRequestDto request, Func<PathBindRequestDto, Task<BoundPathsDto>> send)
    {
        try
        {
            return await send(request);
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
    private static BoundPathDto? FindInOldCheckout(string name, List<ServiceSpecDto> services, List<BoundPathDto> oldPaths)
    {
        var inProject = oldPaths.FindAll(path => IsInProject(path.Name) && IsInProject(name));
        return oldPaths.Find(path => path.Name == name)
            ?? inProject.Find(path => PathNames.Overlap(path.Name, name))
            ?? inProject.Find(path => services.Exists(spec => spec.Name == path.Service));

        static bool IsInProject(string name) =>
            name.StartsWith("./", StringComparison.Ordinal) && !name.StartsWith("./..", StringComparison.Ordinal);
    }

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

    /// <summary>A project folder, located by one of its paths: if ./a is /srv/shop/a, ./b is /srv/shop/b.</summary>
    private readonly record struct Checkout(string KnownName, string KnownSource)
    {
        public string SourceOf(string name) =>
            Normalize(Path.Join(KnownSource, Path.GetRelativePath(Normalize(KnownName), Normalize(name))));
    }
}
