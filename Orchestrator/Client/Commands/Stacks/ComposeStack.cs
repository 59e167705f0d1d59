using Orchestrator.Client.Commands.Info;
using Orchestrator.Client.ProjectPaths;
using Orchestrator.Client.Stacks;

namespace Orchestrator.Client.Commands.Stacks;

/// <summary>Deploys a stack from Compose files: does the steps that need this computer, and sends one document.
/// </summary>
internal sealed class ComposeStack(Invocation cli, InputFiles files, StackDeployment deployment)
{
    /// <summary>The only service that the command deploys, if it is to have no tasks.</summary>
    public DormantService? Dormant { get; init; }

    public async Task<int> RunAsync(CancellationToken ct)
    {
        foreach (var skipped in ComposeFiles.SkippedOverrides(cli, files))
            await skipped.RequireChoiceAsync(cli, deployment.Stack, ct);
        await using var images = new StackBuild(cli, deployment.IsDryRun);
        try
        {
            var (document, plan) = await DeployRetrier.WithFreshPlanAsync(() => SendAsync(images, ct));
            if (!deployment.IsDryRun)
                WarnOfBindMounts(document, plan.Namespaces[0]);
            return await deployment.FinishAsync(document, plan, ct);
        }
        finally
        {
            deployment.Hint.Print(cli); // last, because only running tasks show the VOLUME paths of their images
        }
    }

    private async Task<(DesiredStackDto, StackPlanDto)> SendAsync(StackBuild images, CancellationToken ct)
    {
        var plan = ComposeFiles.Plan(cli, files, deployment.Stack, cli.IsOn(StackBuild.FlagName), deployment.Hint);
        var only = StackDocument.NamedServices(cli, [plan]);
        Dormant?.RemoveTasks(plan);
        var selected = only is null ? null : SelectedServices.Of(plan.Services.Select(service => service.Spec), only);
        var commit = ReadCommitAsync();
        if (cli.IsOn(StackBuild.FlagName))
        {
            // One service may have the build section for an image that others run too.
            var used = Selected().Services.Select(one => one.Spec.TaskTemplate!.ContainerSpec!.Image).ToHashSet();
            await images.BuildAsync(plan.Services.Where(one => used.Contains(one.Build?.Image)), ct);
            if (await commit is { Dirty: false } before && await ReadCommitAsync() != before)
                before.Dirty = true; // a build may have read files that were saved meanwhile
        }
        var project = plan.ProjectPaths.IsEmpty ? null : await cli.Api.GetProjectStateAsync(plan.Name, ct);
        if (project is not null)
            plan = await StackPaths.ResolveMountsAsync(cli, plan, project, ct);
        else if (!deployment.IsDryRun) // a submission is retried, but a wrong address must fail at once
            await cli.Api.GetFeaturesAsync(ct);
        var document = await StackDocument.OfAsync(cli, [StackDocument.Of(plan)], ct) with
        {
            Semantics = plan.Semantics switch
            {
                Semantics.Swarm => DesiredStackDto.Swarm,
                Semantics.Compose => DesiredStackDto.Compose,
                Semantics.Unstated => null,
            },
            Only = only,
            BuiltImages = images.Images,
            BuildableImages = [.. plan.BuildableImages],
            GeneratedImages = [.. plan.GeneratedImages],
            Basis = deployment.IsDryRun ? null : project?.Index,
            Commit = await commit, // before any folder is created in the project
            ProjectPaths = plan.ProjectPaths,
            BoundPaths = StackPaths.PathsToBind(cli, plan),
            PathTable = plan.PathTable,
            PopulatedVolumes = [.. plan.PopulatedVolumes],
            ProjectFiles = await ProjectFileDigests.OfOneShotsAsync(
                cli.Context, cli.IsOnNode, plan, project?.Services ?? [], ct),
        };
        if (Dormant is not null)
            Dormant.RequireNoOtherChange(await deployment.SendAsync(cli, document, ct, isPreview: true));
        var folders = BindFolders.Missing(cli, Selected(), project);
        if (!deployment.IsDryRun && (images.HasPushes || folders.Count > 0)) // a refusal must leave both undone
        {
            var preview = await deployment.SendAsync(cli, document, ct, isPreview: true);
            await images.PushAsync(ct);
            BindFolders.Create(cli, folders, preview.Namespaces[0].RemotePaths);
        }
        return (document, await deployment.SendAsync(cli, document, ct));

        Task<GitCommitDto?> ReadCommitAsync() =>
            ProjectCommit.ReadAsync(cli.Context, deployment.IsDryRun ? null : plan.Folder, ct);

        StackPlan Selected() =>
            plan with { Services = plan.Services.RemoveAll(one => selected?.Contains(one.Spec.Name!) == false) };
    }

    private void WarnOfBindMounts(DesiredStackDto document, NamespacePlanDto plan)
    {
        if (document.BoundPaths?.Paths is { } paths && !cli.IsOnNode
            && plan.Changes.All(change => change.Images is null || !change.IsChange()))
            cli.Error.WriteLine("Warning: local changes to these paths are not deployed, because tasks mount them from "
                + $"their nodes: {string.Join(", ", paths.Values)}");
    }
}
