using Orchestrator.Control.Autoscaling;
using Orchestrator.Control.Autoscaling.Forecasting;
using Orchestrator.Control.Store;
using Orchestrator.Control.Usage;
using Orchestrator.Core.Options;
using Orchestrator.Manager.Leader.Autoscaling;
using Orchestrator.Tests.Support.Autoscaling.Forecasting;

namespace Orchestrator.Tests.Unit.Autoscaling.Forecasting;

/// <summary>The clock starts at midnight, after four days on which load rose at 00:10 for an hour.</summary>
internal sealed class ServiceForecastTests
{
    private const int Day = 288;

    private ControlPlane _plane = null!;
    private ListedHistory _history = null!;
    private ForecastCache _cache = null!;
    private Dictionary<UsageMetric, (float Low, float High)> _load = null!;

    [SetUp]
    public void CreateCluster()
    {
        _plane = new ControlPlane();
        _plane.AddNode("a");
        _load = new() { [UsageMetric.Cpu] = (1, 10), [UsageMetric.Memory] = (1 << 20, 7 << 20), [UsageMetric.Requests] = (0, 90) };
        _history = new(_plane.Now.AddDays(-4), metric =>
            [.. Enumerable.Range(0, 5 * Day).Select(step => step % Day is >= 2 and < 14 ? _load[metric].High : _load[metric].Low)]);
        _cache = new(_history);
    }

    [TestCase("cpu=50%", 1, 20)]
    [TestCase("memory=2M", 1, 4)]
    [TestCase("rps=30", 1, 3)]
    [TestCase("rps=10,cpu=2,query=1", 1, 9)]
    [TestCase("cpu=1", 12, 10)]
    [TestCase("cpu=0.5", 19, 19, TestName = "A_predicted_rise_within_the_tolerance_adds_no_task")]
    public void The_floor_is_the_highest_count_that_a_target_needs(string targets, int current, int expected)
    {
        var id = Add($"max=30,{targets}", current);
        _plane.Advance(TimeSpan.FromMinutes(9));

        Assert.That(Floor(id), Is.EqualTo(expected));
    }

    [TestCase(1, 0.5f, 0)]
    [TestCase(9, 0.5f, 1)]
    [TestCase(9, 0.001f, 0)]
    public void Only_predicted_requests_wake_a_service(int minute, float requests, int expected)
    {
        (_load[UsageMetric.Cpu], _load[UsageMetric.Requests]) = ((0.01f, 0.1f), (0, requests));
        var id = Add("min=0,max=5,cpu=1", replicas: 0);
        _plane.Advance(TimeSpan.FromMinutes(minute));

        Assert.That(Floor(id), Is.EqualTo(expected));
    }

    [Test]
    public void A_forecast_that_does_not_beat_the_naive_one_gives_no_floor_and_says_so()
    {
        _load[UsageMetric.Cpu] = (10, 10);
        var id = Add("max=30,cpu=1");

        Assert.That(Floor(id), Is.Zero);
        Assert.That(_cache.Describe(_plane.Now, _plane.State.Service(id)!), Is.EqualTo(
            "cpu forecast not in use, does not beat the naive forecast: 10 cores predicted "
            + "(trend model, error 0 cores, naive error 0 cores, start time 60s)"));
    }

    [Test]
    public void The_history_is_read_once_a_step_and_again_for_a_new_policy()
    {
        var id = Add("max=30,cpu=1");
        for (var minute = 0; minute < 10; minute++)
        {
            _plane.Advance(TimeSpan.FromSeconds(minute == 0 ? 20 : 60));
            Floor(id);
        }
        Assert.That(_history.Reads, Is.EqualTo(2));

        _plane.UpdateService(id, spec => WithPolicy(spec, "max=30,rps=30"));
        Assert.That(_cache.FloorAt(_plane.Now, _plane.State, _plane.State.Service(id)!), Is.Null);
        Assert.That(Floor(id), Is.EqualTo(3));

        _plane.Apply(Change.Delete(_plane.State.Service(id)!));
        _cache.Refresh(_plane.State, id, _plane.Now);
        Assert.That(_cache.Services, Is.Empty);
    }

    [Test]
    public void The_observed_start_time_sets_the_lead_and_outlasts_the_tasks()
    {
        var id = Add("max=30,cpu=1");
        _plane.Settle();
        _plane.Advance(TimeSpan.FromSeconds(270));
        _plane.RunAgents();
        Assert.That(Floor(id), Is.EqualTo(10), "00:04:30, plus 270 s and the margin, is after 00:10");

        Decide(new AutoscaleController { ForecastMinimum = (_, _) => 2 }, id);
        _plane.Apply([.. _plane.State.TasksOf(id).Values.Select(task => Change.Delete(task))]);
        Assert.That(TaskStartTime.Of(_plane.State, id), Is.EqualTo(TimeSpan.FromSeconds(270)));
    }

    [Test, CancelAfter(60_000)]
    public async Task The_leader_scales_up_ahead_of_the_load_and_records_the_numbers(CancellationToken ct)
    {
        var (id, time) = (Add("max=4,cpu=1"), new FakeTimeProvider());
        time.Set(_plane.Now - time.GetUtcNow());
        var loop = new ForecastLoop(_plane.Store, _history, time);
        var controller = new AutoscaleController { ForecastMinimum = loop.Floor, ForecastText = loop.Describe };
        using var life = CancellationTokenSource.CreateLinkedTokenSource(ct);
        var (running, start, interval) = (loop.RunAsync(life.Token), _plane.Now, TimeSpan.FromSeconds(15));
        try
        {
            Assert.That(_history.Reads, Is.Zero);
            while (Decide(controller, id) == 1 && _plane.Now - start < TimeSpan.FromMinutes(10))
            {
                await time.UntilTimerAsync(interval);
                _plane.Advance(interval);
                time.Advance(interval);
            }
        }
        finally
        {
            await life.CancelAsync();
            await running.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        Assert.That(_plane.Now - start, Is.EqualTo(TimeSpan.FromSeconds(465)), "00:10, less 60 s and the margin");
        Assert.That(_plane.State.Events.ToSerialized().Events.Single(one => one.Action == "scale").Attributes["message"],
            Does.Match(@"^scaled from 1 to 4: the forecast needs 10; .*limited by the maximum of 4; cpu forecast in use: "
                + @"10 cores predicted \(daily model, error 0\.\d+ cores, naive error 0\.\d+ cores, start time 60s\)$"));
    }

    private static ServiceSpec WithPolicy(ServiceSpec spec, string policy) =>
        spec with { Labels = spec.Labels.SetItem(AutoscaleOptions.Policy.Label, $"{policy},predict=true") };

    private ServiceId Add(string policy, int replicas = 1) =>
        _plane.AddService("web", replicas, spec => WithPolicy(spec, policy));

    private int? Floor(ServiceId id)
    {
        _cache.Refresh(_plane.State, id, _plane.Now);
        return _cache.FloorAt(_plane.Now, _plane.State, _plane.State.Service(id)!);
    }

    private ulong Decide(AutoscaleController controller, ServiceId id)
    {
        foreach (var part in controller.Decide(new(_plane.State, _plane.Now, _plane.Ids), id.Value).Parts)
            Assert.That(_plane.Propose(part).Rejection, Is.Null);
        return _plane.State.ReplicasOf(_plane.State.Service(id)!);
    }
}
