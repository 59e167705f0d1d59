using Orchestrator.Control.Services;
using Orchestrator.Control.Store;
using Orchestrator.Core.Options;
using Orchestrator.Manager.Sessions;
using Orchestrator.Manager.Sessions.Networks;
using Orchestrator.Tests.Unit.Builders;

namespace Orchestrator.Tests.Unit.Gateway;

/// <summary>Which tasks serve, and when requests are held, while a service with a domain changes.</summary>
public sealed class SiteUpdateTests
{
    private static readonly NodeId Node = new("one");

    private ControlPlane _plane = null!;
    private ServiceId _id;
    private StateSnapshot? _routed;
    private ServiceRoutes _routes = null!;

    private Service Service => _plane.State.Service(_id)!;

    private ServiceTask Newest => _plane.Wanted(_id)
        .Single(task => task.Revision == Service.TemplateRevision && task.Status.State < TaskState.Running);

    private bool IsHolding => Routes().Service!.Http!.Hold is { IsInterrupted: true };

    private bool HoldsConnections => Routes().Service!.HoldsConnections;

    [SetUp]
    public void CreateCluster()
    {
        (_plane, _routed) = (NetworkedPlane.Create(), null);
        AddNode(Node.Value, 1);
    }

    [Test]
    public void Broken_versions_in_a_row_stop_no_task(
        [Values(1, 3)] int replicas, [Values] bool crashes, [Values] FailureAction action)
    {
        Start(replicas, spec => spec with { Update = new UpdatePolicy { FailureAction = action } });
        var old = Serving();
        for (var version = 0; version < 3; version++)
        {
            Update();
            foreach (var task in _plane.Wanted(_id).Where(task => !old.Contains(task.Id)))
            {
                _plane.Report(task, TaskState.Starting);
                _plane.Settle();
                if (crashes)
                    _plane.Report(task, TaskState.Failed, "exit 1");
            }
            _plane.Settle();
            Assert.That(Serving(), Is.EqualTo(old));
        }
        Update();
        Finish();
        Assert.That(Serving().Except(old).Count(), Is.EqualTo(replicas));
    }

    [Test]
    public void Only_the_first_task_of_a_version_has_a_min_ready_period()
    {
        Start(2);
        Assert.That(Assignments().Put.Select(task => task.MinReady), Has.All.Null);
        Update();
        Assert.That(MinReadyOf(Newest), Is.EqualTo(Defaults.UpdateMonitor));
        _plane.Converge();
        _plane.Advance(TimeSpan.FromSeconds(2));
        _plane.Settle();
        Assert.That(MinReadyOf(Newest), Is.EqualTo(TimeSpan.Zero));
    }

    [Test]
    public void Healthy_tasks_get_proxied_requests_while_the_old_ones_stand_by([Values(1, 2, 5)] int replicas)
    {
        Start(replicas);
        var old = Serving();
        Update();
        Assert.That(Assignments().Put.Single(one => one.TaskId == Newest.Id).HasFallback, Is.True);

        StartAwaitingMinReady();
        _plane.Advance(TimeSpan.FromMinutes(1)); // only the node can end the period
        StartAwaitingMinReady();

        // The parallelism is 1, so at most two extra tasks run.
        Assert.That(AwaitingMinReady(), Has.Length.EqualTo(Math.Min(replicas, 2)));
        Assert.That(Fallbacks(), Has.Length.EqualTo(Math.Min(replicas, 2)).And.SubsetOf(old));
        Assert.That(Serving(), Is.EqualTo(old));

        ChangeStatus(AwaitingMinReady()[0], status => status with { StoredMinReady = MinReadyKind.None });
        Finish();
        Assert.That((Serving().Length, Serving().Intersect(old).Count(), Fallbacks().Length), Is.EqualTo((replicas, 0, 0)));
    }

