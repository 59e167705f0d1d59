using Orchestrator.Manager.Problems;

namespace Orchestrator.Tests.Unit.Backups;

/// <summary>All files of a volume are deleted, which does not change its lineage.</summary>
internal sealed class EmptiedVolumeTests
{
    [Test]
    public void The_last_snapshot_with_files_is_kept_and_restored([Values(0, 1)] int keepLast)
    {
        var rig = Saved(keepLast, "data");
        rig.DeleteFiles("data");
        rig.BackUp("data");
        rig.ForgetRuns();
        Assert.That(rig.BackUp("data").Warning, Does.Contain("has no files").And.Contain("--accept data"));
        Assert.That(rig.RestoreEarlier("data").Refusal, Does.Contain("was emptied"));
        Assert.That(rig.Data, Is.EqualTo("orders"));
    }

    [Test]
    public void A_restore_ends_the_warning()
    {
        var rig = Saved(keepLast: 1, "data");
        rig.DeleteFiles("data");
        rig.BackUp("data");
        Assert.That(BackupProblems.Of(rig.State, rig.Cluster.Plane.Now).Single().Finding.Summary, Does.Contain("has no files"));
        rig.RestoreEarlier("data");
        Assert.That(BackupProblems.Of(rig.State, rig.Cluster.Plane.Now), Is.Empty);
    }

    [Test]
    public void New_files_or_an_acceptance_release_the_earlier_snapshot([Values] bool accepts)
    {
        var rig = Saved(keepLast: 1, "data");
        rig.DeleteFiles("data");
        rig.BackUp("data", accepts);
        if (!accepts)
            rig.Write("more");
        Assert.That(rig.BackUp("data").Warning, Is.Empty);
        Assert.That(rig.Saved("data"), Does.Not.Contain("orders"));
    }

    [Test]
    public void A_volume_that_never_had_files_does_not_affect_its_set()
    {
        var rig = new BackupRig("data", "spool");
        rig.SetPolicy("data");
        rig.SetPolicy("spool");
        rig.Write("orders");
        rig.DeleteFiles("spool");
        Assert.That((rig.BackUp("data").Warning, rig.Restore("data").Error), Is.EqualTo(("", "")));
    }

    [Test]
    public void The_user_chooses_when_only_a_part_of_a_set_was_emptied([Values("data", "spool")] string volume)
    {
        var rig = Saved(keepLast: 1, "data", "spool");
        rig.Write("more");
        rig.DeleteFiles("spool");
        var newest = rig.BackUp(volume).Snapshot;
        Assert.That(rig.Saved("spool"), Is.EqualTo("orders nothing"));
        Assert.That(rig.Restore(volume).Error, Does.Contain($"--snapshot {newest}"));
        Assert.That(rig.Restore(volume, run => run with { Snapshot = newest }).Error, Is.Empty);
        Assert.That(rig.Data, Is.EqualTo("more nothing"));
    }

    [TestCase(BackupConsistency.Command, false)]
    [TestCase(BackupConsistency.Command, true)]
    [TestCase(BackupConsistency.Stop, true)]
    [TestCase(BackupConsistency.Live, true)]
    public void A_database_that_was_initialized_again_does_not_displace_its_backup(BackupConsistency consistency, bool hasNewFiles)
    {
        var rig = new BackupRig("data");
        rig.SetPolicy("data", keepLast: 1, consistency: consistency);
        rig.Write("schema+orders");
        rig.BackUp("data");
        if (hasNewFiles)
            rig.FilesCreatedAt = rig.Cluster.Plane.Now;
        else
            rig.Write("new");
        Assert.That(rig.BackUp("data"), Has.Property("Error").Empty.And.Property("Warning").Contains("--accept data"));
        rig.Write("schema+later-orders");
        Assert.That(rig.BackUp("data").Warning, Does.Contain("--accept data"));
        Assert.That(rig.RestoreEarlier("data").Refusal, Does.Contain("was replaced"));
        Assert.That(rig.Data, Is.EqualTo("schema+orders"));
        Assert.That(rig.BackUp("data").Warning, Is.Empty);
    }

    [Test]
    public void An_accepted_small_dump_becomes_the_measure_for_later_ones([Values] bool wasWarned)
    {
        var rig = new BackupRig("data");
        rig.SetPolicy("data", keepLast: 1, consistency: BackupConsistency.Command);
        rig.Write("schema+orders");
        rig.BackUp("data");
        rig.Write("new");
        if (wasWarned)
            rig.BackUp("data");
        rig.BackUp("data", accepts: true);
        Assert.That((rig.BackUp("data").Warning, rig.Saved("data")), Is.EqualTo(("", "new")));
    }

    [Test]
    public void A_volume_of_a_set_that_was_initialized_again_needs_a_choice()
    {
        var rig = Saved(keepLast: 1, "data", "wal");
        rig.FilesCreatedAt = rig.Cluster.Plane.Now;
        rig.Write("x");
        Assert.That(rig.BackUp("data"), Has.Property("Error").Empty.And.Property("Warning").Contains("--accept data"));
        rig.RestoreEarlier("data");
        Assert.That(rig.Data, Is.EqualTo("orders orders"));
    }

    private static BackupRig Saved(int keepLast, params string[] volumes)
    {
        var rig = new BackupRig(volumes);
        foreach (var volume in volumes)
            rig.SetPolicy(volume, keepLast);
        rig.Write("orders");
        rig.BackUp(volumes[0]);
        return rig;
    }
}
