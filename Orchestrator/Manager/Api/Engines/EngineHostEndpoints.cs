using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Orchestrator.Core.Access;
using Orchestrator.Manager.Api.Http;

namespace Orchestrator.Manager.Api.Engines;

/// <summary>Docker's routes that concern one engine as a whole: plugins, disk usage and pruning.</summary>
internal sealed class EngineHostEndpoints(ApiContext context)
{
    public void Map(IEndpointRouteBuilder routes)
    {
        // Without an engine, lists are empty and objects are missing: `docker inspect` tries every kind in turn.
        routes.MapGet("/plugins", http => context.Engines.Local is null
            ? JsonTree.RespondAsync(http, new JsonArray())
            : ForwardAsync(http)).Requires(Verb.Read, "engine-host");
        routes.MapGet("/plugins/{**id}", http => context.Engines.Local is null
            ? throw ApiException.Missing($"No such plugin: {http.RouteText("id").Split("/json")[0]}")
            : ForwardAsync(http)).Requires(Verb.Read, "engine-host");
        routes.MapMethods("/plugins/{**id}", [HttpMethods.Post, HttpMethods.Delete], ForwardAsync)
            .Requires(Verb.Update, "engine-host");
        routes.MapGet("/system/df", DiskUsageAsync).Requires(Verb.Read, "engine-host");
        foreach (var kind in new[] { "containers", "images", "volumes", "build" })
            routes.MapPost($"/{kind}/prune", http => PruneAsync(http, kind)).Requires(Verb.Prune, "engine-host");
    }

    private Task ForwardAsync(HttpContext http) => context.Engines.For(http).Local.ForwardAsync(http);

    /// <summary>Not a call with a timeout: measuring large volumes takes long.</summary>
    private async Task DiskUsageAsync(HttpContext http)
    {
        var (engine, ct) = (context.Engines.For(http).Local, http.RequestAborted);
        using var request = await engine.RequestAsync(HttpMethod.Get, http.Target(), http.Version(), ct);
        using var response = await engine.SendAsync(request, ct);
        await NodeEngine.RequireSuccessAsync(response, ct);
        var usage = JsonNode.Parse(await response.Content.ReadAsByteArrayAsync(ct)) ?? new JsonObject();
        foreach (var container in usage.Field("Containers").Items())
            SecretRedaction.OfListed(container);
        await JsonTree.RespondAsync(http, usage);
    }

    /// <summary>Never on all nodes at once: the volume of a removed database counts as unused.</summary>
    private async Task PruneAsync(HttpContext http, string kind)
    {
        var (view, filters) = (context.Engines.For(http), ListFilters.Unchecked(http));
        var engine = !view.IsCluster ? view.Local
            : view.Only(filters[EngineFilters.Node]).Engines is [var only] ? only
            : throw ApiException.Bad("pruning applies to one node at a time: add --filter node=NAME");
        if (kind == "volumes" && http.Version() >= EnginePrune.AnonymousPrune
            && await engine.VersionAsync(http.RequestAborted) < EnginePrune.AnonymousPrune)
            throw ApiException.Bad($"the Docker engine of {engine.Name} is older than version 23, and would also "
                + "delete all unused named volumes: set DOCKER_API_VERSION=1.41 to confirm that");
        var report = kind switch
        {
            "containers" => await new EnginePrune(http, context, engine).ContainersAsync(),
            "volumes" => await new EnginePrune(http, context, engine).VolumesAsync(),
            "images" => await new EnginePrune(http, context, engine).ImagesAsync(),
            _ => null,
        };
        await (report is null
            ? engine.ForwardAsync(http, EngineFilters.TargetOf(http, filters))
            : JsonTree.RespondAsync(http, report));
    }
}
