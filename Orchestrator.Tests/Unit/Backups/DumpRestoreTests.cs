using Orchestrator.Control;
using Orchestrator.Control.Backups;
using Orchestrator.Control.Safety;
using Orchestrator.Control.Services;
using Orchestrator.Control.Store;
using Orchestrator.Manager.Api.Services;
using Orchestrator.Manager.Api.Volumes;
using Orchestrator.Tests.Unit.Kubernetes;
using Orchestrator.Tests.Unit.Volumes;

namespace Orchestrator.Tests.Unit.Backups;

/// <summary>A task that stops while it reads a dump leaves its database partly restored.</summary>
internal sealed class DumpRestoreTests
{
    private BackupRig _rig = null!;
    private TaskId _task;
    private string _run = "";

    private bool IsRunning => _rig.State.Task(_task) is { Desired: TaskState.Running };

    [SetUp]
    public void BeginRestore()
    {
        _rig = new BackupRig("data");
        _rig.Cluster.Update(_rig.Db, Demanding);
        _rig.SetPolicy("data", consistency: BackupConsistency.Command);
        _rig.Write("rows");
        _rig.BackUp("data");
        _task = _rig.Cluster.Plane.Running(_rig.Db).Single().Id;
        _run = _rig.Queue("data", run => run with { Source = "data" });
        _rig.Cluster.Plane.Apply([.. BackupPlanner.Decide(_rig.State, _rig.Cluster.Plane.Now, _ => false)]);
    }

    [Test]
    public void An_update_or_drain_waits_until_the_restore_has_ended([Values] bool drains, [Values] bool fails)
    {
        if (drains)
            _rig.Cluster.Set(Availability.Drain, "a");
        else
            _rig.Cluster.Update(_rig.Db);
        _rig.Cluster.Plane.Advance(TimeSpan.FromHours(2));
        _rig.Cluster.Run();
        Assert.That(IsRunning);
        Assert.That(new BlockedStops(_rig.State).ReasonOf(_rig.State.Task(_task)!), Does.Contain("being restored"));
        if (!drains)
            Assert.That(UpdateGate.StatusOf(_rig.State, _rig.State.Service(_rig.Db)!)!.Message, Does.StartWith("update waits for a task"));
        var context = new ReconcileContext(_rig.State, _rig.Cluster.Plane.Now, _rig.Cluster.Plane.Ids);
        Assert.That(ServiceReconciler.Decide(context, _rig.Db).RequeueAt, Is.EqualTo(context.Now.AddSeconds(1)));

        _rig.Observe = () => Assert.That(IsRunning);
        _rig.Fails = request => fails && request.Operation == ResticOperation.RestoreStream;
        Assert.That(_rig.Finish(_run).Phase, Is.EqualTo(fails ? BackupPhase.Failed : BackupPhase.Succeeded));
        Assert.That(IsRunning, Is.False);
    }

    [Test]
    public void Scaling_down_waits_and_says_so()
    {
        var spec = _rig.State.Service(_rig.Db)!.Spec;
        Assert.That(VolumeWarnings.Of(spec, _rig.State), Is.Empty);
        Assert.That(VolumeWarnings.Of(spec with { Mode = spec.Mode with { Replicas = 0 } }, _rig.State.In("")).Single(),
            Does.Contain("swarmnet volume backup --cancel data"));

        _rig.Cluster.Scale(_rig.Db, 0);
        Assert.That(IsRunning);
        var context = new ReconcileContext(_rig.State, _rig.Cluster.Plane.Now, _rig.Cluster.Plane.Ids);
        Assert.That(ServiceReconciler.Decide(context, _rig.Db).RequeueAt, Is.EqualTo(context.Now.AddSeconds(1)));

        Assert.That(_rig.Finish(_run).Phase, Is.EqualTo(BackupPhase.Succeeded));
        Assert.That(IsRunning, Is.False);
    }

    [Test]
    public void Preemption_waits([Values(ModeKind.Replicated, ModeKind.Global)] ModeKind mode)
    {
        var urgent = _rig.Cluster.Plane.AddService("urgent", 1, spec => VolumeCluster.Only(Demanding(spec), "a") with
        {
            Mode = spec.Mode with { Kind = mode },
            Labels = spec.Labels.Add("swarmnet.priority", "10").Add("swarmnet.preempt", "true"),
        });
        _rig.Cluster.Run();
        Assert.That(IsRunning);

        Assert.That(_rig.Finish(_run).Phase, Is.EqualTo(BackupPhase.Succeeded));
        Assert.That((IsRunning, _rig.Cluster.NodesOf(urgent)), Is.EqualTo((false, "a")));
    }

