using Orchestrator.Client.Commands.Access;
using Orchestrator.Client.Commands.Services;
using Orchestrator.Client.Commands.Stacks.Paths;
using Orchestrator.Client.Commands.Tasks;
using Orchestrator.Client.Stacks;
using Orchestrator.Client.Transport;
using Orchestrator.Core.Names;

namespace Orchestrator.Client.Commands.Stacks;

/// <summary>Handles a Compose file's project paths, which are relative mount sources such as <c>./data</c>. Before a
/// deployment, it decides how each one is mounted. Afterwards, it verifies that the tasks got the uploads.</summary>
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
        if (!deployed.Pins.AcceptsUploads) // a manager is older than version 0.4
        {
            if (!plan.PathVolumes.IsEmpty)
                await cli.Api.RequireFormatAsync(Formats.DataSafety, PlannedPathVolume.Key, ct);
            return CheckoutSources.KeepOldSources(cli, plan, deployedBinds);
        }
        var resolver = new PathResolver(plan, deployed);
        var resolved = resolver.Resolve();
        resolver.Notes.ForEach(cli.Error.WriteLine);
        plan = await ConvertToUploadsAsync(cli, resolved, deployed, deployedBinds, ct);
        VolumeKey.RequireApplied(plan);
        var final = CheckoutSources.KeepOldSources(cli, plan, deployedBinds);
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
                cli.Warn(notices);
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

    /// <summary>Prints the other notices, such as that of a volume that started empty.</summary>
    private static async Task<List<string>> UnappliedUploadsAsync(Invocation cli, string service, CancellationToken ct)
    {
        var tasks = await cli.Api.ListTasksAsync([new("service", service), new("desired-state", "running")], ct);
        var noticesByFailure = tasks.Select(task => task.Status).Where(status => status.Notice is not null).ToLookup(
            status => status.UploadsNotApplied ?? LegacyErrors.HasUnappliedUploads(status),
            status => $"{service}: {status.Notice}");
        cli.Warn([.. noticesByFailure[false].Distinct()]);
        return [.. noticesByFailure[true].Distinct()];
    }

    private static void RequireNoFailures(List<string> failures, string files)
    {
        if (failures.Count > 0)
            throw new CliException(
                ExitCode.NotConverged, $"tasks do not have {files} of their project paths",
                string.Join('\n', failures), UploadPlanner.PopulateHint);
    }

    /// <summary>Whether the path is pinned to the manager that the CLI is connected to.</summary>
    public static bool IsBoundToManager(BoundPathDto path) => path.Local;

    /// <summary>Whether the CLI runs on the daemon's host. The web UI uses the socket too, but sees no files.</summary>
    public static bool IsOnDaemonHost(Invocation cli, string folder) =>
        cli.Address.SocketPath is not null && cli.Context.PathExists(folder);

    public static string Normalize(string source) => Path.TrimEndingDirectorySeparator(Path.GetFullPath(source, "/"));
}
