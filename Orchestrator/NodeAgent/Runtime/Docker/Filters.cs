using System.Text.Json;
using Orchestrator.Core.Names;

namespace Orchestrator.NodeAgent.Runtime.Docker;

internal static class Filters
{
    public static string Label(ClusterId cluster) => $"{LabelNames.ClusterId}={cluster.Value}";

    /// <summary>The engine matches any value of a key, except for labels, which must all match.</summary>
    public static Dictionary<string, IDictionary<string, bool>> Of(
        params ReadOnlySpan<(string Key, string[] Values)> filters)
    {
        var map = new Dictionary<string, IDictionary<string, bool>>();
        foreach (var (key, values) in filters)
            map[key] = values.ToDictionary(value => value, _ => true);
        return map;
    }

    public static string Write(params ReadOnlySpan<(string Key, string[] Values)> filters) => Uri.EscapeDataString(
        JsonSerializer.Serialize(Of(filters), EngineJson.Default.DictionaryStringIDictionaryStringBoolean));
}
