namespace Orchestrator.Core.Names;

public static class FileLabels
{
    /// <summary>With the value <c>true</c>, the data may be empty.</summary>
    public const string AllowEmpty = "swarmnet.allow-empty";

    public static bool AllowsEmpty(IReadOnlyDictionary<string, string>? labels) =>
        labels?.GetValueOrDefault(AllowEmpty) == "true";
}
