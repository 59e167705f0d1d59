using Orchestrator.Control.Gateway;
using Orchestrator.Control.Stacks;
using Orchestrator.Core.Names;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.Services;
using Orchestrator.Manager.Api.Volumes;
using Orchestrator.Manager.Problems;

namespace Orchestrator.Manager.Api.Deployments.Planning;

/// <summary>Describes the results of one namespace's writes to the caller. Pure.</summary>
internal sealed class PlanReport(
    StackChanges changes, DeploymentOutcome outcome, IReadOnlyList<OneShotVerdictDto> oneShots)
{
    private readonly List<StackChangeDto> _shown = [];
    private readonly StateSnapshot _before = outcome.Before.In(changes.Manager.Namespace);
    private readonly StateSnapshot _after = outcome.After.In(changes.Manager.Namespace);
    private List<BoundPathDto> _remotePaths = [];

    public void Add(int index, PlannedWrite write, WriteResult result)
    {
        var error = outcome.Rejections.GetValueOrDefault(index);
        if (write.Operation is ObjectWrite.BindPaths)
            AddPins(result, error);
        if (write.Change is not { } change)
            return;
        change.Deferred = outcome.Commit?.Deferred.Contains(index) == true;
        if (change is { Action: StackChangeDto.Remove, Deferred: false } && error?.Code == ErrorCodes.InUse
            && changes.Manager.IsSubmission)
        {
            changes.Kept.Add($"kept {change.Kind} {change.Name}: {error.Message}. Run the command again later to "
                + "remove it.");
            return;
        }
        // The result of a rejected write must not reveal the service's changes.
        if (error is null)
            result = WithFinalState(write.Operation, result);
        change.Warnings = Wire.OrNull([.. result.Warnings]);
        if (write.WritesService && result.Warnings is [_, ..] && _after.ServiceNamed(write.Name) is { } written)
            change.Differences = ComposeDifferences.Of(_before, written.Spec).ToList() is [_, ..] all ? all : null;
        if (write.Service is { } service)
            Describe(change, service, result, error);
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
            // Also without changes, because repeating a deployment must repeat a wait that has timed out.
            AwaitsAccessRules = EnforcingNodes.Of(_after, [.. FeatureIndex.InStack(_after, changes.Stack)]).Count > 0,
        };
        if (!changes.Manager.IsSubmission || !plan.HasChanges())
            ReportOldFiles();
        return plan;
    }

    /// <summary>Describes the effect of the whole deployment on an existing service.</summary>
    private WriteResult WithFinalState(ObjectWrite write, WriteResult result)
    {
        var (caller, old) = (changes.Manager.Caller, _before.ServiceNamed(write.Name));
        // The removal may have run before the updates that drop the references to its service.
        if (write is ObjectWrite.RemoveService && result.Warnings is [_, ..] && old is not null)
        {
            var broken = ServiceRemoval.BrokenDependents(_before, write.Name)
                .Where(one => one.RemainsIn(outcome.After));
            return result with { Warnings = [.. BrokenReferenceWarnings.Of(caller, broken)] };
        }
        if (write is not ObjectWrite.UpdateService update || old is null || _after.Service(old.Id) is not { } next)
            return result;
        if (ManualRules.Describe(next) is { } kept)
            changes.Kept.Add(kept);
        var showsValues = update.ShowsValues && VariableValues.AreVisible(caller, changes.Manager.Namespace);
        return result with
        {
            Change = RevisionMapper.ToDto(outcome.After, old, next, warnings: null, showsValues),
            // "Up to date" must not hide that a port is still closed.
            Warnings = result.IsSkipped ? [.. FirewallAdvice.Warnings(_after, next.Id)] : result.Warnings,
        };
    }

    private void Describe(StackChangeDto change, ServiceChange service, WriteResult result, ApiException? error)
    {
        change.Id = service.Stored?.Key;
        change.Images = [.. service.Desired.TaskTemplate.Containers().Select(container => container.Image ?? "")];
        change.Fields = result.Change?.Changes;
        var ofImage = error is null && _after.ServiceNamed(service.Name) is { } next
            ? MountValuesMapper.OfImage(_after, next, service.DeclaredVolumes)
            : [];
        var defaults = result.Change?.Defaults ?? result.Placement?.Defaults ?? [];
        change.Defaults = Wire.OrNull([.. defaults.Concat(ofImage.ExceptBy(defaults.Select(SettingOf), SettingOf))]);
        var isSkipped = oneShots.Any(one => one.Service == change.Name && one.Action == OneShotVerdictDto.Skip);
        change.Resumes = service.Resumes && !isSkipped;
        if (result.Change is { Changes.Count: 0 } && !service.Resumes)
            change.Action = service.RegistryAuth is not null ? StackChangeDto.Refresh : StackChangeDto.None;
        if (service.ReplacedPath is { } path && result.Change is { Replaced: 0 })
            changes.Warnings.Add($"{path} was deleted or replaced, and a task still mounts the old one. To mount it "
                + $"again: swarmnet service update --force {change.Name}{Namespaces.Flag(changes.Manager.Namespace)}");
        var image = change.Images[0].Split("@sha256:")[0];
        change.Summary = result switch
        {
            _ when error is not null =>
                $"{(service.Stored is null ? $"{image}, which " : "")}depends on other changes: {error.Message}",
            { Change: not null } when isSkipped => "no task would start",
            { Change.RunsAgain: true } => "the job would run again",
            { Change: { } diff } => $"{diff.Replaced} of {Tasks(diff.Tasks)} would be replaced",
            { Placement: { } plan } when plan.Placed == plan.Tasks => $"{image}, {Tasks(plan.Tasks)}",
            { Placement: { } plan } =>
                $"{image}, {plan.Placed} of {Tasks(plan.Tasks)} can be scheduled now: {plan.Next.Reason}",
            _ => image,
        };

        static string SettingOf(DefaultDto item) => item.Setting;

        static string Tasks(int count) => count == 1 ? "1 task" : $"{count} tasks";
    }

    private void AddPins(WriteResult result, ApiException? error)
    {
        var request = changes.Document.BoundPaths!;
        if (result.Paths is not { } pins)
        {
            changes.Warnings.Add($"{request.Paths!.Keys.First()} is not bound to a node, so a task may start on a node "
                + $"without its data: {error?.Message}. Use a placement constraint.");
            return;
        }
        var sources = request.Paths!.Keys.Select(MountSources.Normalize).ToHashSet();
        if (request.Local) // the client runs on this manager's host, so the tasks here do see its files
            sources.ExceptWith(pins.Paths.Where(path => path.Local).Select(path => path.Source));
        _remotePaths = [.. pins.Paths.Where(path => sources.Contains(path.Source))];
        changes.Warnings.AddRange(pins.Warnings);
        foreach (var node in _remotePaths.Where(path => path.Volume is null)
            .DistinctBy(path => (path.Node, path.Source)).GroupBy(path => path.Node))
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
