using System.Text.Json.Nodes;
using Orchestrator.Core.Names;
using Orchestrator.Manager.Api.Engines;
using Orchestrator.Manager.Api.Http;

namespace Orchestrator.Manager.Api.Containers;

/// <summary>Serves <c>docker ps</c>: merges the container lists of all engines.</summary>
internal static class ContainerList
{
    /// <summary>Classic Swarm's status of a container on an unreachable node.</summary>
    private const string HostDown = "Host Down";

    public static async Task RespondAsync(HttpContext http, EngineView view)
    {
        var filters = ListFilters.Unchecked(http);
        var own = new ContainerFilter(filters);
        List<JsonNode> containers = [];
        if (view.IsCluster)
            containers.AddRange(await ReadClusterAsync(http, view, view.Manager.Store.Current, filters, own));
        else if (view.Engines is [var local])
            containers.AddRange(await ReadAsync(
                http, view, local, own.Keys.Length == 0 ? http.Target() : TargetOf(http, filters, own)));
        if (EngineCommands.AreHidden(http))
            containers.ForEach(EngineCommands.HideInListed);
        await JsonTree.RespondAsync(http, containers.Where(own.Matches).Take(LimitOf(http) ?? int.MaxValue).ToJson());
    }

    private static int? LimitOf(HttpContext http) =>
        int.TryParse(http.Argument("limit"), out var count) && count > 0 ? count : null;

    private static string TargetOf(
        HttpContext http, ListFilters filters, ContainerFilter own, Func<string, IEnumerable<string>>? change = null)
    {
        var query = http.Request.Query.AsEnumerable();
        // An engine would apply the limit before our filters. A limit includes stopped containers.
        if (own.Keys.Length > 0 && LimitOf(http) is not null)
            query = query.Where(argument => argument.Key is not ("limit" or "all")).Append(new("all", "1"));
        return EngineFilters.TargetOf(http, filters, change, own.Keys, query);
    }

    /// <summary>The lists of the engines that respond, and the last known containers of the others.</summary>
    /// <returns>newest first</returns>
    private static async Task<IEnumerable<JsonNode>> ReadClusterAsync(
        HttpContext http, EngineView view, StateSnapshot state, ListFilters filters, ContainerFilter own)
    {
        view = view.FilterByNode(filters[EngineFilters.Node]);
        if (view.Engines.Length > 1 && filters["before"].Count + filters["since"].Count > 0)
            throw ApiException.Bad("the filters 'before' and 'since' apply to one node: add --filter node=NAME");
        var target = TargetOf(
            http, filters, own, key => filters[key].Select(value => EngineFilterValue(view, state, key, value)));
        var (found, missing) = await view.ListAsync(http, engine => ReadAsync(http, view, engine, target));
        var all = found.Concat(missing.Select(node =>
            (node.Engine, Value: OfUnreachable(state, node.Engine, node.Error, filters, http.Flag("all")))));
        var containers = new List<JsonNode>();
        foreach (var (engine, listed) in all)
            foreach (var container in listed)
            {
                var ports = TaskFields.HostPortsOf(state, container.Text("Id"), container.Field("Labels"));
                TaskFields.AddPortsToListed(container, ports);
                ContainerNodes.AddToListed(container, engine.Node!);
                containers.Add(container);
            }
        return containers.OrderByDescending(container => container.Number("Created"));
    }

    /// <summary>Rejects Compose requests: the last known containers lack their mounts, so Compose would recreate them
    /// and lose their anonymous volumes.</summary>
    private static JsonNode[] OfUnreachable(
        StateSnapshot state, NodeEngine engine, string error, ListFilters filters, bool all)
    {
        var known = LastKnown(state, engine.Node!.Id, filters, all);
        if (known.Length > 0 && EngineFilters.AreFromCompose(filters))
            throw ApiException.Unavailable(
                $"the project has containers on an unreachable node: {error}", ErrorCodes.EngineUnreachable);
        return known;
    }

    private static string EngineFilterValue(EngineView view, StateSnapshot state, string key, string value) =>
        key switch
        {
            "network" => NetworkIds.InCluster(state, value)?.Spec.Name ?? value,
            "name" or "volume" when value.Split('/', 2) is [var node, _] && view.Find(node) is not null =>
                throw ApiException.Bad($"filter {key}={value}: give the node separately, as --filter node={node}"),
            _ => value,
        };