    [Test]
    public void The_end_of_a_min_ready_period_wakes_the_controller()
    {
        Start(1);
        Update();
        StartAwaitingMinReady();
        var (before, id) = (_plane.State, AwaitingMinReady().Single());

        ChangeStatus(id, status => status with { StoredMinReady = MinReadyKind.None });

        var change = new StateChange(_plane.State, [new ChangedKey(Table.Tasks, id.Value)]);
        Assert.That(new ServiceController().KeysOf(change, before), Does.Contain(_id.Value));
    }

    [Test]
    public void Versions_that_fail_during_their_min_ready_period_stop_no_task(
        [Values(1, 2, 5)] int replicas, [Values] FailureAction action, [Values("crash", "unready", "superseded")] string end)
    {
        Start(replicas, spec => spec with { Update = new UpdatePolicy { FailureAction = action } });
        var old = Serving();

        for (var version = 0; version < 3; version++)
        {
            Update();
            StartAwaitingMinReady();
            _plane.Advance(2 * Defaults.UpdateMonitor); // the report is late
            var failing = AwaitingMinReady();
            Assert.That(failing, Is.Not.Empty);
            if (end == "crash")
                ChangeStatus(failing[0], _ => new TaskStatus { State = TaskState.Failed, Error = "exit 1" });
            foreach (var id in end == "unready" ? failing : [])
                ChangeStatus(id, status => status with { Error = "not ready" });
            StartAwaitingMinReady();

            Assert.That(Serving(), Is.EqualTo(old));
            if (end == "crash" && action != FailureAction.Continue)
                Assert.That(Service.UpdateStatus!.State, Is.Not.EqualTo(UpdateState.Updating));
        }
    }

    [Test]
    public void A_slot_without_room_for_a_fallback_delays_the_next_until_the_min_ready_period_ends()
    {
        Start(2, spec => spec with { Template = spec.Template with { Placement = new() { MaxReplicasPerNode = 2 } } });
        Update();

        StartAwaitingMinReady();

        Assert.That((Serving().Length, AwaitingMinReady().Length), Is.EqualTo((1, 1)));
    }

    [Test]
    public void A_corrected_port_reaches_the_task_in_its_min_ready_period()
    {
        Start(1);
        Update();
        var (before, view) = (_plane.State, Assignments().Next);
        _plane.UpdateService(_id, spec => WithLabel(spec, GatewayOptions.Port.Label, "81"));
        var change = new StateChange(_plane.State, [new ChangedKey(Table.Services, _id.Value)]);
        Assert.That(AffectedNodes.Of(before, change), Does.Contain(Node));
        Assert.That(Assignments(view).Put.SelectMany(task => task.HttpPorts).Single(), Is.EqualTo(81));
    }

    [Test]
    public void An_update_completes_and_holds_requests_where_no_second_task_fits(
        [Values("memory", "global", "per node", "affinity", "exclusive", "stated")] string limit)
    {
        var resources = new ResourceRequirements
        {
            Reservations = new() { MemoryBytes = _plane.State.Node(Node)!.Description.Resources.MemoryBytes },
        };
        Start(1, spec => limit switch
        {
            "memory" => spec with { Template = spec.Template with { Resources = resources } },
            "global" => spec with
            {
                Mode = new() { Kind = ModeKind.Global }, Template = spec.Template with { Resources = resources },
            },
            "per node" => spec with { Template = spec.Template with { Placement = new() { MaxReplicasPerNode = 1 } } },
            "affinity" => WithLabel(spec, "swarmnet.affinities", """["service!=web"]"""),
            "exclusive" => WithLabel(spec, ServiceOptions.Exclusive.Label, "true"),
            _ => spec with { Update = new UpdatePolicy { Order = UpdateOrder.StopFirst } },
        });
        Update();
        Finish();
        Assert.That((Service.UpdateStatus!.State, IsHolding), Is.EqualTo((UpdateState.Completed, false)));
    }

