using Attributes = System.Collections.Immutable.ImmutableSortedDictionary<string, string>;

namespace Orchestrator.Control.Store;

/// <summary>Events for problems (alerts). Every version must derive the same events from a Raft log entry.</summary>
public static class ProblemEvents
{
    public const string Type = "problem";
    public const string Open = "open";
    public const string Resolve = "resolve";
    public const string Cause = "cause";
    public const string Fix = "fix";
    public const string Affects = "affects";

    internal static EventRule Rule { get; } = new([Open, Resolve], Emit);

    public static Attributes OfResolved(Attributes opened) => opened.Remove(Cause).Remove(Fix);

    /// <summary>The names of the services and volumes that a problem affects, besides its own subject.</summary>
    public static string[] AffectedOf(IReadOnlyDictionary<string, string> attributes) =>
        attributes.GetValueOrDefault(Affects)?.Split(", ") ?? [];

    private static void Emit(EventBatch batch, Change change)
    {
        if (change.Value is OpenProblem opened)
            batch.Add(Table.Problems, Open, change.Key, opened.Attributes);
        else if (batch.Before.All(StoredKinds.Problems).GetValueOrDefault(change.Key) is { } resolved)
            batch.Add(Table.Problems, Resolve, change.Key, OfResolved(resolved.Attributes));
    }
}
