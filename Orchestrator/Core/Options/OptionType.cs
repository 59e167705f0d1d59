namespace Orchestrator.Core.Options;

public enum FlagKind
{
    Value,

    Switch,

    /// <summary>Repeatable. The values are joined with commas and replace the option's previous value.</summary>
    List,

    /// <summary>Repeatable. An update edits single items with <c>--FLAG-add</c> and <c>--FLAG-rm</c>.</summary>
    EditableList,
}

/// <param name="Expected">null if the text is valid; otherwise a noun phrase that describes valid values</param>
public readonly record struct ParsedValue<T>(T Value, string? Expected = null)
{
    public T ValueOrThrow() => Expected is null ? Value : throw new FormatException($"expected {Expected}");
}

/// <summary>The syntax of an option's value. An option is set with a CLI flag, and stored as a label.</summary>
/// <param name="Name">the placeholder for the value in help</param>
public abstract record OptionType(string Name)
{
    public FlagKind FlagKind { get; init; }

    /// <summary>Identifies an item of an <see cref="OptionTypes.ItemList"/>; null for other types.</summary>
    public Func<string, string>? ItemKey { get; init; }

    /// <summary>Only line breaks separate the items.</summary>
    public bool AllowsCommas { get; init; }

    /// <summary>The value is a command or a request, which may contain a password.</summary>
    public bool IsConfidential { get; init; }

    public ImmutableArray<string> Choices { get; init; } = [];

    /// <summary>Converts the argument of a flag to a label value. An empty result removes the label.</summary>
    /// <exception cref="FormatException">the argument is invalid</exception>
    public Func<string, string> Normalize { get; init; } = text => text;
}

/// <param name="Parse">never throws: a version that did not know a label stored it without validation</param>
public sealed record OptionType<T>(string Name, Func<string, ParsedValue<T>> Parse) : OptionType(Name)
{
    /// <summary>The value of an absent option that declares no default.</summary>
    public T Empty { get; init; } = default!;

    /// <summary>If a stored label is invalid, use the parser's fallback value instead of the default.</summary>
    public bool IsLenient { get; init; }
}
