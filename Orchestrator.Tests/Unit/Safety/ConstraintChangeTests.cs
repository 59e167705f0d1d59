using Orchestrator.Contracts;
using Orchestrator.Control;
using Orchestrator.Control.Services;
using Orchestrator.Control.Store;
using Orchestrator.Core.Options;
using Orchestrator.Manager.Api.Nodes;
using Orchestrator.Manager.Api.Tasks;
using Orchestrator.Tests.Unit.Volumes;

namespace Orchestrator.Tests.Unit.Safety;

/// <summary>A service needs the label <c>web</c>, and either the nodes' labels or its constraints change.</summary>
public sealed class ConstraintChangeTests
{
    private VolumeCluster _cluster = null!;

    private ControlPlane Plane => _cluster.Plane;

    [SetUp]
    public void Begin() => _cluster = new();

    [Test]
    public void A_removed_label_moves_the_replicas_within_their_limits([Values(null, 0, 1)] int? budget, [Values] UpdateOrder order)
    {
        Label("web", "a");
        var web = Create(ModeKind.Replicated, budget, new() { Order = order });
        Label("web", "b");
        Assert.That(FewestReady(web), Is.EqualTo(order == UpdateOrder.StartFirst ? 3 : 2));
        Assert.That(_cluster.NodesOf(web), Is.EqualTo("bbb"));
    }

    /// <summary>Node b meets only the new constraints.</summary>
    [TestCase("web old", "web", "web")]
    [TestCase("web", "web new", "new")]
    [TestCase("old", "new", "new")]
    public void A_task_that_an_update_has_kept_moves_under_the_new_constraints(string before, string after, string lost)
    {
        Array.ForEach(["web", "old", "new"], label => Label(label, "a"));
        var web = Plane.AddService("web", 3, spec => Requiring(spec, before));
        _cluster.Run();
        var kept = Plane.Running(web).Select(task => task.Id).ToArray();
        Plane.UpdateService(web, spec => Requiring(spec, after));
        _cluster.Run();
        Array.ForEach(["web", "new"], label => Label(label, "a", "b"));
        _cluster.Run();
        Assert.That(Plane.Running(web).Select(task => task.Id), Is.EqualTo(kept));

        Label(lost, "b");
        Assert.That(FewestReady(web), Is.EqualTo(3));
        Assert.That(_cluster.NodesOf(web), Is.EqualTo("bbb"));
        Assert.That(kept.Select(id => new TaskMapper(Plane.State).ToDto(Plane.State.Task(id)!).Status).Select(status => $"{status!.Err} {status.Notice}"),
            Is.All.Contains($"no longer satisfies node.labels.{lost}==yes"));
    }

    [Test]
    public void An_update_moves_the_tasks_that_a_budget_has_kept_without_their_label()
    {
        Label("web", "a");
        var web = Create(ModeKind.Replicated, budget: 1);
        Label("web");
        Label("new", "b");
        _cluster.Run();
        Plane.UpdateService(web, spec => Requiring(spec, "new"));
        Assert.That(FewestReady(web), Is.EqualTo(2));
        Assert.That((_cluster.NodesOf(web), Plane.State.Service(web)!.UpdateStatus!.State), Is.EqualTo(("bbb", UpdateState.Completed)));
    }

    [Test]
    public void Another_node_wakes_a_service_only_while_a_task_waits_for_one([Values] bool isWaiting)
    {
        Label("web", "a");
        var web = Create(ModeKind.Replicated, budget: 1);
        if (isWaiting)
            Label("web");
        var (controller, before) = (new ServiceController(), Plane.State);
        controller.Decide(new ReconcileContext(before, Plane.Now, Plane.Ids), web.Value);
        Plane.ChangeNode("b", node => node with { Spec = node.Spec with { Labels = node.Spec.Labels.Add("web", "yes") } });
        var woken = controller.KeysOf(new StateChange(Plane.State, [new ChangedKey(Table.Nodes, "b")]), before);
        Assert.That(woken.Contains(web.Value), Is.EqualTo(isWaiting));
    }

    [Test]
    public void The_old_template_returns_if_its_tasks_end_while_a_mistyped_constraint_waits()
    {
        var web = Plane.AddService("web", 2);
        _cluster.Run();
        _cluster.Update(web, spec => VolumeCluster.Only(spec, "nowhere"));
        foreach (var task in Plane.Running(web))
            _cluster.Report(task, TaskState.Failed);
        _cluster.Run();
        Assert.That(Plane.Running(web).Select(task => task.Revision), Is.EqualTo([1, 1]));
    }

