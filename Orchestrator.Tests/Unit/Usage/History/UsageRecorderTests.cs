using System.Runtime.InteropServices;
using Orchestrator.Control.Services;
using Orchestrator.Control.Store;
using Orchestrator.Control.Usage;
using Orchestrator.Control.Usage.History;
using Orchestrator.NodeAgent.Tasks;

namespace Orchestrator.Tests.Unit.Usage.History;

internal sealed class UsageRecorderTests
{
    private static readonly DateTimeOffset T0 = new FakeTimeProvider().GetUtcNow();
    private static readonly ulong Web = HistoryRow.KeyOf(HistoryRig.Web);

    [TestCase(5, 5, 5f)]
    [TestCase(5, 4, 5f)]
    [TestCase(5, 3, float.NaN)]
    [TestCase(1, 0, float.NaN)]
    [TestCase(0, 0, 0f)]
    public void A_partial_sum_is_extrapolated_or_a_gap(int tasks, int reporting, float expected)
    {
        var cluster = new RecordedCluster(nodes: 6);
        cluster.AddService("web", tasks);

        var rows = cluster.Step(node => node < reporting || node == 5);

        Assert.That((rows[Web][UsageMetric.Cpu], rows[Web][UsageMetric.Tasks]), Is.EqualTo((expected, (float)tasks)));
        Assert.That(rows[HistoryRow.KeyOf(new NodeId("n4"))][UsageMetric.Cpu], Is.EqualTo(reporting == 5 ? 2 : float.NaN));
    }

    [Test]
    public void A_task_that_has_just_started_is_not_expected_to_report_yet()
    {
        var cluster = new RecordedCluster(nodes: 2);
        cluster.AddService("web", 2);
        cluster.Apply(Change.Update(cluster.State.Task(new TaskId("web.1"))! with { RunningSince = T0 }));

        Assert.That(cluster.Step(node => node == 0)[Web][UsageMetric.Cpu], Is.EqualTo(1));
        cluster.Step(node => node == 0);
        Assert.That(cluster.Step(node => node == 0)[Web][UsageMetric.Cpu], Is.NaN);
    }

    [Test]
    public void A_step_has_the_mean_of_sums_and_the_maximum_of_peaks()
    {
        var cluster = new RecordedCluster(nodes: 2);
        cluster.AddService("web", 2, spec => spec with
        {
            Template = spec.Template with { Resources = new() { Limits = new() { NanoCpus = 3_000_000_000 } } },
        });
        cluster.Recorder.Sample(cluster.State, cluster.Usage(_ => true, cpu: 3), T0);

        var row = cluster.Step()[Web];

        Assert.That(
            (row[UsageMetric.Cpu], row[UsageMetric.PeakTaskCpu], row[UsageMetric.BusiestTaskCpu], row[UsageMetric.CpuLimited]),
            Is.EqualTo((4f, 3f, 2f, 0.5f)));
        Assert.That(row[UsageMetric.Requests], Is.NaN, "not every proxy has reported");
    }

    [Test]
    public void Without_reports_nothing_is_recorded()
    {
        var cluster = new RecordedCluster(nodes: 1);
        cluster.AddService("web", 0);
        cluster.Recorder.Sample(cluster.State, UsageSnapshot.Empty, T0);

        Assert.That(cluster.Recorder.TakeFrame(T0.AddMinutes(1)), Is.Null);
    }

    [Test]
    public void Marks_survive_downsampling_and_removed_services_do_not()
    {
        var cluster = new RecordedCluster(nodes: 1);
        cluster.AddService("web", 1);
        cluster.AddService("gone", 0);
        var frames = new List<List<HistoryRow>>();
        Record();
        cluster.Update(spec => spec with { Mode = new() { Replicas = 3 } });
        Record();
        cluster.Update(spec => spec with { Mode = new() { Replicas = 2 }, Template = spec.Template with { ForceUpdate = 1 } });
        Record();
        cluster.Apply(Change.Delete(cluster.State.ServiceNamed("gone")!));
        Record();

        var merged = new List<HistoryRow>();
        Downsampling.Merge(frames.ToArray(), merged);

        Assert.That(frames.Select(frame => frame.Count), Is.EqualTo([3, 4, 4, 2]));
        Assert.That(merged, Has.Count.EqualTo(3));
        Assert.That(merged.Single(row => row.Key == HistoryRow.AnnotationKeyOf(Web)).Annotation,
            Is.EqualTo(new ChartAnnotation((uint)T0.AddSeconds(20).ToUnixTimeSeconds(), Revision: 3, From: 1, To: 2, Deployments: 1, Scalings: 2)));

        void Record() => frames.Add([.. cluster.Step().Values.OrderBy(row => row.Key)]);
    }

    [Test]
    public void A_new_leader_marks_only_deployments_after_the_end_of_the_history()
    {
        var cluster = new RecordedCluster(nodes: 1);
        cluster.AddService("old", 0);
        cluster.AddService("web", 0);
        cluster.Update(spec => spec with { Template = spec.Template with { ForceUpdate = 1 } });

        Assert.That(cluster.Step().Keys.Where(key => key == HistoryRow.AnnotationKeyOf(key)), Is.EqualTo([HistoryRow.AnnotationKeyOf(Web)]));
    }

