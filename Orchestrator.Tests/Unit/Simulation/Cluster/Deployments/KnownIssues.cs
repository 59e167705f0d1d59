namespace Orchestrator.Tests.Unit.Simulation.Cluster.Deployments;

/// <summary>
/// The violations that the checkers excuse, because docs/reference/known-issues.md lists them. Each is counted as an
/// effect, and has a scenario in <see cref="KnownIssueSimulationTests"/>.
/// </summary>
internal static class KnownIssues
{
    /// <summary>A service has a domain again, and the tasks of a version that had none are reached on the wrong port.</summary>
    public const string PortOfVersionWithoutDomain = "known issue: wrong port of a version without a domain";

    /// <summary>A later version has kept that wrong port.</summary>
    public const string InheritedPort = "known issue: wrong port is inherited";
}
