namespace Orchestrator.Tests.Unit.Simulation.Cluster;

/// <summary>What a program does is in the name or tag of its image.</summary>
internal static class Images
{
    public const string Good = "good";

    /// <summary>Ends by itself, and well.</summary>
    public const string Ends = "ends";

    /// <summary>Fails soon after its start.</summary>
    public const string Fails = "fails";

    /// <summary>Runs, but fails every request.</summary>
    public const string ServesErrors = "errors";

    /// <summary>Nobody has it.</summary>
    public const string Missing = "missing";

    public static bool Is(string image, string kind) =>
        image.StartsWith(kind, StringComparison.Ordinal) || image.EndsWith($":{kind}", StringComparison.Ordinal);
}
