using System.Globalization;
using Orchestrator.Client.Stacks.Reading;

namespace Orchestrator.Client.Stacks.Planning;

/// <summary>Reads a YAML map, collecting problems. It has no schema: unread keys are reported as unknown.</summary>
internal sealed class Section(YamlMap map, string path, ProblemList problems)
{
    private readonly HashSet<string> _readKeys = new(StringComparer.Ordinal);

    public SourceLocation Location => map.Location;

    public string Path => path;

    public ProblemList Problems => problems;

    public IEnumerable<YamlEntry> Entries => map.Entries;

    /// <summary>null when it is absent or empty.</summary>
    public YamlValue? Find(string key)
    {
        _readKeys.Add(key);
        return map.Find(key);
    }

    public bool Has(string key) => Find(key) is not null;

    public SourceLocation LocationOf(string key) => map.Find(key)?.Location ?? Location;

    /// <summary>How messages name a value: <c>services.web.image</c>.</summary>
    public string PathOf(string key) => path.Length == 0 ? key : $"{path}.{key}";

    public void Error(string text) => problems.Error(Location, $"{path}: {text}");

    /// <param name="location">overrides the key's location, for a problem on a later line</param>
    public void Error(string key, string text, SourceLocation? location = null) =>
        problems.Error(location ?? LocationOf(key), $"{PathOf(key)}: {text}");

    /// <inheritdoc cref="Error(string, string, SourceLocation?)"/>
    public void Warning(string key, string text, SourceLocation? location = null) =>
        problems.Warning(location ?? LocationOf(key), PathOf(key), text);

    public string? Text(string key) => Find(key) switch
    {
        null => null,
        YamlText text => text.Text,
        var other => TypeError(key, other, "a string"),
    };

    public bool? Flag(string key) =>
        Read(key, text => PlainScalars.ParseBool(text) ?? throw new FormatException("expected true or false"));

    public long? Integer(string key, long min = 0) => Read(key, text => ParseInteger(text, min));

    public ulong? Count(string key) => (ulong?)Integer(key);

    /// <summary>In nanoseconds.</summary>
    public long? Duration(string key) => Read(key, DurationSyntax.ParseNanoseconds);

    public long? Bytes(string key) => Read(key, SizeSyntax.ParseBytes);

    /// <summary>In NanoCPUs.</summary>
    public long? Cpus(string key) => Read(key, SizeSyntax.ParseNanoCpus);

    public double? Ratio(string key) => Read(key, text =>
        double.TryParse(text, NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture, out var ratio) && ratio <= 1
            ? ratio : throw new FormatException("expected a number from 0 to 1, such as 0.25"));

    public string? Choice(string key, params string[] allowed) => Text(key) is not { } text ? null
        : Array.Find(allowed, choice => string.Equals(choice, text, StringComparison.OrdinalIgnoreCase))
            ?? TypeError(key, map.Find(key)!, "one of " + string.Join(", ", allowed));

    /// <summary>A single string is read as a list of one.</summary>
    public ImmutableArray<YamlText> Texts(string key)
    {
        if (Find(key) is not { } value)
            return [];
        var items = ShortForms.List(value).Items;
        foreach (var item in items.Where(item => item is not YamlText))
            TypeError(key, item, "a string");
        return [.. items.OfType<YamlText>()];
    }

    public IReadOnlyList<string>? List(string key) =>
        Texts(key) is { IsEmpty: false } texts ? [.. texts.Select(text => text.Text)] : null;

    /// <summary>Items in their long form, or as text.</summary>
    public IEnumerable<YamlValue> Items(string key)
    {
        if (Find(key) is YamlList { Warning: { } warning })
            Warning(key, warning);
        if (Find(key) is not { } value)
            return [];
        if (value is YamlList list)
            return list.Items.Where(item => !item.IsNull);
        TypeError(key, value, "a list (each item starts with -)");
        return [];
    }

    /// <summary>A map, or a list of <c>NAME=value</c>.</summary>
    public IEnumerable<KeyValuePair<string, YamlText>> Pairs(string key)
    {
        if (Find(key) is not { } value)
            yield break;
        if (ShortForms.Pairs(value) is not { } pairs)
        {
            TypeError(key, value, "a map (NAME: value) or a list (- NAME=value)");
            yield break;
        }
        foreach (var entry in pairs.Entries)
        {
            if (entry.Value is not YamlText text)
            {
                TypeError($"{key}.{entry.Key}", entry.Value, "a string");
                continue;
            }
            if (PlainScalars.IsRewritten(text))
                problems.Warning(text.Location, $"{PathOf(key)}.{entry.Key}",
                    "the value is used as written, although Docker "
                    + "Compose would read it as a number, a Boolean or a date, and print it differently: quote it");
            yield return KeyValuePair.Create(entry.Key, text);
        }
    }

