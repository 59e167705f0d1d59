using Orchestrator.Control.Safety;
using Orchestrator.Control.Services;
using Orchestrator.Control.Store;
using Orchestrator.Control.Volumes;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;
using Orchestrator.Tests.Unit.Volumes;
using static Orchestrator.Tests.Unit.Volumes.VolumeCluster;

namespace Orchestrator.Tests.Unit.Safety;

/// <summary>The members of a database cluster are the services db1 to db3 of one stack.</summary>
public sealed class DatabasePeerTests
{
    private VolumeCluster _cluster = null!;
    private ServiceId[] _members = null!;

    private ControlPlane Plane => _cluster.Plane;

    private StateSnapshot State => _cluster.State;

    private int Ready => _members.Count(id => Plane.Running(id).Any(task => task.Status.IsServing));

    [SetUp]
    public void Begin()
    {
        _cluster = new();
        Plane.AddService("load", 4, spec => Only(spec, "c"));
        _cluster.Run();
        _members = [.. Enumerable.Range(1, 3).Select(number => Add($"db{number}", Named($"data{number}")))];
        _cluster.Run();
    }

    [Test]
    public void They_prefer_different_nodes_to_idle_ones() =>
        Assert.That(_members.Select(_cluster.NodesOf), Is.EquivalentTo(["a", "b", "c"]));

    [Test]
    public void Another_image_stack_or_shared_volume_is_no_member()
    {
        Add("cache", Named("cache"), spec => spec with { Template = spec.Template with { Container = spec.Template.Container with { Image = "redis" } } });
        Add("foreign", Named("foreign"), spec => spec with { Labels = spec.Labels.SetItem(StackLabels.Namespace, "other") });
        Add("reader", Named("reader") with { ReadOnly = true });
        Add("web", Named("uploads"));
        Add("worker", Named("uploads"));
        Assert.That(ServiceGroups.OthersOf(State, State.Service(_members[0])!).Select(one => one.Spec.Name), Is.EqualTo(["db2", "db3"]));
        Assert.That(ServiceGroups.OthersOf(State, State.ServiceNamed("web")!), Is.Empty);
    }

    [Test]
    public void One_path_on_different_nodes_is_data_of_their_own()
    {
        var path = new Mount { Type = MountType.Bind, Source = "/srv/db", Target = "/data" };
        Add("left", path, spec => Only(spec, "a"));
        Add("right", path, spec => Only(spec, "b"));
        Assert.That(ServiceGroups.OthersOf(State, State.ServiceNamed("left")!).Select(one => one.Spec.Name), Does.Contain("right"));
    }

    [Test]
    public void A_drain_moves_a_member_to_a_node_without_one()
    {
        var moves = new MovingCluster();
        (_cluster, _members) = (moves.Cluster, []);
        foreach (var volume in new[] { "one", "two" })
            _cluster.Create(volume, Named(volume), change: spec => Only(spec, "c"));
        _cluster.Set(Availability.Pause, "c");
        _members = [Add("db1", Named("data1")), Add("db2", Named("data2"))];
        _cluster.Run();
        _cluster.Set(Availability.Active, "c");
        moves.Drain("a");
        moves.Run();
        Assert.That(_members.Select(_cluster.NodesOf), Is.EquivalentTo(["b", "c"]));
    }

    [TestCase(1, 2)]
    [TestCase(2, 2)]
    [TestCase(0, 0)]
    public void An_update_of_all_follows_their_parallelism(int parallelism, int fewest)
    {
        UpdateAll(new() { Parallelism = (ulong)parallelism });
        Assert.That(FewestReady(), Is.EqualTo(fewest));
        Assert.That(_members.Select(StateOf), Is.All.EqualTo(UpdateState.Completed));
    }

    [Test]
    public void Of_two_stops_that_are_decided_together_only_one_is_accepted()
    {
        UpdateAll();
        _cluster.Run(rounds: 1);
        var decisions = Array.ConvertAll(_members, id => ServiceReconciler.Decide(new(State, Plane.Now, Plane.Ids), id));
        Assert.That(decisions.Count(one => Plane.Propose(new Transaction { Changes = one.Changes }).Rejection is null), Is.EqualTo(1));
    }

