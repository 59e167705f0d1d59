using Orchestrator.Control;
using Orchestrator.Control.Autoscaling;
using Orchestrator.Control.Store;
using Orchestrator.Core.Options;
using Orchestrator.Tests.Unit.Simulation.Raft;

namespace Orchestrator.Tests.Unit.Simulation.Cluster;

/// <summary>Autoscaling is turned on and off and the load varies, while all the usual faults and updates happen.</summary>
public sealed class AutoscaleSimulationTests
{
    private static readonly TimeSpan Window = TimeSpan.FromSeconds(20);

    /// <summary>The most by which the clocks of two managers differ.</summary>
    private static readonly TimeSpan Skew = TimeSpan.FromSeconds(4);

    [Test]
    public void Scaling_follows_its_rules_and_the_cluster_recovers() => Run(Enumerable.Range(1, 3));

    [Test, Category("Long")]
    public void Tasks_are_not_removed_for_a_count_that_has_risen_again() => Run([159]);

    [Test, Category("Long")]
    public void No_seed_of_many_breaks_a_rule() => Run(Enumerable.Range(100, 60));

    private static void Run(IEnumerable<int> seeds)
    {
        var directions = new HashSet<int>();
        foreach (var seed in seeds)
            Assert.That(ClusterSimulation.Failure(seed, cluster => SetUp(cluster, directions)), Is.Null);
        Assert.That(directions, Does.Contain(1).And.Contain(-1), "the scenario must scale in both directions");
    }

    private static void SetUp(SimulatedCluster cluster, HashSet<int> directions)
    {
        cluster.Usage.Default = _ => new();
        cluster.MoreControllers.Add(() => new CheckedAutoscaler());
        cluster.Observers.Add((before, after) =>
        {
            foreach (var service in after.Services.Values)
            {
                if (before.Service(service.Id) is not { } old || AutoscaleOptions.Of(old.Spec) is null || AutoscaleOptions.Of(service.Spec) is not { } policy)
                    continue;
                var (from, to) = (before.ReplicasOf(old), after.ReplicasOf(service));
                if (from == to)
                    continue;
                Require(old.Meta.Version == service.Meta.Version, "an update keeps the count, and scaling keeps the service", service);
                var record = after.AutoscalerOf(service.Id)!;
                Require(record.Replicas >= policy.Min && record.Replicas <= policy.Max, "the count is within its bounds", service);
                Require(to > from || record.Decisions.All(one => one.To <= one.From || record.Decisions[^1].At - one.At >= Window - Skew),
                    "no scaling down within a window after scaling up", service);
                directions.Add(to > from ? 1 : -1);
            }
        });
        cluster.Goals.Add(() => cluster.Rules.State is var state && state.Services.Values.FirstOrDefault(service =>
            AutoscaleOptions.Of(service.Spec) is { } policy && state.ReplicasOf(service) > (ulong)policy.Min
            && state.TasksOf(service.Id).Values.Any(task => task.Status.IsServing)) is { } busy ? $"{busy.Id} is above its minimum" : null);
        Vary(cluster);
    }

    private static void Vary(SimulatedCluster cluster) => cluster.After(TimeSpan.FromSeconds(cluster.Random.Next(3, 15)), () =>
    {
        var (state, random) = (cluster.Rules.State, cluster.Random);
        var services = state.Services.Values.Where(service => service.Spec.Mode.Kind == ModeKind.Replicated).ToArray();
        if (cluster.IsHealed)
        {
            foreach (var one in services)
                cluster.Usage.Set(one.Spec.Name, new());
            return;
        }
        Vary(cluster);
        if (services.Length == 0 || cluster.AnyManager() is not { } manager)
            return;
        var service = services[random.Next(services.Length)];
        cluster.Usage.Set(service.Spec.Name, new(Cpu: random.Next(2) * random.NextDouble() * cluster.Hosts.Length));
        if (AutoscaleOptions.Of(service.Spec) is not null && random.Next(10) > 0)
            return;
        var (labels, label) = (service.Spec.Labels, AutoscaleOptions.Policy.Label);
        var spec = state.ScaledSpecOf(service) with
        {
            Labels = AutoscaleOptions.Policy.IsSet(service.Spec)
                ? labels.Remove(label)
                : labels.Add(label, $"min=1,max={cluster.Hosts.Length},cpu=50%,down-window={Window.TotalSeconds}s"),
        };
        var changes = UserWrites.Update(state, service, spec, manager.Clock.GetUtcNow());
        manager.Propose(new Transaction { Changes = changes }, fence: 0, _ => { });
    });

    private static void Require(bool holds, string rule, Service service) => SafetyViolation.Unless(holds, rule, () => $"{service.Id}");

    /// <summary>Checks the decisions against what only their leader knows.</summary>
    private sealed class CheckedAutoscaler : IController
    {
        private readonly AutoscaleController _inner = new();
        private DateTimeOffset? _since;

        public string Name => _inner.Name;

        public TableSet Watches => _inner.Watches;

        public IEnumerable<string> KeysOf(StateChange change, StateSnapshot before) => _inner.KeysOf(change, before);

        public ControllerDecision Decide(ReconcileContext context, string key)
        {
            _since ??= context.Now;
            var decision = _inner.Decide(context, key);
            foreach (var change in decision.Parts.SelectMany(part => part.Changes))
                if (change.Value is AutoscaleRecord { Decisions: [.., var last] } record && last.To < last.From)
                {
                    var service = context.State.Service(record.ServiceId)!;
                    var tasks = context.State.TasksOf(service.Id).Values.Where(task => task is { Desired: TaskState.Running, Status.IsServing: true })
                        .GroupBy(task => task.Slot).Select(slot => slot.Any(task => context.Usage.Of(task) is not null)).ToArray();
                    Require(context.Now - _since >= Window, "a new leader waits a whole window", service);
                    Require(tasks.Contains(true) && last.To >= tasks.Count(isMeasured => !isMeasured), "missing data never scales down", service);
                }
            return decision;
        }
    }
}
