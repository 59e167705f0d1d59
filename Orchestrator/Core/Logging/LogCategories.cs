using Microsoft.Extensions.Logging;

namespace Orchestrator.Core.Logging;

/// <summary>Users filter logs by category, so a category stays the same when its code is moved or renamed.</summary>
public static class LogCategories
{
    public const string Prefix = "Orchestrator.";

    /// <param name="category"><c>Area.Component</c>; the area selects the level (<see cref="LogLevels"/>)</param>
    public static ILogger For(this ILoggerFactory loggers, string category) => loggers.CreateLogger(Prefix + category);
}
