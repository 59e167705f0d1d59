using Orchestrator.Core.Options;
using Orchestrator.Tests.Unit.Simulation.Raft;
using static Orchestrator.Tests.Unit.Simulation.Cluster.Deployments.StackVersion;

namespace Orchestrator.Tests.Unit.Simulation.Cluster.Deployments;

/// <summary>Fixed commands that the random workload does not send, under the same checkers.</summary>
public sealed class RolledBackSiteSimulationTests
{
    private static readonly TimeSpan StepTime = TimeSpan.FromMinutes(2);

    [Test]
    public void No_request_reaches_a_version_without_a_domain_on_the_port_of_a_failed_one() =>
        SeedRuns.AssertPass(SeedRuns.Selected ?? [1], seed => ClusterSimulation.Failure(seed, cluster =>
        {
            var users = DeploymentScenario.SetUp(cluster, new StackVersion(0), new List<string>());
            users.IsScripted = true;
            Action[] steps =
            [
                () => users.Deploy(new StackVersion(101) { HasDomain = false, HasAllowList = false }),
                () => users.Deploy(new StackVersion(102)
                {
                    Port = 9000, Broken = Sites[0], Fault = Images.Missing, OnFailure = FailureAction.Rollback,
                }),
                () => SafetyViolation.Unless(
                    cluster.Rules.State.ServiceNamed(Sites[0]) is { UpdateStatus.State: UpdateState.RollbackCompleted } site
                    && !GatewayOptions.Domains.IsSet(site.Spec),
                    "a rollback restores the routes of its version", () => "the site is not back without its domain"),
                () => users.UpdateDirectly(Sites[0], $"{Images.Good}:103"),
            ];
            foreach (var (index, step) in steps.Index())
                cluster.After(StepTime * (index + 1), step);
            cluster.TimeUntilHealing = StepTime * (steps.Length + 1);
        }, DeploymentScenario.Hosts));
}
