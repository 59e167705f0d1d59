using System.Text.Json;

namespace Orchestrator.Manager.Api.Http;

/// <summary>The <c>filters</c> argument: <c>{"key":{"value":true}}</c>, or the older <c>{"key":["value"]}</c></summary>
internal sealed class ListFilters : FilterSet
{
    /// <exception cref="ApiException">malformed JSON, or a key that is not <paramref name="known"/></exception>
    public static ListFilters Of(HttpContext http, params ReadOnlySpan<string> known) =>
        RequireKnown(Unchecked(http), known);

    /// <summary>For filters that an engine validates.</summary>
    public static ListFilters Unchecked(HttpContext http)
    {
        var filters = new ListFilters();
        var text = http.Argument("filters");
        if (text.Length == 0)
            return filters;
        try
        {
            using var json = JsonDocument.Parse(text);
            filters.Read(json.RootElement);
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            throw ApiException.Bad("invalid filters: expected JSON such as {\"key\":{\"value\":true}}");
        }
        return filters;
    }

    /// <param name="pairs"><c>service=web</c></param>
    /// <exception cref="ApiException">a malformed pair, or a key that is not <paramref name="known"/></exception>
    public static void Validate(ImmutableArray<string> pairs, params ReadOnlySpan<string> known)
    {
        if (pairs.FirstOrDefault(pair => !pair.Contains('=', StringComparison.Ordinal)) is { } invalid)
            throw ApiException.Bad($"invalid filter '{invalid}': expected KEY=VALUE, such as service=web");
        RequireKnown(OfPairs(pairs), known);
    }

    private static T RequireKnown<T>(T filters, ReadOnlySpan<string> known) where T : FilterSet
    {
        foreach (var key in filters.Keys)
            if (!known.Contains(key))
                throw ApiException.Bad($"Invalid filter '{key}'");
        return filters;
    }

    private void Read(JsonElement root)
    {
        if (root.ValueKind == JsonValueKind.Null)
            return;
        foreach (var member in root.EnumerateObject())
            Values[member.Name] = member.Value.ValueKind == JsonValueKind.Array
                ? [.. member.Value.EnumerateArray().Select(value => value.GetString() ?? "")]
                : [.. member.Value.EnumerateObject().Select(value => value.Name)];
    }
}
