using Orchestrator.Client.Commands.Access;
using Orchestrator.Client.Commands.Services;
using Orchestrator.Client.Commands.Stacks.Paths;
using Orchestrator.Client.Commands.Tasks;
using Orchestrator.Client.Commands.Volumes;
using Orchestrator.Client.Stacks;
using Orchestrator.Client.Transport;

namespace Orchestrator.Client.Commands.Stacks;

/// <summary>Keeps a stack's services on the nodes that have the data of their relative bind mounts (project paths).
/// The managers bind each path to a node, as Kubernetes binds a claim to a local PersistentVolume. In method
/// names, "bind" has this meaning, and does not refer to bind mounts.</summary>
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
        // A binding is confirmed once a task has run on its node, or a user has chosen the node.
        var oldPaths = deployed.Bindings.Paths.Where(path => path.Confirmed && serviceNames.Contains(path.Service))
            .Concat(deployed.BindMounts(plan)).ToList();
        if (deployed.Bindings.AcceptsUploads)
            plan = await ConvertToUploadsAsync(cli, plan, deployed, oldPaths, ct);
        return CheckoutSources.KeepOldSources(cli, plan, oldPaths);
    }

    private static async Task<StackPlan> ConvertToUploadsAsync(
        Invocation cli, StackPlan plan, DeployedPaths deployed, List<BoundPathDto> oldPaths, CancellationToken ct)
    {
        plan = MovedPaths.KeepOldPaths(cli, plan, deployed);
        var mayBind = (await cli.Api.GetIdentityAsync(null, null, null, ct)).Permissions.Contains("use host-mount");
        var mounts = new PathSelection(cli, plan, deployed, mayBind).MountsToConvert(oldPaths);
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
            var notices = await UnappliedUploadsAsync(cli, change.Name, ct);
            if (change.Desired.Mounts().Any(mount => changes.PopulatedVolumes.Contains(mount.Source ?? "")))
                failures.AddRange(notices);
            else
                ServiceUpdateCalls.Warn(cli, notices);
        }
        RequireNoFailures(failures, "the local files");

        static bool MountsUpload(ContainerSpecDto container) =>
            container.Mounts is [_, ..] && (container.Secrets ?? []).Any(DeployedPaths.IsUpload);
    }

    /// <exception cref="CliException">a volume keeps the files of a later revision</exception>
    public static async Task VerifyRestoredUploadsAsync(Invocation cli, StackRollbackDto plan, CancellationToken ct)
    {
        List<string> failures = [];
        foreach (var service in plan.Changes.Where(change =>
            change is { Kind: StackChangeDto.Service, Action: StackChangeDto.Update }))
            failures.AddRange(await UnappliedUploadsAsync(cli, service.Name, ct));
        RequireNoFailures(failures, "the earlier files");
    }

    private static async Task<List<string>> UnappliedUploadsAsync(Invocation cli, string service, CancellationToken ct)
    {
        var tasks = await cli.Api.ListTasksAsync([new("service", service), new("desired-state", "running")], ct);
        return tasks.Select(task => task.Status)
            .Where(status => status.UploadsNotApplied ?? LegacyErrors.HasUnappliedUploads(status))
            .Select(status => $"{service}: {status.Notice}").Distinct().ToList();
    }

    private static void RequireNoFailures(List<string> failures, string files)
    {
        if (failures.Count > 0)
            throw new CliException(
                ExitCode.NotConverged, $"tasks do not have {files} of their project paths",
                string.Join('\n', failures), UploadPlanner.PopulateHint);
    }

    /// <returns>the request that binds the paths to nodes; null if there is nothing to bind</returns>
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

    /// <summary>Binds each path to a node, and warns about paths that use another host's files.</summary>
    /// <returns>the new mount source folders to create on this host, omitting those bound to other nodes</returns>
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
        if (await TryBindAsync(cli, changes, request, send) is not { } response)
            return changes.NewFolders;
        var remotePaths = RemotePaths(response, paths.Keys, isCliOnManager: request.Local);
        Report(cli, changes, response, remotePaths);
        var onOtherNodes = remotePaths.Where(path => !IsBoundToManager(path)).Select(path => path.Source).ToHashSet();
        return changes.NewFolders.RemoveAll(folder => onOtherNodes.Contains(Normalize(folder)));
    }

    /// <summary>The project paths whose tasks do not see the CLI's files. Tasks see them only if the CLI runs on the
    /// manager's host, and the path is bound to that manager.</summary>
    private static List<BoundPathDto> RemotePaths(BoundPathsDto bound, IEnumerable<string> sources, bool isCliOnManager)
    {
        var onCliHost = bound.Paths.Where(path => isCliOnManager && IsBoundToManager(path)).Select(path => path.Source);
        var otherSources = sources.Select(Normalize).Except(onCliHost).ToHashSet();
        return bound.Paths.Where(path => otherSources.Contains(path.Source)).ToList();
    }

    /// <summary>Whether the path's node is the manager that the CLI is connected to. In a request, Local has another
    /// meaning: the CLI runs on that manager's host.</summary>
    public static bool IsBoundToManager(BoundPathDto path) => path.Local;

    /// <returns>null if binding is forbidden, or a manager is older than version 0.4</returns>
    private static async Task<BoundPathsDto?> TryBindAsync(
        Invocation cli, StackChanges changes, PathBindRequestDto request,
        Func<PathBindRequestDto, Task<BoundPathsDto>> send)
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

    private static void Report(Invocation cli, StackChanges changes, BoundPathsDto bound, List<BoundPathDto> remote)
    {
        ServiceUpdateCalls.Warn(cli, bound.Warnings);
        foreach (var path in bound.Paths.Where(path => path.Writable && changes.AbsolutePaths.ContainsKey(path.Source)))
            cli.Error.WriteLine($"Service {path.Service} writes to {path.Source}, so it stays on "
                + (path.Confirmed ? $"node {path.Node}." : "the node where it first runs."));
        foreach (var node in remote.DistinctBy(path => (path.Node, path.Source)).GroupBy(path => path.Node))
            cli.Error.WriteLine($"Warning: these bind mounts use the files on node {node.Key}, and nothing is copied "
                + $"from this host: {string.Join(", ", node.Select(path => path.Source))}");
    }

    /// <summary>Whether the CLI runs on the daemon's host. The web UI uses the socket too, but sees no files.</summary>
    public static bool IsOnDaemonHost(Invocation cli, string folder) =>
        cli.Address.SocketPath is not null && cli.Context.PathExists(folder);

    public static string Normalize(string source) => Path.TrimEndingDirectorySeparator(Path.GetFullPath(source, "/"));
}
