using Orchestrator.Tests.Support.Harness;

namespace Orchestrator.Tests.Support.Upgrades;

/// <summary>The binary of a released version, as <c>scripts/testing/build-releases.sh</c> builds it.</summary>
internal static class ReleasedVersion
{
    /// <summary>Version 0.7, which runs beside the current build.</summary>
    public const string Previous = "c17cfde";

    /// <summary>Version 0.6, whose managers must all be stopped for an upgrade. Only long tests may run it.</summary>
    public const string Outdated = "dab402b";

    /// <summary>Skips the test if the binary has not been built.</summary>
    public static string Require(string commit)
    {
        var program = Path.Combine(Programs.RepositoryRoot, "artifacts", "released", commit, "swarmnet");
        if (!File.Exists(program))
            Assert.Ignore($"needs {program}: scripts/testing/build-releases.sh builds it from the git history");
        return program;
    }
}
