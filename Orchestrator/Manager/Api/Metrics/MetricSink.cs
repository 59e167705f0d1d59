using System.Text.Json;
using DotNext.Buffers;
using Microsoft.Extensions.Logging;
using Orchestrator.Core.Logging;
using Orchestrator.Core.Plugins;

namespace Orchestrator.Manager.Api.Metrics;

/// <summary>Sends this node's metrics to plugins. A missed sample is not retried: the next one replaces it.</summary>
internal sealed class MetricSink(ApiContext context, IPlugins plugins, string hostname)
{
    public const string Route = "/v1/sink/metrics";

    public static readonly TimeSpan Interval = TimeSpan.FromSeconds(15);

    public SinkLoops Loops(ILoggerFactory loggers)
    {
        var log = loggers.For("Api.Metrics.MetricSink");
        return new SinkLoops(
            plugins, ExtensionPoints.Metrics, (plugin, ct) => RunAsync(new SinkCaller(plugins, plugin, Route, log), ct),
            context.Time, log);
    }

    private async Task RunAsync(SinkCaller sink, CancellationToken ct)
    {
        using var timer = new PeriodicTimer(Interval, context.Time);
        do
        {
            using var text = new PoolingArrayBufferWriter<byte>();
            await context.Metrics.WriteAsync(text, ct);
            await sink.TrySendAsync(BodyOf(text.WrittenMemory), ct);
        }
        while (await timer.WaitForNextTickAsync(ct));
    }

    /// <summary>Not pooled: a request that has timed out may still be reading it.</summary>
    private byte[] BodyOf(ReadOnlyMemory<byte> metrics)
    {
        using var body = new PoolingArrayBufferWriter<byte>();
        using (var json = new Utf8JsonWriter(body))
        {
            json.WriteStartObject();
            json.WriteString("node", hostname);
            json.WriteString("nodeId", context.Node.Status.NodeId?.Value ?? "");
            json.WriteString("time", context.Time.GetUtcNow().UtcDateTime);
            json.WriteString("metrics", metrics.Span);
            json.WriteEndObject();
        }
        return body.WrittenMemory.ToArray();
    }
}
