using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;
using Orchestrator.Control.Stacks;
using Orchestrator.Control.StoredData;
using Orchestrator.Core.Access;
using Orchestrator.Core.Options;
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
        routes.MapPost($"{Path}/begin", http => BeginOrFinishRevisionAsync(http, begins: true))
            .Requires(Verb.Update, "service");
        routes.MapPost($"{Path}/finish", http => BeginOrFinishRevisionAsync(http, begins: false))
            .Requires(Verb.Update, "service");
        routes.MapPost($"{Path}/plan-rollback", PlanAsync).OnlyReads().Requires(Verb.Rollback, "service");
        routes.MapPost($"{Path}/restore", RestoreObjectAsync).Requires(Verb.Rollback, "service");
        routes.MapGet("/swarmnet/v1/services/{id}/ignored-host-access", ShowIgnoredHostAccessAsync)
            .Requires(Verb.Read, "service");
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
            $"stack {stack} has no stored files: swarmnet stack deploy stores them, once all managers are upgraded");
        var dto = new StackSourceDto
        {
            Files = source.Files, Only = Wire.OrNull(source.Only), IsOutdated = source.IsOutdated,
            Text = VariableValues.AreRequested(http) ? source.Text : source.Redacted,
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

    /// <summary>Opens or finishes the revision of a client that sends its changes one by one.</summary>
    private async Task BeginOrFinishRevisionAsync(HttpContext http, bool begins)
    {
        var (manager, stack) = ResolveStack(http);
        var rollback = http.Number("rollback", "revision")
            ?? throw ApiException.Bad("rollback: a revision number is required, or 0 for a deployment");
        var request = new StackRevision
        {
            Stack = stack,
            Namespace = manager.Namespace,
            Meta = ObjectMeta.New(manager.Time.GetUtcNow()),
            Author = manager.Caller.AuthorIn(manager.State),
            RollbackTo = rollback == 0 ? null : rollback,
            OtherNamespaces = [.. http.Argument("others").Split(',', StringSplitOptions.RemoveEmptyEntries)],
        };
        if (!request.OtherNamespaces.All(Namespaces.IsValid))
            throw ApiException.Bad($"others: a namespace's name has {Namespaces.Rule}");
        var commit = RevisionOrigin.FromDto(http.Argument("commit") is [_, ..] id
            ? new() { Id = id, Subject = http.Argument("subject"), Dirty = http.Flag("dirty") }
            : null);
        // The stack's present state is recorded first, before the client changes it.
        if (begins)
            await manager.CommitAsync(
                state => new StackRevisions(state, stack).Unfinished is null
                    ? StackHistorySync.Sync(manager.ContextOf(state), stack)
                    : [],
                http.RequestAborted);
        await manager.CommitAndRespondAsync(http, state =>
        {
            var target = begins && request.RollbackTo is { } number ? RequireRevision(state, stack, number) : null;
            var revision = request.WithOrigin(manager, http.Argument("login"), target is null ? commit : target.Commit);
            var history = new StepwiseRevisions(state, stack);
            return begins ? history.Begin(revision) : history.Finish(revision);
        });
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

    private async Task RestoreObjectAsync(HttpContext http)
    {
        var (manager, stack) = ResolveStack(http);
        var number = http.Number("to", "revision") ?? throw ApiException.Bad("to: a revision number is required");
        var (kind, name) = (http.Argument("kind"), http.Argument("name"));
        manager.Audit?.Name = $"{name} ({kind} of stack {stack})";
        var writes = new RestoreWrites(manager, RequireRevision(manager.State, stack, number));
        var warnings = await writes.RestoreAsync(kind, name, http.RequestAborted);
        await Respond.JsonAsync(
            http, new ServiceUpdateResponseDto { Warnings = warnings }, WireJson.Default.ServiceUpdateResponseDto);
    }

    private Task ShowIgnoredHostAccessAsync(HttpContext http)
    {
        var state = context.RequireManager(http).State;
        var service = Lookups.Service(state, http.RouteText("id"));
        AgentCapabilities requested;
        try
        {
            requested = HostAccessSetting.Parse(http.Argument("requested"));
        }
        catch (FormatException e)
        {
            throw ApiException.Bad($"requested: {e.Message}");
        }
        var ignored = HostAccessSetting.Format(IgnoredHostAccess.Of(state, service, requested));
        return Respond.JsonAsync(
            http, new IgnoredHostAccessDto { Ignored = ignored.Split(',', StringSplitOptions.RemoveEmptyEntries) },
            StackHistoryJson.Wire.IgnoredHostAccessDto);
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
