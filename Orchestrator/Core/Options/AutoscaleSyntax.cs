using System.Globalization;
using Orchestrator.Core.Primitives;

namespace Orchestrator.Core.Options;

/// <summary>Parses an <see cref="AutoscalePolicy"/>, such as <c>min=2,max=20,cpu=70%</c>.</summary>
public static class AutoscaleSyntax
{
    private const int MaxReplicas = 1_000_000;
    private const int MaxRates = 8;
    private const double Mebibyte = 1024 * 1024;

    public static ImmutableArray<string> Keys { get; } =
    [
        "min", "max", "cpu", "memory", "rps", "query", "query-value", "predict", "tolerance", "up-window", "up-rate",
        "up-select", "up-tolerance", "down-window", "down-rate", "down-select", "down-tolerance",
    ];

    public static string KeyOf(AutoscaleMetric metric) => metric switch
    {
        AutoscaleMetric.Cpu => "cpu",
        AutoscaleMetric.Memory => "memory",
        AutoscaleMetric.Requests => "rps",
        AutoscaleMetric.Query => "query",
        AutoscaleMetric.QueryValue => "query-value",
    };

    public static ParsedValue<AutoscalePolicy?> Parse(string text)
    {
        try
        {
            return new(Read(Split(text)));
        }
        catch (FormatException e)
        {
            return new(null, e.Message);
        }
    }

    private static ILookup<string, string> Split(string text)
    {
        var fields = OptionTypes.SplitItems(text, allowsCommas: false)
            .Select(item => item.Split('=', 2, StringSplitOptions.TrimEntries))
            .ToLookup(
                pair => pair.Length == 2 ? pair[0] : throw Expected("KEY=VALUE pairs, such as min=2,max=20,cpu=70%"),
                pair => pair[1], StringComparer.Ordinal);
        foreach (var field in fields)
        {
            if (!Keys.Contains(field.Key))
                throw Expected($"one of the keys {string.Join(", ", Keys)} instead of '{field.Key}'");
            var limit = field.Key is "up-rate" or "down-rate" ? MaxRates : 1;
            if (field.Count() > limit)
                throw Expected($"{field.Key} at most {(limit == 1 ? "once" : $"{limit} times")}");
        }
        return fields;
    }

    private static AutoscalePolicy Read(ILookup<string, string> fields)
    {
        var max = ParseCount("max", fields["max"].FirstOrDefault() ?? throw Expected("a maximum, such as max=20"), 1);
        var min = ParseCount("min", fields["min"].FirstOrDefault() ?? "1", 0);
        if (min > max)
            throw Expected("min to be at most max");
        ImmutableArray<MetricTarget> targets =
        [
            .. Enum.GetValues<AutoscaleMetric>()
                .SelectMany(metric => fields[KeyOf(metric)].Select(value => ParseTarget(metric, value))),
        ];
        // Scaling between 0 and 1 depends only on incoming requests, and a fixed count needs no target.
        if (targets.IsEmpty && max > Math.Max(min, 1))
            throw Expected("a target, such as cpu=70%, memory=300M, rps=50 or query=100");
        if (targets.Count(target => target.IsQuery) > 1)
            throw Expected("either query or query-value");
        var predicts = fields["predict"].FirstOrDefault() switch
        {
            null or "false" => false,
            "true" => true,
            _ => throw Expected("predict to be true or false"),
        };
        if (predicts && !targets.IsEmpty && targets.All(target => target.IsQuery))
            throw Expected("a cpu, memory or rps target with predict=true, because only those have a history");
        return new(min, max, targets)
        {
            Predicts = predicts,
            Up = ParseRules(fields, "up", ScalingRules.DefaultUp),
            Down = ParseRules(fields, "down", ScalingRules.DefaultDown),
        };
    }

    private static MetricTarget ParseTarget(AutoscaleMetric metric, string text)
    {
        var isPercent = text.EndsWith('%') && metric is (AutoscaleMetric.Cpu or AutoscaleMetric.Memory);
        var isSize = metric == AutoscaleMetric.Memory && !isPercent;
        var digits = isPercent ? text[..^1] : text;
        var value = isSize ? ParseBytes(digits) : ParseNumber(digits);
        var minimum = isSize ? Mebibyte : 1e-6;
        return value >= minimum ? new(metric, value, isPercent) : throw Expected(metric switch
        {
            AutoscaleMetric.Cpu => "cpu to be a percentage or a number of cores above 0, such as 70% or 0.5",
            AutoscaleMetric.Memory => "memory to be a percentage or a size of at least 1M, such as 80% or 300M",
            _ => $"{KeyOf(metric)} to be a number above 0",
        });
    }

    private static ScalingRules ParseRules(ILookup<string, string> fields, string direction, ScalingRules defaults)
    {
        var (window, rate, select) = ($"{direction}-window", $"{direction}-rate", $"{direction}-select");
        var tolerances = fields[$"{direction}-tolerance"].Concat(fields["tolerance"]).Select(ParseTolerance).ToArray();
        return new(
            fields[window].FirstOrDefault() is { } text ? ParseWindow(window, text) : defaults.Window,
            fields.Contains(rate) ? [.. fields[rate].Select(value => ParseRate(rate, value))] : defaults.Rates)
        {
            Select = fields[select].FirstOrDefault() switch
            {
                null or "max" => RateSelection.Max,
                "min" => RateSelection.Min,
                "disabled" => RateSelection.Disabled,
                _ => throw Expected($"{select} to be max, min or disabled"),
            },
            Tolerance = tolerances.FirstOrDefault(defaults.Tolerance),
        };
    }

    private static TimeSpan ParseWindow(string key, string text) =>
        DurationSyntax.TryParse(text, out var time) && time.TotalHours is >= 0 and <= 1
            ? time
            : throw Expected($"{key} to be a duration up to 1h, such as 90s");

    private static double ParseTolerance(string text)
    {
        var percent = text.EndsWith('%') ? ParseNumber(text[..^1]) : double.NaN;
        return percent < 100 ? percent / 100 : throw Expected("a tolerance to be a percentage below 100, such as 10%");
    }

    private static ScalingRate ParseRate(string key, string text)
    {
        if (text.Split('/') is [var amount, var period])
        {
            var isPercent = amount.EndsWith('%');
            var count = ParseInteger(isPercent ? amount[..^1] : amount);
            if (count > 0 && DurationSyntax.TryParse(period, out var time) && time.TotalSeconds is >= 1 and <= 1800)
                return new(count, isPercent, time);
        }
        throw Expected($"{key} to be replicas or a percentage per 1s to 30m, such as 4/15s or 50%/1m");
    }

    private static int ParseCount(string key, string text, int minimum)
    {
        var count = ParseInteger(text);
        return count >= minimum ? count : throw Expected($"{key} to be an integer from {minimum} to {MaxReplicas}");
    }

    /// <returns>-1 if the text is invalid</returns>
    private static int ParseInteger(string text) =>
        int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var count) && count <= MaxReplicas
            ? count
            : -1;

    /// <returns>NaN if the text is invalid</returns>
    private static double ParseNumber(string text)
    {
        var number = OptionTypes.ParseDecimal(text);
        return number is >= 0 and <= 1e18 ? number : double.NaN;
    }

    private static double ParseBytes(string text)
    {
        try
        {
            // Kubernetes writes 300Mi.
            return SizeSyntax.ParseBytes(text.EndsWith('i') ? text + "B" : text);
        }
        catch (FormatException)
        {
            return double.NaN;
        }
    }

    private static FormatException Expected(string description) => new(description);
}
