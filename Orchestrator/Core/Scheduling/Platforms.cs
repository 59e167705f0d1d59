using Orchestrator.Core.Model;

namespace Orchestrator.Core.Scheduling;

/// <summary>Matches platforms, treating the uname and Go names of an architecture as equal.</summary>
internal static class Platforms
{
    public static string Normalize(string architecture) => architecture.ToLowerInvariant() switch
    {
        "x86_64" => "amd64",
        "aarch64" => "arm64",
        "armv7l" or "armv6l" => "arm",
        var other => other,
    };

    /// <summary>A task without platforms runs on any.</summary>
    public static bool MatchAny(ImmutableArray<Platform> wanted, Platform actual)
    {
        foreach (var platform in wanted)
            if (Match(platform, actual))
                return true;
        return wanted.IsEmpty;
    }

    /// <summary>An empty field in the required platform matches everything.</summary>
    private static bool Match(Platform wanted, Platform actual) =>
        (wanted.Os.Length == 0 || wanted.Os.Equals(actual.Os, StringComparison.OrdinalIgnoreCase))
        && (wanted.Architecture.Length == 0 || Normalize(wanted.Architecture) == Normalize(actual.Architecture));
}
