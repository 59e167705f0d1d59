using Microsoft.Extensions.Logging.Abstractions;
using Orchestrator.Contracts;
using Orchestrator.Control;
using Orchestrator.Control.Autoscaling;
using Orchestrator.Control.Gateway;
using Orchestrator.Control.Services;
using Orchestrator.Control.Store;
using Orchestrator.Control.Usage;
using Orchestrator.Core.Options;
using Orchestrator.Manager.Api.Autoscaling;
using Orchestrator.Manager.Api.Gateway;
using Orchestrator.Manager.Leader;
using Orchestrator.Tests.Support.Sessions;
using Orchestrator.Tests.Unit.Builders;

namespace Orchestrator.Tests.Unit.Autoscaling;

/// <summary>The leader's decisions for a service with a minimum of 0, and how the rest of the cluster sees it.</summary>
internal sealed class ScaleToZeroTests
{
    private const int Idle = 30;

    private ControlPlane _plane = null!;
    private AutoscaleController _controller = null!;
    private ServiceId _id;

    private StateSnapshot State => _plane.State;

    private Service Service => State.Service(_id)!;

    private ulong Replicas => State.ReplicasOf(Service);

    private ServiceTask Wanted => State.TasksOf(_id).Values.Single(task => task.Desired <= TaskState.Running);

    [SetUp]
    public void CreateRunningService()
    {
        (_plane, _controller) = (NetworkedPlane.Create(), new AutoscaleController());
        _plane.AddNetworkedNode("one", 1);
        _id = _plane.AddService("shop", 1, spec => spec with
        {
            Labels = spec.Labels.Add("swarmnet.domain", "shop.test").Add("swarmnet.domain.tls", "off")
                .Add("swarmnet.autoscale", "min=0,max=1").Add("swarmnet.autoscale.idle", $"{Idle}s"),
        });
        _plane.Settle();
        _plane.Report(Wanted, TaskState.Running);
    }

    [Test]
    public void A_service_goes_to_zero_after_the_idle_time_and_a_request_wakes_it_at_once()
    {
        Assert.That(SecondsToZero(), Is.EqualTo(Idle));
        Assert.That(State.TasksOf(_id).Values.Select(task => task.Desired), Is.All.EqualTo(TaskState.Remove));
        _plane.Report(State.TasksOf(_id).Values.Single(), TaskState.Shutdown);
        Run(600);
        Assert.That(Replicas, Is.Zero);

        Wake();
        Assert.That((Replicas, Wanted.Status.State, Service.Revision), Is.EqualTo((1UL, TaskState.Assigned, 1UL)));
        Run(600);
        Assert.That(Replicas, Is.EqualTo(1), "the idle time begins when a task is ready");
        _plane.Report(Wanted, TaskState.Running);
        Assert.That(SecondsToZero(), Is.EqualTo(Idle));
    }

    [Test]
    public void A_request_while_the_last_task_stops_gets_the_next_task()
    {
        var last = Wanted;
        SecondsToZero();
        Wake();
        Assert.That(Wanted.Desired, Is.EqualTo(TaskState.Ready), "it is prepared while the last one stops");
        _plane.Report(last, TaskState.Shutdown);
        _plane.Settle();
        Assert.That(Wanted.Desired, Is.EqualTo(TaskState.Running));
    }

    [Test]
    public void The_idle_time_restarts_after(
        [Values("request", "stream", "incomplete", "stale", "activation", "leader", "deploy", "clock forward", "clock back")] string cause)
    {
        Run(Idle);
        switch (cause)
        {
            case "request": Run(1, usage => With(usage, new() { ServiceId = _id, PerSecond = 0.01 })); break;
            case "stream": Run(10 * Idle, usage => With(usage, new() { ServiceId = _id, InFlight = 1 })); break;
            case "incomplete": Run(10 * Idle, usage => usage with { HasAllRequests = false }); break;
            case "stale": Run(10 * Idle, usage => usage with { At = usage.At.AddMinutes(-1) }); break;
            case "activation": Wake(); break;
            case "leader": _controller = new(); break;
            case "deploy": _plane.UpdateService(_id, spec => spec with { Labels = spec.Labels.Add("version", "2") }); break;
            case "clock forward": _plane.Advance(TimeSpan.FromSeconds(20)); break;
            default: _plane.Advance(TimeSpan.FromSeconds(-20)); break;
        }
        Assert.That(SecondsToZero(), Is.InRange(Idle, Idle + 3));
    }

    [Test]
    public void The_idle_time_covers_two_reports_of_a_large_cluster() =>
        Assert.That(SecondsToZero(usage => usage with { Period = TimeSpan.FromSeconds(Idle) }), Is.EqualTo(2 * Idle));

    [Test]
    public void An_update_in_progress_keeps_the_service_running()
    {
        _plane.UpdateService(_id, spec => spec with { Update = new UpdatePolicy { Order = UpdateOrder.StartFirst } }, template: true);
        Run(2 * Idle);
        Assert.That((Replicas, Service.UpdateStatus?.IsInProgress), Is.EqualTo((1UL, true)));
    }

