using System.Text;

namespace Orchestrator.Core.Primitives;

/// <summary>Parses <c>key=value,key=value</c>, as in --mount and --publish. A quoted field may hold commas.</summary>
public static class CsvFields
{
    public static IReadOnlyList<KeyValuePair<string, string?>> ParsePairs(string text) =>
        Split(text).Select(ToPair).ToList();

    /// <summary>The key is converted to lower case. The value is null when there is no <c>=</c>.</summary>
    private static KeyValuePair<string, string?> ToPair(string field)
    {
        var parts = field.Split('=', 2);
        var key = parts[0].Trim().ToLowerInvariant();
        return key.Length == 0
            ? throw new FormatException($"the field \"{field}\" has no key: write key=value,key=value")
            : new(key, parts.ElementAtOrDefault(1));
    }

    public static IReadOnlyList<string> Split(string text)
    {
        var fields = new List<string>();
        var field = new StringBuilder();
        var quoted = false;
        for (var i = 0; i < text.Length; i++)
        {
            var c = text[i];
            if (c == '"' && quoted && i + 1 < text.Length && text[i + 1] == '"')
                field.Append(text[++i]);
            else if (c == '"' && (quoted || field.Length == 0))
                quoted = !quoted;
            else if (c == ',' && !quoted)
            {
                fields.Add(field.ToString());
                field.Clear();
            }
            else
                field.Append(c);
        }
        if (quoted)
            throw new FormatException("missing closing double quote");
        fields.Add(field.ToString());
        return fields;
    }

    /// <summary><c>true|false|1|0|yes|no|on|off</c>; a bare key means true.</summary>
    public static bool ParseBool(string key, string? value) => value?.ToLowerInvariant() switch
    {
        null or "true" or "1" or "t" or "yes" or "on" => true,
        "false" or "0" or "f" or "no" or "off" => false,
        _ => throw new FormatException($"{key}={value}: use true or false"),
    };

    public static string Required(string key, string? value) =>
        string.IsNullOrEmpty(value) ? throw new FormatException($"{key} needs a value: {key}=…") : value;
}
