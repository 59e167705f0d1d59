using Orchestrator.Control.Scheduling;
using Orchestrator.Control.Store;
using Orchestrator.Control.Usage;

namespace Orchestrator.Tests.Support.Scheduling;

/// <param name="HottestPercent">the highest true share of any resource on any node, after the last arrival</param>
/// <param name="MeanPercent">the true share of the CPUs of all nodes</param>
/// <param name="PerSecond">placements, by the CPU time for deciding and applying them</param>
internal sealed record WorkloadResult(double HottestPercent, double MeanPercent, double PerSecond);

/// <summary>
/// Services without reservations arrive and scale up over time. Their usage per task is log-normal. A task starts after
/// 3 s and ramps up for 10 s. The scheduler sees only the leader's real aggregation of noisy reports, and gets a new
/// snapshot for every decision. Nothing is rebalanced. A seed gives every strategy the same workload.
/// </summary>
internal sealed class SkewedWorkload
{
    private const int Cores = 16;
    private const long Memory = 64L << 30;
    private const double Link = 125e6;
    private const int StartDelay = 3;
    private const double RampSeconds = 10;
    private const double Noise = 0.25;

    private readonly StateStore _store = new();
    private readonly Random _random;
    private readonly Random _noise;
    private readonly List<(ServiceId Id, UsageRates Rates)> _services = [];
    private readonly Dictionary<TaskId, UsageRates> _demand = [];
    private readonly Queue<TaskId[]> _starting = [];
    private readonly IdSource _ids;
    private DateTimeOffset _now = SchedulerContent.Now;
    private SchedulingController _scheduler = new();
    private ulong _index;

    private SkewedWorkload(int seed)
    {
        (_random, _noise) = (new Random(seed), new Random(-seed - 1000));
        _ids = new IdSource(_random.NextBytes);
    }

    private bool UsesCaches { get; init; }

    private StateSnapshot State => _store.Current;

    public static WorkloadResult Run(
        SchedulingStrategy strategy, int nodes, int seconds, int seed, int tasksPerNode = 20, bool usesCaches = true) =>
        new SkewedWorkload(seed) { UsesCaches = usesCaches }.Play(strategy, nodes, seconds, nodes * tasksPerNode);

    private WorkloadResult Play(SchedulingStrategy strategy, int count, int seconds, int tasks)
    {
        Apply([Change.Create(new Cluster { Id = new("cluster"), Spec = new() { Strategy = strategy } }),
            .. Enumerable.Range(0, count).Select(_ => Change.Create(NewNode()))]);
        NodeId[] nodes = [.. State.Nodes.Values.Select(node => node.Id)];
        var (aggregator, time) = (new UsageAggregator(State), TimeSpan.Zero);
        for (var second = 1; second <= seconds; second++)
        {
            _now = _now.AddSeconds(1);
            var (elapsed, period) = (TimeSpan.FromSeconds(second), (int)aggregator.Period.TotalSeconds);
            for (var at = second % period; at < count; at += period)
                aggregator.Add(new(nodes[at], UsageReports.Of(State, nodes[at], task => Sample(task, period), Idle), _now, elapsed));
            while (_demand.Count < (long)tasks * second / seconds)
                Arrive(scale: 20.0 * count / tasks);
            _starting.Enqueue([.. State.UnscheduledTasks.Select(task => task.Id)]);
            if (State.HasUnscheduledTasks)
                time += Place(aggregator.Snapshot(State, _now, elapsed));
            if (_starting.Count > StartDelay)
                Apply(_starting.Dequeue().Select(id => State.Task(id)!).Select(task => Change.Update(
                    task with { RunningSince = _now, Status = task.Status with { State = TaskState.Running } })));
        }
        UsageRates[][] loads = [.. nodes.Select(node => State.TasksOn(node).Values.Select(task => _demand[task.Id]).Append(Idle).ToArray())];
        return new(
            100 * loads.Max(node => Math.Max(node.Sum(one => one.Cpu) / Cores,
                Math.Max(node.Sum(one => one.Memory) / Memory, node.Sum(one => one.NetworkOut) / Link))),
            100 * loads.Average(node => node.Sum(one => one.Cpu) / Cores), _demand.Count / time.TotalSeconds);
    }

