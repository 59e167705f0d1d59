using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;
using Orchestrator.Control.Stacks;
using Orchestrator.Core.Access;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.Deployments;
using Orchestrator.Manager.Api.Http;
using Orchestrator.Manager.Api.Images;
using Orchestrator.Manager.Api.Nodes;
using Orchestrator.Manager.Api.Services;

namespace Orchestrator.Manager.Api.Stacks;

/// <summary>Serves a stack's history, deployments and rollbacks, under the permissions for services.</summary>
internal sealed class StackEndpoints(ApiContext context)
{
    private const string Path = "/swarmnet/v1/stacks/{id}";

    public void Map(IEndpointRouteBuilder routes)
    {
        routes.MapGet($"{Path}/revisions", ListAsync).Requires(Verb.Read, "service");
        routes.MapDelete($"{Path}/revisions", RemoveAsync).Requires(Verb.Delete, "service");
        routes.MapGet($"{Path}/deployment", ShowDeploymentAsync).Requires(Verb.Read, "service");
        routes.MapGet($"{Path}/source", ShowSourceAsync).Requires(Verb.Read, "service");
        routes.MapGet($"{Path}/images", ListImagesAsync).Requires(Verb.Read, "service");
        routes.MapPost($"{Path}/rollback", RollBackAsync).Requires(Verb.Rollback, "service");
        routes.MapPost($"{Path}/plan-rollback", PlanAsync).OnlyReads().Requires(Verb.Rollback, "service");
    }

    private Task ListAsync(HttpContext http)
    {
        var (manager, stack) = ResolveStack(http);
        var state = WithSyncedHistory(manager, stack);
        return Respond.JsonAsync(
            http, StackRevisionMapper.ToDto(state, HistoryOf(state, stack), VariableValues.AreRequested(http)),
            StackHistoryJson.Wire.IReadOnlyListStackRevisionDto);
    }

    private Task ShowSourceAsync(HttpContext http)
    {
        var (manager, stack) = ResolveStack(http);
        var source = HistoryOf(WithSyncedHistory(manager, stack), stack).Newest!.Source ?? throw ApiException.Missing(
            $"stack {stack} has no stored files: swarmnet stack deploy stores them");
        var dto = new StackSourceDto
        {
            Files = source.Files, Only = Wire.OrNull(source.Only), IsOutdated = source.IsOutdated,
            Text = VariableValues.AreRequested(http) ? source.Text
                : source.Redacted is { } redacted ? SourceCommands.Hide(redacted) : null,
        };
        return Respond.JsonAsync(http, dto, StackHistoryJson.Wire.StackSourceDto);
    }

    private Task ShowDeploymentAsync(HttpContext http)
    {
        var (manager, stack) = ResolveStack(http);
        var number = http.Number("revision", "revision") ?? throw ApiException.Bad("revision: a number is required");
        var reconcile = manager.ContextOf(manager.State);
        var revision = new StackRevisions(reconcile.State, stack).All
            .FirstOrDefault(item => item.Number == number && item.Deployment is not null)
            ?? throw ApiException.Missing($"stack {stack} has no deployment {number}");
        return Respond.JsonAsync(
            http, DeploymentMapper.ToDto(reconcile, revision), DeploymentJson.Wire.DeploymentStatusDto);
    }

