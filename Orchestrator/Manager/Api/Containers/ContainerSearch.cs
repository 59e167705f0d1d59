using System.Text.Json.Nodes;
using Orchestrator.Manager.Api.Engines;

namespace Orchestrator.Manager.Api.Containers;

/// <summary>Finds a container by querying all engines of the cluster.</summary>
/// <remarks>The cluster state tracks the containers of <c>docker run</c>, and keeps their names unique. An untracked
/// container was created directly on an engine, so any node may have one of any name. If an unreachable node may have
/// the container, the search fails instead of selecting another container.</remarks>
/// <param name="text">a name, an ID, or a prefix of an ID</param>
internal sealed class ContainerSearch(EngineView view, string text, string notFound)
{
    public const int ShortIdLength = 12;

    private StandaloneContainer? Tracked => view.Manager!.Store.Current.Named(StoredKinds.Standalones, text);

    /// <summary>Remembers whether the engine has an untracked container of this name, for a later outage.</summary>
    public static void RememberName(EngineView view, NodeEngine engine, string name, bool exists)
    {
        var trackedNode = view.Manager?.Store.Current.Named(StoredKinds.Standalones, name)?.NodeId;
        engine.ContainerNames.Set(name, exists && trackedNode != engine.Node?.Id);
    }

    public async Task<LocatedContainer> RunAsync(CancellationToken ct)
    {
        var results = await view.SearchAsync(engine => InspectAsync(engine, ct), ct);
        // A tracked name selects its node even if that node is unreachable. The request then fails there.
        if (Tracked is { ContainerId.Length: > 0 } tracked && tracked.Name == text
            && view.Of(tracked.NodeId) is { } owner && results.Unreachable.Any(result => result.Engine == owner))
            return new(view, owner, text);
        // A name takes precedence over the prefix of an ID, as on one engine.
        var named = results with { Found = [.. results.Found.Where(found => HasName(found.Value))] };
        var (holder, container) = named.Found.IsEmpty ? MatchById(results) : MatchByName(named);
        view.Clients.CacheNode(container.Text("Id"), holder);
        return new(view, holder, container.Text("Id"));
    }

    private async Task<JsonNode?> InspectAsync(NodeEngine engine, CancellationToken ct)
    {
        var container = await engine.FindAsync($"/containers/{Uri.EscapeDataString(text)}/json", ct);
        RememberName(view, engine, text, exists: HasName(container));
        return container;
    }

    private bool HasName(JsonNode? container) => container.Text("Name") == $"/{text}";

    private (NodeEngine, JsonNode) MatchById(EngineResults<JsonNode> results)
    {
        if (text.Length < ShortIdLength && !results.Unreachable.IsEmpty)
            throw results.NotFound(notFound); // "db" is a valid ID prefix, but may be a name on the unreachable node
        results.RequireUnique("container", text);
        return results.Found is [var only] ? only : throw results.NotFound(notFound);
    }

    private (NodeEngine, JsonNode) MatchByName(EngineResults<JsonNode> results)
    {
        results.RequireUnique("container", text);
        foreach (var (engine, _) in results.Unreachable)
            if (MayHaveName(engine))
                throw ApiException.Conflict($"node {engine.Name} is unreachable, and may also have a container {text}: "
                    + $"for the reachable one, use {results.Found[0].Engine.Name}/{text}");
        return results.Found[0];
    }

    private bool MayHaveName(NodeEngine unreachable)
    {
        if (unreachable.ContainerNames.Find(text) is { } existed)
            return existed;
        // Nothing is remembered. The worst is assumed only for a write to an untracked container while a node is down.
        return view.IsWrite && Tracked is null && unreachable.Node is { IsDown: true };
    }
}
