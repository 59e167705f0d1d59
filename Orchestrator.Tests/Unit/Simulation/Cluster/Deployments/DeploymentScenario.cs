using Orchestrator.Control.Networks;
using Orchestrator.Control.Stacks;
using Orchestrator.Control.Store;

namespace Orchestrator.Tests.Unit.Simulation.Cluster.Deployments;

/// <summary>Adds the controllers, the workload and the checkers of a stack's deployments to a cluster.</summary>
internal static class DeploymentScenario
{
    public const int Hosts = 3;

    public static Pipelines SetUp(SimulatedCluster cluster, StackVersion stack, ICollection<string> effects)
    {
        (cluster.HasGateway, cluster.HasDefaultFaults, cluster.HasCurrentFormat) = (true, false, true);
        cluster.TimeUntilHealing = TimeSpan.FromMinutes(10);
        var model = new MigrationModel(cluster, stack, effects);
        var pipelines = new Pipelines(cluster, stack, model);
        cluster.Workload = pipelines;
        cluster.MoreControllers.AddRange([() => new NetworkController(), () => new DeploymentController()]);
        var outcomes = new OutcomeChecker(cluster, model, effects);
        cluster.ProposalObservers.Add(outcomes.Proposed);
        Action<StateSnapshot, StateSnapshot>[] checkers =
        [
            new ScopeChecker(model.Commands, effects).Committed, model.Committed, outcomes.Committed,
            new TrafficChecker(model.Commands, effects).Committed,
            new KeptRuleChecker(model.Commands, effects).Committed,
        ];
        cluster.Observers.Add((before, after) =>
        {
            (before, after) = (before.In(""), after.In("")); // staging only provides images
            foreach (var check in checkers)
                check(before, after);
        });
        return pipelines;
    }
}