    private async Task ListImagesAsync(HttpContext http)
    {
        var (manager, stack) = ResolveStack(http);
        var requestedTag = http.Argument("resolve");
        if (requestedTag.Length > 0)
            manager.Require(new(Verb.Read, "image"), "the request resolves a tag");
        var state = WithSyncedHistory(manager, stack);
        var lookup = new BuiltTagLookup(context.Registries, manager.Time);
        List<DeployedImageDto> images = [];
        foreach (var (service, image) in DeploymentMapper.ImagesOf(state, stack))
            images.Add(await WithTagStateAsync(service, image));
        await Respond.JsonAsync(http, images, DeploymentJson.Wire.IReadOnlyListDeployedImageDto);

        async Task<DeployedImageDto> WithTagStateAsync(RecordedService service, DeployedImageDto image)
        {
            if (BuiltTagLookup.UseOf(service.Spec) is not { } use || new BuiltTag(state, use).Record is not { } record)
                return image;
            image.TagBuilt = true;
            use = use with { Login = RegistryHeader.Credentials(http), IsExplicit = http.Flag("always") };
            if (record.Tag != requestedTag
                || await lookup.ResolveAsync(state, use, service.Spec, http.RequestAborted) is not { } found)
                return image;
            return found.IsKept ? image with { LookupError = found.Error?.Message } : image with
            {
                TagChanged = true, Revision = null, Image = found.Image, Built = ImageTag.IsBuild(state, found.Image),
                Platforms = [.. found.Platforms.Select(NodeMapper.Platform)],
            };
        }
    }

    private async Task RollBackAsync(HttpContext http)
    {
        var (manager, stack) = ResolveStack(http);
        var number = http.Number("to", "revision");
        var run = new DeploymentRun(manager, stack, IsSubmission: true)
        {
            Tags = new(context.Registries, manager.Time), ExpectedPlan = Wire.OrNull(http.Argument("plan")),
        };
        var result = await RollbackOrder.RunAsync(
            run, state => RequireRevision(state, stack, number), http.RequestAborted, http.Argument("login"));
        await Respond.JsonAsync(http, result, StackHistoryJson.Wire.StackRollbackDto);
    }

    private async Task RemoveAsync(HttpContext http)
    {
        var (manager, stack) = ResolveStack(http);
        await manager.CommitAndRespondAsync(
            http, state => new StackObjects(state, stack).Services.Any()
                ? throw ApiException.Conflict($"stack {stack} still has services", ErrorCodes.InUse)
                : StackRetention.Delete(state, stack, new StackRevisions(state, stack).All),
            StatusCodes.Status204NoContent);
    }

    private async Task PlanAsync(HttpContext http)
    {
        var (manager, stack) = ResolveStack(http);
        var state = WithSyncedHistory(manager, stack);
        var revision = RequireRevision(state, stack, http.Number("to", "revision"));
        var plan = await RollbackOrder.RunAsync(new(manager, stack, false), _ => revision, http.RequestAborted);
        if (StackRevisionMapper.StatusOf(new(state, stack), revision) == "failed")
            plan.Warnings = [$"the deployment of revision {revision.Number} failed", .. plan.Warnings];
        await Respond.JsonAsync(
            http, StackRevisionMapper.WithFields(plan, state, revision), StackHistoryJson.Wire.StackRollbackDto);
    }

    private (ManagerContext Manager, string Stack) ResolveStack(HttpContext http)
    {
        var (manager, stack) = (context.RequireManager(http), http.RouteText("id"));
        manager.Audit?.Name = $"{stack} (stack)";
        return (manager, stack);
    }

    private static StateSnapshot WithSyncedHistory(ManagerContext manager, string stack) =>
        StackHistorySync.Simulate(manager.ContextOf(manager.State), stack);

    private static StackRevisions HistoryOf(StateSnapshot state, string stack)
    {
        var history = new StackRevisions(state, stack);
        if (history.Newest is not null)
            return history;
        throw ApiException.Missing(new StackObjects(state, stack).All.Any()
            ? $"stack {stack} has no history yet: its next deployment with swarmnet also records its present state"
            : $"nothing found in stack: {stack}");
    }

    /// <param name="number">null for the default target of a rollback</param>
    private static StackRevision RequireRevision(StateSnapshot state, string stack, ulong? number)
    {
        var history = HistoryOf(state, stack);
        var hint = $"see swarmnet stack history {stack}";
        number ??= history.DefaultRollbackTarget
            ?? throw ApiException.Bad($"stack {stack} has no earlier successful revision: {hint}");
        return history.All.FirstOrDefault(revision => revision.Number == number && !revision.IsUnfinished)
            ?? throw ApiException.Missing($"stack {stack} has no stored revision {number}: {hint}");
    }
}
