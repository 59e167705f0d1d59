using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using System.Text.Json.Nodes;
using Orchestrator.Core.Plugins;

namespace Orchestrator.Tests.Unit.Builders;

/// <summary>One enabled sink plugin that keeps what it accepts.</summary>
internal sealed class SinkRecorder : IPlugins
{
    private int _refused;

    public static PluginRecord Record { get; } = new()
    {
        Name = "sink", Enabled = true, Points = ExtensionPoints.Events | ExtensionPoints.Logs | ExtensionPoints.Metrics,
    };

    public ConcurrentQueue<JsonNode> Bodies { get; } = new();

    public bool IsDown { get; set; }

    public int Refused => _refused;

    public async IAsyncEnumerable<ImmutableArray<PluginRecord>> WatchAsync([EnumeratorCancellation] CancellationToken ct)
    {
        yield return [Record];
        await new TaskCompletionSource().Task.WaitAsync(ct);
    }

    public Task<PluginResponse> CallAsync(PluginRecord plugin, PluginCall request, CancellationToken ct)
    {
        if (IsDown)
        {
            Interlocked.Increment(ref _refused);
            throw new PluginUnavailableException(plugin.Name, "it is restarting");
        }
        Bodies.Enqueue(JsonNode.Parse(request.Body.Span)!);
        return Task.FromResult(new PluginResponse(200, default));
    }

    public ILocalPlugin StartLocal(string name, ExtensionPoints point, IReadOnlyDictionary<string, string> settings) =>
        throw new NotSupportedException();
}
