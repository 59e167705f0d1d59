namespace Orchestrator.Client.Stacks.Reading;

/// <summary>How a value is merged with that of an earlier file.</summary>
internal enum MergeTag
{
    None,

    /// <summary><c>!reset</c> removes the earlier value.</summary>
    Reset,

    /// <summary><c>!override</c> replaces the earlier value.</summary>
    Override,
}

/// <summary>A YAML value with its location. Scalars, including numbers, keep their source text.</summary>
internal abstract record YamlValue(SourceLocation Location)
{
    protected const long Overhead = 16;

    public MergeTag Tag { get; init; }

    /// <summary>The approximate size in bytes, with all aliases expanded.</summary>
    public abstract long Size { get; }

    public virtual bool IsNull => false;
}

internal sealed record YamlText(string Text, bool IsQuoted, SourceLocation Location) : YamlValue(Location)
{
    public override long Size => Overhead + Text.Length;

    public override bool IsNull => !IsQuoted && Text is "" or "~" or "null" or "Null" or "NULL";

    /// <summary>The text before interpolation; null if it has no variables.</summary>
    public string? Written { get; init; }

    /// <summary>By name: true for a variable that supplied a value, false for an unset one without a default.</summary>
    public IReadOnlyDictionary<string, bool>? Variables { get; init; }

    public static YamlText Null(SourceLocation location) => new("", false, location);
}

internal sealed record YamlList(ImmutableArray<YamlValue> Items, SourceLocation Location) : YamlValue(Location)
{
    public override long Size { get; } = Overhead + Items.Sum(item => item.Size);

    /// <summary>A warning from the merge that produced this list; reported when the list is used.</summary>
    public string? Warning { get; init; }
}

internal sealed record YamlMap(ImmutableArray<YamlEntry> Entries, SourceLocation Location) : YamlValue(Location)
{
    public override long Size { get; } =
        Overhead + Entries.Sum(entry => Overhead + entry.Key.Length + entry.Value.Size);

    /// <summary>null if the key is absent or its value is null.</summary>
    public YamlValue? Find(string key) =>
        Entries.FirstOrDefault(entry => entry.Key == key)?.Value is { IsNull: false } value ? value : null;

    public YamlMap With(string key, YamlValue value) => new(
        [.. Entries.Where(entry => entry.Key != key), new YamlEntry(key, value.Location, value)],
        Location) { Tag = Tag };

    public YamlMap Without(string key) => new([.. Entries.Where(entry => entry.Key != key)], Location) { Tag = Tag };
}

internal sealed record YamlEntry(string Key, SourceLocation KeyLocation, YamlValue Value);
