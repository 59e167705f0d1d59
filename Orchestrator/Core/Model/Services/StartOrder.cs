using Orchestrator.Core.Options;

namespace Orchestrator.Core.Model;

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
public readonly record struct StartAfter(string Service, StartCondition Condition);

/// <summary>Parses start dependencies: <c>swarmnet.depends-on=SERVICE[:started|:healthy|:completed],…</c></summary>
public static class StartOrder
{
    public const int MaxServices = 16;

    private static readonly string[] Conditions = ["started", "healthy", "completed"];

    internal static OptionType<ImmutableArray<StartAfter>> Type =>
        new("service", Parse) { Empty = [], IsLenient = true, FlagKind = FlagKind.List };

    public static string NameOf(StartCondition condition) => Conditions[(int)condition];

    private static ParsedValue<ImmutableArray<StartAfter>> Parse(string text)
    {
        var parts = text.Split(',', StringSplitOptions.TrimEntries).Select(SplitCondition).ToArray();
        ImmutableArray<StartAfter> dependencies =
            [.. parts.Select(part => new StartAfter(part.Service, (StartCondition)Math.Max(0, part.Condition)))];
        if (parts.Length > MaxServices)
            return new(dependencies, $"at most {MaxServices} services");
        if (parts.Any(part => part.Service.Length == 0 || part.Condition < 0))
            return new(dependencies, "a comma-separated list of SERVICE, SERVICE:healthy or SERVICE:completed");
        return new(dependencies);
    }

    private static (string Service, int Condition) SplitCondition(string item) =>
        item.Split(':', 2) is [var service, var name] ? (service, Array.IndexOf(Conditions, name)) : (item, 0);
}
