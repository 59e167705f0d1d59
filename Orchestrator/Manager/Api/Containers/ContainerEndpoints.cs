using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;
using Orchestrator.Core.Access;
using Orchestrator.Manager.Api.Engines;
using Orchestrator.Manager.Api.Http;
using Orchestrator.Manager.Api.Logs;
using Orchestrator.Manager.Api.Plugins.Reviews;
using Orchestrator.Manager.Api.Services;

namespace Orchestrator.Manager.Api.Containers;

/// <summary>Docker's routes for containers and execs. Each goes to the engine that has the container.</summary>
internal sealed class ContainerEndpoints(ApiContext context)
{
    private const string Get = "GET", Post = "POST";

    /// <param name="target">the path and query of the request to the engine</param>
    private delegate Task Handler(HttpContext http, LocatedContainer container, string target);

    public void Map(IEndpointRouteBuilder routes)
    {
        routes.MapGet("/containers/json", http => ContainerList.RespondAsync(http, context.Engines.For(http)))
            .Requires(Verb.Read, "engine");
        routes.MapPost("/containers/create", http => ContainerCreation.RespondAsync(http, context))
            .Requires(Verb.Create, "container");
        routes.MapPost("/commit", CommitAsync).Requires(Verb.Create, "engine-image");

        Map(Get, "/json", Verb.Read, "engine", InspectAsync);
        Map(Get, "/stats", Verb.Read, "container-usage", ForwardAsync);
        Map(Post, "/wait", Verb.Read, "container-usage", WaitAsync);
        Map(Get, "/logs", Verb.Read, "container-log", LogsAsync);
        Map(Get, "/top", Verb.Read, "container-process", ListProcessesAsync);
        foreach (var action in new[] { "/archive", "/export", "/changes" })
            Map(Get, action, Verb.Read, "container-file", ForwardAsync);
        Map("HEAD", "/archive", Verb.Read, "container-file", ForwardAsync);
        Map("PUT", "/archive", Verb.Update, "container-file", ForwardAsync);
        Map(Post, "/exec", Verb.Create, "container-process", CreateExecAsync);
        Map(Post, "/attach", Verb.Update, "container-process", HijackAsync);
        Map(Get, "/attach/ws", Verb.Update, "container-process", HijackAsync);
        Map(Post, "/resize", Verb.Update, "container-process", ForwardAsync);
        Map(Post, "/start", Verb.Update, "container", Start(isRestart: false));
        Map(Post, "/restart", Verb.Update, "container", Start(isRestart: true));
        foreach (var action in new[] { "/stop", "/kill", "/pause", "/unpause" })
            Map(Post, action, Verb.Update, "container", ForwardAsync);
        Map(Post, "/update", Verb.Update, "container", UpdateAsync);
        Map(Post, "/rename", Verb.Update, "container", RenameAsync);
        Map("DELETE", "", Verb.Delete, "container", ForwardAndSyncAsync);

        routes.MapGet("/exec/{id}/json", InspectExecAsync).Requires(Verb.Read, "container-process");
        routes.MapPost("/exec/{id}/start", async http => await (await EngineOfExecAsync(http)).HijackAsync(http))
            .Requires(Verb.Create, "container-process");
        routes.MapPost("/exec/{id}/resize", async http => await (await EngineOfExecAsync(http)).ForwardAsync(http))
            .Requires(Verb.Update, "container-process");

        void Map(string method, string action, Verb verb, string kind, Handler handler)
        {
            foreach (var prefix in new[] { "/containers/{id}", "/containers/{node}/{id}" })
                routes.MapMethods(prefix + action, [method], async http =>
                {
                    var container = await FindAsync(http, $"{http.RouteText("node")}/{http.RouteText("id")}");
                    await handler(http, container, container.TargetOf(http, action));
                }).Requires(verb, kind);
        }
    }

    private static Task ForwardAsync(HttpContext http, LocatedContainer container, string target) =>
        container.Engine.ForwardAsync(http, target);

    private static Task HijackAsync(HttpContext http, LocatedContainer container, string target) =>
        container.Engine.HijackAsync(http, target);

    private static Task WaitAsync(HttpContext http, LocatedContainer container, string target) =>
        EngineCommands.AreHidden(http)
            ? container.Engine.ForwardEditedAsync(http, target, EngineCommands.HideInWait)
            : ForwardAsync(http, container, target);

    private async Task LogsAsync(HttpContext http, LocatedContainer container, string target)
    {
        var caller = Caller.Of(http);
        if (!ServicePrivileges.IsExempt(caller))
            CommandOutput.Require(
                caller, context.Manager, await FindInspectedAsync(http, container.Engine, container.Id));
        await ForwardAsync(http, container, target);
    }

    private static async Task InspectAsync(HttpContext http, LocatedContainer container, string target)
    {
        var (view, engine, _) = container;
        var found = await engine.GetAsync(target, http.RequestAborted, http.Version());
        SecretRedaction.RedactInspected(found);
        VariableValues.HideInInspected(http, found);
        await NetworkIds.ToClientAsync(view, engine, [found], http.RequestAborted);
        if (view.IsCluster)
        {
            view.Clients.CacheNode(found.Text("Id"), engine);
            var labels = found.Field("Config").Field("Labels");
            TaskFields.AddPortsToInspected(
                found, TaskFields.HostPortsOf(view.Manager.Store.Current, found.Text("Id"), labels));
            ContainerNodes.AddToInspected(found, engine.Node!);
        }
        await JsonTree.RespondAsync(http, found);
    }

