using Orchestrator.Control.Nodes;
using Orchestrator.Control.Services;
using Orchestrator.Control.Store;
using Orchestrator.Manager.Clustering;
using Orchestrator.Manager.Problems;
using Orchestrator.Tests.Unit.Simulation.Raft;

namespace Orchestrator.Tests.Unit.Simulation.Cluster;

/// <summary>Compares the list of problems with what the services of a simulated cluster go through.</summary>
public sealed class ProblemSimulationTests
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(5);

    /// <summary>Longer than any simulated start, and than the clocks' errors.</summary>
    private static readonly TimeSpan Lasting = TimeSpan.FromSeconds(150);

    private int _outages;
    private int _healthy;

    [Test]
    [Category("Slow")]
    public void A_service_that_stays_below_its_replicas_has_a_problem_and_a_healthy_cluster_has_none()
    {
        var seeds = Enumerable.Range(1, TestScale.Choose(sample: 10, all: 20, longRun: 300));
        Assert.That(seeds.Select(seed => ClusterSimulation.Failure(seed, Watch)).OfType<string>().Take(3), Is.Empty);
        Assert.That((_outages, _healthy), Is.Not.EqualTo((0, _healthy)).And.Not.EqualTo((_outages, 0)));
    }

    private static bool IsBelow(StateSnapshot state, Service service) => service.Spec.Mode.Kind == ModeKind.Replicated
        && (ulong)state.TasksOf(service.Id).Values.Where(task => task.Desired <= TaskState.Complete && IsFine(state, task))
            .DistinctBy(task => task.Slot).Count() < state.ReplicasOf(service);

    private static bool IsFine(StateSnapshot state, ServiceTask task) => task.Status.IsServing
        ? !NodeEviction.IsNodeLost(state, task)
        : task.Status.State == TaskState.Complete && Restarts.IsFinal(state, task);

    private void Watch(SimulatedCluster cluster)
    {
        var clock = new HostClock(cluster.Time);
        var missed = new Dictionary<string, DateTimeOffset>();
        var (quietSince, healthySince) = (clock.Steady, (DateTimeOffset?)null);
        cluster.Observers.Add((before, after) => quietSince = ReferenceEquals(before.Tasks, after.Tasks) ? quietSince : clock.Steady);
        cluster.Goals.Add(() => clock.Steady - cluster.HealedAt < Lasting ? "the problems have not settled" : null);
        cluster.After(Interval, Check);

        void Check()
        {
            var (state, now) = (cluster.Rules.State, clock.Steady);
            var problems = ClusterProblems.Of(state, new GroupStatus(), now);
            var below = state.Services.Values.Where(service => IsBelow(state, service)).ToList();
            var unreported = below.Where(service => !problems.Any(one => one.Id == $"service/{service.UniqueName}"))
                .Select(service => $"{service.UniqueName} in revision {service.Revision}").ToList();
            _outages += below.Count - unreported.Count;
            foreach (var key in missed.Keys.Except(unreported).ToList())
                missed.Remove(key);
            foreach (var key in unreported)
            {
                missed.TryAdd(key, now);
                // While faults stall the managers or the nodes, a task merely looks slow.
                var since = cluster.IsHealed && cluster.HealedAt > missed[key] ? cluster.HealedAt : missed[key];
                SafetyViolation.Unless(now - since < (cluster.IsHealed ? Lasting : ServiceProblems.StartLimit + Lasting),
                    "a service that stays below its replicas has a problem", () => key);
            }

            var isHealthy = state.Nodes.Values.All(node => node.IsAvailable) && below.Count == 0
                && state.Tasks.Values.All(task => task.Desired > TaskState.Complete || IsFine(state, task));
            healthySince = isHealthy ? healthySince ?? now : null;
            if (now - healthySince > Defaults.StableRun + Interval && now - quietSince > Defaults.StableRun + Interval)
            {
                _healthy++;
                // Failed updates and jobs, and replicas that faults have left on one node, outlast the faults.
                var left = problems.Where(one => one.Kind is not (ProblemKind.Update or ProblemKind.Job or ProblemKind.Placement));
                SafetyViolation.Unless(!left.Any(), "a healthy cluster has no problem", () => $"{left.First().Finding}");
            }
            cluster.After(Interval, Check);
        }
    }
}
