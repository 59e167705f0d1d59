using Orchestrator.Tests.Unit.Simulation.Raft;
using static Orchestrator.Tests.Unit.Simulation.Cluster.Deployments.StackVersion;

namespace Orchestrator.Tests.Unit.Simulation.Cluster.Deployments;

/// <summary>
/// Reproduces each of the <see cref="KnownIssues"/> with fixed commands and faults, so a seed changes only the timing.
/// When an issue is fixed, its test fails until the excuse is removed from the checker.
/// </summary>
public sealed class KnownIssueSimulationTests
{
    private static readonly TimeSpan StepTime = TimeSpan.FromMinutes(2);

    [Test]
    public void A_rollback_to_a_version_without_a_domain_still_keeps_the_wrong_port() => AssertExcused(
        [KnownIssues.PortOfVersionWithoutDomain, KnownIssues.InheritedPort], (_, users) =>
        [
            () => users.Deploy(new StackVersion(101) { HasDomain = false, HasAllowList = false }),
            () => users.Deploy(new StackVersion(102)
            {
                Port = 9000, Broken = Sites[0], Fault = Images.Missing, OnFailure = FailureAction.Rollback,
            }),
            () => users.UpdateDirectly(Sites[0], $"{Images.Good}:103"),
        ]);

    private static void AssertExcused(string[] issues, Func<SimulatedCluster, Pipelines, Action[]> script) =>
        SeedRuns.AssertPass(SeedRuns.Selected ?? [1], seed => ClusterSimulation.Failure(seed, cluster =>
        {
            var effects = new List<string>();
            var users = DeploymentScenario.SetUp(cluster, new StackVersion(0), effects);
            users.IsScripted = true;
            Action[] steps =
            [
                .. script(cluster, users),
                () => SafetyViolation.Unless(
                    issues.All(effects.Contains), "every excuse is needed",
                    () => $"'{issues.Except(effects).First()}' no longer occurs. If it is fixed, remove its excuse and its entry."),
            ];
            foreach (var (index, step) in steps.Index())
                cluster.After(StepTime * (index + 1), step);
            cluster.TimeUntilHealing = StepTime * (steps.Length + 1);
        }, DeploymentScenario.Hosts));
}
