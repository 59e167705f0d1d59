using System.Text.Json;
using Orchestrator.Core.Names;

namespace Orchestrator.NodeAgent.Runtime.Docker;

/// <summary>What lists and events are asked for.</summary>
internal static class Filters
{
    public static string Label(ClusterId cluster) => $"{LabelNames.ClusterId}={cluster.Value}";

    /// <summary>One of the values of a key is enough, except of labels: all of them.</summary>
    public static Dictionary<string, IDictionary<string, bool>> Of(
        params ReadOnlySpan<(string Key, string[] Values)> filters)
    {
        var map = new Dictionary<string, IDictionary<string, bool>>();
        foreach (var (key, values) in filters)
            map[key] = values.ToDictionary(value => value, _ => true);
        return map;
    }

    /// <summary>As a part of a query.</summary>
    public static string Write(params ReadOnlySpan<(string Key, string[] Values)> filters) => Uri.EscapeDataString(
        JsonSerializer.Serialize(Of(filters), EngineJson.Default.DictionaryStringIDictionaryStringBoolean));
}
