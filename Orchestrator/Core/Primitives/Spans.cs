using System.Diagnostics;

namespace Orchestrator.Core.Primitives;

/// <summary>Makes what traces consist of: what has a beginning and an end. Free while nobody collects it.</summary>
public static class Spans
{
    public const string SourceName = "swarmnet";

    private static readonly ActivitySource Own = new(SourceName);

    /// <returns>null when nobody collects; ends when disposed</returns>
    public static Activity? Start(string name) => Own.StartActivity(name);

    /// <summary>A request, as a part of what its client does.</summary>
    /// <param name="parent">the client's <c>traceparent</c>; null or nonsense: it begins here</param>
    public static Activity? Answer(string name, string? parent)
    {
        // The web server has one of its own there, which nobody collects, nor what belongs to it.
        Activity.Current = null;
        return Own.StartActivity(
            name, ActivityKind.Server,
            ActivityContext.TryParse(parent, traceState: null, isRemote: true, out var client) ? client : default);
    }
}
