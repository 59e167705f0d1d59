using Orchestrator.Control.Services;
using Orchestrator.Control.Store;
using Orchestrator.Control.Volumes;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;
using Orchestrator.Manager.Api.Tasks;
using Orchestrator.Tests.Unit.Volumes;
using static Orchestrator.Tests.Unit.Volumes.VolumeCluster;

namespace Orchestrator.Tests.Unit.Safety;

public sealed class DisruptionCheckTests
{
    private MovingCluster _moves = null!;

    private VolumeCluster Cluster => _moves.Cluster;

    private ControlPlane Plane => Cluster.Plane;

    private StateSnapshot State => Cluster.State;

    [SetUp]
    public void Begin() => _moves = new();

    [TestCase(null, 3)]
    [TestCase(2, 2)]
    [TestCase(1, 1)]
    [TestCase(0, 1)]
    public void An_update_stops_no_more_replicas_than_the_budget_allows(int? budget, int expected)
    {
        var db = Database(budget);
        Plane.UpdateService(db, spec => spec with { Update = new() { Parallelism = 0 } }, template: true);
        var most = 0;
        for (var round = 0; round < 30; round++)
        {
            Cluster.Run(rounds: 1);
            most = Math.Max(most, 3 - Ready(db));
        }
        Assert.That((most, State.Service(db)!.UpdateStatus!.State), Is.EqualTo((expected, UpdateState.Completed)));
    }

    [Test]
    public void An_update_repairs_a_replica_that_fails_after_another_got_its_successor(
        [Values] UpdateOrder order, [Values] bool usesPort)
    {
        var db = Cluster.Create("db", Named("data-{{.Task.Slot}}"), 3,
            spec => Demanding(Budgeted(spec, 1), usesPort) with { Update = new() { Order = order } });
        var first = Plane.Running(db)[0];
        Plane.UpdateService(db, spec => spec, template: true);
        Plane.Apply([.. ServiceReconciler.Decide(new(State, Plane.Now, Plane.Ids), db).Changes]);
        MakeUnready(Plane.Running(db)[2]);
        Plane.Settle();
        Assert.That(State.Task(first.Id)!.Desired, Is.EqualTo(TaskState.Running));
        Cluster.Run();
        Assert.That((Ready(db), State.Service(db)!.UpdateStatus!.State), Is.EqualTo((3, UpdateState.Completed)));
    }

    [Test]
    public void An_update_repairs_a_service_without_ready_replicas()
    {
        var db = Database(budget: 1);
        Array.ForEach(Plane.Running(db), MakeUnready);
        Cluster.Update(db);
        Assert.That(Ready(db), Is.EqualTo(3));
    }

    [Test]
    public void An_update_waits_for_a_suspended_replica_without_missing_its_deadline()
    {
        var db = Database(budget: null);
        Plane.Apply([.. Stop("data-2").Changes]);
        Cluster.Update(db);
        Plane.Advance(TimeSpan.FromMinutes(20));
        Cluster.Run();
        var status = UpdateGate.StatusOf(State, State.Service(db)!)!;
        Assert.That(status.State, Is.EqualTo(UpdateState.Updating));
        Assert.That(status.Message, Does.StartWith("update waits for "));
        Assert.That(State.TasksOf(db).Count, Is.EqualTo(3));
    }

    [Test]
    public void A_move_keeps_the_target_free_for_a_suspended_task_and_ends_it_before_the_switch()
    {
        var db = Cluster.CreateOnA("db", Named("data"), spec => Demanding(spec, usesPort: true));
        _moves.Start("data", "b");
        _moves.Run(until: VolumeMovePhase.Stopping);
        var rival = Rival("b", usesPort: true);
        var task = Plane.Running(db).Single();
        Assert.That(Suspensions.IsStopped(task));
        _moves.Run(until: VolumeMovePhase.Starting);
        Assert.That(State.Task(task.Id)!.Status.State, Is.EqualTo(TaskState.Shutdown));
        _moves.Run();
        Assert.That((Cluster.NodesOf(db), Ready(rival)), Is.EqualTo(("b", 0)));
    }

