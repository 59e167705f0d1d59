namespace Orchestrator.Tests.Support.Stacks;

/// <summary>The public Compose files, which are kept outside the repository.</summary>
internal static class PublicStacks
{
    public static string? Folder => Environment.GetEnvironmentVariable("SWARMNET_TEST_FILES") is { Length: > 0 } files
        ? Path.Combine(files, "compose", "shared") : null;

    public static IEnumerable<string> Cases => Folder is { } folder
        ? Directory.EnumerateDirectories(folder).Select(path => Path.GetFileName(path)).Order(StringComparer.Ordinal)
        : [""];
}
