using System.Diagnostics;

namespace Orchestrator.Core.Primitives;

/// <summary>Creates tracing spans. Costs nothing without a listener.</summary>
public static class Spans
{
    public const string SourceName = "swarmnet";

    private static readonly ActivitySource Source = new(SourceName);

    /// <returns>null without a listener; dispose to end the span</returns>
    public static Activity? Start(string name) => Source.StartActivity(name);

    /// <summary>Starts a server span for a request, as a child of the client's span.</summary>
    /// <param name="parent">the client's <c>traceparent</c>; if null or invalid, a new trace starts</param>
    public static Activity? StartServer(string name, string? parent)
    {
        // Detach from the web server's activity: neither it nor its children are collected.
        Activity.Current = null;
        return Source.StartActivity(
            name, ActivityKind.Server,
            ActivityContext.TryParse(parent, traceState: null, isRemote: true, out var client) ? client : default);
    }
}
