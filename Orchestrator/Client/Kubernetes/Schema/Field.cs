using System.Globalization;
using Orchestrator.Client.Stacks;
using Orchestrator.Client.Stacks.Reading;

namespace Orchestrator.Client.Kubernetes.Schema;

/// <summary>A value of a manifest, which may be absent. Its type was checked by <see cref="SchemaCheck"/>.</summary>
/// <param name="owner">the kind and name of the object</param>
/// <param name="location">the source location of the value, or of the nearest parent that exists</param>
internal sealed class Field(
    YamlValue? value, SourceLocation location, string owner, string path, ManifestProblems problems)
{
    public YamlValue? Value => value;

    public SourceLocation Location => location;

    public bool Exists => value is { IsNull: false };

    /// <summary>Null if it is absent or empty.</summary>
    public string? Text => value is YamlText { IsNull: false, Text.Length: > 0 } text ? text.Text : null;

    public long? Number => Text is { } text ? ParseNumber(text) : null;

    public bool? Flag => Text is { } text ? PlainScalars.ParseBool(text) : null;

    public bool IsTrue => Flag == true;

    public Field[] Items => value is YamlList list
        ? [.. list.Items.Index().Where(item => !item.Item.IsNull)
            .Select(item => new Field(item.Item, item.Item.Location, owner, $"{path}[{item.Index}]", problems))]
        : [];

    public string[] Texts => [.. Items.Select(item => item.Text ?? "")];

    /// <summary>Unlike the indexer, does not mark the fields as translated.</summary>
    public IEnumerable<(string Key, Field Field)> Entries =>
        ((value as YamlMap)?.Entries ?? []).Select(entry => (entry.Key, Child(entry.Key, entry)));

    public ImmutableSortedDictionary<string, string> Map => Entries.ToImmutableSortedDictionary(
        entry => entry.Key, entry => entry.Field.Text ?? "", StringComparer.Ordinal);

    /// <summary>Reads a field, which then counts as translated.</summary>
    public Field this[string key]
    {
        get
        {
            var entry = (value as YamlMap)?.Entries.FirstOrDefault(entry => entry.Key == key);
            if (entry is not null)
                problems.Read.Add(entry.Value);
            return Child(key, entry);
        }
    }

    public static Field Of(Manifest manifest, ManifestProblems problems) =>
        new(manifest.Body, manifest.Location, $"{Excerpt.Of(manifest.Kind)} {Excerpt.Of(manifest.Name)}", "", problems);

    /// <summary>YAML 1.1, as Kubernetes reads it: a leading zero means octal.</summary>
    public static long? ParseNumber(string text) => text switch
    {
        ['0', 'x', _, ..] and { Length: < 16 } when text[2..].All(char.IsAsciiHexDigit) => Convert.ToInt64(text, 16),
        ['0', 'o', _, ..] => ParseOctal(text[2..]),
        ['0', _, ..] => ParseOctal(text),
        _ => long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var number) ? number : null,
    };

    /// <summary>Counts fields as translated although their values are not needed, to avoid a warning.</summary>
    public void MarkRead(params IEnumerable<string> keys)
    {
        foreach (var key in keys)
            _ = this[key];
    }

    /// <summary>Wraps a substring of this value, so that its problems are reported at this field.</summary>
    public Field WithText(string text) => new(new YamlText(text, true, location), location, owner, path, problems);

    public void Error(string text) => problems.List.Error(location, $"{Subject}: {text}");

    public void Warn(string text) => problems.List.Warning(location, Subject, text);

    /// <summary>Warns that the value is not translated, so that its fields need no warnings.</summary>
    public void Skip(string text)
    {
        Warn(text);
        problems.Skipped.Add(value!);
    }

    private string Subject => path.Length == 0 ? owner : $"{owner}: {path}";

    private static long? ParseOctal(string text) =>
        text.Length < 20 && text.All(c => c is >= '0' and <= '7') ? Convert.ToInt64(text, 8) : null;

    private Field Child(string key, YamlEntry? entry) => new(entry?.Value, entry?.KeyLocation ?? location, owner,
        path.Length == 0 ? Excerpt.Of(key) : $"{path}.{Excerpt.Of(key)}", problems);
}