    [Test]
    public void Requests_are_held_until_the_old_version_is_back_after_a_broken_stop_first_update()
    {
        Start(1, spec => spec with { Update = new UpdatePolicy { Order = UpdateOrder.StopFirst } });
        Update();
        _plane.RunAgents();
        _plane.Settle();
        _plane.Report(Newest, TaskState.Failed, "exit 1");
        Assert.That((Serving().Length, IsHolding, HoldsConnections), Is.EqualTo((0, true, true)));
        Finish();
        Assert.That(_plane.Running(_id).Single().Revision, Is.EqualTo(1));
    }

    [Test]
    public void Requests_are_held_during_a_drain()
    {
        Start(1, spec => spec with { Update = new UpdatePolicy { Order = UpdateOrder.StopFirst } });
        AddNode("two", 2);
        _plane.ChangeNode("one", node => node with { Spec = node.Spec with { Availability = Availability.Drain } });
        Finish();
        Assert.That(_plane.Running(_id).Single().NodeId, Is.EqualTo(new NodeId("two")));
    }

    [Test]
    public void Requests_are_held_from_a_suspension_until_the_task_is_ready_again()
    {
        Start(1);
        var id = Serving().Single().Value;
        _plane.ChangeTask(id, task => task with { Suspension = new() { Number = 1, Reason = "backup" } });
        Assert.That((Serving().Length, IsHolding), Is.EqualTo((0, true)));
        _plane.ChangeTask(id, task => task with
        {
            Status = task.Status with { Suspension = new() { Number = 1 }, IsRestarting = true, Error = "stopped" },
        });
        Assert.That((Routes().Tasks[id].IsSuspended, IsHolding), Is.EqualTo((true, true)));
        _plane.ChangeTask(id, task => task with { Suspension = null });
        Assert.That((Serving().Length, IsHolding), Is.EqualTo((0, true)));
    }

    [Test]
    public void Requests_for_a_crashed_or_stopped_service_are_not_held([Values] bool crashes)
    {
        Start(1);
        if (crashes)
            _plane.Report(_plane.Running(_id).Single(), TaskState.Failed, "exit 1");
        else
            _plane.Scale(_id, 0);
        _plane.Settle();
        Assert.That((Serving().Length, IsHolding, HoldsConnections), Is.EqualTo((0, false, false)));
    }

    [Test]
    public void Connections_do_not_wait_for_a_successor_that_no_node_can_run()
    {
        Start(1);
        _plane.ChangeNode("one", node => node with { Spec = node.Spec with { Availability = Availability.Drain } });
        for (var step = 0; step < 5; step++)
        {
            _plane.Settle();
            _plane.RunAgents();
            _plane.Advance(TimeSpan.FromHours(1));
        }
        Assert.That((Serving().Length, HoldsConnections), Is.EqualTo((0, false)));
    }

    private static ServiceSpec WithLabel(ServiceSpec spec, string label, string value) =>
        spec with { Labels = spec.Labels.SetItem(label, value) };

    private void AddNode(string name, int number)
    {
        _plane.AddNetworkedNode(name, number);
        var abilities = Enum.GetValues<AgentCapabilities>().Aggregate((all, one) => all | one);
        _plane.ChangeNode(name, node => node with { Description = node.Description with { Capabilities = abilities } });
    }

    [TestCase(1, 3, new[] { 80 }), TestCase(0, 3, new int[0]), TestCase(1, 1, new int[0])]
    public void Without_a_domain_a_new_task_gets_the_common_ports_of_the_replicas_that_keep_serving(
        int parallelism, int replicas, int[] expected)
    {
        var network = _plane.AddNetwork("back");
        _id = _plane.AddService("mq", replicas, spec => spec with
        {
            Update = new() { Parallelism = (ulong)parallelism },
            Template = spec.Template with { Networks = [new NetworkAttachment { Network = network.Id.Value }] },
        });
        _plane.Converge();
        Assert.That(Assignments().Put.Select(task => task.PortDetection), Has.All.EqualTo(PortDetection.Observed));
        foreach (var running in _plane.Running(_id))
            ChangeStatus(running.Id, status => status with { Detected = new() { Listening = [80, 40000 + running.Slot] } });

        Update();
        foreach (var prepared in _plane.Wanted(_id).Where(task => task.Desired == TaskState.Ready))
            _plane.Report(prepared, TaskState.Ready);
        _plane.Settle();

        Assert.That(Assignments().Put.SelectMany(task => task.PeerPorts), Is.EqualTo(expected));
    }

