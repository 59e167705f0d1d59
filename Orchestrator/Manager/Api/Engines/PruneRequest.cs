using System.Text.Json.Nodes;
using Orchestrator.Control.Safety;
using Orchestrator.Core.Names;
using Orchestrator.Manager.Api.Http;

namespace Orchestrator.Manager.Api.Engines;

/// <summary>Runs a prune on the nodes that its filter selects, or else on all that respond.</summary>
/// <param name="kind">the first segment of the route</param>
internal sealed class PruneRequest(HttpContext http, ApiContext context, string kind)
{
    public async Task RespondAsync()
    {
        var (engines, skipped) = await SelectAsync();
        if (kind == "volumes" && EngineRemovals.KeepsNamedVolumes(http.Version()))
            foreach (var engine in engines)
                if (!EngineRemovals.KeepsNamedVolumes(await engine.VersionAsync(http.RequestAborted)))
                    throw ApiException.Bad($"the Docker engine of {engine.Name} is older than version 23, and would "
                        + "also delete all unused named volumes: set DOCKER_API_VERSION=1.41 to confirm that");
        var reports = await Task.WhenAll(engines.Select(PruneAsync));
        if (UserAgents.IsDocker(http.Request.Headers.UserAgent))
            reports = [.. reports, .. skipped.Select(ReportOfSkipped)];
        await JsonTree.RespondAsync(http, reports is [var only] ? only : Sum(reports));
    }

    /// <summary>Reports a skipped node as if it were a deleted object, because the Docker CLI prints nothing else. An
    /// error would abort <c>system prune</c>.</summary>
    private JsonObject ReportOfSkipped(NodeEngine engine)
    {
        var line = $"nothing on {engine.Name} (WARNING: the node is unreachable; prune again when it is back)";
        return kind switch
        {
            "containers" => new() { ["ContainersDeleted"] = new JsonArray(line) },
            "volumes" => new() { ["VolumesDeleted"] = new JsonArray(line) },
            "images" => new() { ["ImagesDeleted"] = new JsonArray(new JsonObject { ["Deleted"] = line }) },
            _ => new() { ["CachesDeleted"] = new JsonArray(line) },
        };
    }

    private static JsonObject Sum(JsonNode[] reports)
    {
        var sum = new JsonObject();
        foreach (var field in reports.SelectMany(report => report.Members()).GroupBy(member => member.Key))
            sum[field.Key] = field.SelectMany(member => member.Value.Items()).ToJson();
        sum["SpaceReclaimed"] = reports.Sum(report => report.Number("SpaceReclaimed"));
        return sum;
    }

    private async Task<(NodeEngine[] Reached, NodeEngine[] Skipped)> SelectAsync()
    {
        var view = context.Engines.For(http);
        if (!view.IsCluster || view.Engines.IsEmpty)
            return ([view.Local], []);
        var nodes = ListFilters.Unchecked(http)[EngineFilters.Node];
        if (kind == "volumes" && !EngineRemovals.MayPruneNamedVolumes(nodes.Count > 0, view.Engines.Length)
            && EnginePrune.IncludesNamedVolumes(http))
            throw ApiException.Bad("named volumes are pruned only on selected nodes: add --filter node=NAME");
        var reached = await view.FilterByNode(nodes)
            .CallAllAsync(Task.FromResult, NodeEngine.PingTimeout, http.RequestAborted);
        if (reached.Unreachable is [var first, ..] && (nodes.Count > 0 || reached.Found.IsEmpty))
            throw ApiException.Unavailable(first.Error, ErrorCodes.EngineUnreachable);
        reached.AddUnreachableHeader(http);
        return ([.. reached.Found.Select(one => one.Engine)], [.. reached.Unreachable.Select(one => one.Engine)]);
    }

    private async Task<JsonNode> PruneAsync(NodeEngine engine)
    {
        var prune = new EnginePrune(http, context, engine);
        var volumeRemoval =
            kind == "volumes" ? await EngineVolumeRemoval.PrepareAsync(context, engine, http.RequestAborted) : null;
        var report = kind switch
        {
            "containers" => await prune.PruneContainersAsync(),
            "volumes" => await prune.PruneVolumesAsync(),
            "images" => await prune.PruneImagesAsync(),
            _ => null,
        };
        report ??= await prune.ForwardAsync();
        if (volumeRemoval is not null)
            await volumeRemoval.RemoveRecordsAsync(report.Texts("VolumesDeleted"));
        return report;
    }
}
