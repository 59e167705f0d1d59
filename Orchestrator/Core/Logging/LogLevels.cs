using Microsoft.Extensions.Logging;

namespace Orchestrator.Core.Logging;

/// <summary>The daemon's log levels, overall and per area. They can be changed at run time.</summary>
public sealed class LogLevels
{
    public const string Default = "info";

    /// <summary>The area of the underlying web server.</summary>
    private const string Http = "http";

    private static readonly ImmutableArray<string> Areas =
    [
        "agents", "api", "consensus", "dispatching", "hosting", Http, "managers", "networking", "orchestration",
        "plugins", "runtime",
    ];

    private static readonly ImmutableArray<string> HostingModules =
        ["Configuration", "Diagnostics", "Infrastructure", "NodeMembership", "Recovery", "Roles", "WebUi"];

    private static readonly ImmutableArray<KeyValuePair<string, LogLevel>> Names =
    [
        new("trace", LogLevel.Trace), new("debug", LogLevel.Debug), new(Default, LogLevel.Information),
        new("warning", LogLevel.Warning), new("error", LogLevel.Error),
    ];

    private volatile Levels _levels;

    /// <inheritdoc cref="Set"/>
    public LogLevels(string text = Default) => _levels = Read(text);

    /// <param name="text">an overall level, per-area levels, or both: <c>warning,agents=debug</c>; omitted levels are
    /// reset to the default</param>
    /// <exception cref="FormatException">unknown level or area</exception>
    public void Set(string text) => _levels = Read(text);

    /// <summary>In the format that <see cref="Set"/> accepts.</summary>
    public override string ToString() => string.Join(',', _levels.ByArea
        .Select(area => $"{area.Key}={NameOf(area.Value)}").Prepend(NameOf(_levels.All)));

    public bool Allows(string? category, LogLevel level)
    {
        var levels = _levels;
        var area = AreaOf(category);
        if (!levels.ByArea.IsEmpty && levels.ByArea.TryGetValue(area, out var areaLevel))
            return level >= areaLevel;
        // The web server's per-request logs are only useful to its developers.
        return level >= levels.All && (area != Http || level >= LogLevel.Warning);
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

    private static Levels Read(string text)
    {
        var levels = new Levels(LogLevel.Information, ImmutableSortedDictionary<string, LogLevel>.Empty);
        foreach (var part in text.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries))
            levels = part.Split('=', 2, StringSplitOptions.TrimEntries) is [var area, var level]
                ? levels with { ByArea = levels.ByArea.SetItem(KnownArea(area), LevelOf(level)) }
                : levels with { All = LevelOf(part) };
        return levels;
    }

    private static string KnownArea(string text) =>
        Areas.Contains(text.ToLowerInvariant())
            ? text.ToLowerInvariant()
            : throw new FormatException($"unknown log area '{text}': use one of {string.Join(", ", Areas)}");

    private static LogLevel LevelOf(string text)
    {
        var levelName = text.ToLowerInvariant() switch
        {
            "information" => Default,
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

    private sealed record Levels(LogLevel All, ImmutableSortedDictionary<string, LogLevel> ByArea);
}