    [Test]
    public void A_budget_covers_all_its_services_and_the_waiting_update_says_so()
    {
        var one = Cluster.Create("one", Named("one"), change: Shared);
        var two = Cluster.Create("two", Named("two"), change: Shared);
        var task = Plane.Running(one).Single();
        MakeUnready(Plane.Running(two).Single());
        Cluster.Update(one);

        const string Reason = "disruption budget db allows 1 unavailable, and 1 replica is not ready";
        Assert.That(UpdateGate.StatusOf(State, State.Service(one)!)!.Message, Does.EndWith(Reason));
        Assert.That(new TaskMapper(State).ToDto(State.Task(task.Id)!).Status.Notice, Does.EndWith(Reason));
        Assert.That(Plane.Settle(), Is.Not.Null, "no change of its own wakes the service");
        Cluster.Update(two);
        Assert.That(State.Service(one)!.UpdateStatus!.State, Is.EqualTo(UpdateState.Completed));

        static ServiceSpec Shared(ServiceSpec spec) => Labelled(spec, BudgetLabels.Budgets, "db:min=50%");
    }

    [Test]
    public void Of_an_update_and_a_hold_on_one_snapshot_only_the_first_is_accepted(
        [Values(null, 1)] int? budget, [Values] bool isHoldFirst)
    {
        var db = Database(budget);
        PrepareUpdate(db);
        var hold = Stop("data-2");
        var update = ServiceReconciler.Decide(new(State, Plane.Now, Plane.Ids), db).Changes;

        Plane.Apply([.. isHoldFirst ? hold.Changes : update]);
        Assert.That(Plane.Propose(new() { Changes = isHoldFirst ? update : hold.Changes }).Rejection, Is.Not.Null);
        Plane.Settle();
        Assert.That(Plane.Running(db).Count(task => task.Suspension is null), Is.EqualTo(2));
    }

    [Test]
    public void A_move_without_a_budget_waits_for_the_other_replicas()
    {
        var db = Database(budget: null);
        var tasks = Plane.Running(db);
        MakeUnready(tasks[1]);
        _moves.Start("data-1", tasks[2].NodeId!.Value.Value);
        _moves.Run();
        Assert.That(_moves.Move.Message, Does.Contain("one replica at a time"));
        Assert.That(Stop("data-2").Waiting, Is.Null, "that replica is not ready anyway");
    }

    [TestCase(null, null)]
    [TestCase(1, "service web has --max-unavailable 1, but 2 replicas would have to stop")]
    public void Replicas_that_share_a_copy_stop_together_unless_a_budget_forbids_it(int? budget, string? reason)
    {
        Cluster.Create("web", Named("data"), 2, spec => Only(Budgeted(spec, budget), "a"));
        Assert.That(Stop("data").Waiting, Is.EqualTo(reason));
    }

    [Test]
    public void The_budget_of_a_sidecar_protects_the_task_that_it_needs()
    {
        var db = Cluster.CreateOnA("db", Named("data"));
        var proxy = Sidecar(budget: 0);
        Cluster.Set(Availability.Drain, "a");
        Assert.That((Ready(db), Ready(proxy)), Is.EqualTo((1, 1)));
        Assert.That(Stop("data").Waiting, Does.StartWith("service proxy"));
    }

    [Test]
    public void A_sidecar_stays_with_a_task_that_outlasts_the_drain_deadline()
    {
        var db = Cluster.CreateOnA("db", Named("data"), spec => Budgeted(spec, 0));
        var proxy = Sidecar(budget: null);
        Cluster.Set(Availability.Drain, "a");
        Assert.That((Ready(db), Ready(proxy)), Is.EqualTo((1, 1)));
    }

