using System.Globalization;

namespace Orchestrator.Core.Model;

/// <summary>An event of a cluster object. All managers report identical events.</summary>
[MessagePackObject]
public sealed record ClusterEvent
{
    public const string NamespaceAttribute = "namespace";

    [Key(0)] public required EventCursor Cursor { get; init; }

    /// <summary>Never earlier than the previous event's time.</summary>
    [Key(1)] public required DateTimeOffset At { get; init; }

    [Key(2)] public required string Type { get; init; }

    /// <summary><c>create</c>, <c>update</c> or <c>remove</c>; for a task, its new state.</summary>
    [Key(3)] public required string Action { get; init; }

    [Key(4)] public required string Subject { get; init; }

    /// <summary>The object's name and its changes: <c>replicas.old</c>, <c>replicas.new</c>.</summary>
    [Key(5)] public ImmutableSortedDictionary<string, string> Attributes { get; init; } = StringMap.Empty;
}

/// <summary>An event cursor, such as <c>48123-0</c>. It is the same on every manager.</summary>
[MessagePackObject]
public sealed record EventCursor
{
    public static EventCursor Start { get; } = new();

    /// <summary>The index of the log entry that caused the event.</summary>
    [Key(0)] public ulong Index { get; init; }

    /// <summary>The event's position within that entry, from 0.</summary>
    [Key(1)] public int Number { get; init; }

    public static EventCursor After(ulong index) => new() { Index = index, Number = int.MaxValue };

    /// <returns>null if the text is not a valid cursor</returns>
    public static EventCursor? TryParse(string text) =>
        text.Split('-') is [var index, var number]
        && ulong.TryParse(index, NumberStyles.None, CultureInfo.InvariantCulture, out var entry)
        && int.TryParse(number, NumberStyles.None, CultureInfo.InvariantCulture, out var at)
            ? new EventCursor { Index = entry, Number = at } : null;

    public EventCursor JustBefore => new() { Index = Index, Number = Number - 1 };

    public bool IsAfter(EventCursor other) => Index == other.Index ? Number > other.Number : Index > other.Index;

    public override string ToString() => string.Create(CultureInfo.InvariantCulture, $"{Index}-{Number}");
}
