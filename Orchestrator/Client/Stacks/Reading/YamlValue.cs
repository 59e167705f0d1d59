namespace Orchestrator.Client.Stacks.Reading;

/// <summary>How a value is merged with that of an earlier file.</summary>
internal enum YamlMark
{
    None,

    /// <summary><c>!reset</c> removes the earlier value.</summary>
    Reset,

    /// <summary><c>!override</c> replaces the earlier value.</summary>
    Override,
}

/// <summary>A YAML value with its location. Scalars, including numbers, keep their source text.</summary>
internal abstract record YamlValue(ComposePlace Place)
{
    protected const long OwnWeight = 16;

    public YamlMark Mark { get; init; }

    /// <summary>The approximate size in bytes, with all aliases expanded.</summary>
    public abstract long Weight { get; }

    public virtual bool IsNull => false;
}

internal sealed record YamlText(string Text, bool IsQuoted, ComposePlace Place) : YamlValue(Place)
{
    public override long Weight => OwnWeight + Text.Length;

    public override bool IsNull => !IsQuoted && Text is "" or "~" or "null" or "Null" or "NULL";

    public static YamlText Null(ComposePlace place) => new("", false, place);
}

internal sealed record YamlList(ImmutableArray<YamlValue> Items, ComposePlace Place) : YamlValue(Place)
{
    public override long Weight { get; } = OwnWeight + Items.Sum(item => item.Weight);

    /// <summary>A warning from the merge that produced this list; reported when the list is used.</summary>
    public string? Warning { get; init; }
}

internal sealed record YamlMap(ImmutableArray<YamlEntry> Entries, ComposePlace Place) : YamlValue(Place)
{
    public override long Weight { get; } =
        OwnWeight + Entries.Sum(entry => OwnWeight + entry.Key.Length + entry.Value.Weight);

    /// <summary>null if the key is absent or its value is null.</summary>
    public YamlValue? Find(string key) =>
        Entries.FirstOrDefault(entry => entry.Key == key)?.Value is { IsNull: false } value ? value : null;

    public YamlMap With(string key, YamlValue value) => new(
        [.. Entries.Where(entry => entry.Key != key), new YamlEntry(key, value.Place, value)], Place) { Mark = Mark };

    public YamlMap Without(string key) => new([.. Entries.Where(entry => entry.Key != key)], Place) { Mark = Mark };
}

internal sealed record YamlEntry(string Key, ComposePlace KeyPlace, YamlValue Value);