    private static async Task ListProcessesAsync(HttpContext http, LocatedContainer container, string target)
    {
        if (!EngineCommands.AreHidden(http))
        {
            await ForwardAsync(http, container, target);
            return;
        }
        if (http.Argument("ps_args") is not ("" or "-ef"))
            throw ApiException.Forbidden("options of ps can show variables and commands, so they need the permission "
                + "\"update service\" in all namespaces: omit them");
        var processes = await container.Engine.GetAsync(target, http.RequestAborted, http.Version());
        EngineCommands.HideInProcesses(processes);
        await JsonTree.RespondAsync(http, processes);
    }

    private static async Task CreateExecAsync(HttpContext http, LocatedContainer container, string target)
    {
        var created = await container.Engine.CallAsync(
            HttpMethod.Post, target, await JsonTree.ReadAsync(http), http.RequestAborted, http.Version());
        container.View.Clients.CacheNode(created.Text("Id"), container.Engine);
        await JsonTree.RespondAsync(http, created ?? new JsonObject(), StatusCodes.Status201Created);
    }

    private Handler Start(bool isRestart) => async (http, container, target) =>
    {
        var guard = new EngineGuard(context, container.Engine);
        var found = guard.IsInCluster ? await FindInspectedAsync(http, container.Engine, container.Id) : null;
        // Starting a running container changes nothing.
        if (found is not null && (isRestart || !found.Field("State").IsTrue("Running")))
            await ContainerStarts.RequireSafeAsync(guard, container.Engine, found, http.RequestAborted);
        await ForwardAsync(http, container, target);
    };

    private async Task UpdateAsync(HttpContext http, LocatedContainer container, string target)
    {
        if (context.ManagerFor(http) is not { } manager || !PluginAdmission.AreEnabled(manager.State))
        {
            await ForwardAsync(http, container, target);
            return;
        }
        var present = await FindInspectedAsync(http, container.Engine, container.Id)
            ?? throw ApiException.Missing($"No such container: {container.Id}");
        var (body, warnings) = await ContainerAdmission.RunAsync(
            http, manager, present.Text("Name"), await JsonTree.ReadAsync(http),
            new JsonObject { ["HostConfig"] = present.Field("HostConfig")?.DeepClone() });
        var updated = await container.Engine.CallAsync(
            HttpMethod.Post, target, body, http.RequestAborted, http.Version());
        await JsonTree.RespondAsync(http, ContainerAdmission.WithWarnings(updated ?? new JsonObject(), warnings));
    }

    private static Task RenameAsync(HttpContext http, LocatedContainer container, string target)
    {
        var name = http.Argument("name").TrimStart('/');
        return container.View.Manager?.Store.Current.Named(StoredKinds.Standalones, name) is { } other
            && other.NodeId != container.Engine.Node?.Id
                ? throw ContainerRequest.NameConflict(name, other.ContainerId)
                : ForwardAndSyncAsync(http, container, target);
    }

    /// <summary>Refreshes the stored container names before responding: the client may reuse a freed name.</summary>
    private static Task ForwardAndSyncAsync(HttpContext http, LocatedContainer container, string target)
    {
        if (container.View.Manager is { } manager)
            http.Response.OnStarting(
                () => StandaloneListing.TrySyncAsync(manager, container.Engine, http.RequestAborted));
        return container.Engine.ForwardAsync(http, target);
    }

    private async Task InspectExecAsync(HttpContext http)
    {
        var engine = await EngineOfExecAsync(http);
        var exec = await engine.GetAsync(http.Target(), http.RequestAborted, http.Version());
        if (exec.Field("ProcessConfig").Field("arguments") is JsonArray { Count: > 0 })
            SecretRedaction.RedactExec(exec, await FindInspectedAsync(http, engine, exec.Text("ContainerID")));
        if (EngineCommands.AreHidden(http))
            EngineCommands.HideInExec(exec);
        await JsonTree.RespondAsync(http, exec);
    }

    private static Task<JsonNode?> FindInspectedAsync(HttpContext http, NodeEngine engine, string id) =>
        engine.FindAsync($"/containers/{Uri.EscapeDataString(id)}/json", http.RequestAborted);

    private async Task CommitAsync(HttpContext http)
    {
        var container = await FindAsync(http, http.Argument("container"));
        if (SecretRedaction.Applies(await FindInspectedAsync(http, container.Engine, container.Id)))
            throw ApiException.Conflict("the container has secrets or configs as variables, which the image would "
                + "contain: use docker export to copy its files");
        var query = http.Request.Query.Where(argument => argument.Key != "container");
        await container.Engine.ForwardAsync(
            http, "/commit" + QueryString.Create(query).Add("container", container.Id).ToUriComponent());
    }

    private Task<LocatedContainer> FindAsync(HttpContext http, string text) =>
        ContainerLocator.FindAsync(context.Engines.For(http), text.TrimStart('/'), http.RequestAborted);

    private Task<NodeEngine> EngineOfExecAsync(HttpContext http) =>
        ContainerLocator.FindExecAsync(context.Engines.For(http), http);
}