    [Test]
    public void An_unready_member_delays_an_update_only_for_a_while()
    {
        SetError(_members[0], "not ready");
        _cluster.Update(_members[1]);
        Assert.That(UpdateGate.StatusOf(State, State.Service(_members[1])!)!.Message, Does.Contain("db1 is not ready yet"));
        Plane.Advance(PeerOutages.MaxWait);
        _cluster.Run();
        Assert.That(StateOf(_members[1]), Is.EqualTo(UpdateState.Completed));
    }

    [Test]
    public void A_member_that_has_never_run_delays_nothing()
    {
        Add("db4", Named("data4"), spec => Only(spec, "nowhere"));
        _cluster.Update(_members[1]);
        Assert.That(StateOf(_members[1]), Is.EqualTo(UpdateState.Completed));
    }

    [Test]
    public void A_member_that_ended_with_its_host_soon_after_its_start_is_awaited()
    {
        _members[0] = Add("db4", Named("data4"));
        _cluster.Run(rounds: 3);
        var task = Plane.Running(_members[0]).Single();
        var status = (task.Status with { State = TaskState.Failed }).WithError("reboot", TaskError.Of(TaskErrorKind.HostEvent));
        Plane.Apply(Change.Update(task with { Meta = task.Meta.Touched(Plane.Now), Status = status }));
        Assert.That(Stop("data2").Waiting, Does.Contain("db4 is not ready yet"));
    }

    [Test]
    public void A_member_is_awaited_however_many_of_its_tasks_were_replaced_before_they_ran()
    {
        for (var deletion = 0; deletion < 8; deletion++)
        {
            var task = Plane.Wanted(_members[0]).Single();
            var permit = StopPermit.Request(new(State, Plane.Now), [task], StopCause.Deletion, out _)!;
            Plane.Apply(Change.Update(permit.Evict(task, "deleted")));
            Plane.Settle();
            _cluster.Report(State.Task(task.Id)!, TaskState.Shutdown);
            Plane.Advance(TimeSpan.FromSeconds(1));
            Plane.Settle();
        }
        Assert.That(Stop("data2").Waiting, Does.Contain("db1 is not ready yet"));
    }

    [Test]
    public void A_member_that_has_recovered_from_a_crash_loop_is_awaited()
    {
        var task = Plane.Running(_members[0]).Single();
        Plane.Apply(Change.Update(task with { Restart = new() { Replaces = new("crashed"), NotBefore = Plane.Now, Failures = 5 } }));
        SetError(_members[0], "not ready");
        Assert.That(Stop("data2").Waiting, Does.Contain("db1 is not ready yet"));
    }

    [Test]
    public void A_version_that_breaks_one_member_does_not_reach_the_others()
    {
        UpdateAll();
        _cluster.Run(rounds: 2);
        Plane.Settle();
        var broken = _members.Single(id => Plane.Running(id).Length == 0);
        _cluster.Report(Plane.Wanted(broken).Single(), TaskState.Failed);
        Assert.That(FewestReady(), Is.EqualTo(2));
        Assert.That(_members.Select(StateOf), Is.All.EqualTo(UpdateState.Paused));
        Assert.That(_members.SelectMany(Plane.Running).Select(task => task.Revision), Is.All.EqualTo(1));
    }

    [Test]
    public void A_broken_version_that_runs_between_its_crashes_does_not_reach_the_others()
    {
        UpdateAll();
        _cluster.Run(rounds: 2);
        Plane.Settle();
        var broken = _members.Single(id => Plane.Running(id).Length == 0);
        _cluster.Report(Plane.Wanted(broken).Single(), TaskState.Failed);
        for (var round = 0; round < 4; round++)
        {
            if (ServiceReconciler.Decide(new(State, Plane.Now, Plane.Ids), broken).Changes is { IsEmpty: false } changes)
                Plane.Apply([.. changes]);
            Plane.Advance(TimeSpan.FromSeconds(5));
        }
        var next = Plane.Wanted(broken).Single();
        Plane.Apply(Change.Update(next with { NodeId = State.Task(next.Restart!.Replaces)!.NodeId, Status = new() { State = TaskState.Running } }));
        _cluster.Run();
        Assert.That(_members.Except([broken]).SelectMany(Plane.Running).Select(task => task.Revision), Is.EqualTo([1, 1]));
    }

