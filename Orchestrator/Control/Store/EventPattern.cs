namespace Orchestrator.Control.Store;

/// <summary>Event patterns: <c>task.failed</c>, <c>service.*</c>, <c>*.remove</c>, or <c>*</c> for all.</summary>
public static class EventPattern
{
    private const string Any = "*";

    private static readonly string[] Kinds = [.. StoredKinds.WithEvents.Select(kind => kind.Name)];

    public static bool Matches(string pattern, ClusterEvent clusterEvent)
    {
        var (kind, action) = Split(pattern);
        return (kind == Any || kind == clusterEvent.Type) && (action == Any || action == clusterEvent.Action);
    }

    /// <returns>why the pattern can never match; null if it is valid</returns>
    public static string? ProblemOf(string pattern)
    {
        var (kind, action) = Split(pattern);
        if (kind != Any && !Kinds.Contains(kind))
            return $"'{pattern}': unknown event type '{kind}': expected one of {string.Join(", ", Kinds)}"
                + Hint(kind, Kinds);
        var actions = StoredKinds.WithEvents.Where(stored => kind == Any || kind == stored.Name)
            .SelectMany(stored => stored.Events!.Actions).Distinct().ToArray();
        return action == Any || actions.Contains(action) ? null
            : $"'{pattern}': unknown action '{action}': expected one of {string.Join(", ", actions)}"
                + Hint(action, actions);
    }

    private static string Hint(string typed, string[] known) =>
        Suggestions.DidYouMean(typed, known) is { } hint ? $". {hint}" : "";

    private static (string Kind, string Action) Split(string pattern)
    {
        var dot = pattern.IndexOf('.');
        return dot >= 0 ? (pattern[..dot], pattern[(dot + 1)..]) : (pattern, Any);
    }
}