    [Test]
    public void A_restored_label_ends_the_move()
    {
        Label("web", "a");
        var web = Create(ModeKind.Replicated, budget: 1);
        var before = Plane.Running(web).Select(task => task.Id).ToArray();
        Label("web", "b");
        Plane.Settle();
        Label("web", "a");
        _cluster.Run();
        Assert.That(Plane.Wanted(web).Select(task => task.Id), Is.EqualTo(before));
    }

    [TestCase(ModeKind.Replicated, 1, "aaa", "keep running")]
    [TestCase(ModeKind.Replicated, null, "", "stop")]
    [TestCase(ModeKind.Global, 1, "a", "keep running")]
    [TestCase(ModeKind.Global, null, "", "stop")]
    public void Without_another_node_only_a_budget_keeps_the_tasks(ModeKind mode, int? budget, string nodes, string warning)
    {
        Label("web", "a");
        var web = Create(mode, budget);
        Label("web");
        Assert.That(StrandedTasks.WarningsFor(Plane.State, Plane.Running(web)).Single(), Does.Contain($"service web, so they {warning}"));
        _cluster.Run();
        Assert.That(_cluster.NodesOf(web), Is.EqualTo(nodes));
        Assert.That(Plane.State.TasksOf(web).Values.Where(task => task.NodeId is not null).Select(task => new TaskMapper(Plane.State).ToDto(task).Status),
            Is.All.Matches<TaskStatusDto>(status => $"{status!.Err} {status.Notice}".Contains("node.labels.web==yes", StringComparison.Ordinal)));
    }

    [Test]
    public void A_global_task_leaves_a_node_without_the_label_once_the_others_are_ready()
    {
        Label("web", "a", "b", "c");
        var web = Create(ModeKind.Global, budget: 1);
        SetError(TaskOn(web, "b"), "not ready");
        Label("web", "b", "c");
        _cluster.Run();
        Assert.That(TaskOn(web, "a").Desired, Is.EqualTo(TaskState.Running));
        SetError(TaskOn(web, "b"), "");
        _cluster.Run();
        Assert.That(_cluster.NodesOf(web).Order(), Is.EqualTo("bc"));
    }

    [Test]
    public void The_last_global_task_stays_until_it_is_ready_on_the_node_that_got_the_label()
    {
        Label("web", "a");
        var web = Create(ModeKind.Global, budget: 1);
        Label("web", "b");
        Assert.That(FewestReady(web), Is.EqualTo(1));
        Assert.That(_cluster.NodesOf(web), Is.EqualTo("b"));
    }

    [Test]
    public void The_last_global_task_of_an_older_template_stays_until_another_node_serves()
    {
        Label("web", "a");
        var web = Create(ModeKind.Global, budget: 1);
        Plane.UpdateService(web, spec => spec with { Template = spec.Template with { Placement = null } }, template: true);
        Plane.ChangeNode("b", node => node with { Spec = node.Spec with { Availability = Availability.Drain } });
        Plane.ChangeNode("c", node => node with { Spec = node.Spec with { Availability = Availability.Drain } });
        _cluster.Run();
        Plane.UpdateService(web, spec => Requiring(spec, "web"));
        _cluster.Run();
        Plane.UpdateService(web, spec => Requiring(spec, "typo"));
        Label("web", "b");
        _cluster.Run(rounds: 2);
        Plane.ChangeNode("b", node => node with { Spec = node.Spec with { Availability = Availability.Active } });
        Assert.That(FewestReady(web), Is.EqualTo(1));
    }

    [TestCase(FailureAction.Pause, 1, UpdateState.Paused)]
    [TestCase(FailureAction.Rollback, null, UpdateState.RollbackCompleted)]
    public void An_admitted_update_that_would_stop_a_protected_global_service_fails(FailureAction action, int? budget, UpdateState outcome)
    {
        Label("web", "a", "b", "c");
        var web = Create(ModeKind.Global, budget, new() { FailureAction = action });
        Plane.UpdateService(web, spec => Requiring(spec, "typo"));
        Assert.That(UpdateGate.StatusOf(Plane.State, Plane.State.Service(web)!)!.Message, Does.Contain("node.labels.typo==yes"));
        Assert.That(FewestReady(web, rounds: 220), Is.EqualTo(3));
        Assert.That(Plane.State.Service(web)!.UpdateStatus!.State, Is.EqualTo(outcome));
    }

