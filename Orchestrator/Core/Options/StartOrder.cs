namespace Orchestrator.Core.Options;

/// <summary>The state that a dependency must reach before a task starts.</summary>
public enum StartCondition
{
    /// <summary>One of its tasks was started.</summary>
    Started = 0,

    /// <summary>One of its tasks is running, and is healthy if it has a health check.</summary>
    Healthy = 1,

    /// <summary>All of its tasks have completed successfully.</summary>
    Completed = 2,
}

/// <param name="Service">name or id</param>
public readonly record struct StartAfter(string Service, StartCondition Condition)
{
    /// <summary>The wait also ends if the dependency fails, or does not exist.</summary>
    public bool IsOptional { get; init; }

    /// <summary>An update waits until the dependency's own update has a task that meets the condition.</summary>
    public bool IsOrdered { get; init; }

    /// <summary>The item of the label.</summary>
    public override string ToString() =>
        Service + (Condition == StartCondition.Started ? "" : $":{StartOrder.NameOf(Condition)}")
        + (IsOptional ? $":{StartOrder.Optional}" : "") + (IsOrdered ? $":{StartOrder.Ordered}" : "");
}

/// <summary>Parses start dependencies:
/// <c>swarmnet.depends-on=SERVICE[:started|:healthy|:completed][:optional][:ordered],…</c></summary>
public static class StartOrder
{
    public const int MaxServices = 16;

    internal const string Optional = "optional";
    internal const string Ordered = "ordered";

    private static readonly string[] Conditions = ["started", "healthy", "completed"];

    internal static OptionType<ImmutableArray<StartAfter>> Type =>
        new("service", Parse) { Empty = [], IsLenient = true, FlagKind = FlagKind.List };

    public static string NameOf(StartCondition condition) => Conditions[(int)condition];

    private static ParsedValue<ImmutableArray<StartAfter>> Parse(string text)
    {
        var items = text.Split(',', StringSplitOptions.TrimEntries).Select(ParseItem).ToArray();
        ImmutableArray<StartAfter> dependencies = [.. items.Select(item => item.Dependency)];
        if (items.Length > MaxServices)
            return new(dependencies, $"at most {MaxServices} services");
        if (items.Any(item => !item.IsValid))
            return new(dependencies, "a comma-separated list of SERVICE, SERVICE:healthy or SERVICE:completed, which "
                + $"may be followed by :{Optional} and :{Ordered}");
        return new(dependencies);
    }

    private static (StartAfter Dependency, bool IsValid) ParseItem(string item)
    {
        var words = item.Split(':');
        var condition = words.Length > 1 ? Array.IndexOf(Conditions, words[1]) : -1;
        var modifiers = words[(condition < 0 ? 1 : 2)..];
        var dependency = new StartAfter(words[0], (StartCondition)Math.Max(0, condition))
        {
            IsOptional = modifiers.Contains(Optional), IsOrdered = modifiers.Contains(Ordered),
        };
        return (dependency, words[0].Length > 0 && modifiers.All(word => word is Optional or Ordered));
    }
}
