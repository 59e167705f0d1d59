using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Builder;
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
            routes.MapPost($"/{kind}/prune", http => new PruneRequest(http, context, kind).RespondAsync())
                .Requires(Verb.Prune, "engine-host");
    }

    private Task ForwardAsync(HttpContext http) => context.Engines.For(http).Local.ForwardAsync(http);

    /// <summary>Has no timeout, because measuring large volumes is slow.</summary>
    private async Task DiskUsageAsync(HttpContext http)
    {
        var usage = await context.Engines.For(http).Local.CallForClientAsync(http, HttpMethod.Get, http.Target());
        // API 1.52 has moved the list.
        var lists = new[] { usage.Field("Containers"), usage.Field("ContainerUsage").Field("Items") };
        foreach (var container in lists.SelectMany(list => list.Items()))
        {
            SecretRedaction.RedactListed(container);
            if (EngineCommands.AreHidden(http))
                EngineCommands.HideInListed(container);
        }
        await JsonTree.RespondAsync(http, usage);
    }
}