    [Test]
    public void Only_an_explicit_deadline_overrides_the_budget_of_a_task_with_a_volume(
        [Values(ModeKind.Replicated, ModeKind.Global)] ModeKind mode, [Values] bool setsDeadline)
    {
        var db = Cluster.Create(
            "db", Named("data"), 3, spec => Budgeted(spec, 1) with { Mode = spec.Mode with { Kind = mode } });
        Cluster.Set(Availability.Drain, "a");
        Cluster.Set(Availability.Drain, "b");
        Assert.That(Cluster.NodesOf(db), Is.EquivalentTo("bc"));
        var blocked = Plane.Running(db).Single(task => task.NodeId == new NodeId("b"));
        Assert.That(new TaskMapper(State).ToDto(blocked).Status.Notice, Does.Contain("--max-unavailable 1"));

        if (setsDeadline)
            Plane.ChangeNode("b", node => node with
            {
                Spec = node.Spec with { Labels = StringMap.Empty.Add(LabelNames.DrainDeadline, "1m") },
            });
        Cluster.Set(setsDeadline ? Availability.Drain : Availability.Active, "a");
        Assert.That(Cluster.NodesOf(db), Is.EquivalentTo(setsDeadline ? "c" : "ac"));
    }

    [Test]
    public void A_task_that_waits_for_its_budget_survives_a_heartbeat_timeout_of_its_drained_node(
        [Values(ModeKind.Replicated, ModeKind.Global)] ModeKind mode, [Values("0s", "never")] string reschedule)
    {
        var db = Cluster.Create("db", Named("data"), 3, spec => Labelled(
            Budgeted(spec, 1) with { Mode = spec.Mode with { Kind = mode } }, ServiceOptions.Reschedule.Label, reschedule));
        Cluster.Set(Availability.Drain, "a");
        Cluster.Set(Availability.Drain, "b");
        var members = Plane.Running(db).Select(task => task.Id).ToArray();
        Cluster.Set(NodeState.Down, "b");
        Cluster.Set(NodeState.Ready, "b");
        Assert.That(Plane.Running(db).Select(task => task.Id), Is.EquivalentTo(members).And.Exactly(2).Items);
        Cluster.Set(Availability.Active, "a");
        Assert.That(Cluster.NodesOf(db), Is.EquivalentTo("ac"));
    }

    [Test]
    public void A_task_that_waits_for_its_move_survives_a_heartbeat_timeout_of_its_drained_node()
    {
        var db = Cluster.CreateOnA("db", Named("data"));
        var task = Plane.Running(db).Single();
        _moves.Drain("a");
        Cluster.Set(NodeState.Down, "a");
        Cluster.Set(NodeState.Ready, "a");
        Assert.That(Plane.Running(db).Single().Id, Is.EqualTo(task.Id));
    }

    [Test]
    public void A_backup_or_move_does_not_stop_a_recovering_replica_while_another_is_missing([Values] bool isMissing)
    {
        var tasks = Plane.Running(Database(budget: 1));
        Plane.Apply(Change.Update(tasks[0] with
        {
            Status = tasks[0].Status with { Error = "not ready: starting again", IsRestarting = true },
        }));
        if (isMissing)
            MakeUnready(tasks[2]);
        Assert.That(Stop("data-1").Waiting, isMissing ? Does.EndWith("1 replica is not ready") : Is.Null);
    }

    [Test]
    public void A_task_keeps_its_place_during_a_hold([Values] bool usesPort, [Values] bool isUpdated)
    {
        var db = Cluster.CreateOnA("db", Named("data"), spec => Demanding(spec, usesPort));
        var rival = Rival("a", usesPort);
        Plane.Apply([.. Stop("data").Changes]);
        Cluster.Run();
        if (isUpdated)
            Cluster.Update(db);
        Assert.That((Ready(db), Ready(rival)), Is.EqualTo((0, 0)));
        Plane.Apply(Change.Delete(_moves.Move));
        Cluster.Run();
        Assert.That((Ready(db), Ready(rival)), Is.EqualTo((1, 0)));
    }

    [Test]
    public void A_task_keeps_its_place_during_an_update([Values] bool usesPort)
    {
        var db = Cluster.CreateOnA("db", Named("data"), spec => Demanding(spec, usesPort));
        Plane.UpdateService(db, spec => spec, template: true);
        Plane.Settle();
        var rival = Rival("a", usesPort);
        Assert.That((Ready(db), Ready(rival)), Is.EqualTo((1, 0)));
    }