    [Test]
    public void A_one_shot_that_waits_for_the_members_does_not_hold_their_update()
    {
        var setup = Add("setup", Named("seed"), spec => spec with
        {
            Labels = spec.Labels.Add(ServiceOptions.DependsOn.Label, "db1:started,db2:started"),
            Template = spec.Template with { Restart = new() { Condition = RestartCondition.None } },
        });
        _cluster.Run();
        _cluster.Report(Plane.Running(setup).Single(), TaskState.Complete);
        Plane.UpdateService(setup, spec => spec, template: true);
        UpdateAll();
        _cluster.Run(rounds: 60);
        Assert.That(_members.Select(StateOf), Is.All.EqualTo(UpdateState.Completed));
    }

    [Test]
    public void Starts_that_never_become_ready_do_not_prolong_the_wait()
    {
        _cluster.Report(Plane.Running(_members[0]).Single(), TaskState.Complete);
        for (var minute = 0; minute <= PeerOutages.MaxWait.TotalMinutes; minute++)
        {
            Plane.Settle();
            Plane.Advance(TimeSpan.FromMinutes(1));
            _cluster.Report(Plane.Wanted(_members[0]).Single(), TaskState.Complete);
        }
        Plane.Settle();
        Assert.That(Stop("data2").Waiting, Is.Null.Or.Empty);
    }

    [Test]
    public void A_second_drain_waits_for_the_member_of_the_first_even_long_after_it()
    {
        _cluster.Set(Availability.Drain, "a");
        Plane.Advance(TimeSpan.FromDays(1));
        _cluster.Set(Availability.Drain, "b");
        Assert.That(Ready, Is.EqualTo(2));
        Plane.ChangeNode("a", node => node with { Spec = node.Spec with { Availability = Availability.Active } });
        Assert.That(FewestReady(), Is.EqualTo(2));
        Assert.That(_members.Select(_cluster.NodesOf), Is.EquivalentTo(["a", "", "c"]));
    }

    [Test]
    public void A_drain_does_not_wait_for_ever()
    {
        _cluster.Set(Availability.Drain, "a");
        _cluster.Set(Availability.Drain, "b");
        Plane.Advance(PeerOutages.MaxWait);
        _cluster.Run();
        Assert.That(Ready, Is.EqualTo(1));
    }

    [Test]
    public void Separate_backups_stop_them_in_turn()
    {
        var (first, second) = (Stop("data1"), Stop("data2"));
        Plane.Apply([.. first.Changes]);
        Assert.That(Plane.Propose(new Transaction { Changes = second.Changes }).Rejection, Is.Not.Null);
        Assert.That(Stop("data2").Waiting, Does.Contain("db1 is not ready yet"));
    }

    private ServiceId Add(string name, Mount mount, Func<ServiceSpec, ServiceSpec>? change = null) => Plane.AddService(
        name, 1, spec => (change ?? (same => same))(Mounting(spec, mount) with { Labels = spec.Labels.Add(StackLabels.Namespace, "shop") }));

    private void UpdateAll(UpdatePolicy? policy = null) =>
        Array.ForEach(_members, id => Plane.UpdateService(id, spec => spec with { Update = policy }, template: true));

    private UpdateState StateOf(ServiceId id) => State.Service(id)!.UpdateStatus!.State;

    private void SetError(ServiceId id, string error)
    {
        var task = Plane.Running(id).Single();
        Plane.Apply(Change.Update(task with { Meta = task.Meta.Touched(Plane.Now), Status = task.Status with { Error = error } }));
    }

    private int FewestReady() => Enumerable.Range(0, 40).Min(_ =>
    {
        Plane.Settle();
        var ready = Ready;
        _cluster.Run(rounds: 1);
        return ready;
    });

    /// <summary>Returns the stop without applying it.</summary>
    private LockStopResult Stop(string volume)
    {
        var hold = new VolumeLock { Table = Table.BackupRuns, Operation = volume, Reason = "held" };
        var draft = new VolumeChangeSet(State, Plane.Now);
        var stop = VolumeLocks.Stop(State, draft, [.. draft.CopiesOf(volume)], hold, StopCause.VolumeCopy, Plane.Now);
        return stop with { Changes = [.. draft.Changes, .. stop.Changes] };
    }
}
