using Orchestrator.Core.Access;
using Orchestrator.Manager.Api.Images;
using Orchestrator.Manager.Api.Stacks;
using Orchestrator.Manager.Api.Upgrades;
using Orchestrator.Manager.Api.Volumes.Paths;

namespace Orchestrator.Manager.Api.Deployments.Planning;

/// <summary>Compares a desired stack with one snapshot, and previews or stores the difference. Serves one request.
/// </summary>
/// <param name="copyDocument">each attempt completes its own copy in place</param>
internal sealed class DeploymentPlanner(
    ApiContext api, ManagerContext manager, string stack, Func<DesiredStackDto> copyDocument)
{
    private readonly ImageLookups _lookups = new(api);
    private readonly BuiltTagLookup _tags = new(api.Registries, manager.Time);

    /// <exception cref="ApiException">lists all causes of a refusal</exception>
    public async Task<StackPlanDto> RunAsync(bool isSubmission, CancellationToken ct)
    {
        try
        {
            return await RunAsync(isSubmission, onlyCompares: false, ct);
        }
        catch (ApiException e) when (!isSubmission && e.Code == ErrorCodes.Forbidden && !MayWriteServices)
        {
            // A caller who may plan but not write, such as the reviewer of a change, still gets a preview.
            return await RunAsync(isSubmission, onlyCompares: true, ct);
        }
    }

    private bool MayWriteServices =>
        manager.Caller.Has(new(Verb.Create, "service")) || manager.Caller.Has(new(Verb.Update, "service"));

    private async Task<StackPlanDto> RunAsync(bool isSubmission, bool onlyCompares, CancellationToken ct)
    {
        var first = copyDocument();
        var namespaces = first.Namespaces.Select(ns => Namespaces.ToStored(ns.Name ?? manager.Caller.Namespace))
            .ToList();
        if (namespaces.Distinct().Count() < namespaces.Count)
            throw ApiException.Bad("Namespaces: a namespace is listed twice");
        var run = new DeploymentRun(manager, stack, isSubmission)
        {
            ExpectedPlan = first.Plan, Tags = _tags, Files = OneShotMapper.FromDto(first.ProjectFiles),
        };
        var (planned, outcome) = await run.RunAsync(namespaces, async dryRun =>
        {
            var document = Interlocked.Exchange(ref first, null) ?? copyDocument();
            List<StackChanges> all = [];
            foreach (var ns in document.Namespaces)
            {
                all.Add(new(dryRun.Manager, stack, document, ns));
                all[^1].RequireBasis(dryRun.Start.In(all[^1].Manager.Namespace));
                await CompareAsync(all[^1], ct);
            }
            return new PlannedStack(api, manager, all, onlyCompares, ct);
        }, ct);
        return await planned.ReportAsync(outcome);
    }

    /// <summary>Completes the desired specs with the facts of the cluster, and refuses what would lose data.</summary>
    private async Task CompareAsync(StackChanges changes, CancellationToken ct)
    {
        new UnsetVariables(changes).Check();
        IgnoredHostAccessKeys.Omit(changes);
        await StackConflicts.CheckAsync(api, changes, ct);
        BackupConflicts.Check(changes);
        await AbsoluteFolders.AllowCreationAsync(changes, ct);
        await new StackImages(changes, _lookups, _tags).ResolveAsync(ct);
        if (!changes.IsFromManifests)
        {
            var translation = changes.IsCompose ? new ComposeTranslation(changes, _lookups) : null;
            await (translation?.ApplyAsync(ct) ?? Task.CompletedTask);
            await new AbandonedData(changes).CheckAsync(translation, ct);
            RenamedData.Check(changes);
            AddressPorts.Warn(changes);
        }
        if (!changes.Manager.IsSubmission)
            await Task.WhenAll(changes.Services.Select(change => ReadVolumesAsync(changes, change, ct)));
        await Task.WhenAll(changes.Services.Where(change => change.Stored is not null).Select(async change =>
            change.ReplacedPath =
                await ChangedPaths.FindReplacedAsync(changes.Manager, change.Stored!, changes.IsProjectPath, ct)));
        changes.ReportUndeclared();
        changes.Warnings.AddRange(
            from change in changes.Services
            let status = change.Stored?.UpdateStatus
            where status?.Reason == UpdateReason.Unverified
            select $"the last update of service {change.Name} has the status: {status.Message}");
    }

    /// <summary>The tasks report the volumes of an image that is already deployed.</summary>
    private async Task ReadVolumesAsync(StackChanges changes, ServiceChange change, CancellationToken ct)
    {
        var image = change.Desired.TaskTemplate!.ContainerSpec!.Image ?? "";
        if (image != change.Stored?.Spec.Template.Container.Image
            && (changes.Document.ResolveImages != StackImages.Never || changes.BuiltImages.ContainsKey(image)))
            change.DeclaredVolumes =
                await new ComposeTranslation(changes, _lookups).LookUpAsync(image, change, ct) ?? [];
    }
}