    /// <summary><see cref="Pairs"/>, sorted; null if there are none. A name without a value gets "".</summary>
    public IReadOnlyDictionary<string, string>? Map(string key)
    {
        var texts = Pairs(key).ToImmutableSortedDictionary(
            pair => pair.Key, pair => pair.Value.IsNull ? "" : pair.Value.Text, StringComparer.Ordinal);
        return texts.IsEmpty ? null : texts;
    }

    /// <summary>A nested section; null if it is absent.</summary>
    public Section? Child(string key) => Find(key) is { } value ? Of(value, PathOf(key)) : null;

    /// <summary>Reads a nested section, and reports its unread keys as unknown; null if it is absent.</summary>
    public T? ReadChild<T>(string key, Func<Section, T> read) where T : class => Child(key)?.ReadAll(read);

    /// <summary>Like <see cref="ReadChild"/>, for each map in a list.</summary>
    public List<T> ReadEach<T>(string key, Func<Section, T> read) =>
        [.. Sections(key).Select(section => section.ReadAll(read))];

    /// <summary>The items of a list of maps.</summary>
    public IEnumerable<Section> Sections(string key) =>
        Items(key).Select(item => Of(item, PathOf(key))).OfType<Section>();

    public T ReadAll<T>(Func<Section, T> read)
    {
        var result = read(this);
        ReportUnknownKeys();
        return result;
    }

    public Section? Of(YamlValue value, string childPath)
    {
        if (value is YamlMap inner)
            return new Section(inner, childPath, problems);
        if (!value.IsNull)
            problems.Error(value.Location, $"{childPath}: expected a map, but found {Excerpt.Kind(value)}: write "
                + "NAME: value, indented further than the parent key");
        return value.IsNull ? new Section(new YamlMap([], value.Location), childPath, problems) : null;
    }

    /// <summary>Nested sections by name, from a map or from a list of names.</summary>
    public IEnumerable<KeyValuePair<string, Section>> Children(string key)
    {
        if (Find(key) is not { } value)
            yield break;
        if (ShortForms.Names(value) is not { } named)
        {
            TypeError(key, value, "a map or a list of names");
            yield break;
        }
        foreach (var entry in named.Entries)
            if (Of(entry.Value, $"{PathOf(key)}.{entry.Key}") is { } child)
                yield return KeyValuePair.Create(entry.Key, child);
    }

    /// <summary>Warns that the key has no effect, unless its value is empty, false or 0.</summary>
    /// <param name="difference">see <see cref="ComposeProblem.Difference"/></param>
    public void Ignore(string key, string advice, bool zeroIsValue = false, string? difference = null)
    {
        if (Find(key) is not (null or YamlText { Text: "" or "false" or "0" } or YamlList { Items.IsEmpty: true })
            || (zeroIsValue && Find(key) is YamlText { Text: "0" }))
            problems.Warning(LocationOf(key), PathOf(key), $"has no effect: {advice}", difference);
    }

    public void ReportUnknownKeys()
    {
        foreach (var entry in map.Entries)
            if (!_readKeys.Contains(entry.Key) && !Interpolation.IsExtension(entry.Key))
                problems.Error(entry.KeyLocation, $"{PathOf(Excerpt.Of(entry.Key))}: unknown key. "
                    + (Suggestions.DidYouMean(Excerpt.Of(entry.Key), _readKeys)
                        ?? $"Valid keys: {string.Join(", ", _readKeys.Order(StringComparer.Ordinal))}"));
        // At the top level, an extension may define an anchor.
        if (path.Length > 0)
            ReportUnknownExtensions();
    }

    public void ReportUnknownExtensions()
    {
        foreach (var entry in map.Entries)
            if (Interpolation.IsExtension(entry.Key) && MisplacedExtensions.IsSwarmnetKey(entry.Key)
                && !_readKeys.Contains(entry.Key))
                Error(Excerpt.Of(entry.Key), $"unknown key. {MisplacedExtensions.AdviceFor(entry.Key, _readKeys)}",
                    entry.KeyLocation);
    }

    public T? Read<T>(string key, Func<string, T> parse)
        where T : struct
    {
        if (Text(key) is not { } text)
            return null;
        try
        {
            return parse(text);
        }
        catch (FormatException e)
        {
            var quoted = $"\"{Excerpt.Of(text)}\"";
            Error(key, e.Message.Contains(quoted, StringComparison.Ordinal) ? e.Message : $"{quoted}: {e.Message}");
            return null;
        }
    }

    private string? TypeError(string key, YamlValue value, string expected)
    {
        problems.Error(value.Location, $"{PathOf(key)}: expected {expected}, but found {Excerpt.Kind(value)}");
        return null;
    }

    private static long ParseInteger(string text, long min) =>
        long.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var number)
            && number >= min
            ? number
            : throw new FormatException($"expected an integer of at least {min}");
}
