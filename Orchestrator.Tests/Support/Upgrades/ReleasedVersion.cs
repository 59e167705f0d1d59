using Orchestrator.Tests.Support.Harness;

namespace Orchestrator.Tests.Support.Upgrades;

/// <summary>The binary of a released version, as <c>scripts/testing/build-releases.sh</c> builds it.</summary>
internal static class ReleasedVersion
{
    /// <summary>The first release: it has no networks, and reads format 4 of the log.</summary>
    public const string First = "34b414c";

    /// <summary>The second release: it has networks, secrets and jobs, and reads format 9.</summary>
    public const string Second = "e38a8a5";

    /// <summary>Version 0.3: it has namespaces, domains, pods and volume backups, and reads format 16.</summary>
    public const string Third = "869349d";

    /// <summary>Version 0.4: it has stack histories, project uploads and role probes, and reads format 17.</summary>
    public const string Fourth = "a9e4400";

    /// <summary>Version 0.5: it has deployments on the leader and problem events, and reads format 18.</summary>
    public const string Fifth = "ed24a97";

    /// <summary>Skips the test if the binary has not been built.</summary>
    public static string Require(string commit)
    {
        var program = Path.Combine(Programs.RepositoryRoot, "artifacts", "released", commit, "swarmnet");
        if (!File.Exists(program))
            Assert.Ignore($"needs {program}: scripts/testing/build-releases.sh builds it from the git history");
        return program;
    }
}
