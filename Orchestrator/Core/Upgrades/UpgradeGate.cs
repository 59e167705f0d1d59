namespace Orchestrator.Core.Upgrades;

/// <summary>Decides what waits for an upgrade. A release runs beside the previous one only, and no other code compares
/// releases. The <c>Upgrades</c> folders of the client and the manager enforce these decisions. Pure.</summary>
public static class UpgradeGate
{
    /// <summary>The oldest release that runs beside this one.</summary>
    public const string PreviousRelease = "0.7";

    /// <summary>The log format of <see cref="PreviousRelease"/>. State in a lower format must be migrated before
    /// anything else is written.</summary>
    public const int OldestWritableFormat = 20;

    private static readonly Version Previous = Version.Parse(PreviousRelease);

    /// <summary>Whether a daemon is older than <see cref="PreviousRelease"/>.</summary>
    /// <param name="version">as a daemon reports it, such as <c>0.7.0</c>; empty until a node has connected</param>
    public static bool IsOutdated(string version) => ReleaseOf(version) is { } release && release < Previous;

    /// <summary>Whether a version is older than this release. False for an unknown version.</summary>
    public static bool IsOlder(string version) => ReleaseOf(version) is { } release && release <= Previous;

    /// <summary>Whether a version is this release or a later one. False for an unknown version.</summary>
    public static bool IsCurrent(string version) => ReleaseOf(version) is { } release && release > Previous;

    /// <summary>The reason why a node gets no new work, as the predicate of a sentence about the node.</summary>
    public static string DescribeOutdated(string version) =>
        $"runs swarmnet {version}, which gets no new work from this version: upgrade the node";

    private static Version? ReleaseOf(string version)
    {
        var suffix = version.AsSpan().IndexOfAny('-', '+');
        return Version.TryParse(suffix < 0 ? version : version.AsSpan(0, suffix), out var parsed)
            ? new Version(parsed.Major, parsed.Minor)
            : null;
    }
}
