using Orchestrator.Control.Store;
using Orchestrator.Control.Usage;
using Orchestrator.Core.Serialization;

namespace Orchestrator.Tests.Unit.Usage;

internal sealed class UsageAggregatorTests
{
    private static readonly NodeId A = new("a");
    private static readonly NodeId B = new("b");

    private ControlPlane _plane = null!;
    private UsageAggregator _aggregator = null!;
    private ServiceId _web;
    private TimeSpan _elapsed;

    [SetUp]
    public void SetUp()
    {
        (_plane, _elapsed) = (new ControlPlane(), TimeSpan.Zero);
        foreach (var name in new[] { A.Value, B.Value })
            _plane.AddNode(name);
        _web = _plane.AddService("web", 2);
        _plane.Converge();
        _aggregator = new UsageAggregator(_plane.State);
    }

    [Test]
    public void A_node_can_report_only_its_own_tasks_once_and_with_plausible_numbers()
    {
        var own = SampleOn(A, 1);
        var report = UsageValidation.Check(new UsageReport
        {
            Host = new(double.NaN, 0, 0, 0),
            Tasks =
            [
                SampleOn(B, 1), SampleOn(A, -1), SampleOn(A, double.PositiveInfinity), own with { TaskId = new("unknown") },
                own with { Window = TimeSpan.MinValue }, own with { ServiceId = new("other") }, SampleOn(A, 2),
            ],
            Requests = [new() { ServiceId = _web, PerSecond = double.NaN }, new() { ServiceId = new("removed"), PerSecond = 1 }],
            MemoryShortage = -5,
        }, A, _plane.State);
        Assert.That(report.Tasks.Single(), Is.EqualTo(own));
        Assert.That(report is { Host: null, Requests: [], LacksRequests: true, MemoryShortage: 0 });
    }

    [Test]
    public void The_largest_report_fits_in_a_frame()
    {
        var id = new string('x', 64);
        var task = new TaskSample { TaskId = new(id), ServiceId = new(id), Rates = new(0.1, 0.1, 0.1, 0.1), Window = TimeSpan.FromDays(1) };
        var requests = new RequestSample { ServiceId = new(id), PerSecond = 0.1, InFlight = int.MaxValue };
        requests = requests with { Responses = new() { Errors = 0.1, Buckets = [.. Enumerable.Repeat(0.1, ResponseRates.BucketCount)] } };
        AgentMessage report = new UsageReport
        {
            Tasks = [.. Enumerable.Repeat(task, UsageReport.MaxRows)], Requests = [.. Enumerable.Repeat(requests, UsageReport.MaxRows)],
        };
        Assert.That(RecordSerializer.Serialize(report), Has.Length.LessThan(FrameLimits.FromAgent));
    }

    [Test]
    public void Samples_expire_after_three_periods_whatever_the_wall_clock_does()
    {
        Add(A, new() { Tasks = [SampleOn(A, 1)] });
        _plane.Advance(TimeSpan.FromDays(1));
        Assert.That(After(15).Of(TaskOn(A)), Is.Not.Null);
        Assert.That(After(1).Of(TaskOn(A)), Is.Null);
    }

    [Test]
    public void Requests_are_complete_only_if_every_node_that_is_not_down_has_reported_them()
    {
        var report = new UsageReport { Requests = [new() { ServiceId = _web, PerSecond = 5, InFlight = 1 }] };
        Assert.That(After(0).HasAllRequests, Is.False);
        Add(A, report);
        Assert.That(After(1).RequestsOf(_web), Is.EqualTo(new ServiceRequests(5, 1, false)));
        Add(B, report);
        Assert.That(After(1).RequestsOf(_web), Is.EqualTo(new ServiceRequests(10, 2, true)));
        Add(B, new() { LacksRequests = true });
        Assert.That(After(1).HasAllRequests, Is.False);
        _plane.SetNodeState("b", NodeState.Down);
        Assert.That(After(1).RequestsOf(_web), Is.EqualTo(new ServiceRequests(5, 1, true)));
    }

    [Test]
    public void Typical_usage_is_the_mean_of_the_tasks_and_outlives_them_but_not_the_service()
    {
        _plane.Advance(TimeSpan.FromMinutes(1));
        Add(A, new() { Tasks = [SampleOn(A, 1)] });
        Add(B, new() { Tasks = [SampleOn(B, 3)] });
        Assert.That(After(5).Averages[_web].Cpu, Is.EqualTo(2));
        Assert.That(After(24 * 3600).Averages[_web].Cpu, Is.EqualTo(2));
        _plane.Apply(Change.Delete(_plane.State.Service(_web)!));
        Assert.That(After(5).Averages, Is.Empty);
    }

    [Test]
    public void A_new_service_has_no_typical_usage_while_its_tasks_are_starting()
    {
        Add(A, new() { Tasks = [SampleOn(A, 0)] });
        Assert.That(After(5).Averages, Is.Empty);
        _plane.Advance(TimeSpan.FromMinutes(1));
        Add(A, new() { Tasks = [SampleOn(A, 4)] });
        Assert.That(After(5).Averages[_web].Cpu, Is.EqualTo(4));
    }

    [Test]
    public void The_prediction_leads_a_ramp_damps_a_spike_and_settles_after_a_step()
    {
        Assert.That(Predict(Enumerable.Range(100, 61).Select(cpu => (double)cpu)), Is.InRange(160, 166));
        Assert.That(Predict(Enumerable.Repeat(1.0, 120)), Is.EqualTo(1).Within(0.05));
        Assert.That(Predict([11]), Is.InRange(2, 7));

        double Predict(IEnumerable<double> samples)
        {
            foreach (var cpu in samples)
            {
                _elapsed += TimeSpan.FromSeconds(5);
                Add(A, new() { Host = new(cpu, 0, 0, 0) });
            }
            return After(0).Nodes[A].Predicted!.Value.Cpu;
        }
    }

    [TestCase(0, 3, 30, true, 2)]
    [TestCase(2, 3, 30, false, 5)]
    [TestCase(5, 3, 30, true, 2)]
    [TestCase(5, 1003, 50_000, true, 10)]
    [TestCase(5, 1000, 1_000_000, true, 120)]
    [TestCase(3, 200, 0, true, 3)]
    [TestCase(2, 200, 0, true, 2)]
    public void The_period_grows_with_the_cluster_and_does_not_flap(int current, int nodes, int tasks, bool autoscales, int expected) =>
        Assert.That(UsagePeriods.Next(TimeSpan.FromSeconds(current), nodes, tasks, autoscales).TotalSeconds, Is.EqualTo(expected));

    [Test]
    public void A_copy_of_a_node_sample_does_not_use_the_index_of_the_original()
    {
        var sample = new NodeSample(_plane.Now, new() { Tasks = [SampleOn(A, 1)] });
        Assert.That(sample.Of(TaskOn(A).Id), Is.Not.Null);
        Assert.That((sample with { Report = new() }).Of(TaskOn(A).Id), Is.Null);
    }

    private ServiceTask TaskOn(NodeId node) => _plane.State.TasksOn(node).Values.Single();

    private TaskSample SampleOn(NodeId node, double cpu) => new() { TaskId = TaskOn(node).Id, ServiceId = _web, Rates = new(cpu, 0, 0, 0) };

    private void Add(NodeId node, UsageReport report) => _aggregator.Add(new(node, report, _plane.Now, _elapsed));

    private UsageSnapshot After(int seconds) =>
        _aggregator.Snapshot(_plane.State, _plane.Now, _elapsed += TimeSpan.FromSeconds(seconds));
}
