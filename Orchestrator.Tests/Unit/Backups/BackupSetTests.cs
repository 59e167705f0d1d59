using Orchestrator.Control.Backups;
using Orchestrator.Control.Store;
using Orchestrator.Manager.Api.Backups;
using Orchestrator.Manager.Problems;
using Orchestrator.Tests.Unit.Volumes;

namespace Orchestrator.Tests.Unit.Backups;

/// <summary>The volumes of one task, with different repositories and retentions.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class BackupSetTests
{
    private readonly BackupRig _rig = new("data", "wal");

    [SetUp]
    public void SetPolicies()
    {
        _rig.SetPolicy("data", keepLast: 2);
        _rig.SetPolicy("wal", keepLast: 1, location: "s3:s3.test/bucket");
    }

    [Test]
    public void Both_volumes_are_saved_in_one_stop([Values] bool areBothDue)
    {
        var stopped = new List<int>();
        _rig.Fails = request =>
        {
            if (request.Operation == ResticOperation.BackUpStopped)
                stopped.Add(_rig.Active.Count(copy => copy.Lock is { StopsTasks: true }));
            return false;
        };
        if (areBothDue)
            _rig.Queue("wal", run => run);
        var saved = Save("1");
        Assert.That(stopped, Is.EqualTo([2, 2]));
        Assert.That(_rig.Runs.Select(run => (run.Phase, run.StoppedAt)), Is.All.EqualTo((BackupPhase.Succeeded, saved.StoppedAt)));
    }

    [Test]
    public void Each_restore_switches_both_volumes_at_once([Values(0, 1)] int replicas, [Values("ready", "down", "removed")] string node)
    {
        _rig.Cluster.Update(_rig.Db, spec => VolumeCluster.Only(spec, "a"));
        Save("1");
        _rig.Cluster.Scale(_rig.Db, replicas);
        if (node != "ready")
        {
            _rig.Cluster.Set(NodeState.Down, "a");
            _rig.Cluster.Update(_rig.Db, spec => VolumeCluster.Only(spec, "c"));
        }
        if (node == "removed")
            _rig.Cluster.Plane.Apply(Change.Delete(_rig.State.Node(new("a"))!));
        _rig.Observe = () => Assert.That(_rig.Data, Is.AnyOf("1 1", "2 2"));
        foreach (var volume in (string[])["wal", "data"])
        {
            _rig.Write("2");
            Assert.That((_rig.Restore(volume).Error, _rig.Data), Is.EqualTo(("", "1 1")));
        }
        _rig.Cluster.Scale(_rig.Db, 1);
        Assert.That(_rig.Cluster.NodesOf(_rig.Db), Is.EqualTo(node == "ready" ? "a" : "c"));
    }

    [Test]
    public void A_set_stays_whole_while_either_policy_keeps_it()
    {
        Save("1");
        var second = Save("2");
        Save("3");
        _rig.Restore("data", run => run with { Snapshot = second.Snapshot });
        Assert.That((_rig.Saved("data"), _rig.Saved("wal"), _rig.Data), Is.EqualTo(("2 3", "2 3", "2 2")));
    }

    [Test]
    public void Half_a_set_is_restored_only_on_request()
    {
        Save("1");
        _rig.Fails = request => request.Operation == ResticOperation.BackUpStopped && _rig.Snapshots.Count == 3;
        Assert.That(Save("2").Error, Does.EndWith("disk full"));
        _rig.ForgetRuns();
        var (volume, id) = (_rig.Snapshots[2].Host.Split('/')[1], _rig.Snapshots[2].Snapshot.Id);
        Assert.That(_rig.Restore(volume).Warning, Does.Contain("from the same stop"));
        Assert.That(_rig.Restore(volume, run => run with { Snapshot = id }).Error, Does.Contain($"--from {volume}"));
        Assert.That(_rig.Data, Is.EqualTo("1 1"));
        _rig.Restore(volume, run => run with { Snapshot = id, SkipsSiblingVolumes = true });
        Assert.That(_rig.Data, Is.EqualTo(volume == "data" ? "2 1" : "1 2"));
    }

    [Test]
    public void A_restore_that_fails_for_one_volume_changes_neither([Values(ResticOperation.List, ResticOperation.RestoreFiles, null)] ResticOperation? failing)
    {
        Save("1");
        _rig.Write("2");
        _rig.Fails = request => request.Operation == failing && request.Host == "default/wal";
        var restore = _rig.Restore("data", run => run with { ForbiddenVolumes = failing is null ? ["wal"] : [] });
        Assert.That((restore.Phase, _rig.Data), Is.EqualTo((BackupPhase.Failed, "2 2")));
        Assert.That(_rig.State.Volumes.Values.Select(copy => copy.Lock), Is.All.Null);
    }

    [Test]
    public void A_set_with_an_emptied_volume_displaces_no_good_one()
    {
        Save("1");
        _rig.Reset("wal");
        for (var count = 0; count < 3; count++)
            Save("broken");
        _rig.RestoreEarlier("data");
        Assert.That(_rig.Data, Is.EqualTo("1 1"));
    }

    [Test]
    public void The_rest_of_a_set_is_not_saved_while_one_volume_is_gone(
        [Values] bool isServiceRemoved, [Values] bool areRunsLost)
    {
        _rig.Cluster.Scale(_rig.Db, 0);
        if (isServiceRemoved)
            _rig.Cluster.Remove(_rig.Db);
        Save("1");
        if (areRunsLost)
            _rig.ForgetRuns();
        _rig.Cluster.Plane.Apply(Change.Delete(_rig.Active[1]));
        Assert.That(Save("2").Error, Does.StartWith("volume wal must be saved in the same stop"));
        _rig.Restore("data");
        Assert.That(_rig.Data, Is.EqualTo("1 1"));
    }

    [Test]
    public void A_lost_volume_is_restored_with_its_set_when_only_the_snapshots_link_them()
    {
        _rig.Cluster.Scale(_rig.Db, 0);
        _rig.Cluster.Remove(_rig.Db);
        Save("1");
        _rig.Write("2");
        _rig.ForgetRuns();
        _rig.Cluster.Plane.Apply(Change.Delete(_rig.Active[1]));
        _rig.Restore("wal");
        Assert.That(_rig.Data, Is.EqualTo("1 1"));
    }

    [Test]
    public void A_volume_that_is_created_during_a_backup_joins_it([Values] bool isAfterTheStop)
    {
        _rig.Cluster.Plane.Apply(Change.Update(_rig.Active[1] with { IsCreated = false }));
        _rig.Observe = () =>
        {
            if (!isAfterTheStop || _rig.Runs[0].StoppedAt is not null)
                _rig.Cluster.Plane.Apply(Change.Update(_rig.Active[1] with { IsCreated = true }));
        };
        Assert.That((Save("1").Phase, _rig.Saved("data"), _rig.Saved("wal")), Is.EqualTo((BackupPhase.Succeeded, "1", "1")));
    }

    [Test]
    public void A_backup_fails_if_the_node_starts_the_task_between_two_snapshots()
    {
        _rig.Observe = () =>
        {
            if (_rig.Snapshots.Count == 1 && _rig.Active[0] is { Lock: { } hold } copy)
                _rig.Cluster.Plane.Apply(Change.Update(copy with { Lock = hold with { IsBroken = true } }));
        };
        Assert.That(Save("1").Error, Does.Contain("tasks again"));
    }

    [Test]
    public void A_backup_that_waits_for_a_lost_replica_blocks_neither_its_restore_nor_other_backups()
    {
        _rig.Cluster.Create("etcd", VolumeCluster.Named("etcd-{{.Task.Slot}}"), replicas: 2);
        _rig.SetPolicy("etcd-{{.Task.Slot}}");
        _rig.BackUp("etcd-2");
        _rig.Cluster.Set(NodeState.Down, _rig.Active.Single(copy => copy.Name == "etcd-2").NodeId.Value);
        var waiting = _rig.BackUp("etcd-1");
        Assert.That(waiting.Waiting, Does.Contain("not ready"));
        Assert.That((BackupPhase[])[Save("1").Phase, _rig.Restore("etcd-2").Phase, _rig.Finish(waiting.Id).Phase], Is.All.EqualTo(BackupPhase.Succeeded));
    }

    [Test]
    public void Replicas_that_share_a_read_only_volume_stay_separate()
    {
        Mount[] mounts =
        [
            VolumeCluster.Named("rows-{{.Task.Slot}}"), VolumeCluster.Named("log-{{.Task.Slot}}"), VolumeCluster.Named("keys") with { ReadOnly = true },
        ];
        _rig.Cluster.Create("etcd", mounts[0], replicas: 0, spec => VolumeCluster.Mounting(spec, mounts));
        Assert.That(new VolumeSiblings(_rig.State, "").Transitive("rows-2", _ => true), Is.EqualTo(["log-2"]));
    }

    [Test]
    public void Unprotected_volumes_are_warnings()
    {
        _rig.Cluster.Update(_rig.Db, spec => VolumeCluster.Mounting(spec, [.. spec.Template.Container.Mounts, VolumeCluster.Named("logs")]));
        Save("1");
        Assert.That(BackupCoverage.Of(_rig.State).Select(finding => (finding.Severity, finding.Summary)), Is.EqualTo(
            [(Severity.Warn, "volume logs has no backup"), (Severity.Warn, "volume data has a backup only in a folder on the same host")]));
        Assert.That(BackupCoverage.WarningsOf(_rig.State, "", ["data"]).Single(), Does.EndWith("swarmnet volume backup --like data logs"));
    }

    private BackupRun Save(string data)
    {
        _rig.Write(data);
        return _rig.BackUp("data");
    }
}
