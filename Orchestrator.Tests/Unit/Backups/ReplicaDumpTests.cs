using Orchestrator.Control.Backups;
using Orchestrator.Control.Store;

namespace Orchestrator.Tests.Unit.Backups;

/// <summary>Three members, of which the first is on node a. The policy keeps two dumps.</summary>
internal sealed class ReplicaDumpTests
{
    private const string Template = "data-{{.Task.Slot}}";

    private BackupRig _rig = null!;

    [SetUp]
    public void Start()
    {
        _rig = new BackupRig(Template);
        _rig.Cluster.Scale(_rig.Db, 3);
        _rig.SetPolicy(Template, keepLast: 2, consistency: BackupConsistency.Command);
        var policy = new BackupCatalog(_rig.State).Policies.Single();
        _rig.Cluster.Plane.Apply(Change.Update(policy with
        {
            Schedule = "@daily", Settings = policy.Settings with { DumpsOneReplica = true },
        }));
    }

    [Test]
    public void No_other_member_is_tried_if_the_repository_has_vanished()
    {
        var known = new KnownRepository { Location = "/backups", PasswordSecret = "restic", NodeId = new NodeId("a") };
        _rig.Cluster.Plane.Propose(Transaction.Of(Change.Create(known)) with { Format = Transaction.CurrentFormat });
        _rig.HasRepository = false;
        Assert.That(BackUp("one").Error, Does.Contain("--accept"));
    }

    [Test]
    public void The_history_and_the_retention_continue_while_a_member_is_down()
    {
        var first = BackUp("one");
        _rig.Cluster.Set(NodeState.Down, "a");
        var second = BackUp("two");
        _rig.Cluster.Set(NodeState.Ready, "a");
        var third = BackUp("three");
        Assert.That(second.Replica!.Volume, Is.Not.EqualTo(first.Replica!.Volume).And.Not.EqualTo(third.Replica!.Volume));
        Assert.That(third.NodeId, Is.EqualTo(second.NodeId), "the folder may be local");
        Assert.That(_rig.Runs.Select(run => run.Error + run.Warning), Is.All.Empty);
        Assert.That(_rig.Saved(Template), Is.EqualTo("two three"));
        Assert.That(new BackupCatalog(_rig.State).StatusOf("", "data-3", default)!.LastBackup,
            Is.EqualTo(third.PhaseStartedAt));
    }

    [Test]
    public void An_outdated_node_neither_dumps_nor_loses_its_local_repository_to_another_node()
    {
        BackUp("one");
        _rig.Cluster.SetVersion("a", "0.5.0");
        Assert.That(BackUp("two").Error, Does.StartWith("node a runs swarmnet 0.5.0"));
        _rig.ChangeSettings(settings => settings with { Repository = settings.Repository with { Location = "s3:https://s3.test/b" } });
        Assert.That(BackUp("three").Replica!.Volume, Is.EqualTo("data-2"));
        Assert.That(_rig.Saved(Template), Is.EqualTo("one three"));
    }

    [Test]
    public void The_schedule_queues_one_run() => Assert.That(
        BackupScheduler.Decide(_rig.State, _rig.Cluster.Plane.Now, _rig.Cluster.Plane.Ids.Next)
            .SelectMany(changes => changes).Select(change => change.Value).OfType<BackupRun>().Single().Volume,
        Is.EqualTo(Template));

    [TestCase(2, BackupPhase.Succeeded)]
    [TestCase(3, BackupPhase.Failed)]
    public void A_failed_dump_is_repeated_in_the_other_members(int failures, BackupPhase result)
    {
        _rig.Fails = request => request.Operation == ResticOperation.BackUpStream && failures-- > 0;
        var run = BackUp("one");
        Assert.That((run.Phase, run.Replica!.Volume), Is.EqualTo((result, "data-3")));
    }

    [Test]
    public void Only_the_loss_of_all_members_counts_as_a_replacement([Values(1, 3)] int lost, [Values] bool hasRuns)
    {
        BackUp("old");
        if (!hasRuns)
            _rig.ForgetRuns();
        for (var slot = 1; slot <= lost; slot++)
            _rig.Reset($"data-{slot}");
        _rig.Cluster.Scale(_rig.Db, 3);
        BackUp("one");
        BackUp("two");
        Assert.That(_rig.Saved(Template), Is.EqualTo(lost == 3 ? "old one two" : "one two"));
    }

    [Test]
    public void An_emptied_database_displaces_no_dump_until_it_is_restored_or_accepted([Values] bool restores)
    {
        BackUp("many-rows");
        BackUp("a");
        Assert.That(BackUp("b").Warning, Does.Contain("was replaced"));
        Assert.That(_rig.Saved(Template), Is.EqualTo("many-rows a b"));
        if (restores)
            _rig.Finish(_rig.Queue(Template, run => run with { Source = Template, Snapshot = _rig.Snapshots[0].Snapshot.Id }));
        else
            _rig.BackUp(Template, accepts: true);
        Assert.That(_rig.Data, Does.StartWith(restores ? "many-rows" : "b"));
        Assert.That(BackUp("more-rows").Warning, Is.Empty);
    }

    private BackupRun BackUp(string data)
    {
        _rig.Write(data);
        return _rig.BackUp(Template);
    }
}
