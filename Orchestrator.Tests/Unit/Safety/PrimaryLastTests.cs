using Orchestrator.Control.Safety;
using Orchestrator.Control.Store;
using Orchestrator.Tests.Unit.Backups;
using Orchestrator.Tests.Unit.Probes;
using Orchestrator.Tests.Unit.Volumes;

namespace Orchestrator.Tests.Unit.Safety;

public sealed class PrimaryLastTests
{
    private MovingCluster _moves = null!;
    private VolumeCluster _cluster = null!;
    private ServiceId _db;

    private ControlPlane Plane => _cluster.Plane;

    private StateSnapshot State => _cluster.State;

    [SetUp]
    public void Begin()
    {
        _moves = new();
        _cluster = _moves.Cluster;
    }

    [Test]
    public void An_update_stops_the_primary_when_the_standbys_are_updated_and_ready(
        [Values(0, 2)] int member, [Values(0u, 1u, 2u)] uint parallelism,
        [Values("plain", "start-first", "ordered", "global", "budget")] string kind)
    {
        var primary = Create(spec => kind switch
        {
            "ordered" => spec with { Labels = spec.Labels.Add("swarmnet.ordered", "true") },
            "global" => VolumeCluster.Mounting(spec) with { Mode = new() { Kind = ModeKind.Global } },
            "budget" => Budgeted(spec),
            _ => spec,
        })[member];
        Plane.ReportRole(primary);
        var order = kind == "start-first" ? UpdateOrder.StartFirst : UpdateOrder.StopFirst;
        Update(new() { Parallelism = parallelism, Order = order });
        AssertStopsLast(primary);
    }

    [Test]
    public void A_task_that_is_promoted_while_its_successor_is_prepared_stays()
    {
        var first = Create()[0];
        Update(new());
        _cluster.Run(rounds: 1);
        Plane.ReportRole(first);
        AssertStopsLast(first);
    }

    [Test]
    public void An_update_repairs_an_unready_primary_that_uses_up_the_budget()
    {
        var primary = Create(Budgeted)[1];
        Plane.Report(primary, TaskState.Running, "not ready");
        Plane.ReportRole(primary);
        Update(new());
        AssertCompletes();
    }

    [Test]
    public void Members_that_all_pass_do_not_wait_for_each_other()
    {
        Array.ForEach(Create(), task => Plane.ReportRole(task));
        Update(new());
        AssertCompletes();
    }

    [Test]
    public void An_update_that_continues_after_failures_does_not_wait_for_a_lost_standby()
    {
        var tasks = Create();
        Plane.ReportRole(tasks[0]);
        _cluster.Set(NodeState.Down, NodeOf(tasks[1]));
        Update(new() { FailureAction = FailureAction.Continue });
        _cluster.Run();
        Plane.Advance(TimeSpan.FromHours(1));
        AssertCompletes();
    }

    [Test]
    public void A_drain_of_two_nodes_spends_the_budget_on_the_standby([Values(0, 1)] int member)
    {
        var tasks = Create(Budgeted);
        Plane.ReportRole(tasks[member]);
        _cluster.Set(Availability.Drain, NodeOf(tasks[0]), NodeOf(tasks[1]));
        Assert.That((Stays(tasks[member]), Stays(tasks[1 - member])), Is.EqualTo((true, false)));
        _cluster.Set(Availability.Active, NodeOf(tasks[1 - member]));
        Assert.That(Stays(tasks[member]), Is.False);
    }

    [Test]
    public void A_drain_moves_the_volume_of_the_primary_last([Values(0, 1)] int member)
    {
        var tasks = Create();
        Plane.ReportRole(tasks[member]);
        _moves.Drain(NodeOf(tasks[0]));
        _moves.Drain(NodeOf(tasks[1]));
        _moves.Run(until: VolumeMovePhase.Starting);
        Assert.That((Stays(tasks[member]), Stays(tasks[1 - member])), Is.EqualTo((true, false)));
        _moves.Run();
        Assert.That(Plane.Running(_db).Count(task => task.NodeId == tasks[2].NodeId), Is.EqualTo(3));
    }

    [Test]
    public void Backups_stop_the_primary_last([Values(1, 2, 3)] int slot)
    {
        var rig = new BackupRig("other");
        _cluster = rig.Cluster;
        Plane.ReportRole(Create()[slot - 1]);
        rig.SetPolicy("data-{{.Task.Slot}}");
        string[] runs = [.. Enumerable.Range(1, 3).Select(number => rig.Queue($"data-{number}", run => run))];
        rig.Finish(runs[0]);
        Assert.That(rig.Runs.Select(run => run.Phase), Is.All.EqualTo(BackupPhase.Succeeded));
        Assert.That(rig.Snapshots[^1].Host, Is.EqualTo($"default/data-{slot}"));
    }

    [Test]
    public void Scaling_down_keeps_the_primary()
    {
        var primary = Create(spec => VolumeCluster.Mounting(spec))[2];
        Plane.ReportRole(primary);
        _cluster.Scale(_db, 1);
        Assert.That(Primaries.Of(State, _db)?.Id, Is.EqualTo(primary.Id));
    }

    [Test]
    public void Scaling_down_removes_the_primary_last_and_only_with_a_ready_successor([Values(2, 3)] int slot)
    {
        var tasks = Create();
        var (staying, primary, standby) = (tasks[0], tasks[slot - 1], tasks[4 - slot]);
        Plane.ReportRole(primary);
        Plane.UpdateService(_db, spec => spec with { Mode = spec.Mode with { Replicas = 1 } });
        Plane.Settle();
        Assert.That((Stays(primary), Stays(standby)), Is.EqualTo((true, false)));

        SetError("not ready");
        Plane.Report(standby, TaskState.Shutdown);
        Plane.Settle();
        Assert.That(Stays(primary));

        SetError("");
        Plane.Settle();
        Assert.That(Stays(primary), Is.False);

        void SetError(string error) => Plane.Apply(
            Change.Update(State.Task(staying.Id)! with { Status = staying.Status.WithError(error) }));
    }

    private static ServiceSpec Budgeted(ServiceSpec spec) =>
        spec with { Labels = spec.Labels.Add("swarmnet.max-unavailable", "1") };

    private static string NodeOf(ServiceTask task) => task.NodeId!.Value.Value;

    private ServiceTask[] Create(Func<ServiceSpec, ServiceSpec>? change = null)
    {
        _db = _cluster.Create(
            "pg", VolumeCluster.Named("data-{{.Task.Slot}}"), 3, spec => Roles.Probed(change?.Invoke(spec) ?? spec));
        return Plane.Running(_db);
    }

    private void Update(UpdatePolicy policy) =>
        Plane.UpdateService(_db, spec => spec with { Update = policy }, template: true);

    private bool Stays(ServiceTask task) => State.Task(task.Id) is { Desired: TaskState.Running };

    private void AssertStopsLast(ServiceTask primary)
    {
        for (var round = 0; round < 30 && Stays(primary); round++)
        {
            _cluster.Run(rounds: 1);
            Plane.Settle();
        }
        var updated = Plane.Running(_db).Where(task => task.SlotKey != primary.SlotKey && task.Revision > primary.Revision);
        Assert.That(updated.Count(), Is.EqualTo(2));
        AssertCompletes();
    }

    private void AssertCompletes()
    {
        _cluster.Run();
        Assert.That(State.Service(_db)!.UpdateStatus!.State, Is.EqualTo(UpdateState.Completed));
    }
}
