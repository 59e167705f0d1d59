using System.Globalization;
using Microsoft.Extensions.Logging;

namespace Orchestrator.Core.Logging;

/// <summary>The daemon's log levels, overall and per area. They can be changed at run time.</summary>
public sealed class LogLevels
{
    public const string Usual = "info";

    /// <summary>The area of the underlying web server.</summary>
    private const string Http = "http";

    private static readonly ImmutableArray<string> Areas =
    [
        "agents", "api", "consensus", "dispatching", "hosting", Http, "managers", "networking", "orchestration",
        "plugins", "runtime",
    ];

    /// <summary>The area <c>hosting</c> also covers these categories.</summary>
    private static readonly ImmutableArray<string> HostingModules =
        ["Configuration", "Diagnostics", "Infrastructure", "NodeMembership", "Recovery", "Roles", "WebUi"];

    private static readonly ImmutableArray<KeyValuePair<string, LogLevel>> Names =
    [
        new("trace", LogLevel.Trace), new("debug", LogLevel.Debug), new(Usual, LogLevel.Information),
        new("warning", LogLevel.Warning), new("error", LogLevel.Error),
    ];

    private volatile Choice _choice;

    /// <inheritdoc cref="Set"/>
    public LogLevels(string text = Usual) => _choice = Read(text);

    /// <param name="text">an overall level, per-area levels, or both: <c>warning,agents=debug</c>; omitted levels are
    /// reset to the default</param>
    /// <exception cref="FormatException">unknown level or area</exception>
    public void Set(string text) => _choice = Read(text);

    /// <summary>In the format that <see cref="Set"/> accepts.</summary>
    public override string ToString() => string.Join(',', _choice.ByArea
        .Select(area => $"{area.Key}={NameOf(area.Value)}").Prepend(NameOf(_choice.All)));

    public bool Allows(string? category, LogLevel level)
    {
        var choice = _choice;
        var area = AreaOf(category);
        if (!choice.ByArea.IsEmpty && choice.ByArea.TryGetValue(area, out var areaLevel))
            return level >= areaLevel;
        // The web server's per-request logs are only useful to its developers.
        return level >= choice.All && (area != Http || level >= LogLevel.Warning);
    }

    private static string AreaOf(string? category)
    {
        if (category is null || !category.StartsWith(LogCategories.Prefix, StringComparison.Ordinal))
            return category?.StartsWith("Microsoft.", StringComparison.Ordinal) == true ? Http : "";
        var name = category.AsSpan(LogCategories.Prefix.Length);
        var end = name.IndexOf('.');
        name = end < 0 ? name : name[..end];
        foreach (var area in Areas)
            if (name.Equals(area, StringComparison.OrdinalIgnoreCase))
                return area;
        foreach (var module in HostingModules)
            if (name.SequenceEqual(module))
                return "hosting";
        return "";
    }

    private static Choice Read(string text)
    {
        var choice = new Choice(LogLevel.Information, ImmutableSortedDictionary<string, LogLevel>.Empty);
        foreach (var part in text.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries))
            choice = part.Split('=', 2, StringSplitOptions.TrimEntries) is [var area, var level]
                ? choice with { ByArea = choice.ByArea.SetItem(KnownArea(area), LevelOf(level)) }
                : choice with { All = LevelOf(part) };
        return choice;
    }

    private static string KnownArea(string text) =>
        Areas.Contains(text.ToLower(CultureInfo.InvariantCulture))
            ? text.ToLower(CultureInfo.InvariantCulture)
            : throw new FormatException($"unknown log area '{text}': use one of {string.Join(", ", Areas)}");

    private static LogLevel LevelOf(string text)
    {
        var levelName = text.ToLower(CultureInfo.InvariantCulture) switch
        {
            "information" => Usual,
            "warn" => "warning",
            var other => other,
        };
        foreach (var known in Names)
            if (known.Key == levelName)
                return known.Value;
        throw new FormatException(
            $"'{text}' is not a valid log level: use one of {string.Join(", ", Names.Select(known => known.Key))}");
    }

    private static string NameOf(LogLevel level) => Names.First(known => known.Value == level).Key;

    private sealed record Choice(LogLevel All, ImmutableSortedDictionary<string, LogLevel> ByArea);
}
