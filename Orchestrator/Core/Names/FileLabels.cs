namespace Orchestrator.Core.Names;

public static class FileLabels
{
    public const string AllowEmpty = "swarmnet.allow-empty";

    public static bool AllowsEmpty(IReadOnlyDictionary<string, string>? labels) =>
        labels?.GetValueOrDefault(AllowEmpty) == "true";
}
