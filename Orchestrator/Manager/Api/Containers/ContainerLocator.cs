using Orchestrator.Manager.Api.Engines;
using Orchestrator.Manager.Api.Http;

namespace Orchestrator.Manager.Api.Containers;

/// <param name="Id">a name or id that the engine knows</param>
internal sealed record LocatedContainer(EngineView View, NodeEngine Engine, string Id)
{
    /// <summary>The engine's path and query for a request to this container.</summary>
    /// <param name="action">empty, or the rest of the path from its slash on</param>
    public string TargetOf(HttpContext http, string action) =>
        $"/containers/{Uri.EscapeDataString(Id)}{action}{http.Request.QueryString.ToUriComponent()}";
}

/// <summary>Finds the node of a container or exec instance. The engines are queried only if neither the cache nor the
/// cluster state knows the node. The state has the containers of tasks and of <c>docker run</c>.</summary>
/// <remarks>An <see cref="EngineView"/> is the set of Docker engines that the request may reach.</remarks>
internal static class ContainerLocator
{
    /// <param name="text">a name, id or id prefix, optionally after <c>NODE/</c>; or a <c>--link</c> name</param>
    public static async Task<LocatedContainer> FindAsync(EngineView view, string text, CancellationToken ct)
    {
        var notFound = $"No such container: {text}";
        text = text.TrimStart('/');
        if (!view.IsCluster)
            return view.Engines is [var local] ? new(view, local, text) : throw ApiException.Missing(notFound);
        if (text.Split('/', 2) is not [var prefix, var name])
            return await FindInClusterAsync(view, text, notFound, ct);
        if (view.Find(hostnameOrId: prefix) is { } nodeEngine)
            return new(view, nodeEngine, name);
        // The prefix is not a node, so this is a link's name, CLIENT/ALIAS. The engine of the client resolves it.
        var client = await FindInClusterAsync(view, prefix, notFound, ct);
        return new(view, client.Engine, text);
    }

    public static async Task<NodeEngine> FindExecAsync(EngineView view, HttpContext http)
    {
        var (id, ct) = (http.RouteText("id"), http.RequestAborted);
        var notFound = $"No such exec instance: {id}";
        if (!view.IsCluster)
            return view.Engines is [var local] ? local : throw ApiException.Missing(notFound);
        if (view.Of(view.Clients.CachedNode(id)) is { } cachedEngine)
            return cachedEngine;
        var results = await view.SearchAsync(
            engine => engine.FindAsync($"/exec/{Uri.EscapeDataString(id)}/json", ct), ct);
        return results.Found is [var only, ..] ? only.Engine : throw results.NotFound(notFound);
    }

    private static async Task<LocatedContainer> FindInClusterAsync(
        EngineView view, string text, string notFound, CancellationToken ct)
    {
        var knownNode = view.Clients.CachedNode(text) ?? NodeInState(view.Manager!.Store.Current, text);
        return view.Of(knownNode) is { } engine
            ? new(view, engine, text)
            : await new ContainerSearch(view, text, notFound).RunAsync(ct);
    }

    private static NodeId? NodeInState(StateSnapshot state, string text)
    {
        // The name of a task's container ends with the task's id.
        if (state.Task(new TaskId(text[(text.LastIndexOf('.') + 1)..])) is { } owner && text.Contains('.'))
            return owner.NodeId;
        if (text.Length < ContainerSearch.ShortIdLength || !text.All(char.IsAsciiHexDigitLower))
            return null;
        return state.Standalones.Values.FirstOrDefault(container => Matches(container.ContainerId))?.NodeId
            ?? state.Tasks.Values.FirstOrDefault(task => Matches(task.Status.Container?.ContainerId))?.NodeId;

        bool Matches(string? id) => id?.StartsWith(text, StringComparison.Ordinal) == true;
    }
}
