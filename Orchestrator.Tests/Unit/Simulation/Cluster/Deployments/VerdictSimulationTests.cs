using Orchestrator.Control.Stacks;
using Orchestrator.Control.Store;
using Orchestrator.Tests.Unit.Simulation.Raft;
using static Orchestrator.Tests.Unit.Simulation.Cluster.Deployments.StackVersion;

namespace Orchestrator.Tests.Unit.Simulation.Cluster.Deployments;

/// <summary>A worker crashes while the leader cannot hear of it. A seed changes only the timing.</summary>
public sealed class VerdictSimulationTests
{
    private static readonly TimeSpan Outage = TimeSpan.FromSeconds(15);

    [Test]
    public void A_new_leader_awaits_the_report_of_a_crash_during_the_election() => AssertDeploymentFails(cluster =>
    {
        foreach (var manager in cluster.World.Members)
        {
            cluster.After(TimeSpan.Zero, manager.Crash);
            cluster.After(Outage, manager.Start);
        }
    });

    [Test]
    public void The_leader_awaits_the_report_of_a_node_that_is_cut_off() => AssertDeploymentFails(cluster =>
    {
        foreach (var host in cluster.Hosts)
        {
            foreach (var manager in cluster.World.Members)
                cluster.Cut(host, manager.Id);
            cluster.After(Outage, () => cluster.HealPartition(host));
        }
    });

    private static void AssertDeploymentFails(Action<SimulatedCluster> fault) =>
        SeedRuns.AssertPass(SeedRuns.Selected ?? [1], seed => ClusterSimulation.Failure(seed, cluster =>
        {
            var users = DeploymentScenario.SetUp(cluster, new StackVersion(0), []);
            users.IsScripted = true;
            var hasInjected = false;
            cluster.Observers.Add((before, after) =>
            {
                if (hasInjected || !RestartsAsLastTask(before, after))
                    return;
                hasInjected = true;
                fault(cluster);
            });
            // The site waits for the migration, so the worker crashes once before the deployment can succeed.
            cluster.After(TimeSpan.FromMinutes(2), () => users.Deploy(new StackVersion(101) { Broken = Worker }));
            cluster.After(TimeSpan.FromMinutes(7), () =>
            {
                var outcome = new StackRevisions(cluster.Rules.State.In(""), Stack).Newest?.Deployment?.State;
                SafetyViolation.Unless(
                    hasInjected && outcome == DeploymentState.Failed, "the deployment fails after the fault",
                    () => $"injected: {hasInjected}, outcome: {outcome}");
            });
            cluster.TimeUntilHealing = TimeSpan.FromMinutes(8);
        }, DeploymentScenario.Hosts));

    /// <summary>Whether the replacement of a crashed worker begins to run, while the site is ready.</summary>
    private static bool RestartsAsLastTask(StateSnapshot before, StateSnapshot after) =>
        before.Tasks.Values.Count(task => before.SpecOf(task).Name == Sites[0] && task.Status.IsServing) == 2
        && StateChanges.Updated(before.Tasks, after.Tasks).Any(task => after.SpecOf(task.New).Name == Worker
            && task is { Old.Status.State: < TaskState.Running, New: { Status.State: TaskState.Running, Restart.Failures: > 0 } });
}
