using System.Globalization;
using MessagePack;

namespace Orchestrator.Core.Model;

/// <summary>Something that happened to an object of the cluster. All managers tell the same of it.</summary>
[MessagePackObject]
public sealed record ClusterEvent
{
    /// <summary>The attribute that events of objects outside the default namespace have.</summary>
    public const string NamespaceAttribute = "namespace";

    [Key(0)] public required EventPlace Place { get; init; }

    /// <summary>Never before that of the event before it.</summary>
    [Key(1)] public required DateTimeOffset At { get; init; }

    /// <summary>What kind of object: <c>service</c>, <c>node</c>, <c>task</c>, ….</summary>
    [Key(2)] public required string Type { get; init; }

    /// <summary><c>create</c>, <c>update</c>, <c>remove</c>; of a task the word of the state that it came to.</summary>
    [Key(3)] public required string Action { get; init; }

    /// <summary>Id of the object.</summary>
    [Key(4)] public required string Subject { get; init; }

    /// <summary>Its name, and what has changed: <c>replicas.old</c>, <c>replicas.new</c>.</summary>
    [Key(5)] public ImmutableSortedDictionary<string, string> Attributes { get; init; } = StringMap.Empty;
}

/// <summary>Where an event stands among all. Written as <c>48123-0</c>, the same at every manager.</summary>
[MessagePackObject]
public sealed record EventPlace
{
    /// <summary>Before all events.</summary>
    public static EventPlace Beginning { get; } = new();

    /// <summary>Of the log's entry that it happened with.</summary>
    [Key(0)] public ulong Index { get; init; }

    /// <summary>From 0, of those that happened with the same entry.</summary>
    [Key(1)] public int Number { get; init; }

    /// <summary>Behind all events of that entry.</summary>
    public static EventPlace Behind(ulong index) => new() { Index = index, Number = int.MaxValue };

    /// <returns>null when the text is no place</returns>
    public static EventPlace? TryParse(string text) =>
        text.Split('-') is [var index, var number]
        && ulong.TryParse(index, NumberStyles.None, CultureInfo.InvariantCulture, out var entry)
        && int.TryParse(number, NumberStyles.None, CultureInfo.InvariantCulture, out var at)
            ? new EventPlace { Index = entry, Number = at } : null;

    /// <summary>What happened behind that is this event and all after it.</summary>
    public EventPlace JustBefore => new() { Index = Index, Number = Number - 1 };

    public bool IsBehind(EventPlace other) =>
        Index == other.Index ? Number > other.Number : Index > other.Index;

    public override string ToString() => string.Create(CultureInfo.InvariantCulture, $"{Index}-{Number}");
}