    [TestCase(137)]
    [TestCase(1)]
    public void An_OOM_kill_as_the_agent_reports_it_is_recorded_once_with_its_limit(int exitCode)
    {
        var cluster = new RecordedCluster(nodes: 1);
        cluster.AddService("web", 1, spec => spec with
        {
            Template = spec.Template with { Resources = new() { Limits = new() { MemoryBytes = 64 << 20 } } },
        });
        cluster.Step();
        var error = TerminalStatus.DescribeExit(new("container", new TaskId("web.0"), default) { ExitCode = exitCode, OutOfMemory = true });
        cluster.Apply(Change.Update(cluster.State.Tasks.Values.Single() with { Status = new() { State = TaskState.Failed, Error = error } }));

        Assert.That(cluster.Step()[Web][UsageMetric.OomKillLimit], Is.EqualTo(64 << 20));
        Assert.That(cluster.Step()[Web][UsageMetric.OomKillLimit], Is.NaN);
    }

    [Test]
    public void Above_the_limit_autoscaled_services_and_then_the_oldest_are_recorded()
    {
        var cluster = new RecordedCluster(nodes: 1) { Recorder = new(T0) { ServiceLimit = 2 } };
        cluster.AddService("web", 0);
        cluster.AddService("newer", 0);
        cluster.AddService("scaled", 0, spec => spec with { Labels = spec.Labels.Add("swarmnet.autoscale", "max=2,cpu=50%") });

        Assert.That(cluster.Step().Keys,
            Is.EquivalentTo([Web, HistoryRow.KeyOf(new ServiceId("scaled")), HistoryRow.KeyOf(new NodeId("n0"))]));
    }

    [Test]
    [Category("Long")]
    public void A_fleet_is_recorded_in_full_and_its_cost_is_printed()
    {
        var cluster = new RecordedCluster(nodes: 1000);
        for (var i = 0; i < UsageRecorder.MaxServices; i++)
            cluster.AddService($"service-with-a-long-{i:D5}", 5, firstNode: i * 5);
        var time = new FakeTimeProvider();
        using var rig = new HistoryRig(time);
        var (usage, costs) = (cluster.Usage(_ => true), new List<double>());
        for (var step = 0; step < 100; step++)
        {
            var before = Environment.CpuUsage.TotalTime;
            if (cluster.Recorder.TakeFrame(T0.AddSeconds(step * 10)) is var (start, rows))
                rig.Store.Append(HistoryTier.Finest, start, CollectionsMarshal.AsSpan(rows));
            cluster.Recorder.Sample(cluster.State, usage, T0.AddSeconds(step * 10));
            costs.Add((Environment.CpuUsage.TotalTime - before).TotalMilliseconds);
        }
        TestContext.Out.WriteLine($"ms of CPU per 10 s step: mean {costs.Average():0.0}, median {costs.Order().ElementAt(50):0.0}");

        var stored = new List<HistoryRow>();
        rig.Store.ReadFrame(HistoryTier.Finest, T0.ToUnixTimeSeconds(), stored);
        Assert.That(stored.CountBy(row => row[UsageMetric.Cpu]).ToDictionary(), Is.EquivalentTo(new Dictionary<float, int> { [5] = 10_000, [2] = 1000 }));
    }

    /// <summary>Task i of a service runs on node i, and every host uses 2 cores.</summary>
    private sealed class RecordedCluster
    {
        private readonly StateStore _store = new();
        private readonly int _nodes;
        private DateTimeOffset _now = T0;

        public RecordedCluster(int nodes)
        {
            _nodes = nodes;
            Apply([.. Enumerable.Range(0, nodes).Select(i => Change.Create(ApiHost.SampleNode($"n{i}", $"host{i}")))]);
        }

        public UsageRecorder Recorder { get; init; } = new(T0);

        public StateSnapshot State => _store.Current;

        public void Apply(params Change[] changes) =>
            Assert.That(_store.Apply(State.Index + 1, Transaction.Of(changes)).Rejection, Is.Null);

        public void AddService(string name, int tasks, Func<ServiceSpec, ServiceSpec>? change = null, int firstNode = 0)
        {
            var spec = new ServiceSpec
            {
                Name = name, Template = new() { Container = new() { Image = "app:1" } }, Mode = new() { Replicas = (ulong)tasks },
            };
            var service = new Service
            {
                Id = new(name), Meta = ObjectMeta.New(T0.AddDays(-1).AddSeconds(State.Index)), Spec = change?.Invoke(spec) ?? spec,
            };
            Apply([.. Revisions.First(State, service), .. Enumerable.Range(0, tasks).Select(i => Change.Create(new ServiceTask
            {
                Id = new($"{name}.{i}"), ServiceId = service.Id, Slot = i + 1, Revision = 1,
                NodeId = new NodeId($"n{(firstNode + i) % _nodes}"), Status = new() { State = TaskState.Running },
            }))]);
        }

        public void Update(Func<ServiceSpec, ServiceSpec> change)
        {
            var old = State.Service(HistoryRig.Web)!;
            Apply([.. Revisions.AddNext(State, old, old with { Spec = change(old.Spec) }, UpdateState.Updating, "", _now)]);
        }

        public UsageSnapshot Usage(Func<int, bool> reports, double cpu = 1) => new()
        {
            Period = TimeSpan.FromSeconds(5),
            Nodes = Enumerable.Range(0, _nodes).Where(reports).Select(i => new NodeId($"n{i}")).ToDictionary(node => node, node => new NodeSample(_now, new()
            {
                Host = new(2, 1 << 30, 0, 0),
                Tasks = [.. State.TasksOn(node).Values.Select(task => new TaskSample { TaskId = task.Id, ServiceId = task.ServiceId, Rates = new(cpu, 1 << 20, 0, 0) })],
            })),
        };

        public Dictionary<ulong, HistoryRow> Step(Func<int, bool>? reports = null)
        {
            Recorder.Sample(State, Usage(reports ?? (_ => true)), _now);
            _now += TimeSpan.FromSeconds(10);
            return Recorder.TakeFrame(_now)!.Value.Rows.ToDictionary(row => row.Key);
        }
    }
}