    private static UsageRates Idle { get; } = new(0.1, 1L << 30, 0, 0);

    private TimeSpan Place(UsageSnapshot usage)
    {
        _scheduler = UsesCaches ? _scheduler : new();
        var start = Environment.CpuUsage.TotalTime;
        foreach (var part in _scheduler.Decide(new(State, _now, _ids) { Usage = usage }, "pending").Parts)
            _store.Apply(++_index, part);
        var time = Environment.CpuUsage.TotalTime - start;
        Assert.That(State.HasUnscheduledTasks, Is.False);
        return time;
    }

    /// <summary>One to six tasks, of a new service or, in a third of the cases, of an earlier one.</summary>
    private void Arrive(double scale)
    {
        var isNew = _services.Count == 0 || _random.Next(3) > 0;
        if (isNew)
        {
            var spec = new ServiceSpec
            {
                Name = $"service-{_services.Count}", Template = new TaskTemplate { Container = new ContainerSpec { Image = "app:1" } },
            };
            var rates = new UsageRates(Skewed(Cores), Skewed(Memory / 2), 0, Skewed(Link / 2));
            _services.Add((new ServiceId(_ids.Next()), UsageReports.Times(rates, scale)));
            Apply([Change.Create(new Service { Id = _services[^1].Id, Spec = spec }),
                Change.Create(new ServiceRevision { ServiceId = _services[^1].Id, Number = 1, Spec = spec })]);
        }
        var (id, usual) = _services[isNew ? _services.Count - 1 : _random.Next(_services.Count)];
        var (service, before, added) = (State.Service(id)!, State.TasksOf(id).Count, _random.Next(1, 7));
        ServiceTask[] tasks = [.. Enumerable.Range(before + 1, added).Select(slot => new ServiceTask
        {
            Id = new TaskId(_ids.Next()), Meta = ObjectMeta.New(_now), ServiceId = id, Slot = slot, Revision = 1,
            Status = new() { State = TaskState.Pending, Timestamp = _now },
        })];
        foreach (var task in tasks)
            _demand[task.Id] = UsageReports.Times(usual, 0.8 + (0.4 * _random.NextDouble()));
        Apply([Change.Update(service with { Spec = service.Spec with { Mode = new() { Replicas = (ulong)(before + added) } } }),
            .. tasks.Select(Change.Create)]);
    }

    /// <summary>The median is 1/140 of the capacity, the mean about 1/50, and the maximum a quarter.</summary>
    private double Skewed(double capacity)
    {
        var normal = Math.Sqrt(-2 * Math.Log(1 - _random.NextDouble())) * Math.Cos(2 * Math.PI * _random.NextDouble());
        return capacity * Math.Min(0.25, Math.Exp(1.5 * normal) / 140);
    }

    /// <summary>The value at the middle of the period.</summary>
    private UsageRates Sample(ServiceTask task, int period)
    {
        var ramp = Math.Clamp(((_now - task.RunningSince!.Value).TotalSeconds - (period / 2.0)) / RampSeconds, 0, 1);
        return UsageReports.Times(_demand[task.Id], ramp * (1 + (Noise * ((2 * _noise.NextDouble()) - 1))));
    }

    private Node NewNode() => new()
    {
        Id = new NodeId(_ids.Next()),
        Description = new NodeDescription { Resources = new NodeResources { NanoCpus = Cores * ControlPlane.Core, MemoryBytes = Memory } },
        Status = new NodeStatus { State = NodeState.Ready, Since = _now },
    };

    private void Apply(IEnumerable<Change> changes) =>
        Assert.That(_store.Apply(++_index, new Transaction { Changes = [.. changes] }).Rejection, Is.Null);
}
