using System.Text.Json.Nodes;

namespace Orchestrator.Client.Syntax;

/// <summary>--filter key=value, as the JSON of the <c>filters</c> query parameter.</summary>
public static class FilterSyntax
{
    public static string? ToJson(IReadOnlyList<KeyValuePair<string, string>> filters)
    {
        var json = new JsonObject(); // {"name":{"web":true,"db":true}}
        foreach (var (key, value) in filters)
            (json[key] ??= new JsonObject())[value] = true;
        return filters.Count == 0 ? null : json.ToJsonString();
    }

    /// <param name="allowed">keys this list understands; empty = leave that to the server</param>
    public static KeyValuePair<string, string> Parse(string text, params string[] allowed)
    {
        var key = KeyValues.KeyOf(text);
        if (key.Length == text.Length)
            throw new FormatException($"\"{text}\" is not key=value: write it like name=web");
        key = key.Trim().ToLowerInvariant();
        if (allowed.Length > 0 && !allowed.Contains(key, StringComparer.Ordinal))
            throw new FormatException($"unknown filter \"{key}\": valid filters are {string.Join(", ", allowed)}");
        return new(key, text[(KeyValues.KeyOf(text).Length + 1)..].Trim());
    }
}
