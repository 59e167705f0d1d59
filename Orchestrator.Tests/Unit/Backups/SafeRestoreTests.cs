using Orchestrator.Control.Backups;
using Orchestrator.Control.Gateway;
using Orchestrator.Control.Store;
using Orchestrator.Manager.Problems;
using Orchestrator.Tests.Unit.Volumes;

namespace Orchestrator.Tests.Unit.Backups;

/// <summary>A dump is loaded beside the present data, and a failed restore is a problem.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class SafeRestoreTests
{
    private readonly BackupRig _rig = new BackupRig("data");

    private string[] Problems => [.. BackupProblems.Of(_rig.State, _rig.Cluster.Plane.Now).Select(one => one.Id)];

    [SetUp]
    public void BackUp()
    {
        _rig.SetPolicy("data", consistency: BackupConsistency.Command);
        _rig.Write("yesterday");
        _rig.BackUp("data");
        _rig.Write("today's rows");
    }

    [Test]
    public void The_earlier_data_stays_as_a_stale_copy()
    {
        _rig.Observe = () => Assert.That(_rig.Data == "today's rows" || _rig.Runs.All(run => run.IsFinished)
            || _rig.Cluster.Plane.Running(_rig.Db).All(task => task.IsIsolated));
        Assert.That(Load().Note, Does.EndWith("volume reset --node a --copy data data"));
        Assert.That(_rig.CopiesOf("data"), Is.EqualTo("yesterday today's rows"));
        Assert.That(_rig.State.Volumes.Values.MaxBy(copy => copy.Generation)!.IsActive);
    }

    [Test]
    public void A_second_database_in_the_stack_does_not_make_the_load_overwrite_the_data([Values("postgres:17", "mariadb")] string image)
    {
        _rig.Cluster.Update(_rig.Db, AsDatabase);
        _rig.Cluster.Create("other", VolumeCluster.Named("other"), change: AsDatabase);
        Assert.That(_rig.PlanLoad().CopiesFiles);

        ServiceSpec AsDatabase(ServiceSpec spec) => spec with
        {
            Labels = spec.Labels.Add(Core.Names.StackLabels.Namespace, "shop"),
            Template = spec.Template.MapContainers(container => container with { Image = image }),
        };
    }

    [Test]
    public void The_undo_of_a_set_names_each_of_its_volumes()
    {
        var rig = new BackupRig("data", "wal");
        rig.SetPolicy("data");
        rig.SetPolicy("wal");
        rig.Write("rows");
        rig.BackUp("data");
        Assert.That(rig.Restore("data").Note, Does.Contain("--copy data data").And.Contain("--copy wal wal"));
    }

    [Test]
    public void Requests_are_held_while_a_listening_database_loads_its_dump()
    {
        var isHeld = new List<bool>();
        _rig.Observe = () =>
        {
            if (_rig.Cluster.Plane.Running(_rig.Db) is not [{ IsIsolated: true } task])
                return;
            var listening = task with { Status = task.Status with { Detected = new() { Listening = [80] } } };
            _rig.Cluster.Plane.Apply(Change.Update(listening));
            isHeld.Add(PlannedOutages.Interrupts(_rig.State, _rig.State.Service(_rig.Db)!));
        };

        Load();

        Assert.That(isHeld, Is.Not.Empty.And.All.True);
    }

    [Test]
    public void A_failure_changes_nothing_and_is_a_problem_until_a_restore_succeeds(
        [Values(ResticOperation.CopyVolume, ResticOperation.RestoreStream)] ResticOperation failing)
    {
        _rig.Fails = request => request.Operation == failing;
        Assert.That(Load().Phase, Is.EqualTo(BackupPhase.Failed));
        Assert.That((_rig.CopiesOf("data"), _rig.Cluster.NodesOf(_rig.Db)), Is.EqualTo(("today's rows", "a")));
        Assert.That(Problems, Is.EqualTo(["backup/restore/data"]));

        _rig.Fails = _ => false;
        Load();
        Assert.That(Problems, Is.Empty);
    }

    [Test]
    public void An_unreadable_repository_is_a_problem_if_it_is_that_of_the_policy([Values("/backups", "/typo")] string location)
    {
        _rig.Cluster.Plane.Propose(new Transaction { Format = Transaction.CurrentFormat });
        _rig.Fails = request => request.Operation == ResticOperation.List;
        var repository = new BackupRepository { Location = location, PasswordSecret = "restic" };
        _rig.Restore("data", run => run with { Settings = run.Settings with { Repository = repository } });
        Assert.That(Problems, Is.EqualTo(location == "/backups" ? ["backup/restore/data"] : Array.Empty<string>()));

        _rig.Fails = _ => false;
        Load();
        Assert.That(Problems, Is.Empty);
    }

    /// <summary>After a cluster restore, it would otherwise outrank a newer copy whose node has not connected yet.</summary>
    [Test]
    public void A_failed_load_does_not_make_the_earlier_copy_look_newer()
    {
        var generation = _rig.Active.Single().Generation;
        _rig.Fails = request => request.Operation == ResticOperation.RestoreStream;
        Load();
        Assert.That(_rig.Active.Single().Generation, Is.EqualTo(generation));
    }

    [Test]
    public void A_restore_in_place_saves_the_present_data_first_and_never_as_the_default()
    {
        var undo = _rig.Restore("data").Note.Split(' ')[^1];
        _rig.Restore("data");
        Assert.That(_rig.Data, Is.EqualTo("yesterday"));

        _rig.Restore("data", run => run with { Snapshot = undo });
        Assert.That((_rig.Data, _rig.BackUp("data").Warning), Is.EqualTo(("today's rows", "")));
    }

    [Test]
    public void A_failed_restore_in_place_names_the_snapshot_that_undoes_it()
    {
        _rig.Fails = request => request.Operation == ResticOperation.RestoreStream;
        var (run, undo) = (_rig.Restore("data"), _rig.Snapshots[^1]);

        Assert.That((run.Phase, undo.Data), Is.EqualTo((BackupPhase.Failed, "today's rows")));
        Assert.That(run.Note, Is.EqualTo($"to undo the restore, restore snapshot {undo.Snapshot.Id[..8]}"));
        Assert.That(BackupProblems.Of(_rig.State, _rig.Cluster.Plane.Now).Single().Finding.Fix, Does.EndWith(run.Note));
    }

    [TestCase(true, "is dumped first")]
    [TestCase(false, "is not saved first")]
    public void A_restore_in_place_is_announced_when_it_is_requested(bool hasDumpCommand, string announced)
    {
        _rig.Cluster.Report("a", inventory => inventory with // a volume with driver options is not copied
        {
            Volumes = [.. inventory.Volumes.Select(volume => volume with { Fingerprint = 1 })],
        });
        if (!hasDumpCommand)
            _rig.ChangeSettings(settings => settings with { Consistency = BackupConsistency.Stop, Command = [] });
        var run = _rig.PlanLoad();

        Assert.That(run.Kind, Is.EqualTo(RunKind.DumpInPlace));
        Assert.That(RestoreEffects.WarningsOf(_rig.State, run), Has.One.Contains("overwrites the data").And.One.EndsWith(announced));
    }

    [Test]
    public void A_restore_in_place_stops_if_its_safety_dump_fails_and_reports_no_partial_data()
    {
        _rig.Fails = request => request.Operation == ResticOperation.BackUpStream;

        var run = _rig.Restore("data");

        Assert.That(run.Error, Does.Contain("could not be saved first").And.Contain("add --force"));
        Assert.That((_rig.Data, run.Warning, _rig.Active.Single().Lock), Is.EqualTo(("today's rows", "", (VolumeLock?)null)));
        Assert.That(Problems, Is.Empty);
    }

    [Test]
    public void A_forced_restore_tries_the_safety_dump_and_continues_without_it([Values] bool fails)
    {
        _rig.Fails = request => fails && request.Operation == ResticOperation.BackUpStream;

        var run = _rig.Restore("data", one => one with { IsForced = true });

        Assert.That((run.Phase, _rig.Data), Is.EqualTo((BackupPhase.Succeeded, "yesterday")));
        Assert.That(fails ? run.Warning : run.Note, Does.Contain(fails ? "could not be saved first" : "to undo the restore"));
    }

    [Test]
    public void A_spare_volume_is_loaded_by_a_temporary_service_without_a_network()
    {
        _rig.Cluster.Plane.ChangeNode("a", node => node with { Number = 1, Description = node.Description with { Networking = new() } });
        var (specs, before) = (new List<ServiceSpec>(), _rig.State.Services.Keys.ToArray());
        _rig.Observe = () => specs.AddRange(_rig.State.Services.Values.Where(one => !before.Contains(one.Id.Value)).Select(one => one.Spec));
        var run = LoadEmptyCopy(one => one with { Volume = "spare", UsesTemporaryService = true });

        Assert.That((run.Error, _rig.Data), Is.EqualTo(("", "today's rows yesterday")), run.Waiting);
        Assert.That(specs[0].Template.Networks.Single().Network, Is.EqualTo(NodeNetworks.None));
        Assert.That(specs[0].Template.AllMounts().Single().Source, Is.EqualTo("spare"));
        Assert.That(_rig.State.Services.Keys, Is.EquivalentTo(before));
    }

    [TestCase("/etc/db", true)]
    [TestCase("/init/schema.sql", true)]
    [TestCase("/archive", false)]
    public void The_temporary_service_reads_configuration_and_writes_to_no_host_path(string target, bool isKept)
    {
        var bind = new Mount { Type = MountType.Bind, Source = "/srv/db", Target = target };
        _rig.Cluster.Update(_rig.Db, spec => spec with
        {
            Template = spec.Template.MapContainers(one => one with { Mounts = one.Mounts.Add(bind) }),
        });
        var run = _rig.Runs.Single() with { Source = "data", Volume = "spare" };
        var scratch = TemporaryServices.Create(_rig.State, run, default).Select(one => one.Value).OfType<Service>().Single();
        Assert.That(scratch.Spec.Template.AllMounts().Last(),
            Is.EqualTo(isKept ? bind with { ReadOnly = true } : new Mount { Type = MountType.Volume, Target = target }));
        Assert.That(TemporaryServices.WarningsOf(_rig.State, run).Single(),
            Does.Contain(isKept ? $"mounts {target} read-only" : $"gets an empty {target}"));
    }

    [TestCase(true, null)]
    [TestCase(false, "inspect")]
    public void The_temporary_service_is_as_isolated_as_the_original(bool isNew, string? mode)
    {
        var socket = new Mount { Type = MountType.Bind, Source = "/var/run/docker.sock", Target = "/docker.sock", ReadOnly = true };
        var task = TemporaryServices.SourceTaskOf(_rig.State, "", "data")!;
        var revision = _rig.State.Revision(task.ServiceId, task.Revision)!;
        var labels = revision.Spec.Labels.Add("swarmnet.container-runtime", "runsc");
        _rig.Cluster.Plane.Apply(Change.Update(revision with
        {
            Spec = revision.Spec with
            {
                HasSafeDefaults = isNew, Labels = mode is null ? labels : labels.Add("swarmnet.docker-socket", mode),
                Template = revision.Spec.Template.MapContainers(one => one with { Mounts = one.Mounts.Add(socket) }),
            },
        }));
        var run = _rig.Runs.Single() with { Source = "data", Volume = "spare" };
        var spec = TemporaryServices.Create(_rig.State, run, default).Select(one => one.Value).OfType<Service>().Single().Spec;
        Assert.That(DockerSockets.UsesInspect(spec));
        Assert.That(ContainerRuntimes.Of(spec), Is.EqualTo(["runsc"]));
        Assert.That(spec.Template.Networks.Single().Network, Is.EqualTo(NodeNetworks.None), "no route to a metadata service");
    }

    [Test]
    public void A_lost_volume_with_a_newer_copy_elsewhere_needs_a_choice([Values] bool isNewer)
    {
        var (current, saved) = (_rig.Active.Single(), _rig.Snapshots.Single().Snapshot.Time);
        _rig.Cluster.AddToEngine("b", "data", "moved");
        _rig.Cluster.Plane.Apply(Change.Create(current with
        {
            Meta = new(), Id = "moved", StoredDataId = current.LineageId, NodeId = new("b"), Hostname = "b", IsStale = true, Slots = [],
            StoredGeneration = saved.AddHours(isNewer ? 1 : -1).ToUnixTimeMilliseconds(),
        }));
        _rig.Cluster.Set(NodeState.Down, "a");

        var run = LoadEmptyCopy(same => same);
        Assert.That(run.IsFinished);
        Assert.That(run.Error, isNewer ? Does.Contain("volume reset --node b --copy data data") : Is.Empty);
    }

    [Test]
    public void A_new_cluster_does_not_take_the_data_of_a_rehearsal()
    {
        var plane = _rig.Cluster.Plane;
        plane.Apply([.. BackupScheduler.AfterClusterRestore(_rig.State, plane.Now, "rehearsal")]);
        _rig.BackUp("data");
        _rig.ForgetRuns();
        plane.Apply(Change.Update(_rig.State.Cluster! with { Restores = [] }));
        _rig.Retag(tag => tag == $"cluster={_rig.State.Cluster!.Id}" ? "cluster=lost" : tag);
        Assert.That(Load().Error, Does.Contain("rehearsal").And.Contain(_rig.Snapshots[0].Snapshot.Id[..8]));
    }

    [Test]
    public void Checks_rotate_through_the_data_daily_and_repeat_a_part_that_failed()
    {
        var plane = _rig.Cluster.Plane;
        plane.Propose(new Transaction { Format = Transaction.CurrentFormat });
        var subsets = new List<string>();
        foreach (var error in new[] { "", "damaged", "", "", "" })
        {
            var due = RepositoryChecks.Due(_rig.State, default, plane.Now).Single();
            subsets.Add(RepositoryChecks.SubsetOf(due));
            plane.Apply([.. RepositoryChecks.Record(
                _rig.State, due, new() { Target = due.Target, At = plane.Now, Round = due.NextRound, Error = error })]);
            Assert.That(RepositoryChecks.Due(_rig.State, default, plane.Now), Is.Empty);
            Assert.That(Problems, Has.Length.EqualTo(error.Length == 0 ? 0 : 1));
            plane.Advance(RepositoryChecks.Interval);
        }
        Assert.That(subsets, Is.EqualTo(["1/28", "2/28", "2/28", "3/28", "4/28"]));
        var afterLastPart = RepositoryChecks.All(_rig.State).Single() with { LastCheck = new() { Target = "", Round = 27 } };
        Assert.That(RepositoryChecks.SubsetOf(afterLastPart), Is.EqualTo("1/28"));
    }

    [Test]
    public void A_failed_check_whose_part_is_unknown_is_repeated_on_all_data_until_it_succeeds()
    {
        var (plane, used) = (_rig.Cluster.Plane, RepositoryChecks.All(_rig.State).Single());
        plane.Propose(new Transaction { Format = Transaction.CurrentFormat });
        var failed = new RepositoryCheck { Target = used.Target, Round = 5, Error = "damaged" };
        plane.Apply(Change.Update(used.Policy with { Checks = [failed] }));
        var subsets = new List<string>();
        foreach (var error in new[] { "damaged", "", "" })
        {
            used = RepositoryChecks.All(_rig.State).Single();
            subsets.Add(RepositoryChecks.SubsetOf(used));
            plane.Apply([.. RepositoryChecks.Record(_rig.State, used, failed with { Round = used.NextRound, Error = error })]);
        }
        Assert.That(subsets, Is.EqualTo(["1/1", "1/1", "7/28"]));
    }

    private BackupRun Load() => _rig.Restore("data", run => run with { LoadsIntoNewVolume = true, CopiesFiles = true });

    private BackupRun LoadEmptyCopy(Func<BackupRun, BackupRun> change)
    {
        var run = _rig.Restore("data", one => change(one with { LoadsIntoNewVolume = true }));
        _rig.Cluster.Run(); // the time for a task without a health check
        return _rig.Finish(run.Id);
    }
}
