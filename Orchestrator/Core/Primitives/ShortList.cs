namespace Orchestrator.Core.Primitives;

public static class ShortList
{
    /// <summary>Lists the first items for a message, and counts the rest: <c>a, b and 3 more</c>.</summary>
    public static string Of(IReadOnlyCollection<string> items, int max) =>
        string.Join(", ", items.Take(max)) + (items.Count > max ? $" and {items.Count - max} more" : "");
}
