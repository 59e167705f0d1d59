using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;
using Orchestrator.Core.Access;
using Orchestrator.Manager.Api.Audit;
using Orchestrator.Manager.Api.Http;
using Orchestrator.Manager.Api.Images;

namespace Orchestrator.Manager.Api.Engines;

/// <summary>Docker's image routes. Builds and loads go to this host's engine. Pulls and removals go to all engines.
/// Other requests go to the engine that has the newest image of that name.</summary>
internal sealed class EngineImageEndpoints(ApiContext context)
{
    private const string Kind = "engine-image";

    public void Map(IEndpointRouteBuilder routes)
    {
        routes.MapGet("/images/json", ListAsync).Requires(Verb.Read, "engine");
        routes.MapGet("/images/get", http => ForwardAsync(http, http.Request.Query["names"].FirstOrDefault() ?? ""))
            .Requires(Verb.Read, Kind);
        routes.MapGet("/images/search", LocalAsync).Requires(Verb.Read, Kind);
        routes.MapGet("/images/{**id}", ReadAsync).Requires(Verb.Read, "engine");
        routes.MapPost("/images/create", PullAsync).Requires(Verb.Create, Kind);
        routes.MapPost("/images/{**id}", http => ActionOf(http) is (var name, "tag" or "push")
            ? ForwardAsync(http, name)
            : ApiApplication.NotFoundAsync(http)).Requires(Verb.Update, Kind);
        routes.MapDelete("/images/{**id}", RemoveAsync).Requires(Verb.Delete, Kind);
        routes.MapPost("/images/load", http => ImageCopies.LoadAsync(http, context.Engines.For(http).Local))
            .Requires(Verb.Create, Kind);
        foreach (var path in new[] { "/build", "/build/cancel" })
            routes.MapPost(path, LocalAsync).Requires(Verb.Create, Kind);
        foreach (var path in new[] { "/session", "/grpc" })
            routes.MapPost(path, http => context.Engines.For(http).Local.HijackAsync(http)).Requires(Verb.Create, Kind);
    }

    /// <summary>A name contains slashes, so the route cannot separate it from the action that follows.</summary>
    private static (string Name, string Action) ActionOf(HttpContext http)
    {
        var path = http.RouteText("id");
        var slash = path.LastIndexOf('/');
        return slash > 0 ? (path[..slash], path[(slash + 1)..]) : (path, "");
    }

    private static async Task<EngineResults<JsonNode>> SearchAsync(HttpContext http, EngineView view, string name)
    {
        var results = await view.SearchAsync(
            engine => ImageCopies.InspectAsync(engine, name, http.RequestAborted, http.Version()), http.RequestAborted);
        return results.Found.IsEmpty ? throw results.NotFound($"No such image: {name}") : results;
    }

    private static EngineImage Newest(EngineResults<JsonNode> results) =>
        ImageCopies.Newest(results.Found.Select(found => (found.Engine, (JsonNode?)found.Value)))!;

    private static JsonArray NodesOf(IEnumerable<NodeEngine> engines) => engines.Select(engine => engine.Name).ToJson();

    private Task LocalAsync(HttpContext http) => context.Engines.For(http).Local.ForwardAsync(http);

    private async Task ListAsync(HttpContext http)
    {
        var view = context.Engines.For(http);
        if (view is { IsCluster: false, Engines: [var local] })
        {
            await local.ForwardAsync(http);
            return;
        }
        var filters = ListFilters.Unchecked(http);
        var target = EngineFilters.TargetOf(http, filters);
        var (found, _) = await view.FilterByNode(filters[EngineFilters.Node])
            .ListAsync(http, engine => engine.GetAsync(target, http.RequestAborted, http.Version()));
        var images = found.SelectMany(list => list.Value.Items().Select(image => new EngineImage(list.Engine, image)))
            .GroupBy(copy => copy.Image.Text("Id")).Select(Merge);
        await JsonTree.RespondAsync(http, images.OrderByDescending(image => image.Number("Created")).ToJson());
    }

    /// <summary>One list entry for an image on several nodes. Real names replace the placeholder "none".</summary>
    private static JsonNode Merge(IEnumerable<EngineImage> copies)
    {
        var image = copies.First().Image;
        foreach (var field in new[] { "RepoTags", "RepoDigests" })
        {
            string[] names = [.. copies.SelectMany(copy => copy.Image.Texts(field)).Distinct()];
            image[field] = (names.Length > 1 ? names.Where(name => name[0] != '<') : names).ToJson();
        }
        image["Nodes"] = NodesOf(copies.Select(copy => copy.Engine));
        return image;
    }

