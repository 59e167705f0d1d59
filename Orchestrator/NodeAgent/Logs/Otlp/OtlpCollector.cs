namespace Orchestrator.NodeAgent.Logs.Otlp;

/// <summary>The OpenTelemetry collector or log store that receives the logs of this node's tasks.</summary>
/// <param name="Url">with the path of the HTTP route or of the gRPC method</param>
public sealed record OtlpCollector(Uri Url, bool IsGrpc)
{
    /// <summary>They may hold credentials, and are never logged.</summary>
    public ImmutableSortedDictionary<string, string> Headers { get; init; } = StringMap.Empty;

    /// <summary>Added to each task's own resource attributes.</summary>
    public ImmutableSortedDictionary<string, string> Attributes { get; init; } = StringMap.Empty;
}
