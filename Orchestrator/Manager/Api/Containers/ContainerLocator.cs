using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Http;
using Orchestrator.Control.Store;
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

/// <summary>Finds the node of a container or exec instance. Checks the cache and the cluster state, which has the
/// containers of tasks and standalone (<c>docker run</c>) containers, and then queries the engines.</summary>
/// <remarks>An <see cref="EngineView"/> is the set of Docker engines that the request may reach.</remarks>
internal static class ContainerLocator
{
    private const int ShortIdLength = 12;

    /// <param name="text">a name, id or id prefix, optionally after <c>NODE/</c>; or a <c>--link</c> name</param>
    public static async Task<LocatedContainer> FindAsync(EngineView view, string text, CancellationToken ct)
    {
        var notFound = $"No such container: {text}";
        text = text.TrimStart('/');
        if (!view.IsCluster)
            return view.Engines is [var local] ? new(view, local, text) : throw ApiException.Missing(notFound);
        if (text.Split('/', 2) is not [var nodeOrContainer, var name])
            return await SearchAsync(view, text, notFound, ct);
        return view.Find(hostnameOrId: nodeOrContainer) is { } nodeEngine
            ? new(view, nodeEngine, name)
            : await SearchAsync(view, nodeOrContainer, notFound, ct) with { Id = text };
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

    /// <summary>Records whether the node has a container of this name that is not in the cluster state.
    /// <see cref="RequireUnambiguousName"/> needs this if the node becomes unreachable.</summary>
    public static void RecordName(EngineView view, NodeEngine engine, string name, bool exists)
    {
        var record = view.Manager?.Store.Current.Named(StoredKinds.Standalones, name);
        engine.ContainerNames.Record(name, exists && record?.NodeId != engine.Node?.Id);
    }

    private static async Task<LocatedContainer> SearchAsync(
        EngineView view, string text, string notFound, CancellationToken ct)
    {
        if (view.Of(view.Clients.CachedNode(text) ?? NodeInState(view.Manager!.Store.Current, text)) is { } knownEngine)
            return new(view, knownEngine, text);
        var results = await view.SearchAsync(engine => InspectAsync(view, engine, text, ct), ct);
        // If the state has this name on an unreachable node, do not fall back to a container on another node.
        if (view.Manager!.Store.Current.Named(StoredKinds.Standalones, text) is { ContainerId.Length: > 0 } record
            && record.Name == text && view.Of(record.NodeId) is { } recorded
            && results.Unreachable.Any(result => result.Engine == recorded))
            return new(view, recorded, text);
        return SelectMatch(view, results, text, notFound);
    }

    /// <summary>A name takes precedence over the prefix of an id, as on one engine.</summary>
    private static LocatedContainer SelectMatch(
        EngineView view, EngineResults<JsonNode> results, string text, string notFound)
    {
        var named = results.Found.Where(found => found.Value.Text("Name") == $"/{text}").ToImmutableArray();
        if (!named.IsEmpty)
            results = results with { Found = named };
        else if (text.Length < ShortIdLength && !results.Unreachable.IsEmpty)
            throw results.NotFound(notFound); // "db" may be a name on the unreachable node
        results.RequireUnique("container", text);
        var (holder, container) = results.Found is [var only] ? only : throw results.NotFound(notFound);
        if (!named.IsEmpty)
            RequireUnambiguousName(view, results, text);
        view.Clients.CacheNode(container.Text("Id"), holder);
        return new(view, holder, container.Text("Id"));
    }

    private static async Task<JsonNode?> InspectAsync(
        EngineView view, NodeEngine engine, string text, CancellationToken ct)
    {
        var container = await engine.FindAsync($"/containers/{Uri.EscapeDataString(text)}/json", ct);
        RecordName(view, engine, text, exists: container.Text("Name") == $"/{text}");
        return container;
    }

    /// <summary>Fails if an unreachable node was last seen with a container of the same name. If nothing is recorded
    /// for a down node, a write fails too, unless the name is in the cluster state. Other containers were created
    /// directly on an engine, so any node may have one of that name.</summary>
    private static void RequireUnambiguousName(EngineView view, EngineResults<JsonNode> results, string name)
    {
        var failsIfUnknown = view.IsWrite && view.Manager!.Store.Current.Named(StoredKinds.Standalones, name) is null;
        foreach (var (engine, _) in results.Unreachable)
            if (engine.ContainerNames.Existed(name) ?? (failsIfUnknown && engine.Node is { IsDown: true }))
                throw ApiException.Conflict($"node {engine.Name} is unreachable, and may also have a container {name}: "
                    + $"for the reachable one, use {results.Found[0].Engine.Name}/{name}");
    }

    private static NodeId? NodeInState(StateSnapshot state, string text)
    {
        // The name of a task's container ends with the task's id.
        if (state.Task(new TaskId(text[(text.LastIndexOf('.') + 1)..])) is { } owner && text.Contains('.'))
            return owner.NodeId;
        if (text.Length < ShortIdLength || !text.All(char.IsAsciiHexDigitLower))
            return null;
        return state.Standalones.Values.FirstOrDefault(container => Matches(container.ContainerId))?.NodeId
            ?? state.Tasks.Values.FirstOrDefault(task => Matches(task.Status.Container?.ContainerId))?.NodeId;

        bool Matches(string? id) => id?.StartsWith(text, StringComparison.Ordinal) == true;
    }
}
