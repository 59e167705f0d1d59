using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Orchestrator.Core.Plugins;

namespace Orchestrator.Manager.Sessions.Secrets;

internal static class SecretProviderCall
{
    public const string Route = "/v1/secrets/get";

    /// <summary>The exclusive upper limit of a value's size, as for a stored secret.</summary>
    public const int ValueBytes = 512_000;

    public static PluginCall Of(StateSnapshot state, ServiceTask task, Secret secret)
    {
        var spec = state.SpecOf(task);
        var request = new JsonObject
        {
            ["namespace"] = Namespaces.FromStored(secret.Namespace),
            ["secret"] = new JsonObject
            {
                ["id"] = secret.Id.Value, ["name"] = secret.Name, ["version"] = secret.Number,
                ["labels"] = ToJson(secret.Labels), ["options"] = ToJson(secret.Driver!.Options),
            },
            ["service"] = new JsonObject
            {
                ["id"] = task.ServiceId.Value, ["name"] = spec.Name, ["labels"] = ToJson(spec.Labels),
            },
            ["task"] = new JsonObject { ["id"] = task.Id.Value, ["slot"] = task.Slot },
            ["node"] = new JsonObject
            {
                ["id"] = task.NodeId?.Value,
                ["hostname"] = task.NodeId is { } node ? state.Node(node)?.Description.Hostname : null,
            },
        };
        return new PluginCall(Route, Encoding.UTF8.GetBytes(request.ToJsonString()));
    }

    /// <param name="problem">never quotes the body, which may hold the value</param>
    /// <returns>empty if there is a problem</returns>
    public static byte[] ReadValue(PluginResponse response, out string problem)
    {
        var value = response.IsSuccess ? Decode(response.Body) : null;
        problem = value switch
        {
            _ when !response.IsSuccess => response.Error,
            null => "its response is not a JSON object with a \"value\" in base64",
            [] => "the value is empty",
            { Length: >= ValueBytes } => $"the value must be smaller than {ValueBytes} bytes",
            _ => "",
        };
        return value is not null && problem.Length == 0 ? value : [];
    }

    private static byte[]? Decode(ReadOnlyMemory<byte> body)
    {
        try
        {
            using var document = JsonDocument.Parse(body);
            return document.RootElement.TryGetProperty("value", out var value)
                && value.TryGetBytesFromBase64(out var data) ? data : null;
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            return null;
        }
    }

    private static JsonObject ToJson(ImmutableSortedDictionary<string, string> map) =>
        new(map.Select(pair => KeyValuePair.Create(pair.Key, (JsonNode?)pair.Value)));
}
