using Orchestrator.Tests.Support.Upgrades;

namespace Orchestrator.Tests.Support.Compatibility;

/// <summary>A release whose scripts must keep working.</summary>
internal sealed record Release(Version Version, string Commit)
{
    public static ImmutableArray<Release> All { get; } =
    [
        new(new Version(0, 1), ReleasedVersion.First),
        new(new Version(0, 2), ReleasedVersion.Second),
        new(new Version(0, 3), ReleasedVersion.Third),
        new(new Version(0, 4), ReleasedVersion.Fourth),
        new(new Version(0, 5), ReleasedVersion.Fifth),
    ];

    public static Release Last => All[^1];

    public override string ToString() => Version.ToString();
}
