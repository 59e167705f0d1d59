using Orchestrator.Core.Model;

namespace Orchestrator.Core.Scheduling;

/// <summary>Matches platforms, treating the uname and Go names of an architecture as equal.</summary>
public static class Platforms
{
    public static string Normalize(string architecture) => architecture.ToLowerInvariant() switch
    {
        "x86_64" => "amd64",
        "aarch64" => "arm64",
        "armv7l" or "armv6l" => "arm",
        var other => other,
    };

    /// <summary>A task without platforms runs on any.</summary>
    public static bool MatchAny(ImmutableArray<Platform> required, Platform actual)
    {
        foreach (var platform in required)
            if (Match(platform, actual))
                return true;
        return required.IsEmpty;
    }

    /// <summary>An empty field in the required platform matches everything.</summary>
    private static bool Match(Platform required, Platform actual) =>
        (required.Os.Length == 0 || required.Os.Equals(actual.Os, StringComparison.OrdinalIgnoreCase))
        && (required.Architecture.Length == 0 || Normalize(required.Architecture) == Normalize(actual.Architecture));
}
