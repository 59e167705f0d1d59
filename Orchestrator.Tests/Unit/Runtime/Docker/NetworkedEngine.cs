using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Http;
using Orchestrator.Tests.Support.Runtime.Docker;

namespace Orchestrator.Tests.Unit.Runtime.Docker;

/// <summary>Fakes the engine's API for networks and created containers.</summary>
internal sealed class NetworkedEngine
{
    private readonly Lock _lock = new();
    private int _ids;

    /// <summary>The bodies of the create requests, in order.</summary>
    public List<JsonNode> Networks { get; } = [];

    public List<JsonNode> Containers { get; } = [];

    /// <summary><c>NETWORK CONTAINER OPTIONS</c></summary>
    public List<string> Connects { get; } = [];

    /// <summary>Intercepts each request. Returns true if it has sent the response.</summary>
    public Func<HttpContext, Task<bool>> Before { get; set; } = _ => Task.FromResult(false);

    public JsonNode? Network(string name) => Networks.Find(network => (string?)network["Name"] == name);

    public JsonNode AddNetwork(string json)
    {
        var network = JsonNode.Parse(json)!;
        network["Id"] = $"n{++_ids}";
        Networks.Add(network);
        return network;
    }

    public async Task ServeAsync(HttpContext context)
    {
        if (await Before(context))
            return;
        using var reader = new StreamReader(context.Request.Body);
        var body = await reader.ReadToEndAsync();
        var path = context.Request.Path.Value!.Split('/')[2..];
        Task answer;
        lock (_lock)
            answer = (context.Request.Method, path) switch
            {
                ("GET", ["networks"]) => context.Json(new JsonArray([.. Listed(context).Select(n => n.DeepClone())]).ToJsonString()),
                ("POST", ["networks", "create"]) => CreateNetworkAsync(context, body),
                ("POST", ["networks", var name, "connect"]) => ConnectAsync(context, name, JsonNode.Parse(body)!),
                ("DELETE", ["networks", var id]) => DeleteNetworkAsync(context, id),
                ("POST", ["containers", "create"]) => CreateContainerAsync(context, JsonNode.Parse(body)!),
                ("GET", ["containers", "json"]) => context.Json(new JsonArray([.. Containers.Select(Summary)]).ToJsonString()),
                ("GET", ["containers", var id, "json"]) => InspectAsync(context, id),
                ("POST", ["containers", var id, "start"]) => StartAsync(context, id),
                ("DELETE", ["containers", var id]) => context.Json("", Containers.RemoveAll(c => (string?)c["Id"] == id) > 0 ? 204 : 404),
                _ => context.Refuse(404, "page not found"),
            };
        await answer;
    }

    private IEnumerable<JsonNode> Listed(HttpContext context)
    {
        var filters = context.Request.Query["filters"].ToString();
        return filters.Length == 0 ? Networks : Networks.Where(network => network["Labels"]?["swarmnet.cluster.id"] is { } cluster
            && filters.Contains($"swarmnet.cluster.id={cluster}"));
    }

    private Task CreateNetworkAsync(HttpContext context, string body)
    {
        if (Network((string)JsonNode.Parse(body)!["Name"]!) is not null)
            return context.Refuse(409, "network exists");
        return context.Json($$"""{"Id":"{{AddNetwork(body)["Id"]}}"}""", 201);
    }

    private Task ConnectAsync(HttpContext context, string name, JsonNode body)
    {
        var id = (string)body["Container"]!;
        Connects.Add($"{name} {id} {body["EndpointConfig"]!["DriverOpts"]?["swarmnet.attach"]}");
        var container = Containers.Find(candidate => (string?)candidate["Id"] == id)!;
        container["NetworkingConfig"]!["EndpointsConfig"]![name] = body["EndpointConfig"]!.DeepClone();
        return context.Json("");
    }

    private Task DeleteNetworkAsync(HttpContext context, string id) =>
        context.Json("", Networks.RemoveAll(network => (string?)network["Id"] == id) > 0 ? 204 : 404);

    private Task CreateContainerAsync(HttpContext context, JsonNode container)
    {
        container["Id"] = $"c{++_ids}";
        Containers.Add(container);
        return context.Json($$"""{"Id":"{{container["Id"]}}"}""", 201);
    }

    private static JsonNode? Summary(JsonNode container) => new JsonObject
    {
        ["Id"] = (string?)container["Id"],
        ["State"] = "created",
        ["Labels"] = container["Labels"]!.DeepClone(),
        ["NetworkSettings"] = new JsonObject { [nameof(Networks)] = Endpoints(container).DeepClone() },
    };

    private Task InspectAsync(HttpContext context, string id) =>
        Containers.Find(candidate => (string?)candidate["Id"] == id) is not { } container
            ? context.Refuse(404, "gone")
            : context.Json(new JsonObject
            {
                ["Id"] = id,
                ["State"] = new JsonObject { ["Status"] = "created" },
                ["Config"] = new JsonObject { ["Labels"] = container["Labels"]!.DeepClone() },
                ["NetworkSettings"] = new JsonObject { [nameof(Networks)] = Endpoints(container).DeepClone() },
            }.ToJsonString());

    private Task StartAsync(HttpContext context, string id)
    {
        var container = Containers.Find(candidate => (string?)candidate["Id"] == id);
        return container is null || Endpoints(container).AsObject().Any(network => Network(network.Key) is null)
            ? context.Refuse(404, "something is not there")
            : context.Json("", 204);
    }

    private static JsonNode Endpoints(JsonNode container) =>
        container["NetworkingConfig"]?["EndpointsConfig"] ?? new JsonObject();
}
