using System.Diagnostics;
using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;
using Orchestrator.Core.Primitives.Templates;

namespace Orchestrator.Core.Templating;

/// <summary>Go's built-in functions that <see cref="TemplateSyntax.File"/> adds. Errors never quote an argument, which
/// may be a secret.</summary>
/// <param name="toText">also charges the text to the template's budget</param>
internal sealed partial class GoFunctions(CallNode call, object[] arguments, Func<object, string> toText)
{
    public const string Names = "print, printf, println, len, slice, urlquery, lt, le, gt, ge";

    public static bool Has(string function) => Names.Split(", ").Contains(function);

    public static string? ProblemOf(string function, int count) => function switch
    {
        "len" when count != 1 => "len takes one argument",
        "printf" when count == 0 => "printf takes a format and its arguments",
        "slice" when count is 0 or > 3 => "slice takes a string and up to two indexes",
        "lt" or "le" or "gt" or "ge" when count != 2 => $"{function} takes two arguments",
        _ => null,
    };

    public object Invoke() => call.Function switch
    {
        "print" => Print(),
        "printf" => Printf(),
        "println" => string.Join(' ', arguments.Select(toText)) + "\n",
        "len" => arguments[0] is ImmutableSortedDictionary<string, string> map ? map.Count : (decimal)Bytes().Length,
        "slice" => Slice(),
        "urlquery" => string.Concat(BytesOf(Print()).Select(value => QueryEscape((char)value))),
        "lt" => Compare() < 0,
        "le" => Compare() <= 0,
        "gt" => Compare() > 0,
        "ge" => Compare() >= 0,
        _ => throw new UnreachableException(),
    };

    /// <summary>Go puts a space between two operands if neither is a string.</summary>
    private string Print() => string.Concat(arguments.Select((value, index) =>
        (index > 0 && value is not string && arguments[index - 1] is not string ? " " : "") + toText(value)));

    private static string QueryEscape(char value) => value switch
    {
        ' ' => "+",
        _ when char.IsAsciiLetterOrDigit(value) || value is '-' or '_' or '.' or '~' => value.ToString(),
        _ => $"%{(int)value:X2}",
    };

    /// <summary>Go measures and indexes a string in bytes.</summary>
    private byte[] Bytes() => arguments[0] is string text
        ? BytesOf(text)
        : throw Error($"{call.Function} takes a string");

    private byte[] BytesOf(string text) => LosslessUtf8.Encode(toText(text));

    private string Slice()
    {
        var bytes = Bytes();
        var (start, end) = (IndexAt(1, 0), IndexAt(2, bytes.Length));
        if (start < 0 || start > end || end > bytes.Length)
            throw Error("an index of slice is out of range");
        return LosslessUtf8.Decode(bytes.AsSpan((int)start..(int)end));

        decimal IndexAt(int place, int fallback) => arguments.ElementAtOrDefault(place) switch
        {
            null => fallback,
            decimal index => index,
            _ => throw Error("an index of slice must be an integer"),
        };
    }

    private int Compare() => arguments switch
    {
        [decimal left, decimal right] => left.CompareTo(right),
        [string left, string right] => BytesOf(left).AsSpan().SequenceCompareTo(BytesOf(right)),
        _ => throw Error($"{call.Function} compares two strings or two numbers"),
    };

    /// <summary>Fails where Go would write a marker such as <c>%!d(string=…)</c> into the file.</summary>
    private string Printf()
    {
        var next = 1;
        var text = Directive().Replace(toText(arguments[0]), directive =>
        {
            if (directive.Value == "%%")
                return "%";
            if (!directive.Groups["verb"].Success)
                throw Error("printf supports %s, %v, %q, %x, %d and %t, with the flags - and 0, a width and a "
                    + "precision");
            if (next == arguments.Length)
                throw Error("printf has fewer arguments than its format");
            return toText(Pad(Format(arguments[next++], directive), directive));
        });
        return next == arguments.Length ? text : throw Error("printf has more arguments than its format");
    }

    private string Format(object value, Match directive)
    {
        var verb = directive.Groups["verb"].Value;
        if (directive.Groups["precision"].Success)
        {
            if (value is not string whole)
                throw Error("printf supports a precision only for strings");
            var precision = NumberOf(directive, "precision");
            value = verb == "x"
                ? LosslessUtf8.Decode([.. BytesOf(whole).Take(precision)])
                : whole[..whole.EnumerateRunes().Take(precision).Sum(rune => rune.Utf16SequenceLength)];
        }
        return (verb, value) switch
        {
            ("v", _) or ("s", not (bool or decimal)) or ("d", decimal) or ("t", bool) => toText(value),
            ("q", string text) => Quote(BytesOf(text)),
            ("x", string text) => Convert.ToHexStringLower(BytesOf(text)),
            _ => throw Error($"an argument of printf has the wrong type for %{verb}"),
        };
    }

    private static string Pad(string text, Match directive)
    {
        var missing = Math.Max(NumberOf(directive, "width") - text.EnumerateRunes().Count(), 0);
        var flags = directive.Groups["flags"].Value;
        if (flags.Contains('-', StringComparison.Ordinal))
            return text + new string(' ', missing);
        if (flags.Length == 0)
            return new string(' ', missing) + text;
        var hasSign = directive.Groups["verb"].Value == "d" && text[0] == '-';
        return text.Insert(hasSign ? 1 : 0, new string('0', missing));
    }

    private static int NumberOf(Match directive, string group) =>
        int.Parse("0" + directive.Groups[group].Value, CultureInfo.InvariantCulture);

    /// <summary>Like Go's <c>strconv.Quote</c>.</summary>
    private static string Quote(ReadOnlySpan<byte> text)
    {
        const string Special = "\a\b\f\n\r\t\v\\\"", Letters = "abfnrtv\\\"";
        var quoted = new StringBuilder("\"");
        while (!text.IsEmpty)
        {
            if (LosslessUtf8.FirstRune(text) is not { } rune)
            {
                quoted.Append(CultureInfo.InvariantCulture, $"\\x{text[0]:x2}");
                text = text[1..];
                continue;
            }
            text = text[rune.Utf8SequenceLength..];
            var special = rune.IsAscii ? Special.IndexOf((char)rune.Value, StringComparison.Ordinal) : -1;
            quoted.Append(rune switch
            {
                _ when special >= 0 => $"\\{Letters[special]}",
                _ when IsPrintable(rune) => rune.ToString(),
                { IsAscii: true } => $"\\x{rune.Value:x2}",
                { IsBmp: true } => $"\\u{rune.Value:x4}",
                _ => $"\\U{rune.Value:x8}",
            });
        }
        return quoted.Append('"').ToString();
    }

    private static bool IsPrintable(Rune rune) => rune.Value == ' ' || Rune.GetUnicodeCategory(rune)
        is not ((>= UnicodeCategory.SpaceSeparator and <= UnicodeCategory.PrivateUse)
            or UnicodeCategory.OtherNotAssigned);

    private TemplateException Error(string problem) => new(problem, call.Position);

    [GeneratedRegex(
        "%%|%(?>(?<flags>[-0]*))(?<width>[0-9]{0,4})([.](?<precision>[0-9]{0,4}))?(?<verb>[svqxdt])?",
        RegexOptions.ExplicitCapture)]
    private static partial Regex Directive();
}
