namespace Orchestrator.Tests.Unit.Simulation.Cluster;

/// <summary>The name or tag of an image selects its simulated behavior.</summary>
internal static class Images
{
    public const string Good = "good";

    /// <summary>Exits with code 0 after a while.</summary>
    public const string Ends = "ends";

    /// <summary>Fails soon after its start.</summary>
    public const string Fails = "fails";

    /// <summary>Runs, but fails every request.</summary>
    public const string ServesErrors = "errors";

    /// <summary>Cannot be pulled.</summary>
    public const string Missing = "missing";

    public static bool Is(string image, string kind) =>
        image.StartsWith(kind, StringComparison.Ordinal) || image.EndsWith($":{kind}", StringComparison.Ordinal);
}