    private static async Task<JsonNode[]> ReadAsync(HttpContext http, EngineView view, NodeEngine engine, string target)
    {
        var list = await engine.GetAsync(target, http.RequestAborted, http.Version());
        // Without --all, only a pod's main container is listed. Internal containers that never start are always hidden.
        JsonNode[] containers =
        [
            .. list.Items().Where(container => (http.Flag("all") || !IsNonMainContainer(container))
                && LabelOf(container, LabelNames.Placeholder).Length == 0),
        ];
        (list as JsonArray)?.Clear(); // a JSON node can have only one parent
        // If this node becomes unreachable, a search by name needs to know which names it had.
        foreach (var container in containers.Where(item => LabelOf(item, LabelNames.TaskId).Length == 0))
            foreach (var name in container.Texts("Names"))
                ContainerSearch.RememberName(view, engine, name.TrimStart('/'), exists: true);
        Array.ForEach(containers, SecretRedaction.RedactListed);
        await NetworkIds.ToClientAsync(view, engine, containers, http.RequestAborted);
        return containers;
    }

    /// <summary>A pod's sidecars and init containers have a label with the value <c>TASK_ID/NAME</c>.</summary>
    private static bool IsNonMainContainer(JsonNode container) => LabelOf(container, LabelNames.PodContainer)
        .StartsWith($"{LabelOf(container, LabelNames.TaskId)}/", StringComparison.Ordinal);

    private static string LabelOf(JsonNode container, string label) => container.Field("Labels").Text(label);

    /// <summary>The containers of an unreachable node, as far as the cluster state knows them.</summary>
    private static JsonNode[] LastKnown(StateSnapshot state, NodeId node, ListFilters filters, bool all)
    {
        if (filters.Keys.Except([EngineFilters.Node, ContainerFilter.IsTask, "label", "name", "id"]).Any())
            return []; // only these filters can be evaluated without the engine
        var status = state.Node(node) is { IsReady: true, IsOutdated: true } ? "Unknown (outdated swarmnet)" : HostDown;
        var tasks = state.TasksOn(node).Values
            .Where(task => task.Status.Container is { ContainerId.Length: > 0 })
            .Select(task => OfTask(state, task));
        return
        [
            .. state.Standalones.Values.Where(container => container.NodeId == node && container.ContainerId != "")
                .Concat(tasks)
                .Where(container => (all || container.IsActive) && Matches(filters, container))
                .Select(container => new JsonObject
                {
                    ["Id"] = container.ContainerId,
                    ["Names"] = new JsonArray($"/{container.Name}"),
                    ["Image"] = container.Image,
                    ["Command"] = "",
                    ["Created"] = container.Meta.CreatedAt.ToUnixTimeSeconds(),
                    ["Ports"] = new JsonArray(),
                    ["Labels"] = container.Labels.ToJson(),
                    ["State"] = "unknown",
                    ["Status"] = status,
                    ["HostConfig"] = new JsonObject(),
                    ["NetworkSettings"] = new JsonObject { ["Networks"] = new JsonObject() },
                    ["Mounts"] = new JsonArray(),
                }),
        ];
    }

    private static bool Matches(ListFilters filters, StandaloneContainer container) =>
        filters.Labels("label", container.Labels) && filters.AnyPrefix("id", container.ContainerId)
        && filters.Any("name", pattern => ClientPattern.TryParse(pattern, out _) is { } regex
            && (regex.IsMatch(container.Name) || regex.IsMatch($"/{container.Name}")));

    private static StandaloneContainer OfTask(StateSnapshot state, ServiceTask task)
    {
        var spec = state.SpecOf(task);
        return new StandaloneContainer
        {
            Id = task.Key,
            Meta = task.Meta,
            NodeId = task.NodeId!.Value,
            Name = $"{state.NameOf(task)}.{task.Id}",
            ContainerId = task.Status.Container!.ContainerId,
            Image = spec.Template.Container.Image,
            IsActive = !task.Status.State.IsTerminal(),
            Labels = spec.Template.Container.Labels.SetItem(LabelNames.TaskId, task.Key)
                .SetItem("com.docker.swarm.service.name", spec.Name),
        };
    }
}