    [Test]
    public void An_update_at_zero_is_verified_with_one_task()
    {
        Sleep();
        _plane.UpdateService(_id, spec => spec, template: true);
        Run(10);
        Assert.That((Replicas, Service.UpdateStatus?.State), Is.EqualTo((1UL, UpdateState.Updating)));
        Assert.That(Wanted.Revision, Is.EqualTo(2));
        _plane.Report(Wanted, TaskState.Running);
        SecondsToZero();
        Assert.That(Service.UpdateStatus?.State, Is.EqualTo(UpdateState.Completed));
    }

    [TestCase(FailureAction.Pause, UpdateState.Paused)]
    [TestCase(FailureAction.Rollback, UpdateState.RollbackStarted)]
    public void A_broken_update_at_zero_returns_to_the_working_template(FailureAction action, UpdateState expected)
    {
        Sleep();
        _plane.UpdateService(_id, spec => spec with { Update = new UpdatePolicy { FailureAction = action } }, template: true);
        _plane.Settle(); // the reconciler may see the update before the autoscaler does
        Run(1);
        _plane.Report(Wanted, TaskState.Failed);
        Run(1);
        Assert.That((Service.UpdateStatus?.State, Wanted.Revision), Is.EqualTo((expected, 1UL)));
    }

    [Test]
    public void A_request_respects_the_quota_and_is_forgotten_unless_it_is_repeated()
    {
        var allowed = 0;
        _controller = new AutoscaleController { Quota = (_, _) => allowed };
        Sleep();
        Wake();
        Run(5);
        allowed = 1;
        Run(5);
        Assert.That(Replicas, Is.Zero);
        Wake();
        Assert.That(Replicas, Is.EqualTo(1));
    }

    [Test]
    public void A_request_does_not_wake_a_service_that_a_user_has_stopped()
    {
        _id = _plane.AddService("stopped", 0, spec => spec with { Labels = spec.Labels.Add("swarmnet.domain", "stopped.test") });
        Run(1);
        Wake();
        Assert.That((Replicas, HttpServices.Of(State, Service)!.Hold), Is.EqualTo((0UL, (HoldPolicy?)null)));
    }

    [Test]
    public void An_outdated_node_wakes_idle_services()
    {
        Sleep();
        _plane.AddNetworkedNode("old", 2);
        _plane.ChangeNode("old", ControlPlane.Outdated);
        Run(1);
        _plane.Report(Wanted, TaskState.Running);
        Run(3 * Idle);
        Assert.That(Replicas, Is.EqualTo(1));
    }

    [Test]
    public void A_service_at_zero_is_healthy_and_satisfies_its_dependents()
    {
        Sleep();
        Assert.That(RouteMapper.ToDto(State, Service, new(State), null, _plane.Now).Single(),
            Has.Property("Status").EqualTo(RouteDto.Idle).And.Property("Message").Null);
        var dependent = _plane.AddService("front", 1, spec => spec with { Labels = spec.Labels.Add("swarmnet.depends-on", "shop:healthy") });
        Assert.That(StartGate.ReasonToWait(State, State.Service(dependent)!), Is.Null);
    }

    [Test]
    public void A_detected_port_is_remembered_until_the_template_changes()
    {
        _plane.ChangeTask(Wanted.Key, task => task with { Status = task.Status with { Detected = new() { Listening = [3000] } } });
        Sleep();
        Wake();
        Assert.That((TargetPorts.Of(State, Wanted), TargetPorts.DetectionOf(State, Wanted)), Is.EqualTo((3000, PortDetection.Observed)));
        Assert.That(TargetPorts.Expected(State, Service).Single(), Is.EqualTo(3000));

        _plane.Report(Wanted, TaskState.Running);
        _plane.ChangeTask(Wanted.Key, task => task with { Status = task.Status with { Detected = new() { Listening = [4000] } } });
        Assert.That(TargetPorts.Of(State, Wanted), Is.EqualTo(4000), "the task's own port takes precedence");
        Sleep();
        _plane.UpdateService(_id, spec => spec, template: true);
        Run(10);
        Wake();
        Assert.That((TargetPorts.Of(State, Wanted), TargetPorts.DetectionOf(State, Wanted)), Is.EqualTo((0, PortDetection.Required)));
    }