    [Test]
    public void A_global_service_stops_on_the_old_nodes_one_by_one_after_it_serves_on_the_new_ones()
    {
        Label("web", "a", "b");
        Label("new", "c");
        var web = Create(ModeKind.Global, budget: null);
        Plane.UpdateService(web, spec => Requiring(spec, "new"));
        Plane.Settle();
        Assert.That(Plane.Running(web), Has.Length.EqualTo(2));
        var counts = Enumerable.Range(0, 10).Select(_ => ReadyAfterRound(web)).Distinct();
        Assert.That(counts, Is.EqualTo([3, 2, 1]));
        Assert.That((_cluster.NodesOf(web), Plane.State.Service(web)!.UpdateStatus!.State), Is.EqualTo(("c", UpdateState.Completed)));
    }

    [Test]
    public void A_rollback_from_one_mistyped_revision_to_another_stops_no_global_task()
    {
        Label("web", "a", "b", "c");
        var web = Create(ModeKind.Global, budget: 1);
        Plane.UpdateService(web, spec => Requiring(spec, "typo"));
        Plane.UpdateService(web, spec => spec, template: true);
        var service = Plane.State.Service(web)!;
        var back = service with { Spec = Revisions.PreviousSpec(Plane.State, service)! };
        Plane.Apply([.. Revisions.AddNext(Plane.State, service, back, UpdateState.RollbackStarted, Revisions.RollbackRequested, Plane.Now)]);
        Assert.That(FewestReady(web), Is.EqualTo(3));
    }

    [Test]
    public void A_moving_task_is_no_canary_of_its_successor_when_its_constraints_return()
    {
        Label("web", "a", "b", "c");
        var web = Create(ModeKind.Replicated, budget: null);
        Plane.UpdateService(web, spec => spec with
        {
            Labels = spec.Labels.Add(ServiceOptions.UpdateCanary.Label, "1").Add(CanaryOptions.Analysis.Label, "10s"),
            Template = spec.Template with { Placement = null },
        });
        _cluster.Run();
        Plane.ChangeNode("a", node => node with { Spec = node.Spec with { Availability = Availability.Drain } });
        Plane.Settle();
        Plane.UpdateService(web, spec => Requiring(spec, "web"));
        Plane.Settle();
        Assert.That(Plane.Wanted(web).CountBy(task => task.Slot).Max(slot => slot.Value), Is.EqualTo(2));
    }

    private static ServiceSpec Requiring(ServiceSpec spec, string labels) => spec with
    {
        Template = spec.Template with { Placement = new() { Constraints = [.. labels.Split(' ').Select(label => $"node.labels.{label}==yes")] } },
    };

    private ServiceId Create(ModeKind mode, int? budget, UpdatePolicy? update = null)
    {
        var id = Plane.AddService("web", 3, spec => Requiring(spec, "web") with
        {
            Mode = mode == ModeKind.Global ? new() { Kind = mode } : spec.Mode,
            Update = update,
            Labels = budget is null ? spec.Labels : spec.Labels.Add(ServiceOptions.MaxUnavailable.Label, $"{budget}"),
        });
        _cluster.Run();
        return id;
    }

    /// <summary>Exactly these nodes have the label afterwards.</summary>
    private void Label(string label, params string[] nodes)
    {
        foreach (var name in (string[])["a", "b", "c"])
            Plane.ChangeNode(name, node => node with
            {
                Spec = node.Spec with { Labels = nodes.Contains(name) ? node.Spec.Labels.SetItem(label, "yes") : node.Spec.Labels.Remove(label) },
            });
    }

    private ServiceTask TaskOn(ServiceId id, string node) => Plane.State.TasksOf(id).Values.Single(task => task.NodeId?.Value == node);

    private void SetError(ServiceTask task, string error) => Plane.Apply(Change.Update(task with { Status = task.Status with { Error = error } }));

    private int FewestReady(ServiceId id, int rounds = 40) => Enumerable.Range(0, rounds).Min(_ =>
    {
        Plane.Settle();
        return Math.Min(Plane.Running(id).Length, ReadyAfterRound(id));
    });

    private int ReadyAfterRound(ServiceId id)
    {
        _cluster.Run(rounds: 1);
        return Plane.Running(id).Length;
    }
}
