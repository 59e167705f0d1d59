using Orchestrator.Control;
using Orchestrator.Control.Backups;
using Orchestrator.Control.Safety;
using Orchestrator.Control.Services;
using Orchestrator.Control.Store;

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
        _rig.SetPolicy("data", consistency: BackupConsistency.Command);
        _rig.Write("rows");
        _rig.BackUp("data");
        _task = _rig.State.TasksOf(_rig.Db).Values.Single().Id;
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
        var context = new ReconcileContext(_rig.State, _rig.Cluster.Plane.Now, _rig.Cluster.Plane.Ids);
        Assert.That(ServiceReconciler.Decide(context, _rig.Db).WakeAt, Is.EqualTo(context.Now.AddSeconds(1)));

        _rig.Observe = () => Assert.That(IsRunning);
        _rig.Fails = request => fails && request.Operation == ResticOperation.RestoreStream;
        Assert.That(_rig.Finish(_run).Phase, Is.EqualTo(fails ? BackupPhase.Failed : BackupPhase.Succeeded));
        Assert.That(IsRunning, Is.False);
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
    public void Every_voluntary_stop_waits([Values] StopPurpose purpose) => Assert.That(
        new AvailabilityGate(_rig.State).ReasonToWait([_rig.State.Task(_task)!], purpose),
        Is.EqualTo("volume data is being restored"));

    [Test]
    public void A_backup_delays_no_update()
    {
        _rig.Cluster.Plane.Apply(Change.Update(_rig.State.All(StoredKinds.BackupRuns)[_run] with { Source = "" }));
        _rig.Cluster.Update(_rig.Db);
        Assert.That(IsRunning, Is.False);
    }
}