    private void Start(int replicas, Func<ServiceSpec, ServiceSpec>? change = null)
    {
        _id = _plane.AddService("web", replicas, spec =>
        {
            spec = WithLabel(WithLabel(spec, GatewayOptions.Domains.Label, "a.test"), GatewayOptions.Port.Label, "80");
            return (change?.Invoke(spec) ?? spec) with { HasAutomaticOrder = true };
        });
        _plane.Converge();
        Assert.That(Serving(), Has.Length.EqualTo(replicas));
    }

    private void Update()
    {
        _plane.Advance(TimeSpan.FromSeconds(1));
        _plane.UpdateService(_id, spec => spec, template: true);
        _plane.Settle();
    }

    /// <summary>Acts as an agent whose new tasks become healthy, and never end their min-ready period.</summary>
    private void StartAwaitingMinReady()
    {
        for (var step = 0; step < 10; step++)
        {
            _plane.Settle();
            foreach (var task in _plane.State.TasksOf(_id).Values.Where(task => task.NodeId is not null))
                if (task.Desired > TaskState.Complete && !task.Status.State.IsTerminal())
                    _plane.Report(task, TaskState.Shutdown);
                else if (task is { Desired: TaskState.Running, Status.State: < TaskState.Running })
                    ChangeStatus(task.Id, status => status with { State = TaskState.Running, StoredMinReady = MinReadyKind.WithFallback });
        }
    }

    private void ChangeStatus(TaskId id, Func<TaskStatus, TaskStatus> change)
    {
        var update = new TaskStatusUpdate { TaskId = id, Status = change(_plane.State.Task(id)!.Status) with { Timestamp = _plane.Now } };
        _plane.Apply([.. StatusDecision.Decide(_plane.State, [new(Node, update)], _plane.Now)]);
    }

    /// <summary>Lets all tasks start, and checks at each step that a request would be served or held.</summary>
    private void Finish()
    {
        for (var step = 0; step < 30; step++)
        {
            _plane.Settle();
            Assert.That(Serving().Length > 0 || (IsHolding && HoldsConnections), $"requests fail at step {step}");
            _plane.RunAgents();
            foreach (var running in _plane.Running(_id))
                _plane.ChangeTask(running.Key, task =>
                    task with { Status = task.Status with { Detected = new() { Listening = [80] } } });
            _plane.Advance(TimeSpan.FromSeconds(2));
        }
    }

    /// <summary>Derived again only when the leader would do so.</summary>
    private ServiceRoutes Routes()
    {
        if (_routed is null || new RouteChanges(_routed, _plane.State).Services.Contains(_id.Value))
            _routes = ServiceRoutes.Of(_plane.State, _id, _routed is null ? null : _routes)!;
        _routed = _plane.State;
        return _routes;
    }

    private TaskId[] Serving() => [.. Routes().Tasks.Values.Where(task => task.IsReady).Select(task => task.Id)];

    private TaskId[] AwaitingMinReady() => [.. Routes().Tasks.Values.Where(task => task.AwaitsMinReady).Select(task => task.Id)];

    private TaskId[] Fallbacks() => [.. Routes().Tasks.Values.Where(task => task.IsFallback).Select(task => task.Id)];

    private AssignmentDelta Assignments(AssignmentView? view = null) =>
        AssignmentDiff.Between(view ?? AssignmentView.Empty, _plane.State, Node, _ => false);

    private TimeSpan? MinReadyOf(ServiceTask task) => Assignments().Put.Single(one => one.TaskId == task.Id).MinReady;
}
