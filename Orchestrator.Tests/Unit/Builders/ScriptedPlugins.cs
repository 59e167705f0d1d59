using System.Collections.Concurrent;
using System.Text;
using System.Text.Json.Nodes;
using Orchestrator.Core.Plugins;

namespace Orchestrator.Tests.Unit.Builders;

/// <summary>Plugins without processes, which respond as the test says.</summary>
internal sealed class ScriptedPlugins : IPlugins
{
    public ConcurrentQueue<JsonNode> Requests { get; } = new();

    /// <summary>Takes the plugin's name and the request.</summary>
    public Func<string, JsonNode, Task<PluginResponse>> Respond { get; set; } =
        static (name, _) => throw new PluginUnavailableException(name, "it has crashed: its last output", "it is not running");

    public static Task<PluginResponse> Ok(string json) => Task.FromResult(new PluginResponse(200, Encoding.UTF8.GetBytes(json)));

    public static PluginRecord Enabled(string name, ExtensionPoints point) =>
        new() { Name = name, Enabled = true, Points = point };

    public async Task<PluginResponse> CallAsync(PluginRecord plugin, PluginCall request, CancellationToken ct)
    {
        var body = JsonNode.Parse(request.Body.Span)!;
        Requests.Enqueue(body);
        return await Respond(plugin.Name, body).WaitAsync(ct);
    }

    public IAsyncEnumerable<ImmutableArray<PluginRecord>> WatchAsync(CancellationToken ct) => NoPlugins.Instance.WatchAsync(ct);

    public ILocalPlugin StartLocal(string name, ExtensionPoints point, IReadOnlyDictionary<string, string> settings) =>
        NoPlugins.Instance.StartLocal(name, point, settings);
}
