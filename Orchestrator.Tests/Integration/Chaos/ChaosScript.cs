using System.Globalization;
using System.Security.Cryptography;

namespace Orchestrator.Tests.Integration.Chaos;

/// <summary>The settings that <c>scripts/chaos.sh</c> passes to a long run, and the output to that script.</summary>
internal static class ChaosScript
{
    public static TimeSpan Time =>
        TimeSpan.FromMinutes(double.Parse(Setting("MINUTES") ?? "10", CultureInfo.InvariantCulture));

    /// <summary>Fault names in the given order; empty means all faults.</summary>
    public static ImmutableArray<string> Faults =>
        [.. (Setting("FAULTS") ?? "").Split(' ', StringSplitOptions.RemoveEmptyEntries)];

    public static int Rounds => int.Parse(Setting("ROUNDS") ?? "1", CultureInfo.InvariantCulture);

    public static int Managers => int.Parse(Setting("MANAGERS") ?? "3", CultureInfo.InvariantCulture);

    /// <summary>Prints and returns the configured seed, or a random one.</summary>
    public static int Seed()
    {
        var seed = Setting("SEED") is { } given
            ? int.Parse(given, CultureInfo.InvariantCulture)
            : RandomNumberGenerator.GetInt32(1_000_000);
        Say($"seed {seed}");
        return seed;
    }

    public static void Say(string text) =>
        File.AppendAllText(Setting("OUT") ?? throw new InvalidOperationException("run scripts/chaos.sh"), text + "\n");

    private static string? Setting(string name) =>
        Environment.GetEnvironmentVariable($"SWARMNET_CHAOS_{name}") is { Length: > 0 } value ? value : null;
}
