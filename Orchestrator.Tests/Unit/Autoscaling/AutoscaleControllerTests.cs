using Orchestrator.Control.Autoscaling;
using Orchestrator.Control.Quotas;
using Orchestrator.Control.Store;
using Orchestrator.Control.Usage;
using Orchestrator.Core.Options;

namespace Orchestrator.Tests.Unit.Autoscaling;

/// <summary>The controller with the real reconcilers, second by second.</summary>
public sealed class AutoscaleControllerTests
{
    private const string Policy = "min=2,max=10,cpu=50%,down-window=20s";

    private ControlPlane _plane = null!;
    private AutoscaleController _controller = null!;
    private ServiceId _web;

    private Service Web => _plane.State.Service(_web)!;

    private int Replicas => (int)_plane.State.ReplicasOf(Web);

    private ScalingDecision Last => _plane.State.AutoscalerOf(_web)!.Decisions[^1];

    [SetUp]
    public void Start()
    {
        _plane = new ControlPlane();
        _plane.AddNode("a");
        ChangeLeader();
    }

    [Test]
    public void Scaling_writes_once_and_leaves_the_service_and_its_history_alone()
    {
        Create(Policy);
        var version = Web.Meta.Version;
        Run(5, cores: 3);

        Assert.That(_plane.Running(_web), Has.Length.EqualTo(6));
        Assert.That(Last.Message, Is.EqualTo("scaled from 2 to 6: cpu 150% per task (target 50%) needs 6"));
        Assert.That((Web.Meta.Version, Web.Revision, Web.UpdateStatus), Is.EqualTo((version, 1UL, (UpdateStatus?)null)));
        var index = _plane.State.Index;
        Run(60, cores: 3);
        Assert.That(_plane.State.Index, Is.EqualTo(index));
    }

    [Test]
    public void A_service_without_autoscaling_is_never_looked_at()
    {
        _plane.AddService("plain", 3);
        Assert.That(_controller.KeysOf(new StateChange(_plane.State, null), StateSnapshot.Empty), Is.Empty);
    }

    [Test]
    public void A_new_leader_waits_a_whole_window_and_keeps_the_rate()
    {
        Create(Policy);
        Run(3, cores: 5);
        ChangeLeader();
        Run(10, cores: 5);
        Assert.That((Replicas, Last.Limit), Is.EqualTo((6, ScalingLimit.Rate)));
        Run(15, cores: 0);
        ChangeLeader();
        Run(20, cores: 0);
        Assert.That(Replicas, Is.EqualTo(6));
        Run(1, cores: 0);
        Assert.That(_plane.Running(_web), Has.Length.EqualTo(2));
    }

    [Test]
    public void A_jump_of_the_clock_does_not_empty_the_window()
    {
        Create(Policy, replicas: 6);
        Run(3, cores: 3);
        _plane.Advance(TimeSpan.FromHours(1));
        Run(10, cores: 0);
        Assert.That(Replicas, Is.EqualTo(6));
    }

    [Test]
    public void Samples_from_before_scaling_down_do_not_lower_the_count_again()
    {
        Create("max=10,cpu=50%,down-window=0s", replicas: 8);
        Run(3, cores: 4);
        Run(1, cores: 2);
        Assert.That(Replicas, Is.EqualTo(4));
        Run(3, cores: 1);
        Run(1, cores: 2);
        Assert.That(Replicas, Is.EqualTo(4), "the remaining tasks had not reported their new load");
        Run(2, cores: 1);
        Assert.That(Replicas, Is.EqualTo(2));
    }

    [Test]
    public void Missing_data_keeps_the_count_and_is_recorded_once()
    {
        Create(Policy, replicas: 6);
        var index = _plane.State.Index;
        Run(100, cores: null);
        Assert.That((Replicas, _plane.State.Index), Is.EqualTo((6, index + 1)));
        Assert.That(Last.Message, Is.EqualTo(
            "staying at 6: cpu (target 50%) has no data: no task has reported its usage; no scaling down while data is missing"));
        Run(40, cores: 3);
        Assert.That(Last.Limit, Is.EqualTo(ScalingLimit.None));
    }

    [Test]
    public void A_crashing_task_prevents_scaling_down()
    {
        Create("max=6,cpu=50%,down-window=0s", replicas: 3);
        _plane.Advance(TimeSpan.FromSeconds(5));
        _plane.Report(_plane.Running(_web)[0], TaskState.Failed);
        _plane.Converge();
        Run(3, cores: 0.01);
        Assert.That(Replicas, Is.EqualTo(3));
        Run(30, cores: 0.01);
        Assert.That(Replicas, Is.EqualTo(1), "the replacement runs");
    }

    [Test]
    public void Equal_bounds_fix_the_count_without_a_target()
    {
        Create("min=2,max=2", replicas: 5);
        Run(30, cores: 9);
        Assert.That(Replicas, Is.EqualTo(2));
    }

    [Test]
    public void Tasks_that_cannot_be_placed_do_not_raise_the_count()
    {
        Create("min=2,max=100,cpu=50%", change: spec => Limited(spec) with
        {
            Template = Limited(spec).Template with { Placement = new Placement { MaxReplicasPerNode = 2 } },
        });
        Run(90, cores: 2);
        Assert.That((Replicas, _plane.Running(_web).Length), Is.EqualTo((4, 2)));
    }

