namespace Orchestrator.Client.Stacks.Reading;

/// <summary>What a value does to the one of an earlier file.</summary>
internal enum YamlMark
{
    None,

    /// <summary><c>!reset</c>: the earlier one goes.</summary>
    Reset,

    /// <summary><c>!override</c>: it stands in place of the earlier one.</summary>
    Override,
}

/// <summary>A value of a file, which knows its line. Texts stay as they were written, numbers too.</summary>
internal abstract record YamlValue(ComposePlace Place)
{
    protected const long OwnWeight = 16;

    public YamlMark Mark { get; init; }

    /// <summary>Bytes that it stands for, each use of an anchor counted.</summary>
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

    /// <summary>About the merge that has made this list; reported when the list is used.</summary>
    public string? Warning { get; init; }
}

internal sealed record YamlMap(ImmutableArray<YamlEntry> Entries, ComposePlace Place) : YamlValue(Place)
{
    public override long Weight { get; } =
        OwnWeight + Entries.Sum(entry => OwnWeight + entry.Key.Length + entry.Value.Weight);

    /// <summary>null when there is none, or an empty one.</summary>
    public YamlValue? Find(string key) =>
        Entries.FirstOrDefault(entry => entry.Key == key)?.Value is { IsNull: false } value ? value : null;

    public YamlMap With(string key, YamlValue value) => new(
        [.. Entries.Where(entry => entry.Key != key), new YamlEntry(key, value.Place, value)], Place) { Mark = Mark };

    public YamlMap Without(string key) => new([.. Entries.Where(entry => entry.Key != key)], Place) { Mark = Mark };
}

internal sealed record YamlEntry(string Key, ComposePlace KeyPlace, YamlValue Value);