    private async Task ReadAsync(HttpContext http)
    {
        var (view, (name, action)) = (context.Engines.For(http), ActionOf(http));
        // The history shows environment variables, and an archive holds files.
        if (action != "json" && !Caller.Of(http).Has(new Permission(Verb.Read, Kind)))
            throw ApiException.Forbidden($"{Caller.Of(http).Name} lacks the permission \"read {Kind}\"");
        if (action != "json" || !view.IsCluster)
        {
            await ForwardAsync(http, name);
            return;
        }
        var results = await SearchAsync(http, view, name);
        var image = Newest(results).Image;
        image["Nodes"] = NodesOf(
            results.Found.Where(found => found.Value.Text("Id") == image.Text("Id")).Select(found => found.Engine));
        await JsonTree.RespondAsync(http, image);
    }

    private async Task ForwardAsync(HttpContext http, string name)
    {
        var view = context.Engines.For(http);
        // A push names its tag in the query.
        if (ActionOf(http).Action == "push" && http.Argument("tag") is { Length: > 0 } tag)
            name = $"{name}:{tag}";
        var engine = view is { IsCluster: false, Engines: [var local] }
            ? local
            : Newest(await SearchAsync(http, view, name)).Engine;
        await engine.ForwardAsync(http);
    }

    private async Task RemoveAsync(HttpContext http)
    {
        // Routing leaves an escaped slash as it is, but the engine decodes it.
        var (view, name) = (context.Engines.For(http), Uri.UnescapeDataString(http.RouteText("id")));
        if (view is { IsCluster: false, Engines: [var local] })
        {
            var guard = new EngineGuard(context, local);
            if (guard.IsInCluster && await ImageCopies.InspectAsync(local, name, http.RequestAborted) is { } image)
                await guard.RequireUnusedImageAsync(name, image, http.RequestAborted);
            await local.ForwardAsync(http);
            return;
        }
        var copies = (await SearchAsync(http, view, name)).Found;
        foreach (var (engine, image) in copies)
            await new EngineGuard(context, engine).RequireUnusedImageAsync(name, image, http.RequestAborted);
        if (copies is [var only])
            await only.Engine.ForwardAsync(http);
        else
            await RemoveOnAllAsync(http, copies.Select(copy => copy.Engine));
    }

    private static async Task RemoveOnAllAsync(HttpContext http, IEnumerable<NodeEngine> engines)
    {
        var (removed, errors) = (new List<JsonNode>(), new List<string>());
        foreach (var engine in engines)
            try
            {
                removed.AddRange((await engine.CallAsync(
                    HttpMethod.Delete, http.Target(), null, http.RequestAborted, http.Version())).Items());
            }
            catch (ApiException e)
            {
                errors.Add($"{engine.Name}: {e.Message}");
            }
        await JsonTree.RespondAsync(http, errors.Count == 0
            ? removed.DistinctBy(entry => entry.ToJsonString()).ToJson()
            : throw ApiException.Conflict(string.Join("; ", errors)));
    }

    private Task PullAsync(HttpContext http)
    {
        var (view, image) = (context.Engines.For(http), http.Argument("fromImage"));
        if (!view.IsCluster || image.Length == 0 || view.Engines.IsEmpty)
            return view.Local.ForwardAsync(http);
        return view.Engines is [var only]
            ? only.ForwardAsync(http)
            : PullOnAllAsync(http, view, image, http.RequestAborted);
    }

    /// <summary>Reports one progress line per node, and fails only if no node got the image.</summary>
    private static async Task PullOnAllAsync(HttpContext http, EngineView view, string image, CancellationToken ct)
    {
        await Respond.BeginAsync(http, Respond.JsonType);
        foreach (var engine in view.Engines)
            await WriteAsync(new() { ["id"] = engine.Name, ["status"] = $"Pulling {image}" });
        var credentials = http.Request.Headers[RegistryHeader.Name].ToString();
        var errors = new List<string>();
        await foreach (var pull in Task.WhenEach(view.Engines.Select(PullOnAsync)))
        {
            var (engine, error) = await pull;
            if (error is not null)
                errors.Add(error);
            await WriteAsync(new() { ["id"] = engine.Name, ["status"] = error ?? "Pull complete" });
        }
        if (errors.Count == view.Engines.Length)
        {
            AuditTarget.Fail(http);
            await WriteAsync(new()
            {
                ["error"] = errors[0], ["errorDetail"] = new JsonObject { ["message"] = errors[0] },
            });
        }

        async Task<(NodeEngine, string?)> PullOnAsync(NodeEngine engine)
        {
            try
            {
                using var request = await engine.CreateRequestAsync(HttpMethod.Post, http.Target(), http.Version(), ct);
                request.Headers.TryAddWithoutValidation(RegistryHeader.Name, credentials);
                return (engine, await ImageCopies.SendAndReadErrorAsync(engine, request, ct));
            }
            catch (ApiException e)
            {
                return (engine, e.Message);
            }
        }

        Task WriteAsync(JsonObject message) => http.Response.WriteAsync(message.ToJsonString() + "\r\n", ct);
    }
}
