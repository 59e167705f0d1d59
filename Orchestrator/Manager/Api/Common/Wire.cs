namespace Orchestrator.Manager.Api.Common;

/// <summary>Converts simple values between API DTOs (absent = null) and the domain model (absent = empty).</summary>
internal static class Wire
{
    public static string? OrNull(string text) => text.Length == 0 ? null : text;

    public static IReadOnlyList<T>? OrNull<T>(ImmutableArray<T> list) => list.IsEmpty ? null : list;

    public static IReadOnlyDictionary<string, string>? OrNull(ImmutableSortedDictionary<string, string> map) =>
        map.IsEmpty ? null : map;

    public static IReadOnlyList<TTo>? ListOrNull<TFrom, TTo>(ImmutableArray<TFrom> list, Func<TFrom, TTo> map) =>
        list.IsEmpty ? null : [.. list.Select(map)];

    /// <summary>A null item becomes an empty string, as in Go.</summary>
    public static ImmutableArray<string> Strings(IReadOnlyList<string>? list) =>
        list is null or [] ? [] : [.. list.Select(text => text ?? "")];

    public static ImmutableSortedDictionary<string, string> Strings(IReadOnlyDictionary<string, string>? map) =>
        map is null or { Count: 0 }
            ? StringMap.Empty
            : StringMap.Empty.AddRange(map.Select(pair => KeyValuePair.Create(pair.Key, pair.Value ?? "")));

    public static ImmutableArray<TTo> List<TFrom, TTo>(IReadOnlyList<TFrom>? list, Func<TFrom, TTo> map)
        where TFrom : class, new() =>
        list is null or [] ? [] : [.. list.Select(item => map(item ?? new TFrom()))];

    /// <summary>Parses a list that a request may omit, and removes duplicates.</summary>
    public static ImmutableArray<string>? OptionalSet(
        string field, IReadOnlyList<string>? entries, int limit, Func<string, string> parse)
    {
        if (entries?.Count > limit)
            throw ApiException.Bad($"{field}: at most {limit} entries are allowed");
        return entries?.Select(entry => parse(entry ?? "")).Distinct().ToImmutableArray();
    }

    /// <summary>The member's name in lower case. Renaming a member of such an enum changes the API.</summary>
    public static string Name<T>(T value) where T : struct, Enum => value.ToString().ToLowerInvariant();

    /// <summary>Rounds up to a whole tick, so that a tiny duration does not become zero.</summary>
    public static TimeSpan Time(long nanoseconds, string field)
    {
        if (nanoseconds < 0)
            throw ApiException.Bad($"{field}: a duration cannot be negative");
        var roundUp = nanoseconds % TimeSpan.NanosecondsPerTick == 0 ? 0 : 1;
        return TimeSpan.FromTicks((nanoseconds / TimeSpan.NanosecondsPerTick) + roundUp);
    }

    public static TimeSpan? Time(long? nanoseconds, string field) =>
        nanoseconds is { } value ? Time(value, field) : null;

    public static long Nanoseconds(TimeSpan time) => time.Ticks > long.MaxValue / TimeSpan.NanosecondsPerTick
        ? long.MaxValue
        : time.Ticks * TimeSpan.NanosecondsPerTick;

    public static long? Nanoseconds(TimeSpan? time) => time is { } value ? Nanoseconds(value) : null;
}
