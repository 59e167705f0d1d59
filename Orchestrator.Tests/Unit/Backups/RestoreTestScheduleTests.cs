using Orchestrator.Control.Backups;
using Orchestrator.Control.Backups.RestoreTests;
using Orchestrator.Control.Store;
using Orchestrator.Core.Options;
using Orchestrator.Manager.Problems;
using Orchestrator.Tests.Unit.Volumes;

namespace Orchestrator.Tests.Unit.Backups;

/// <summary>When and where a dump is tested, and what its result means.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class RestoreTestScheduleTests
{
    private readonly BackupRig _rig = new("data");

    private ControlPlane Plane => _rig.Cluster.Plane;

    private TestedDump? Next => RestoreTestSchedule.Next(_rig.State, Plane.Now);

    private RestoreStatus Status => new BackupCatalog(_rig.State).StatusOf("", "data", Plane.Now)!.Restore;

    private Problem[] Problems => [.. BackupProblems.Of(_rig.State, Plane.Now)];

    [SetUp]
    public void SetPolicy()
    {
        var preset = DumpPreset.Find("postgres")!;
        Plane.Propose(new Transaction { Format = Transaction.CurrentFormat });
        _rig.SetPolicy("data", keepLast: 1, consistency: BackupConsistency.Command);
        _rig.ChangeSettings(settings => settings with
        {
            Preset = preset.Name, Command = preset.Command, RestoreCommand = preset.RestoreCommand,
        });
        _rig.Write("rows");
    }

    [Test]
    public void The_first_dump_is_tested_and_then_the_newest_one_weekly()
    {
        Assert.That((Next, Status.NotProven), Is.EqualTo(((TestedDump?)null, "the policy has no dump yet")));
        BackUp();
        Test(TestOutcome.Proven);
        Assert.That(Status, Is.EqualTo(new RestoreStatus(Plane.Now, null, null)));

        Plane.Advance(TimeSpan.FromDays(6));
        var newest = BackUp(isManual: true);
        Assert.That(Next, Is.Null);
        Plane.Advance(TimeSpan.FromDays(1));
        Assert.That(Next?.Backup.Snapshot, Is.EqualTo(newest.Snapshot));
    }

    [Test]
    public void A_new_image_is_tested_and_another_change_is_not()
    {
        BackUp();
        Test(TestOutcome.Proven);

        ChangeContainer(container => container with { Env = ["A=1"] });
        Assert.That(Next, Is.Null);
        ChangeContainer(container => container with { Image = "postgres:18" });

        Assert.That(Next?.Spec.Template.Container.Image, Is.EqualTo("postgres:18"));
        Assert.That(Status.NotProven, Is.EqualTo("the test is queued"));
    }

    [Test]
    public void A_failure_is_a_critical_problem_until_a_test_succeeds()
    {
        BackUp();
        Test(TestOutcome.Failed, "cannot drop a template database");
        Assert.That(Problems.Single().IsCritical && Next is null);
        Assert.That(Problems.Single().Finding.ToString(), Does.Contain("cannot drop a template database"));

        foreach (var outcome in new[] { TestOutcome.NotProven, TestOutcome.Postponed, TestOutcome.Proven })
        {
            BackUp(isManual: true);
            Assert.That(Problems, Has.Length.EqualTo(1));
            Test(outcome, "reason");
        }
        Assert.That(Problems, Is.Empty);
    }

    [Test]
    public void Every_dump_after_a_failure_is_tested()
    {
        BackUp();
        Test(TestOutcome.Failed, "error");
        BackUp();
        Assert.That(Next, Is.Not.Null);
    }

    [Test]
    public void A_failure_does_not_outlive_its_image_if_the_new_one_cannot_be_tested()
    {
        BackUp();
        Test(TestOutcome.Failed, "error");
        ChangeContainer(container => container with { Image = "patroni" });
        Test(TestOutcome.NotProven, "waiting on etcd");
        Assert.That(Problems, Is.Empty);
    }

    [Test]
    public void A_repeated_test_lets_the_backups_that_were_queued_with_its_dump_prune_first()
    {
        BackUp();
        Test(TestOutcome.Failed, "error");
        var queuedAt = BackUp().Meta.CreatedAt;
        var other = _rig.Queue("data", run => run with { Volume = "", Meta = ObjectMeta.New(queuedAt) });
        Assert.That(Next, Is.Null);

        Plane.Apply(Change.Delete(_rig.Runs.Single(run => run.Id == other)));
        Assert.That(Next, Is.Not.Null);
    }

    [Test]
    public void A_server_that_needs_its_peers_is_no_problem_and_is_tested_again_after_a_change()
    {
        BackUp();
        Test(TestOutcome.NotProven, "waiting on etcd");
        BackUp();
        Assert.That((Next, Status.NotProven, Problems.Length), Is.EqualTo(((TestedDump?)null, "waiting on etcd", 0)));

        ChangeContainer(container => container with { Env = ["STANDALONE=1"] });
        Assert.That(Next, Is.Not.Null);
    }

    [Test]
    public void A_postponed_test_is_retried_ever_more_rarely()
    {
        BackUp();
        foreach (var minutes in new[] { 1, 2, 4 })
        {
            Test(TestOutcome.Postponed, "no memory");
            Plane.Advance(TimeSpan.FromMinutes(minutes) - TimeSpan.FromSeconds(1));
            Assert.That((Next, Status.NotProven, Problems.Length), Is.EqualTo(((TestedDump?)null, "no memory", 0)));
            Plane.Advance(TimeSpan.FromSeconds(1));
        }
        Test(TestOutcome.Proven);
        Assert.That(Status.NotProven, Is.Null);
    }

    [Test]
    public void Other_dumps_and_a_policy_without_the_test_are_not_proven()
    {
        BackUp();
        Test(TestOutcome.Failed, "error");
        BackUp();

        _rig.ChangeSettings(settings => settings with { SkipsRestoreTest = true });
        Assert.That((Next, Status.NotProven, Problems.Length),
            Is.EqualTo(((TestedDump?)null, "the policy turns the restore test off", 0)));
        _rig.ChangeSettings(settings => settings with { SkipsRestoreTest = false, Preset = "", Command = ["dump"] });
        BackUp();
        Assert.That((Next, Status.NotProven), Is.EqualTo(((TestedDump?)null, "only the dumps of presets are tested")));
    }

    [Test]
    public void A_dump_of_earlier_commands_is_not_given_to_the_preset()
    {
        var preset = new BackupCatalog(_rig.State).Policies.Single().Settings;
        _rig.ChangeSettings(settings => settings with { Preset = "", Command = ["dump"] });
        BackUp();
        _rig.ChangeSettings(_ => preset);
        Assert.That(Next, Is.Null);
    }

    [Test]
    public void One_test_runs_at_a_time_until_a_new_leader_ends_it()
    {
        BackUp();
        Begin();
        Plane.Advance(TimeSpan.FromDays(8));
        Assert.That(Next, Is.Null);

        Plane.Apply([.. RestoreTestRecords.EndAbandoned(_rig.State)]);
        Assert.That(Next, Is.Not.Null);
    }

    [Test]
    public void A_scheduled_backup_removes_no_snapshot_during_a_test()
    {
        BackUp();
        var dump = Begin();
        BackUp();
        Assert.That(_rig.Snapshots, Has.Count.EqualTo(2));

        End(dump, TestOutcome.Proven);
        BackUp();
        Assert.That(_rig.Snapshots, Has.Count.EqualTo(1));
    }

    [Test]
    public void A_restore_cancels_the_test_and_counts_as_one_that_worked()
    {
        BackUp();
        var dump = Begin();
        Assert.That(RestoreTestSchedule.MustCancel(_rig.State, dump), Is.False);

        var restore = _rig.Queue("data", run => run with { Source = "data" });
        Assert.That(RestoreTestSchedule.MustCancel(_rig.State, dump));
        End(dump, TestOutcome.Failed, "killed");
        Assert.That((Next, Problems.Length), Is.EqualTo(((TestedDump?)null, 0)));

        Assert.That(_rig.Finish(restore).Error, Is.Empty);
        Plane.Apply([.. RestoreTestRecords.AddRestore(_rig.State)]);
        Assert.That(Status.WorkedAt, Is.Not.Null);
        Assert.That(RestoreTestRecords.AddRestore(_rig.State), Is.Empty);
    }

    [Test]
    public void A_test_runs_only_on_nodes_that_meet_the_constraints_and_have_unreserved_memory()
    {
        _rig.Cluster.Update(_rig.Db, spec => spec with
        {
            Template = spec.Template with { Placement = new() { Constraints = ["node.hostname!=c"] } },
        });
        BackUp();
        Assert.That(NodesOfNext(), Is.EqualTo("a b"));

        var memory = _rig.State.Nodes["a"].Description.Resources.MemoryBytes;
        _rig.Cluster.Create("large", VolumeCluster.Named("other"), change: spec => VolumeCluster.Only(spec, "a") with
        {
            Template = VolumeCluster.Only(spec, "a").Template with
            {
                Resources = new() { Reservations = new() { MemoryBytes = memory - (100 * ControlPlane.MiB) } },
            },
        });
        Assert.That(NodesOfNext(), Is.EqualTo("b"));
        _rig.Cluster.SetVersion("b", "0.6.0");
        Assert.That(NodesOfNext(), Is.Empty);
    }

    [Test]
    public void A_task_with_files_of_its_host_is_tested_only_there()
    {
        ChangeContainer(container => container with
        {
            Mounts = container.Mounts.Add(new() { Type = MountType.Bind, Source = "/srv/conf", Target = "/conf", ReadOnly = true }),
        });
        BackUp();
        Assert.That(NodesOfNext(), Is.EqualTo("a"));
    }

    private string NodesOfNext() => string.Join(' ', new TestPlacement(_rig.State, Next!).Nodes().Select(node => node.Id));

    private void ChangeContainer(Func<ContainerSpec, ContainerSpec> change) => _rig.Cluster.Update(
        _rig.Db, spec => spec with { Template = spec.Template with { Container = change(spec.Template.Container) } });

    private BackupRun BackUp(bool isManual = false)
    {
        Plane.Advance(TimeSpan.FromSeconds(1));
        var run = _rig.Finish(_rig.Queue("data", run => run with { IsManual = isManual }));
        Assert.That(run.Phase, Is.EqualTo(BackupPhase.Succeeded), run.Error);
        return run;
    }

    private void Test(TestOutcome outcome, string message = "") => End(Begin(), outcome, message);

    private TestedDump Begin()
    {
        var dump = Next;
        Assert.That(dump, Is.Not.Null, "a test is due");
        Plane.Apply([.. RestoreTestRecords.Begin(_rig.State, dump!, Plane.Now)]);
        return dump!;
    }

    private void End(TestedDump dump, TestOutcome outcome, string message = "") =>
        Plane.Apply([.. RestoreTestRecords.End(_rig.State, dump, new(outcome, message), Plane.Now)]);
}