    [Test]
    public void A_moving_task_keeps_a_place_on_both_nodes_until_the_switch([Values] bool usesPort)
    {
        var db = Cluster.CreateOnA("db", Named("data"), spec => Demanding(spec, usesPort));
        _moves.Start("data", "b");
        _moves.Run(until: VolumeMovePhase.Finishing);
        var (onSource, onTarget) = (Rival("a", usesPort), Rival("b", usesPort));
        Assert.That((Ready(onSource), Ready(onTarget)), Is.EqualTo((0, 0)));
        _moves.Run();
        Assert.That((Cluster.NodesOf(db), Ready(onSource), Ready(onTarget)), Is.EqualTo(("b", 1, 0)));
    }

    [Test]
    public void Preemption_prefers_victims_that_no_budget_protects()
    {
        Plane.AddService("cache", 2, spec => Demanding(spec, usesPort: false));
        Cluster.Run();
        var db = Cluster.Create("db", Named("data"), change: spec => Budgeted(Demanding(spec, usesPort: false), 0));
        var urgent = Plane.AddService("urgent", 2, spec => Labelled(
            Labelled(Demanding(spec, usesPort: false), "swarmnet.priority", "10"), "swarmnet.preempt", "true"));
        Cluster.Run();
        Assert.That((Ready(db), Ready(urgent)), Is.EqualTo((1, 2)));
    }

    private static ServiceSpec Labelled(ServiceSpec spec, string label, string value) =>
        spec with { Labels = spec.Labels.Add(label, value) };

    private static ServiceSpec Budgeted(ServiceSpec spec, int? budget) =>
        budget is null ? spec : Labelled(spec, ServiceOptions.MaxUnavailable.Label, $"{budget}");

    /// <summary>Only one such task fits on a node.</summary>
    private static ServiceSpec Demanding(ServiceSpec spec, bool usesPort)
    {
        var port = new PortConfig { Mode = PublishMode.Host, Target = 5432, Published = 5432 };
        var large = spec.Template with
        {
            Resources = new() { Reservations = new() { NanoCpus = 3 * ControlPlane.Core } },
        };
        return usesPort ? spec with { Endpoint = new() { Ports = [port] } } : spec with { Template = large };
    }

    private ServiceId Rival(string node, bool usesPort)
    {
        var id = Plane.AddService(
            $"rival-{node}", 1, spec => Labelled(Only(Demanding(spec, usesPort), node), "swarmnet.priority", "10"));
        Cluster.Run();
        return id;
    }

    private ServiceId Sidecar(int? budget)
    {
        var id = Plane.AddService("proxy", 1, spec => Labelled(Budgeted(spec, budget), "swarmnet.network-from", "db"));
        Cluster.Run();
        Assert.That(Plane.Running(id).Single().Allocation?.Shared.Length, Is.EqualTo(1));
        return id;
    }

    private ServiceId Database(int? budget) =>
        Cluster.Create("db", Named("data-{{.Task.Slot}}"), 3, spec => Budgeted(spec, budget));

    private int Ready(ServiceId id) => Plane.Running(id).Count(task => task.Status.IsServing);

    private void MakeUnready(ServiceTask task) =>
        Plane.Apply(Change.Update(task with { Status = task.Status with { Error = "not ready" } }));

    /// <summary>The next reconciliation would stop the first replica.</summary>
    private void PrepareUpdate(ServiceId id)
    {
        Plane.UpdateService(id, spec => spec, template: true);
        Cluster.Run(rounds: 1);
    }

    /// <summary>Reserves the volume for an operation, and returns the stop without applying it.</summary>
    private LockStopResult Stop(string volume)
    {
        var hold = new VolumeLock { Table = Table.VolumeMoves, Operation = volume, Reason = "held" };
        var draft = new VolumeChangeSet(State, Plane.Now);
        VolumeLocks.Lock(draft, [.. draft.CopiesOf(volume)], hold);
        Plane.Apply([Change.Create(new VolumeMove { Id = volume }), .. draft.Changes]);
        draft = new VolumeChangeSet(State, Plane.Now);
        var stop = VolumeLocks.Stop(State, draft, [.. draft.CopiesOf(volume)], hold, StopCause.VolumeCopy, Plane.Now);
        return stop with { Changes = [.. draft.Changes, .. stop.Changes] };
    }
}
