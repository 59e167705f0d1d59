using Orchestrator.Control.Backups;
using Orchestrator.Control.Store;
using Orchestrator.Control.Volumes;
using Orchestrator.Manager.Problems;
using Orchestrator.Tests.Unit.Volumes;

namespace Orchestrator.Tests.Unit.Backups;

/// <summary>The pure decisions about backups, with the real scheduler and reconcilers, and scripted restic results.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class BackupPlannerTests
{
    private const string Snapshot = "0123456789abcdef";

    private static readonly BackupSettings Settings = new()
    {
        Repository = new() { Location = "/backups", PasswordSecret = "restic" }, MaxDowntime = TimeSpan.FromMinutes(30),
    };

    private static readonly ResticResult Success = new()
    {
        Snapshot = Snapshot, Snapshots = [new() { Id = Snapshot, Tags = ["kind=stop"] }],
    };

    private readonly VolumeCluster _cluster = new();
    private ServiceId _db;

    private static IEnumerable<int> Seeds => Enumerable.Range(1, TestScale.Choose(1, 40, 1000));

    private StateSnapshot State => _cluster.State;

    private DateTimeOffset Now => _cluster.Plane.Now;

    private BackupRun[] Runs => [.. State.All(StoredKinds.BackupRuns).Values.OrderBy(run => run.Meta.CreatedAt)];

    [SetUp]
    public void CreateDatabase() => _db = _cluster.CreateOnA("db", VolumeCluster.Named("data"));

    [Test]
    public void A_backup_stops_the_task_only_while_the_snapshot_is_saved()
    {
        var id = Queue("data");
        var running = new List<string>();
        while (Step(id, Success) is { } phase)
            running.Add($"{phase} {_cluster.NodesOf(_db)}");
        Assert.That(running, Is.EqualTo(["Preparing a", "Precopying a", "Saving ", "Pruning a"]));
        Assert.That(Actions(), Is.EqualTo(["complete"]));
    }

    [Test]
    public void A_failed_backup_starts_the_task_and_does_not_prune(
        [Values(BackupPhase.Preparing, BackupPhase.Precopying, BackupPhase.Saving)] BackupPhase failing)
    {
        var id = Queue("data");
        var phases = new List<BackupPhase>();
        while (Step(id, Success, failing) is { } phase)
            phases.Add(phase);
        Assert.That((phases[^1], Find(id).Phase, Find(id).Error), Is.EqualTo((failing, BackupPhase.Failed, "disk full")));
        Assert.That((_cluster.NodesOf(_db), Actions().Single()), Is.EqualTo(("a", "fail")));
    }

    [Test]
    public void A_failure_of_the_pruning_is_a_warning()
    {
        Finish(Queue("data"), BackupPhase.Pruning);
        Assert.That(Actions(), Is.EqualTo(["complete", "warning"]));
    }

    [Test]
    public void The_downtime_limit_releases_the_volume_only_after_the_step_has_ended()
    {
        var id = Queue("data");
        Step(id, Success);
        Step(id, Success);
        Advance();
        _cluster.Plane.Advance(TimeSpan.FromMinutes(31));
        Advance(hasWorker: true);
        Assert.That((Find(id).Phase, _cluster.NodesOf(_db)), Is.EqualTo((BackupPhase.Saving, "")));
        Advance();
        Assert.That((Find(id).Phase, _cluster.NodesOf(_db)), Is.EqualTo((BackupPhase.Failed, "a")));
        Assert.That(Find(id).Error, Does.Contain("--max-downtime"));
    }

    [Test]
    public void A_restore_replaces_the_copy_of_a_node_that_is_down()
    {
        _cluster.Set(NodeState.Down, "a");
        Finish(Queue("data", restoreOn: "b"));
        Assert.That(_cluster.Copies, Is.EqualTo(["data a stale", "data b"]));
        Assert.That((_cluster.NodesOf(_db), Actions().Single()), Is.EqualTo(("b", "restore")));
    }

    [Test]
    public void A_failed_restore_leaves_the_task_running_and_deletes_its_copy()
    {
        var task = _cluster.Plane.Running(_db).Single().Id;
        Finish(Queue("data", restoreOn: "b"), BackupPhase.Restoring);
        Assert.That(_cluster.Plane.Running(_db).Single().Id, Is.EqualTo(task));
        Assert.That(State.VolumesOn(new("b")).Select(copy => copy.RemovalId), Has.None.Empty);
    }

    [Test]
    public void A_restored_cluster_repeats_no_run_and_no_missed_backup()
    {
        AddPolicy("data");
        Queue("data", restoreOn: "b");
        Advance();
        _cluster.Plane.Advance(TimeSpan.FromDays(1));
        Apply([.. BackupScheduler.AfterClusterRestore(State, Now, "restored")]);
        Schedule();
        Advance();
        Assert.That(Runs, Is.Empty);
        Assert.That(State.Volumes.Values.Single().Lock, Is.Null);
    }

    [Test]
    public void Backups_into_one_repository_take_turns()
    {
        _cluster.Create("other", VolumeCluster.Named("more"));
        var first = Queue("data");
        _cluster.Plane.Advance(TimeSpan.FromSeconds(1));
        var second = Queue("more");
        Advance();
        Assert.That((Find(second).Phase, Find(second).Waiting),
            Is.EqualTo((BackupPhase.Queued, "another backup or restore is using the repository")));
        Finish(first);
        Assert.That(Find(second).Phase, Is.EqualTo(BackupPhase.Preparing));
    }

    [Test]
    public void Missed_times_give_one_backup_of_each_volume_of_a_template()
    {
        _cluster.Create("etcd", VolumeCluster.Named("etcd-{{.Task.Slot}}"), replicas: 2);
        _cluster.Create("other", VolumeCluster.Named("etcd-logs"));
        AddPolicy("etcd-{{.Task.Slot}}");
        Schedule();
        Assert.That(Runs, Is.Empty);
        _cluster.Plane.Advance(TimeSpan.FromDays(3));
        Schedule();
        Schedule();
        Assert.That(Runs.Select(run => run.Volume), Is.EquivalentTo(["etcd-1", "etcd-2"]));
    }

    [Test]
    public void Failures_make_a_backup_overdue_once_and_the_history_keeps_the_last_success()
    {
        AddPolicy("data");
        for (var hour = 0; hour < 14; hour++)
        {
            _cluster.Plane.Advance(TimeSpan.FromHours(1));
            Schedule();
            Finish(Runs.Single(run => !run.IsFinished).Id, hour == 0 ? null : BackupPhase.Preparing);
            Schedule();
        }
        Assert.That(Runs, Has.Length.EqualTo(BackupScheduler.KeptRuns + 1));
        Assert.That((Runs[0].Phase, Actions().Count(action => action == "overdue")), Is.EqualTo((BackupPhase.Succeeded, 1)));
        Assert.That(BackupProblems.Of(State, Now).Single().Finding.Summary,
            Is.EqualTo("the backup of volume data is overdue, and failed: disk full"));
    }

    [Test]
    public void A_switch_to_a_filled_copy_keeps_the_lineage()
    {
        var (draft, old) = (new VolumeChangeSet(State, Now), State.Volumes.Values.Single());
        var target = VolumeCutover.Begin(draft, "data", State.Node(new("b"))!, new() { Table = Table.VolumeMoves, Operation = "move", Reason = "" });
        Assert.That(VolumeCutover.Complete(draft, target, [old]).LineageId, Is.EqualTo(old.Id));
    }

    [Test]
    public void The_newest_snapshot_is_complete_and_preferably_of_this_cluster([Values] bool hasOwn)
    {
        var failed = Queue("data");
        Step(failed, Success);
        Step(failed, Success);
        Step(failed, new ResticResult { Error = "unreadable", Snapshot = "cccccccc" });
        var (id, own) = (Queue("data", restoreOn: "b"), SnapshotNames.OwnerTags(State.Cluster!));
        ResticSnapshot[] snapshots =
            [new() { Id = "aaaaaaaa", Tags = own }, new() { Id = "bbbbbbbb", Tags = ["cluster=other"] }, new() { Id = "cccccccc00", Tags = own }];
        Step(id, new ResticResult { Snapshots = [.. snapshots.Skip(hasOwn ? 0 : 1)] });
        Assert.That((Find(id).Snapshot, Find(id).Warning.Contains("was taken by another cluster, other")),
            Is.EqualTo(hasOwn ? ("aaaaaaaa", false) : ("bbbbbbbb", true)));
    }

    [Test]
    public void Pruning_and_a_restore_from_the_same_repository_exclude_each_other()
    {
        var backup = Queue("data");
        for (var steps = 0; steps < 3; steps++)
            Step(backup, Success);
        var restore = Queue("more", restoreOn: "b");
        Advance();
        Assert.That((Find(restore).Phase, BackupPlanner.MayPrune(State, Find(backup))), Is.EqualTo((BackupPhase.Queued, true)));
        Finish(backup);
        Assert.That((Find(restore).Phase, BackupPlanner.MayPrune(State, Find(backup))), Is.EqualTo((BackupPhase.Preparing, false)));
    }

    [Test]
    public void An_unknown_time_zone_is_an_error_and_overdue()
    {
        Apply([Change.Create(new BackupPolicy { Volume = "data", Settings = Settings, Schedule = "@daily", TimeZone = "Mars/Base" })]);
        Schedule();
        Assert.That(Actions(), Does.Contain("overdue"));
        Assert.That(BackupProblems.Of(State, Now).Single().Finding.Summary, Does.Contain("'Mars/Base' is unknown"));
    }

    [TestCaseSource(nameof(Seeds))]
    public void Under_random_faults_no_stopped_backup_has_a_writer_and_the_task_runs_again(int seed)
    {
        var random = new Random(seed);
        for (var round = 0; round < 60; round++)
        {
            var node = $"{(char)('a' + random.Next(3))}";
            var open = Runs.Where(run => !run.IsFinished).ToArray();
            var chosen = open.Length > 0 ? open[random.Next(open.Length)] : null;
            switch (random.Next(12))
            {
                case 0 or 1 when open.Length < 3:
                    Queue("data", random.Next(2) == 0 ? node : null);
                    break;
                case 2:
                    _cluster.Plane.SetNodeState(node, random.Next(3) == 0 ? NodeState.Down : NodeState.Ready);
                    break;
                case 3 when chosen is not null && random.Next(3) == 0:
                    _cluster.Plane.Apply(Change.Update(chosen with { Error = "cancelled" }));
                    break;
                case 4:
                    _cluster.Plane.ChangeLeader();
                    _cluster.Plane.UpdateService(_db, spec => spec, template: true);
                    break;
                case >= 5 and <= 8 when chosen is not null && BackupPlanner.NeedsWorker(chosen):
                    Complete(chosen, random.Next(8) == 0 ? new ResticResult { Error = "interrupted" } : Success);
                    break;
            }
            _cluster.Plane.Apply([.. BackupPlanner.Decide(State, Now, _ => random.Next(2) == 0)]);
            _cluster.Plane.Settle();
            AssertSafe();
            if (random.Next(2) == 0)
                _cluster.Run();
            AssertSafe();
        }
        _cluster.Set(NodeState.Ready, "a", "b", "c");
        for (var left = 3; left > 0; left--)
            foreach (var run in Runs.Where(run => !run.IsFinished))
                Finish(run.Id);
        Assert.That(Runs.Where(run => !run.IsFinished), Is.Empty);
        Assert.That(State.Volumes.Values.Select(copy => copy.Lock), Is.All.Null);
        Assert.That(_cluster.NodesOf(_db), Is.EqualTo(State.Volumes.Values.Single(copy => copy.IsActive).NodeId.Value));
    }

    private void AssertSafe()
    {
        var copy = State.Volumes.Values.Single(one => one.IsActive);
        Assert.That(copy.IsIncomplete, Is.False);
        if (Runs.Any(run => run.Phase == BackupPhase.Saving))
            Assert.That(VolumeLocks.UsersOf(State, copy).Where(task => !Suspensions.IsStopped(task)), Is.Empty);
        Assert.That(_cluster.Plane.Wanted(_db).Select(task => task.NodeId), Is.All.Null.Or.EqualTo(copy.NodeId));
    }

    private string[] Actions() =>
        [.. State.Events.ToSerialized().Events.Where(one => one is { Type: "backup", Action: not "start" }).Select(one => one.Action)];

    private BackupRun Find(string id) => State.All(StoredKinds.BackupRuns)[id];

    private void AddPolicy(string volume) => _cluster.Plane.Apply(Change.Create(new BackupPolicy
    {
        Volume = volume, Settings = Settings, Schedule = "@hourly", ScheduleSetAt = Now, ScheduledUntil = Now,
    }));

    private void Schedule()
    {
        foreach (var changes in BackupScheduler.Decide(State, Now, _cluster.Plane.Ids.Next))
            Apply(changes);
    }

    private string Queue(string volume, string? restoreOn = null)
    {
        var run = BackupScheduler.NewRun(new BackupPolicy { Settings = Settings }, volume, _cluster.Plane.Ids.Next(), Now);
        _cluster.Plane.Apply(Change.Create(restoreOn is null ? run : run with { Source = volume, NodeId = new(restoreOn) }));
        return run.Id;
    }

    private void Apply(ImmutableArray<Change> changes) =>
        Assert.That(_cluster.Plane.Propose(new Transaction { Changes = changes, At = Now }).Rejection, Is.Null);

    private void Advance(bool hasWorker = false)
    {
        _cluster.Run();
        while (BackupPlanner.Decide(State, Now, _ => hasWorker) is { IsEmpty: false } changes)
        {
            Apply(changes);
            _cluster.Run();
        }
    }

    private void Complete(BackupRun run, ResticResult result)
    {
        foreach (var copy in State.Volumes.Values.Where(copy => copy.IsIncomplete && run.Phase == BackupPhase.Restoring))
            _cluster.AddToEngine(copy.NodeId.Value, copy.EngineName, copy.Id);
        Apply(new RunTransitions(State, run, Now).AfterStep(result, [new(run.Volume, Settings.Repository, run.IsRestore ? result : new())]));
    }

    /// <returns>the phase whose step has ended, before the cluster reacts to that; null if the run has no step</returns>
    private BackupPhase? Step(string id, ResticResult result, BackupPhase? failing = null)
    {
        Advance();
        var run = Find(id);
        if (!BackupPlanner.NeedsWorker(run))
            return null;
        Complete(run, run.Phase == failing ? new ResticResult { Error = "disk full" } : result);
        return run.Phase;
    }

    private void Finish(string id, BackupPhase? failing = null)
    {
        for (var steps = 0; Step(id, Success, failing) is not null; steps++)
            Assert.That(steps, Is.LessThan(5));
    }
}