    [Test]
    public void A_forecast_wakes_the_service_and_keeps_its_start_time_and_port()
    {
        var floor = 0;
        _controller = new AutoscaleController { ForecastMinimum = (_, _) => floor };
        _plane.UpdateService(_id, spec => spec with { Labels = spec.Labels.SetItem("swarmnet.autoscale", "min=0,max=1,predict=true") });
        _plane.ChangeTask(Wanted.Key, task => task with
        {
            RunningSince = task.Meta.CreatedAt.AddSeconds(7), Status = task.Status with { Detected = new() { Listening = [3000] } },
        });
        Sleep();
        floor = 1;
        Run(1);
        var record = State.AutoscalerOf(_id)!;
        Assert.That((record.Decisions[^1].Cause, record.StartTime?.TotalSeconds, record.Port?.Port), Is.EqualTo((ScalingCause.Forecast, 7.0, 3000)));

        _plane.Report(Wanted, TaskState.Running);
        Run(3 * Idle);
        Assert.That(Replicas, Is.EqualTo(1));
        floor = 0;
        Run(Idle);
        Assert.That(Replicas, Is.Zero);
    }

    [Test]
    public void Specs_whose_callers_would_be_stranded_are_refused_or_get_a_warning()
    {
        var spec = Service.Spec;
        var networked = spec with { Template = spec.Template with { Networks = [new NetworkAttachment { Network = "app" }] } };
        var meshed = networked with { Labels = spec.Labels.Remove("swarmnet.domain").Add("swarmnet.http.port", "80") };
        Assert.That(OptionRules.Validate(spec) ?? OptionRules.Validate(meshed), Is.Null);
        Assert.That(ActivationSupport.Warnings(spec, State).Concat(ActivationSupport.Warnings(meshed, State)), Is.Empty);
        Assert.That(ActivationSupport.Warnings(networked, State).Single(), Does.Contain("add --http-port"));
        Assert.That(OptionRules.Validate(spec with { Labels = spec.Labels.Remove("swarmnet.domain") }), Does.Contain("add --domain or --http-port"));
        Assert.That(
            OptionRules.Validate(spec with { Endpoint = new EndpointSpec { Ports = [new PortConfig { Target = 22 }] } }),
            Does.Contain("published ports"));
        Assert.That(
            OptionRules.Validate(spec with { Labels = spec.Labels.Remove("swarmnet.autoscale") }),
            Does.Contain("--label-rm swarmnet.autoscale.idle"));
        Assert.That(OptionRules.Validate(spec with { Labels = spec.Labels.SetItem("swarmnet.autoscale.idle", "1s") }), Does.Contain("from 5s"));
        Sleep();
        var disabled = State.ScaledSpecOf(Service) with { Labels = spec.Labels.Remove("swarmnet.autoscale") };
        Assert.That(ActivationSupport.Warnings(disabled, State).Single(), Does.Contain("requests no longer wake it"));
    }

    [Test]
    public async Task The_loop_decides_on_a_request_without_waiting_for_its_timer()
    {
        Sleep();
        var (store, time) = (new StateStore(), new FakeTimeProvider());
        var proposer = new DirectProposer(store);
        foreach (var command in _plane.Log)
            await proposer.ProposeAsync(command, CancellationToken.None);
        var loop = new ControllerLoop(new AutoscaleController(), new(store, proposer, time, _plane.Ids, () => 0), NullLogger.Instance);
        using var life = new CancellationTokenSource();
        var running = loop.RunAsync(life.Token);
        await time.UntilTimerAsync(TimeSpan.FromSeconds(1));
        loop.Request("unknown");
        loop.Request(_id.Value);
        await Eventually.True("one replica", () => store.Current.ReplicasOf(Service) == 1);
        await life.CancelAsync();
        await running.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        Assert.That(running.IsCanceled);
    }

    private static UsageSnapshot With(UsageSnapshot usage, RequestSample sample) =>
        usage with { Requests = new Dictionary<ServiceId, RequestSample> { [sample.ServiceId] = sample } };

    private void Wake()
    {
        _controller.Request(_id.Value);
        Decide();
    }

    private void Sleep()
    {
        SecondsToZero();
        foreach (var task in State.TasksOf(_id).Values)
            _plane.Report(task, TaskState.Shutdown);
        _plane.Settle();
    }

    private int SecondsToZero(Func<UsageSnapshot, UsageSnapshot>? change = null)
    {
        var seconds = -1;
        for (; Replicas > 0; seconds++)
        {
            Assert.That(seconds, Is.LessThan(10 * Idle), "the service is never scaled to zero");
            Run(1, change);
        }
        return seconds;
    }

    private void Run(int seconds, Func<UsageSnapshot, UsageSnapshot>? change = null)
    {
        for (var second = 0; second < seconds; second++)
        {
            Decide(change);
            _plane.Advance(TimeSpan.FromSeconds(1));
        }
    }

    private void Decide(Func<UsageSnapshot, UsageSnapshot>? change = null)
    {
        var usage = new UsageSnapshot { At = _plane.Now, Period = TimeSpan.FromSeconds(2), HasAllRequests = true };
        var context = new ReconcileContext(State, _plane.Now, _plane.Ids) { Usage = change?.Invoke(usage) ?? usage };
        foreach (var part in _controller.Decide(context, _id.Value).Parts)
            Assert.That(_plane.Propose(part).Rejection, Is.Null);
        _plane.Settle();
    }
}
