using Orchestrator.Control.Stacks;
using Orchestrator.Core.Names;
using Orchestrator.Manager.Api.Common;

namespace Orchestrator.Manager.Api.Deployments.Planning;

/// <summary>Describes the results of one namespace's writes to the caller. Pure.</summary>
internal sealed class PlanReport(StackChanges changes, StateSnapshot after, IReadOnlyList<OneShotVerdictDto> oneShots)
{
    private readonly List<StackChangeDto> _shown = [];
    private List<BoundPathDto> _remotePaths = [];

    public void Add(PlannedWrite write, DeploymentResultDto result)
    {
        if (write.Action == DeploymentRoutes.BindPaths)
            AddPins(result);
        if (write.Change is not { } change)
            return;
        if (change.Action == StackChangeDto.Remove && result is { Error.Code: ErrorCodes.InUse, Deferred: false }
            && changes.Manager.IsSubmission)
        {
            changes.Kept.Add(
                $"kept {change.Kind} {change.Name}: {result.Error.Message}. Run the command again later to "
                + "remove it.");
            return;
        }
        (change.Deferred, change.Warnings, change.Differences) = (result.Deferred, result.Warnings, result.Differences);
        if (write.Service is { } service)
            Describe(change, service, result);
        _shown.Add(change);
    }

    public NamespacePlanDto ToDto()
    {
        var plan = new NamespacePlanDto
        {
            Name = changes.Name,
            Changes = _shown,
            OneShots = oneShots,
            Notes = changes.Notes,
            Warnings = changes.Warnings,
            Kept = changes.Kept,
            RemotePaths = _remotePaths,
        };
        if (!changes.Manager.IsSubmission || !plan.HasChanges())
            ReportOldFiles();
        return plan;
    }

    private void Describe(StackChangeDto change, ServiceChange service, DeploymentResultDto result)
    {
        change.Id = service.Stored?.Key;
        if (service.Stored is { } stored && after.Service(stored.Id) is { } next
            && ManualRules.Describe(next) is { } kept && change.Warnings?.Contains(kept) == true)
        {
            changes.Kept.Add(kept);
            change.Warnings = Wire.OrNull([.. change.Warnings.Except([kept])]);
        }
        change.Images = [.. service.Desired.TaskTemplate.Containers().Select(container => container.Image ?? "")];
        change.Fields = result.Change?.Changes;
        change.Defaults = result.Change?.Defaults ?? result.Placement?.Defaults;
        var isSkipped = oneShots.Any(one => one.Service == change.Name && one.Action == OneShotVerdictDto.Skip);
        change.Resumes = service.Resumes && !isSkipped;
        if (result.Change is { Changes.Count: 0 } && !service.Resumes)
            change.Action = service.RegistryAuth is not null ? StackChangeDto.Refresh : StackChangeDto.None;
        var image = change.Images[0].Split("@sha256:")[0];
        change.Summary = result switch
        {
            { Error: { } error } =>
                $"{(service.Stored is null ? $"{image}, which " : "")}depends on other changes: {error.Message}",
            { Change: not null } when isSkipped => "no task would start",
            { Change.RunsAgain: true } => "the job would run again",
            { Change: { } diff } => $"{diff.Replaced} of {Tasks(diff.Tasks)} would be replaced",
            { Placement: { } plan } when plan.Placed == plan.Tasks => $"{image}, {Tasks(plan.Tasks)}",
            { Placement: { } plan } =>
                $"{image}, {plan.Placed} of {Tasks(plan.Tasks)} can be scheduled now: {plan.Next.Reason}",
            _ => image,
        };

        static string Tasks(int count) => count == 1 ? "1 task" : $"{count} tasks";
    }

    private void AddPins(DeploymentResultDto result)
    {
        var request = changes.Document.BoundPaths!;
        if (result.Paths is not { } pins)
        {
            changes.Warnings.Add($"{request.Paths!.Keys.First()} is not bound to a node, so a task may start on a node "
                + $"without its data: {result.Error?.Message}. Use a placement constraint.");
            return;
        }
        var sources = request.Paths!.Keys.Select(MountSources.Normalize).ToHashSet();
        if (request.Local) // the client runs on this manager's host, so the tasks here do see its files
            sources.ExceptWith(pins.Paths.Where(path => path.Local).Select(path => path.Source));
        _remotePaths = [.. pins.Paths.Where(path => sources.Contains(path.Source))];
        changes.Warnings.AddRange(pins.Warnings);
        foreach (var node in _remotePaths.DistinctBy(path => (path.Node, path.Source)).GroupBy(path => path.Node))
            changes.Warnings.Add($"these bind mounts use the files on node {node.Key}, and nothing is copied from this "
                + $"host: {string.Join(", ", node.Select(path => path.Source))}");
    }

    /// <summary>Unchanged specs do not show that the tasks still run the files from before a failed deployment.
    /// </summary>
    private void ReportOldFiles()
    {
        var notices =
            from service in changes.MayRead("task") ? changes.Services : []
            where changes.GetsUploads(service)
            where _shown.Exists(one => one.Name == service.Name && !one.IsChange())
            from task in changes.State.TasksOf(service.Stored!.Id).Values
            where RequiredUploads.AreMissing(changes.State, task)
            select $"{service.Name}: {task.Status.Notice}";
        if (string.Join("; ", notices.Distinct()) is { Length: > 0 } lines)
            changes.Kept.Add($"{UploadNames.Missing(isRollback: false)}: {lines}. {UploadNames.PopulateHint}");
    }
}