    [Test]
    public void The_start_of_a_task_is_not_load()
    {
        Create(Policy);
        Run(1, cores: 20);
        Run(5, cores: 1);
        Assert.That(Replicas, Is.EqualTo(2));
    }

    [Test]
    public void Surge_tasks_are_no_replicas_and_an_update_holds_back_scaling_down()
    {
        Create("max=10,memory=100M,down-window=0s", replicas: 4, change: spec => spec with
        {
            Update = new UpdatePolicy { Order = UpdateOrder.StartFirst, Parallelism = 4, Monitor = TimeSpan.FromSeconds(20) },
        });
        _plane.UpdateService(_web, spec => spec, template: true);
        for (var round = 0; round < 5 && _plane.Running(_web).Length < 8; round++)
        {
            _plane.Settle();
            _plane.RunAgents();
        }
        Assert.That(_plane.Running(_web), Has.Length.EqualTo(8));
        Run(1, cores: 0, memory: 100 * ControlPlane.MiB);
        Run(10, cores: 0, memory: ControlPlane.MiB);
        Assert.That(Replicas, Is.EqualTo(4));
        Run(20, cores: 0, memory: ControlPlane.MiB);
        Assert.That(Replicas, Is.EqualTo(1));
    }

    [Test]
    public void A_paused_canary_stays_paused_and_new_replicas_get_the_old_revision()
    {
        Create(Policy, replicas: 4, change: spec => spec with { Labels = spec.Labels.Add(ServiceOptions.UpdateCanary.Label, "1") });
        _plane.UpdateService(_web, spec => spec, template: true);
        Run(15, cores: 2);
        var status = Web.UpdateStatus;
        Assert.That((Replicas, status!.IsPaused), Is.EqualTo((4, true)));
        Run(5, cores: 3);
        Assert.That((Replicas, Web.UpdateStatus), Is.EqualTo((6, status)));
        Assert.That(_plane.Running(_web).Count(task => task.Revision == 2), Is.EqualTo(1));
    }

    [TestCase(true, 3)]
    [TestCase(false, 2)]
    public void The_quota_limits_the_count(bool hasLimit, int expected)
    {
        Create(Policy, change: hasLimit ? Limited : null);
        _plane.Apply(Change.Create(new ClusterNamespace { Name = "default", Quota = new Quota { NanoCpus = 7 * ControlPlane.Core / 2 } }));
        Run(40, cores: 4);
        Assert.That(Replicas, Is.EqualTo(expected));
        Assert.That(Last.Message, Does.EndWith("limited by the namespace's quota"));
    }

    [Test]
    public void New_bounds_apply_at_once_and_the_record_goes_with_the_policy()
    {
        Create(Policy);
        _plane.UpdateService(_web, spec => With(spec, "min=5,max=10,cpu=50%"));
        Assert.That(Replicas, Is.EqualTo(5));
        Run(1, cores: 0);
        Assert.That(Last.Message, Is.EqualTo("scaled from 2 to 5: the range is now 5 to 10"));
        _plane.Apply(Change.Delete(Web));
        Run(1, cores: null);
        Assert.That(_plane.State.AutoscalerOf(_web), Is.Null);
    }

    private static ServiceSpec With(ServiceSpec spec, string policy) => spec with { Labels = spec.Labels.SetItem(AutoscaleOptions.Policy.Label, policy) };

    private static ServiceSpec Limited(ServiceSpec spec) => spec with
    {
        Template = spec.Template with { Resources = new() { Limits = new() { NanoCpus = ControlPlane.Core } } },
    };

    private void ChangeLeader() => _controller = new AutoscaleController { Quota = QuotaHeadroom.MaxReplicas };

    private void Create(string policy, int replicas = 1, Func<ServiceSpec, ServiceSpec>? change = null)
    {
        _web = _plane.AddService("web", replicas, spec => With(change?.Invoke(spec) ?? spec, policy));
        _plane.Converge();
    }

    /// <param name="cores">shared by the running tasks; null for no samples</param>
    private void Run(int seconds, double? cores, double memory = 0)
    {
        for (var second = 0; second < seconds; second++)
        {
            _plane.Advance(TimeSpan.FromSeconds(1));
            var tasks = _plane.Running(_web);
            var report = new UsageReport
            {
                Tasks = cores is not { } total ? [] :
                [
                    .. tasks.Select(task => new TaskSample
                    {
                        TaskId = task.Id, ServiceId = _web, Window = TimeSpan.FromSeconds(2), Rates = new(total / tasks.Length, memory, 0, 0),
                    }),
                ],
            };
            var usage = new UsageSnapshot { Period = TimeSpan.FromSeconds(2), Nodes = new Dictionary<NodeId, NodeSample> { [new("a")] = new(_plane.Now, report) } };
            foreach (var part in _controller.Decide(new(_plane.State, _plane.Now, _plane.Ids) { Usage = usage }, _web.Value).Parts)
                Assert.That(_plane.Propose(part).Rejection, Is.Null);
            _plane.Converge();
        }
    }
}
