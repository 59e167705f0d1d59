using System.Globalization;
using Orchestrator.Client.Kubernetes.Schema;
using Orchestrator.Client.Stacks.Reading;

namespace Orchestrator.Client.Kubernetes.Translation;

/// <summary>Kubernetes' numbers with units, such as <c>100m</c>, <c>128M</c> and <c>128Mi</c>.</summary>
internal static class Quantity
{
    public const long Nano = 1_000_000_000;

    private static readonly (string Suffix, decimal Factor)[] Units =
    [
        ("Ki", 1L << 10), ("Mi", 1L << 20), ("Gi", 1L << 30), ("Ti", 1L << 40), ("Pi", 1L << 50), ("Ei", 1L << 60),
        ("n", 1e-9m), ("u", 1e-6m), ("m", 1e-3m), ("k", 1e3m), ("M", 1e6m), ("G", 1e9m), ("T", 1e12m), ("P", 1e15m),
        ("E", 1e18m), ("", 1),
    ];

    /// <returns>the value times the scale, rounded up; null if the text is invalid or too large</returns>
    public static long? Parse(string text, long scale = 1)
    {
        var (suffix, factor) = Units.First(unit => text.EndsWith(unit.Suffix, StringComparison.Ordinal));
        var styles = NumberStyles.AllowDecimalPoint | (suffix.Length == 0 ? NumberStyles.AllowExponent : 0);
        return decimal.TryParse(text[..^suffix.Length].TrimStart('+'), styles, CultureInfo.InvariantCulture, out var n)
            && n <= long.MaxValue / factor / scale
            ? (long)Math.Ceiling(n * factor * scale)
            : null;
    }

    /// <returns>null if the field is absent or invalid, which is reported</returns>
    public static long? Of(Field field, long scale = 1)
    {
        if (field.Text is not { } text)
            return null;
        var value = Parse(text, scale);
        if (value is null)
            field.Error($"expected a quantity such as 250m, 2 or 128Mi, not \"{Excerpt.Of(text)}\"");
        return value;
    }

    public static long? IntOrPercent(Field field, long total, bool roundsUp, string? fallback = null)
    {
        if ((field.Text ?? fallback) is not { } text)
            return null;
        if (Field.ParseNumber(text.TrimEnd('%')) is { } number and <= int.MaxValue)
            return text.EndsWith('%') ? ((number * total) + (roundsUp ? 99 : 0)) / 100 : number;
        field.Error($"expected a number or a percentage, not \"{Excerpt.Of(text)}\"");
        return null;
    }
}
