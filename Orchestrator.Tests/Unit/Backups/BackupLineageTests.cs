using System.Globalization;
using Orchestrator.Control.Backups;
using Orchestrator.Control.Store;
using Orchestrator.Tests.Unit.Volumes;

namespace Orchestrator.Tests.Unit.Backups;

[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class BackupLineageTests
{
    private readonly BackupRig _rig = new("data");

    [Test]
    public void An_emptied_volume_neither_wins_nor_displaces_the_good_snapshot(
        [Values("reset", "failover", "untagged", "new cluster")] string cause,
        [Values(BackupConsistency.Stop, BackupConsistency.Command)] BackupConsistency consistency)
    {
        SaveOrders(consistency);
        if (cause == "untagged")
            RemoveLineageTags();
        if (cause == "new cluster")
            _rig.Retag(tag => tag.StartsWith("cluster=", StringComparison.Ordinal) ? "cluster=lost" : tag);
        if (cause == "failover")
            FailOverFrom("a");
        else
            _rig.Reset("data");
        for (var count = 0; count < 2; count++)
        {
            _rig.ForgetRuns();
            Assert.That(_rig.BackUp("data").Warning, Does.Contain("--accept data"));
        }
        _rig.ForgetRuns();
        Assert.That(_rig.RestoreEarlier("data").Refusal, Does.Contain("was replaced"));
        _rig.Snapshots.RemoveAll(one => SnapshotNames.IsSafetySnapshot(one.Snapshot));
        Assert.That((_rig.Data, _rig.Saved("data")), Is.EqualTo(("orders", "orders empty")));
        _rig.Write("more");
        Assert.That((_rig.BackUp("data").Warning, _rig.Saved("data")), Is.EqualTo(("", cause == "new cluster" ? "orders more" : "more")));
    }

    [Test]
    public void Only_an_explicit_acceptance_releases_the_good_snapshot()
    {
        SaveOrders();
        _rig.Reset("data");
        var empty = _rig.BackUp("data").Snapshot;
        _rig.Restore("data", run => run with { Snapshot = empty });
        _rig.BackUp("data");
        Assert.That(_rig.Saved("data"), Is.EqualTo("orders empty"));
        _rig.BackUp("data", accepts: true);
        Assert.That((_rig.BackUp("data").Warning, _rig.Saved("data")), Is.EqualTo(("", "empty")));
    }

    [Test]
    public void A_second_reset_keeps_the_last_snapshot_of_the_first_replacement()
    {
        SaveOrders();
        _rig.Reset("data");
        _rig.Write("new");
        _rig.BackUp("data");
        _rig.Reset("data");
        _rig.BackUp("data");
        Assert.That(_rig.Saved("data"), Is.EqualTo("orders new empty"));
    }

    [Test]
    public void A_failover_to_an_outdated_copy_is_a_replacement()
    {
        SaveOrders();
        _rig.Restore("data", run => run with { NodeId = new("b") });
        _rig.Cluster.Set(Availability.Pause, "c");
        FailOverFrom("b");
        Assert.That(_rig.BackUp("data").Warning, Does.Contain("was replaced"));
    }

    [Test]
    public void Untagged_snapshots_of_the_same_data_expire([Values] bool hasRuns)
    {
        SaveOrders();
        RemoveLineageTags();
        if (!hasRuns)
            _rig.ForgetRuns();
        _rig.Write("more");
        Assert.That((_rig.BackUp("data").Warning, _rig.Saved("data")), Is.EqualTo(("", "more")));
    }

    [Test]
    public void A_replacement_before_the_upgrade_is_remembered_after_its_runs_are_gone()
    {
        SaveOrders();
        _rig.Reset("data");
        _rig.BackUp("data");
        RemoveLineageTags();
        _rig.Fails = request => request.Operation == ResticOperation.Prune;
        _rig.BackUp("data");
        _rig.ForgetRuns();
        _rig.RestoreEarlier("data");
        Assert.That(_rig.Data, Is.EqualTo("orders"));
    }

    [TestCase(2, 0, 0, 0, "df")]
    [TestCase(0, 3, 0, 0, "bcf")]
    [TestCase(0, 0, 3, 0, "cf")]
    [TestCase(0, 0, 0, 2, "bf")]
    [TestCase(0, 0, 0, 0, "abcdef")]
    public void The_retention_keeps_the_newest_snapshot_of_each_period(int hourly, int daily, int weekly, int monthly, string kept)
    {
        // 1 March 2026 is a Sunday.
        string[] times = ["02-23T00:00", "02-28T12:00", "03-01T23:59", "03-02T00:00", "03-02T05:00", "03-02T05:59"];
        ImmutableArray<ResticSnapshot> snapshots =
        [
            .. times.Select((time, at) => new ResticSnapshot
            {
                Id = $"{(char)('a' + at)}", Time = DateTimeOffset.Parse($"2026-{time}Z", CultureInfo.InvariantCulture),
                Tags = SnapshotNames.OwnerTags(_rig.State.Cluster!),
            }),
        ];
        var history = new SnapshotHistory(_rig.State, "", [new("data", new() { Location = "/", PasswordSecret = "" }, new() { Snapshots = snapshots })]);
        var retention = new SnapshotRetention(history, _ => new() { Hourly = hourly, Daily = daily, Weekly = weekly, Monthly = monthly }, DateTimeOffset.MaxValue);
        Assert.That(string.Concat(snapshots.Except(retention.Expired("data")).Select(one => one.Id)), Is.EqualTo(kept));
    }

    [Test]
    public void A_cluster_that_is_older_than_its_repository_displaces_no_snapshot([Values] bool backsUpAgain)
    {
        _rig.SetPolicy("data", keepLast: 2);
        _rig.Write("old");
        _rig.BackUp("data");
        _rig.Write("new");
        var forgotten = _rig.BackUp("data");
        _rig.Cluster.Plane.Apply(Change.Delete(forgotten));
        _rig.Write("reverted");

        for (var count = 0; backsUpAgain && count < 3; count++)
            Assert.That(_rig.BackUp("data").Warning, Does.Contain("--accept data"));

        Assert.That(_rig.Saved("data"), Does.Contain("new"));
        Assert.That(_rig.Restore("data").Error, Does.Contain($"--snapshot {forgotten.Snapshot}"));
    }

    private void SaveOrders(BackupConsistency consistency = BackupConsistency.Stop)
    {
        _rig.SetPolicy("data", keepLast: 1, consistency: consistency);
        _rig.Write("orders");
        Assert.That(_rig.BackUp("data").Phase, Is.EqualTo(BackupPhase.Succeeded));
    }

    private void FailOverFrom(string node)
    {
        _rig.Cluster.Update(_rig.Db, VolumeCluster.OptedOut);
        _rig.Cluster.Set(NodeState.Down, node);
        _rig.Cluster.Plane.Advance(TimeSpan.FromHours(1));
        _rig.Cluster.Run();
    }

    /// <summary>As versions before 0.4 wrote them.</summary>
    private void RemoveLineageTags() => _rig.Retag(tag => tag.Split('=')[0] is "lineage" or "replaces" ? null : tag);
}