    [TestCase("node drain -d --deadline 1m a", true)]
    [TestCase("node update --availability drain --deadline 0s a", true)]
    [TestCase("node drain -d a", false)]
    public async Task A_drain_warns_that_its_deadline_does_not_wait(string command, bool warns)
    {
        await using var cluster = await ManifestCluster.StartAsync();
        foreach (var row in new IStoreObject[] { _rig.State.Nodes["a"], _rig.State.All(StoredKinds.BackupRuns)[_run], _rig.Active.Single() })
            await cluster.Host.ApplyAsync(Change.Create(row.WithMeta(new())));
        var outcome = await cluster.RunAsync(command);
        Assert.That(outcome.Out, Is.EqualTo("a\n"), outcome.Error);
        Assert.That(outcome.Error, warns ? Does.Contain("volume data is being restored") : Does.Not.Contain("being restored"));
    }

    [TestCase("service rm db")]
    [TestCase("stack rm -d shop")]
    public async Task A_removal_is_refused_before_anything_is_removed(string command)
    {
        await using var cluster = await ManifestCluster.StartAsync();
        var db = _rig.State.Service(_rig.Db)!;
        IStoreObject[] rows =
        [
            _rig.State.Nodes["a"], _rig.State.All(StoredKinds.BackupRuns)[_run], _rig.Active.Single(),
            db with { Spec = db.Spec with { Labels = db.Spec.Labels.Add("com.docker.stack.namespace", "shop") } },
            _rig.State.Revision(_rig.Db, db.Revision)!, _rig.State.Task(_task)!,
        ];
        await cluster.Host.ApplyAsync([.. rows.Select(row => Change.Create(row.WithMeta(new())))]);

        var outcome = await cluster.RunAsync(command);
        Assert.That((outcome.ExitCode, outcome.Out), Is.EqualTo((4, "")), outcome.Error);
        Assert.That(outcome.Error, Does.Contain("volume data is being restored").And.Contain("volume backup --cancel data"));
    }

    [Test]
    public async Task Cancelling_waits_for_the_restore_and_prints_its_warning()
    {
        await using var cluster = await ManifestCluster.StartAsync();
        await cluster.Host.ApplyAsync(Change.Create(_rig.State.All(StoredKinds.BackupRuns)[_run].WithMeta(new())));
        var command = cluster.RunAsync("volume backup --cancel data");
        await Eventually.True("the cancellation", () => Run().Error.Length > 0);
        await cluster.Host.ApplyAsync(Change.Update(Run() with { Phase = BackupPhase.Failed, Warning = "partial data", Note = "undo it" }));

        var outcome = await command;
        Assert.That((outcome.ExitCode, outcome.Out, outcome.Error), Is.EqualTo((0, "data\n", "Warning: partial data.\ndata: undo it\n")));

        BackupRun Run() => cluster.State.All(StoredKinds.BackupRuns)[_run];
    }

    [TestCase("", 4)]
    [TestCase("the policy was removed", 0)]
    public async Task A_run_needs_its_secret_until_it_is_cancelled(string error, int exitCode)
    {
        await using var cluster = await ManifestCluster.StartAsync();
        await cluster.OkAsync("secret create restic -", "password");
        await cluster.Host.ApplyAsync(Change.Create(_rig.State.All(StoredKinds.BackupRuns)[_run] with { Meta = new(), Error = error }));
        Assert.That((await cluster.RunAsync("secret rm restic")).ExitCode, Is.EqualTo(exitCode));
    }

    [Test]
    public void The_service_can_be_removed_after_the_restore()
    {
        _rig.Finish(_run);
        Assert.That(() => ServiceRemoval.Of(_rig.State.In(""), "db", _rig.Cluster.Plane.Now), Throws.Nothing);
    }

    [TestCase(ResticOperation.RestoreStream, true)]
    [TestCase(ResticOperation.List, false)]
    public void A_failure_after_the_command_has_started_warns_of_partial_data(ResticOperation failing, bool warns)
    {
        _rig.Fails = request => request.Operation == failing;
        var run = _rig.Finish(_run);
        Assert.That(run.Phase, Is.EqualTo(BackupPhase.Failed));
        Assert.That(run.Warning, warns ? Does.Contain("a part of the dump") : Is.Empty);
    }

    [Test]
    public void Only_the_stops_that_cannot_wait_interrupt_it() => Assert.That(
        Enum.GetValues<StopCause>().Where(cause =>
            StopPermit.Request(new DisruptionCheck(_rig.State, default), [_rig.State.Task(_task)!], cause, out _) is not null),
        Is.EquivalentTo(
        [
            StopCause.Unknown, StopCause.Exited, StopCause.HostEvent, StopCause.NodeLost, StopCause.ForcedDrain, StopCause.RunEnded,
            StopCause.OwnerStopped, StopCause.VolumeCutover, StopCause.OutdatedCopy,
        ]));

    [Test]
    public void A_backup_delays_no_update()
    {
        _rig.Cluster.Plane.Apply(Change.Update(_rig.State.All(StoredKinds.BackupRuns)[_run] with { Source = "" }));
        _rig.Cluster.Update(_rig.Db);
        Assert.That(IsRunning, Is.False);
    }

    /// <summary>Only one such task fits on a node.</summary>
    private static ServiceSpec Demanding(ServiceSpec spec) => spec with
    {
        Template = spec.Template with { Resources = new() { Reservations = new() { NanoCpus = 3 * ControlPlane.Core } } },
    };
}
