using Orchestrator.Client.Commands.Access;
using Orchestrator.Client.Commands.Stacks.Paths;
using Orchestrator.Client.Commands.Tasks;
using Orchestrator.Client.Stacks;
using Orchestrator.Core.Names;

namespace Orchestrator.Client.Commands.Stacks;

/// <summary>Handles a Compose file's project paths, which are relative mount sources such as <c>./data</c>. Before a
/// deployment, it decides how each one is mounted. Afterwards, it reports uploads that tasks did not get.</summary>
/// <remarks>A path's source is its absolute form, such as <c>/srv/shop/data</c>. A path is mounted as a bind mount, a
/// volume or an upload (a secret that holds the local files). A pin ties a bind mount's service to one node.</remarks>
internal static class StackPaths
{
    /// <summary>Rewrites the plan's mounts, without changing the cluster. <see cref="PathResolver"/> decides which data
    /// each path has, and <see cref="PathSelection"/> which paths become volumes or uploads. A deployed bind mount
    /// keeps its source, even from another checkout.</summary>
    public static async Task<StackPlan> ResolveMountsAsync(Invocation cli, StackPlan plan, CancellationToken ct)
    {
        if (plan.ProjectPaths.IsEmpty)
            return plan;
        var deployed = await DeployedPaths.ReadAsync(cli, plan.Name, ct);
        var serviceNames = plan.Services.Select(service => service.Spec.Name).ToHashSet();
        // A pin is confirmed once a task has run on its node, or a user has chosen the node.
        var deployedBinds = deployed.Pins.Paths.Where(path => path.Confirmed && serviceNames.Contains(path.Service))
            .Concat(deployed.BindMounts(plan)).ToList();
        var resolver = new PathResolver(plan, deployed);
        var resolved = resolver.Resolve();
        resolver.Notes.ForEach(cli.Error.WriteLine);
        plan = await ConvertToUploadsAsync(cli, resolved, deployed, deployedBinds, ct);
        VolumeKey.RequireApplied(plan);
        var final = await CheckoutSources.KeepOldSourcesAsync(cli, plan, deployed, deployedBinds, ct);
        return final with { PathTable = PathTableUpdate.After(resolved, plan.ProjectPaths.Keys, final, deployed) };
    }

    private static async Task<StackPlan> ConvertToUploadsAsync(
        Invocation cli, StackPlan plan, DeployedPaths deployed, List<BoundPathDto> deployedBinds, CancellationToken ct)
    {
        var mayBind = (await cli.Api.GetIdentityAsync(null, null, null, ct)).Permissions.Contains("use host-mount");
        var mounts = new PathSelection(cli, plan, deployed, mayBind).MountsToConvert(deployedBinds);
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
        return await UploadModes.ReuseAsync(cli, uploads.Apply(), uploads.Trees, ct);
    }

    /// <summary>The services whose volumes must get the local files. The leader fails the deployment if they do not.
    /// </summary>
    public static IEnumerable<string> UploadServicesOf(StackChanges changes) => WithUploads(changes)
        .Where(change => change.Desired.Mounts().Any(mount => changes.PopulatedVolumes.Contains(mount.Source ?? "")))
        .Select(change => change.Name);

    /// <summary>Prints the tasks' notices after convergence: only a volume's node knows whether it has data.</summary>
    /// <param name="revision">the revision that the leader has judged; null for a stepwise deployment</param>
    /// <exception cref="CliException">tasks lack the files, and the leader has not checked that</exception>
    public static async Task ReportUploadsAsync(
        Invocation cli, StackChanges changes, ulong? revision, CancellationToken ct)
    {
        var notices = await NoticesAsync(cli, WithUploads(changes).Select(change => change.Name), ct);
        var required = UploadServicesOf(changes).ToHashSet();
        Report(cli, notices, notice => required.Contains(notice.Service), revision, isRollback: false);
    }

    /// <exception cref="CliException">tasks lack the files, and the leader has not checked that</exception>
    public static async Task ReportRestoredUploadsAsync(Invocation cli, StackRollbackDto plan, CancellationToken ct) =>
        Report(cli, await NoticesAsync(cli, plan.UploadServices(), ct), _ => true, plan.Deployment, isRollback: true);

    /// <summary>Unchanged specs do not show that the tasks still run the files from before a failed deployment.
    /// </summary>
    /// <returns>whether there was a warning</returns>
    public static async Task<bool> WarnOfOldFilesAsync(Invocation cli, StackChanges changes, CancellationToken ct)
    {
        var unchanged = changes.Services.Where(change => !change.IsChange).Select(change => change.Name);
        var notices = await OptionalCall.TryAsync(
            () => NoticesAsync(cli, UploadServicesOf(changes).Intersect(unchanged), ct), e => e.Status is 403 or 404);
        var lines = (notices ?? []).Where(notice => notice.IsUnapplied).Select(notice => notice.Line).ToList();
        if (lines.Count > 0)
            cli.Warn([$"{UploadNames.Missing(isRollback: false)}: {string.Join("; ", lines)}. "
                + UploadNames.PopulateHint]);
        return lines.Count > 0;
    }

    private static IEnumerable<ServiceChange> WithUploads(StackChanges changes) =>
        changes.Services.Where(change => change.Desired.TaskTemplate.Containers().Any(
            container => container.Mounts is [_, ..] && (container.Secrets ?? []).Any(DeployedPaths.IsUpload)));

    private static void Report(
        Invocation cli, List<TaskNotice> notices, Func<TaskNotice, bool> isRequired, ulong? revision, bool isRollback)
    {
        var missing = notices.FindAll(notice => notice.IsUnapplied && isRequired(notice));
        cli.Warn([.. notices.Except(missing).Select(notice => notice.Line)]);
        var lines = missing.ConvertAll(notice => notice.Line);
        // The leader checks the uploads only if the changes were not sent one by one.
        if (lines.Count > 0 && revision is null)
            throw new CliException(
                ExitCode.NotConverged, UploadNames.Missing(isRollback), string.Join('\n', lines),
                UploadNames.PopulateHint);
        cli.Warn(lines);
    }

    private static async Task<List<TaskNotice>> NoticesAsync(
        Invocation cli, IEnumerable<string> services, CancellationToken ct)
    {
        var lists = await Task.WhenAll(services.Select(async service =>
            from task in await cli.Api.ListTasksAsync([new("service", service), new("desired-state", "running")], ct)
            let status = task.Status
            where status.Notice is not null
            select new TaskNotice(service, $"{service}: {status.Notice}", status.UploadsNotApplied == true)));
        return [.. lists.SelectMany(list => list).Distinct()];
    }

    /// <summary>Whether the path is pinned to the manager that the CLI is connected to.</summary>
    public static bool IsBoundToManager(BoundPathDto path) => path.Local;

    /// <summary>Whether the CLI runs on the daemon's host. The web UI uses the socket too, but sees no files.</summary>
    public static bool IsOnDaemonHost(Invocation cli, string folder) =>
        cli.Address.SocketPath is not null && cli.Context.PathExists(folder);

    public static string Normalize(string source) => Path.TrimEndingDirectorySeparator(Path.GetFullPath(source, "/"));

    private sealed record TaskNotice(string Service, string Line, bool IsUnapplied);
}
