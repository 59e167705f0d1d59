using Orchestrator.Client.Commands.Tasks;
using Orchestrator.Core.Names;

namespace Orchestrator.Client.ProjectPaths;

/// <summary>Prints the tasks' notices after convergence: only a volume's node knows whether it has data.</summary>
internal static class UploadNotices
{
    /// <param name="revision">the revision that the leader has judged; null if the caller's role records none</param>
    /// <exception cref="CliException">tasks lack the files, and the leader has not checked that</exception>
    public static async Task ReportAsync(
        Invocation cli, IEnumerable<ServiceSpecDto> specs, DesiredStackDto document, ulong? revision,
        CancellationToken ct)
    {
        var withUploads = specs.Where(spec => spec.TaskTemplate.Containers()
            .Any(one => one.Mounts is [_, ..] && (one.Secrets ?? []).Any(DeployedPaths.IsUpload))).ToList();
        var required = withUploads.Where(
            spec => revision is null && spec.Mounts().Any(one => document.PopulatedVolumes!.Contains(one.Source)));
        await ReportAsync(cli, withUploads.Select(spec => spec.Name!), [.. required.Select(spec => spec.Name!)], ct);
    }

    /// <param name="required">the services that fail the command if they lack the files</param>
    public static async Task ReportAsync(
        Invocation cli, IEnumerable<string> services, HashSet<string> required, CancellationToken ct)
    {
        var lists = await Task.WhenAll(services.Select(async service =>
            from task in await cli.Api.ListTasksAsync([new("service", service), new("desired-state", "running")], ct)
            where task.Status.Notice is not null
            select (Line: $"{service}: {task.Status.Notice}",
                IsMissing: task.Status.UploadsNotApplied == true && required.Contains(service))));
        var lines = lists.SelectMany(list => list).Distinct()
            .ToLookup(notice => notice.IsMissing, notice => notice.Line);
        cli.Warn(lines[false]);
        if (lines.Contains(true))
            throw new CliException(
                ExitCode.NotConverged, UploadNames.Missing(isRollback: false), string.Join('\n', lines[true]),
                UploadNames.PopulateHint);
    }
}
