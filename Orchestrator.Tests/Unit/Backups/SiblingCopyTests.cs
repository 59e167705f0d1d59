using Orchestrator.Control.Backups;
using Orchestrator.Control.Store;
using Orchestrator.Control.Volumes;
using Orchestrator.Manager.Problems;
using Orchestrator.Tests.Unit.Volumes;

namespace Orchestrator.Tests.Unit.Backups;

/// <summary>A dump is loaded into copies of all writable volumes that only its task uses.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class SiblingCopyTests
{
    public enum Obstacle
    {
        BindMount,
        DriverOptions,
        OtherService,
        StoppedService,
    }

    private BackupRig _rig = null!;

    private bool IsServing => _rig.Cluster.Plane.Running(_rig.Db) is [{ IsIsolated: false }];

    private IEnumerable<string> Locked => _rig.State.Volumes.Values.Where(copy => copy.Lock is not null).Select(copy => copy.Name);

    [Test]
    public void A_failed_load_changes_no_volume([Values("wal", "archive", "txlog", "uploads", "x.sock")] string other)
    {
        Begin(other);
        FailLoads();

        var run = Load();

        Assert.That((run.Phase, run.Warning), Is.EqualTo((BackupPhase.Failed, "")));
        Assert.That((_rig.CopiesOf("data"), _rig.CopiesOf(other)), Is.EqualTo(("today", "today")));
        Assert.That(IsServing);
        Assert.That(Locked, Is.Empty);
    }

    [Test]
    public void A_successful_load_switches_all_volumes_together_and_its_note_returns_to_them()
    {
        Begin("wal");
        var earlier = _rig.Active;
        _rig.Observe = () => Assert.That(_rig.Active.Count(copy => earlier.Any(old => old.Id == copy.Id)), Is.AnyOf(0, 2));
        _rig.OnLoad = () => _rig.Write("loaded");

        var run = Load();

        Assert.That((run.Phase, _rig.CopiesOf("data"), _rig.CopiesOf("wal")),
            Is.EqualTo((BackupPhase.Succeeded, "yesterday today", "loaded today")));
        Assert.That(IsServing);
        Assert.That(Locked, Is.Empty);
        Assert.That(_rig.Active.Select(copy => copy.LineageId), Is.EqualTo(earlier.Select(copy => copy.LineageId)));
        Assert.That(_rig.Snapshots, Has.Count.EqualTo(1), "copies need no safety dump");

        RunResetCommandsOf(run.Note);
        Assert.That(_rig.Data, Is.EqualTo("today today"));
    }

    [Test]
    public void A_cancellation_in_any_phase_returns_to_all_earlier_copies(
        [Values(BackupPhase.Preparing, BackupPhase.Stopping, BackupPhase.Restoring, BackupPhase.Starting, BackupPhase.Importing)]
        BackupPhase phase)
    {
        Begin("wal");
        var earlier = _rig.Active.Select(copy => copy.Id).ToArray();
        _rig.Observe = () => _rig.Cluster.Plane.Apply(
            [.. _rig.Runs.Where(run => run.Phase == phase).Select(run => Change.Update(run with { Error = "cancelled" }))]);

        Assert.That(Load().FailedIn, Is.EqualTo(phase));
        Assert.That(_rig.State.Volumes.Values.Where(copy => copy.RemovalId.Length == 0).Select(copy => copy.Id), Is.EqualTo(earlier));
        Assert.That(IsServing);
        Assert.That(Locked, Is.Empty);
    }

    [TestCase(Obstacle.BindMount, "/srv/wal (it is not a local volume")]
    [TestCase(Obstacle.DriverOptions, "wal (it is not a local volume")]
    [TestCase(Obstacle.OtherService, "wal (other tasks")]
    [TestCase(Obstacle.StoppedService, "wal (other tasks")]
    public void A_mount_that_cannot_be_copied_is_announced_and_does_not_prevent_staging(Obstacle obstacle, string announced)
    {
        Begin(obstacle);
        var planned = _rig.PlanLoad();
        Assert.That((planned.Kind, planned.CopiedSiblings.Length), Is.EqualTo((RunKind.DumpIntoClone, 0)));
        Assert.That(RestoreEffects.WarningsOf(_rig.State, planned), Has.One.Contains($"has no copy of {announced}"));

        var run = Load();
        Assert.That((run.Phase, _rig.CopiesOf("data")), Is.EqualTo((BackupPhase.Succeeded, "yesterday today")));
        Assert.That(run.Note, Does.EndWith(_rig.Snapshots.Single(one => one.Data == "today").Snapshot.Id[..8]));
    }

    [Test]
    public void A_failed_load_beside_an_uncopied_mount_stays_on_the_copy_that_matches_it([Values] Obstacle obstacle)
    {
        Begin(obstacle);
        FailLoads();

        var run = Load();
        Assert.That((run.Phase, _rig.CopiesOf("data")), Is.EqualTo((BackupPhase.Failed, "partial today")));
        Assert.That(IsServing);
        Assert.That(Locked, Is.Empty);
        Assert.That(run.Note, Does.StartWith("to undo the restore, restore snapshot"));
        Assert.That(BackupProblems.Of(_rig.State, _rig.Cluster.Plane.Now).Single().IsCritical);

        RunResetCommandsOf(run.Warning.Split("; ")[0]);
        Assert.That(_rig.Data, Does.StartWith("today"));
    }

    [TestCase("/srv/wal", "/anything")]
    [TestCase("/mnt", "/da/log")]
    public void The_names_of_an_uncopied_mount_do_not_decide_whether_it_may_have_the_log(string source, string target)
    {
        Begin("wal");
        Bind(source, target);
        FailLoads();
        Load();
        Assert.That(_rig.CopiesOf("data"), Is.EqualTo("partial today"));
    }

    [Test]
    public void A_failure_before_a_task_has_started_on_the_copy_returns_to_the_earlier_files()
    {
        Begin(Obstacle.BindMount);
        _rig.Fails = request => request.Operation == ResticOperation.CopyVolume;
        Assert.That((Load().Phase, _rig.CopiesOf("data")), Is.EqualTo((BackupPhase.Failed, "today")));
    }

    [Test]
    public void Configuration_is_read_only_during_the_load_so_that_a_failure_changes_nothing([Values] bool fails)
    {
        Begin("wal");
        Bind("/srv/init.sql", "/docker-entrypoint-initdb.d/init.sql");
        var wasReadOnly = false;
        _rig.OnLoad = () => wasReadOnly = IsBindReadOnly();
        _rig.Fails = request => fails && request.Operation == ResticOperation.RestoreStream;
        var tasks = new HashSet<TaskId>();
        _rig.Observe = () => tasks.UnionWith(_rig.Cluster.Plane.Running(_rig.Db).Select(task => task.Id));

        var run = Load();

        Assert.That((wasReadOnly, run.Warning), Is.EqualTo((true, "")));
        Assert.That(_rig.CopiesOf("data"), Is.EqualTo(fails ? "today" : "yesterday today"));
        Assert.That((IsServing, IsBindReadOnly()), Is.EqualTo((true, false)));
        Assert.That(tasks, Does.Not.Contain(_rig.Cluster.Plane.Running(_rig.Db).Single().Id), "a container keeps its mounts");
    }

    [Test]
    public void A_preset_cannot_write_to_an_uncopied_mount_so_its_failure_changes_nothing([Values] Obstacle obstacle)
    {
        Begin(obstacle);
        var writable = Array.Empty<string>();
        _rig.OnLoad = () => writable = [.. _rig.Cluster.AssignmentOf(_rig.Cluster.Plane.Running(_rig.Db).Single())
            .Template.Container.Mounts.Where(mount => !mount.ReadOnly).Select(mount => mount.Target)];
        _rig.Fails = request => request.Operation == ResticOperation.RestoreStream;

        var run = LoadPreset(isForced: false);

        Assert.That(writable, Is.EqualTo(["/da"]));
        Assert.That((run.Phase, _rig.CopiesOf("data"), IsServing), Is.EqualTo((BackupPhase.Failed, "today", true)));
        Assert.That(run.Warning, Does.EndWith("add --force"));
    }

    [Test]
    public void A_forced_preset_may_write_to_an_uncopied_mount()
    {
        Begin(Obstacle.BindMount);
        var wasReadOnly = true;
        _rig.OnLoad = () => wasReadOnly = IsBindReadOnly();
        Assert.That((LoadPreset(isForced: true).Phase, wasReadOnly), Is.EqualTo((BackupPhase.Succeeded, false)));
    }

    [Test]
    public void A_task_that_needs_to_write_to_what_looks_like_configuration_gets_that_access()
    {
        Begin("wal");
        Bind("/srv/wal", "/wal.d");
        FailLoads();
        _rig.Cluster.Plane.Apply(Change.Create(_rig.PlanLoad()));
        _rig.Observe = () =>
        {
            if (!_rig.Runs.Any(run => run is { Phase: BackupPhase.Starting, ReadOnlyPaths.IsEmpty: false }))
                return;
            _rig.Cluster.Run(rounds: 5);
            _rig.Cluster.Report(_rig.Cluster.Plane.Running(_rig.Db).Single(), TaskState.Failed);
        };
        var wasReadOnly = true;
        _rig.OnLoad += () => wasReadOnly = IsBindReadOnly();

        var run = _rig.Finish(_rig.Runs.Single(one => one.IsRestore).Id);

        Assert.That((wasReadOnly, _rig.CopiesOf("data")), Is.EqualTo((false, "partial today")), run.Waiting);
        Assert.That(run.Warning, Does.Contain("has no copy of /srv/wal (the task has failed"));
    }

    [Test]
    public void A_sidecar_of_both_volumes_does_not_prevent_the_copy()
    {
        Begin("wal");
        _rig.Cluster.Create("exporter", VolumeCluster.Named("data"), change: spec => VolumeCluster.Mounting(
            spec, VolumeCluster.Named("data") with { ReadOnly = true }, VolumeCluster.Named("wal")));
        FailLoads();

        Assert.That(Load().Phase, Is.EqualTo(BackupPhase.Failed));
        Assert.That(_rig.Data, Is.EqualTo("today today"));
    }

    [Test]
    public void A_read_only_volume_is_not_copied()
    {
        Begin("wal");
        _rig.Cluster.Update(_rig.Db, spec => VolumeCluster.Mounting(
            spec, VolumeCluster.Named("data"), VolumeCluster.Named("wal") with { ReadOnly = true }));
        var run = _rig.PlanLoad();
        Assert.That(run.CopiedSiblings, Is.Empty);
        Assert.That(RestoreEffects.WarningsOf(_rig.State, run), Is.Empty);
    }

    [Test]
    public void A_volume_that_does_not_fit_on_the_disk_is_left_out_with_a_warning_and_a_safety_dump()
    {
        Begin("uploads");
        _rig.Fails = request => request is { Operation: ResticOperation.CopyVolume, Source.Name: "uploads" };

        var run = Load();

        Assert.That((run.Phase, _rig.CopiesOf("data"), _rig.CopiesOf("uploads")),
            Is.EqualTo((BackupPhase.Succeeded, "yesterday today", "today")));
        Assert.That(run.Warning, Does.Contain("has no copy of uploads (disk full)"));
        Assert.That(run.Note, Does.StartWith("to undo the restore, restore snapshot"));
        Assert.That(IsServing);
        Assert.That(Locked, Is.Empty);
    }

    [Test]
    public void A_snapshot_of_files_leaves_the_other_volume_alone()
    {
        Begin("wal");
        _rig.ChangeSettings(settings => settings with { Consistency = BackupConsistency.Live, Command = [] });
        _rig.BackUp("data");
        _rig.Observe = () => Assert.That(Locked.Contains("wal"), Is.EqualTo(_rig.Runs.Any(run => run.Phase == BackupPhase.Preparing)));

        var run = Load();

        Assert.That((run.Phase, run.Kind, _rig.CopiesOf("wal")), Is.EqualTo((BackupPhase.Succeeded, RunKind.FileRestore, "today")));
    }

    [Test]
    public void The_dumps_of_two_volumes_of_one_task_are_loaded_in_turn()
    {
        Begin("wal");
        _rig.SetPolicy("wal", consistency: BackupConsistency.Command);
        _rig.BackUp("wal");
        _rig.Write("newer");
        var second = _rig.PlanLoad("wal");
        _rig.Cluster.Plane.Apply(Change.Create(second));

        Assert.That((Load().Phase, _rig.Finish(second.Id).Phase), Is.EqualTo((BackupPhase.Succeeded, BackupPhase.Succeeded)));
        Assert.That(_rig.Data, Is.EqualTo("yesterday today"));
    }

    [Test]
    public void A_load_times_out_although_the_restore_of_a_copied_volume_waits_for_it()
    {
        Begin("wal");
        var (first, second) = (_rig.PlanLoad(), _rig.PlanLoad("wal"));
        _rig.Cluster.Plane.Apply(Change.Create(first), Change.Create(second));
        var starting = first with { Phase = BackupPhase.Starting };

        var late = _rig.Cluster.Plane.Now + LoadReadiness.StartTimeout + TimeSpan.FromSeconds(1);
        Assert.That(new LoadReadiness(_rig.State, starting, _rig.Active[0], late).FailureReason(), Does.StartWith("no task became ready"));
    }

    [Test]
    public void The_hint_to_cancel_a_load_names_the_restored_volume()
    {
        Begin("archive");
        var targets = new List<string>();
        _rig.Observe = () => targets.AddRange(_rig.Cluster.Plane.Running(_rig.Db)
            .Select(task => VolumeLocks.DumpTargetOf(_rig.State, task)?.Name).OfType<string>());
        Load();
        Assert.That(targets, Is.Not.Empty.And.All.EqualTo("data"));
    }

    /// <summary>The dump of volume data has "yesterday", and all volumes have "today".</summary>
    private void Begin(string other)
    {
        _rig = new BackupRig("data", other);
        _rig.SetPolicy("data", consistency: BackupConsistency.Command);
        _rig.Write("yesterday");
        _rig.BackUp("data");
        _rig.Write("today");
    }

    private void Begin(Obstacle obstacle)
    {
        Begin("wal");
        if (obstacle == Obstacle.BindMount)
            _rig.Cluster.Update(_rig.Db, spec => VolumeCluster.Mounting(
                spec, VolumeCluster.Named("data"), new Mount { Type = MountType.Bind, Source = "/srv/wal", Target = "/wal" }));
        if (obstacle == Obstacle.DriverOptions)
            _rig.Cluster.Report("a", inventory => inventory with
            {
                Volumes = [.. inventory.Volumes.Select(volume => volume.Name == "wal" ? volume with { Fingerprint = 1 } : volume)],
            });
        if (obstacle is Obstacle.OtherService or Obstacle.StoppedService)
            _rig.Cluster.Create("shipper", VolumeCluster.Named("wal"), replicas: obstacle == Obstacle.OtherService ? 1 : 0);
    }

    private void Bind(string source, string target)
    {
        _rig.Cluster.Plane.Propose(new Transaction { Format = Transaction.CurrentFormat });
        _rig.Cluster.Update(_rig.Db, spec => VolumeCluster.Mounting(
            spec, VolumeCluster.Named("data"), new Mount { Type = MountType.Bind, Source = source, Target = target }));
    }

    private bool IsBindReadOnly() => _rig.Cluster.AssignmentOf(_rig.Cluster.Plane.Running(_rig.Db).Single())
        .Template.Container.Mounts.Single(mount => mount.Type == MountType.Bind).ReadOnly;

    private BackupRun Load()
    {
        var run = _rig.PlanLoad();
        _rig.Cluster.Plane.Apply(Change.Create(run));
        return _rig.Finish(run.Id);
    }

    private BackupRun LoadPreset(bool isForced)
    {
        _rig.Cluster.Plane.Propose(new Transaction { Format = Transaction.CurrentFormat });
        var run = _rig.PlanLoad(change: one => one with { IsForced = isForced, Settings = one.Settings with { Preset = "postgres" } });
        _rig.Cluster.Plane.Apply(Change.Create(run));
        return _rig.Finish(run.Id);
    }

    /// <summary>The load writes to all volumes that its task mounts, and then fails.</summary>
    private void FailLoads()
    {
        _rig.OnLoad = () => _rig.Write("partial");
        _rig.Fails = request => request.Operation == ResticOperation.RestoreStream;
    }

    private void RunResetCommandsOf(string message)
    {
        _rig.Cluster.Scale(_rig.Db, 0);
        foreach (var words in message.Split("volume reset --node a --copy ")[1..].Select(command => command.Split(' ')))
            _rig.Cluster.Plane.Apply([.. new VolumeReset(_rig.State, words[1], _rig.Cluster.Plane.Ids.Next(), _rig.Cluster.Plane.Now)
                .ToCopyOn(_rig.State.Nodes["a"], words[0])]);
        _rig.Cluster.Scale(_rig.Db, 1);
    }
}
