using System.Globalization;
using System.Text.Json;
using Orchestrator.Core.Primitives;

namespace Orchestrator.Core.Options;

/// <summary>General-purpose value types. A type with a syntax of its own is defined beside its feature.</summary>
public static class OptionTypes
{
    private const string Never = "never";

    public static OptionType<bool> Switch { get; } =
        Choice([("true", true), ("false", false)]) with { FlagKind = FlagKind.Switch };

    /// <summary>Null means <c>never</c>.</summary>
    public static OptionType<TimeSpan?> DurationOrNever { get; } = new("never|duration", text => text switch
    {
        Never => new(null),
        _ => DurationSyntax.TryParse(text, out var time) ? new(time) : new(null, "never or a duration such as 10m"),
    })
    {
        Normalize = text => text == Never ? text : NormalizeDuration(text),
    };

    /// <summary>A JSON array of strings. Any other stored text counts as a single item.</summary>
    public static OptionType<ImmutableArray<string>> JsonList { get; } = new("list", ParseJsonList)
    {
        FlagKind = FlagKind.EditableList, Empty = [], IsLenient = true,
    };

    public static OptionType<string> Text(string name) => new(name, text => new(text.Trim())) { Empty = "" };

    /// <param name="kind"><c>secret</c> or <c>config</c></param>
    public static OptionType<string> ObjectName(string kind) =>
        new(kind, text => text.Trim() is { Length: > 0 } name ? new(name) : new("", $"the name of a {kind}"))
        {
            Empty = "",
        };

    public static OptionType<string> Name(Func<string, bool> isValid, string expected) =>
        new("name", text => isValid(text) ? new(text) : new("", expected)) { Empty = "" };

    /// <summary>Items that commas or line breaks separate. An update adds and removes single items.</summary>
    /// <param name="parse">returns null for an invalid item</param>
    public static OptionType<ImmutableArray<T>> ItemList<T>(
        string name, Func<string, T?> parse, string syntax, int max, bool allowsCommas = false)
        where T : class
    {
        return new(name, Parse)
        {
            Empty = [],
            FlagKind = FlagKind.EditableList,
            AllowsCommas = allowsCommas,
            ItemKey = item => item.Split('=')[0],
            Normalize = text => Validated(text, Parse),
        };

        ParsedValue<ImmutableArray<T>> Parse(string text)
        {
            var items = SplitItems(text, allowsCommas);
            if (items.Length > max)
                return new([], $"at most {max} items");
            ImmutableArray<T> values = [.. items.Select(parse).OfType<T>()];
            return new(values, items.Length > 0 && values.Length == items.Length ? null : $"a list of {syntax}");
        }
    }

    public static string[] SplitItems(string text, bool allowsCommas) => text.Split(
        allowsCommas ? ['\n'] : [',', '\n'], StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);

    /// <returns>0 if the text is not a port number</returns>
    public static int ParsePort(string text) => ParseNumber(text, NumberStyles.None, 1, ushort.MaxValue).Value;

    /// <returns>NaN if the text is not a number, so that every range check fails</returns>
    internal static double ParseDecimal(string text) =>
        double.TryParse(text, NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture, out var number)
            ? number
            : double.NaN;

    /// <returns>the unchanged text</returns>
    /// <exception cref="FormatException">the parser rejects the text</exception>
    internal static string Validated<T>(string text, Func<string, ParsedValue<T>> parse)
    {
        parse(text).ValueOrThrow();
        return text;
    }

    public static OptionType<T> Choice<T>(
        (string Name, T Value)[] choices, StringComparison comparison = StringComparison.Ordinal)
    {
        var names = Array.ConvertAll(choices, choice => choice.Name);
        var expected = $"{string.Join(", ", names[..^1])} or {names[^1]}";
        return new(string.Join('|', names), Parse) { Choices = [.. names] };

        ParsedValue<T> Parse(string text)
        {
            foreach (var (name, value) in choices)
                if (name.Equals(text, comparison))
                    return new(value);
            return new(default!, expected);
        }
    }

    public static OptionType<int> Count(int min = 0, int max = int.MaxValue) =>
        new("uint", text => ParseNumber(text, NumberStyles.None, min, max))
        {
            Normalize = text => ulong.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var count)
                ? count.ToString(CultureInfo.InvariantCulture)
                : throw new FormatException($"\"{text}\" is not a non-negative integer"),
        };

    public static OptionType<int> Number(int min, int max) =>
        new("int", text => ParseNumber(text, NumberStyles.AllowLeadingSign, min, max))
        {
            Normalize = text => ParseNumber(text, NumberStyles.AllowLeadingSign, min, max).ValueOrThrow()
                .ToString(CultureInfo.InvariantCulture),
        };

    /// <param name="expected">describes the durations that <paramref name="isValid"/> accepts</param>
    public static OptionType<TimeSpan> Duration(string expected = "a duration", Func<TimeSpan, bool>? isValid = null) =>
        new("duration", text => DurationSyntax.TryParse(text, out var duration) && isValid?.Invoke(duration) != false
            ? new(duration)
            : new(default, $"{expected} such as 90s, 15m or 2h"))
        {
            Normalize = NormalizeDuration,
        };

    /// <summary>The same syntax, with null for an absent or invalid label.</summary>
    public static OptionType<T?> Optional<T>(OptionType<T> type)
        where T : struct
    {
        return new(type.Name, Parse) { FlagKind = type.FlagKind, Choices = type.Choices, Normalize = type.Normalize };

        ParsedValue<T?> Parse(string text)
        {
            var (value, expected) = type.Parse(text);
            return new(value, expected);
        }
    }

    private static string NormalizeDuration(string text) =>
        DurationSyntax.Format(DurationSyntax.ParseNanoseconds(text));

    private static ParsedValue<int> ParseNumber(string text, NumberStyles styles, int min, int max) =>
        int.TryParse(text, styles, CultureInfo.InvariantCulture, out var number) && number >= min && number <= max
            ? new(number)
            : new(0, $"an integer from {min} to {max}");

    private static ParsedValue<ImmutableArray<string>> ParseJsonList(string text)
    {
        var invalid = new ParsedValue<ImmutableArray<string>>([text], "a JSON array of strings");
        try
        {
            using var document = JsonDocument.Parse(text);
            var root = document.RootElement;
            return root.ValueKind == JsonValueKind.Array
                && root.EnumerateArray().All(item => item.ValueKind == JsonValueKind.String)
                ? new([.. root.EnumerateArray().Select(item => item.GetString()!)])
                : invalid;
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException or ArgumentException)
        {
            return invalid; // the last two are thrown for unpaired surrogates
        }
    }
}
