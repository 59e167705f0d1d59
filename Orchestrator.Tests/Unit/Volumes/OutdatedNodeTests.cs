using Orchestrator.Control.Backups;
using Orchestrator.Control.Volumes;
using Orchestrator.Manager.Sessions.Volumes;
using Orchestrator.Tests.Unit.Backups;
using static Orchestrator.Tests.Unit.Volumes.VolumeCluster;

namespace Orchestrator.Tests.Unit.Volumes;

/// <summary>Service db runs on node a, with the volume data.</summary>
public sealed class OutdatedNodeTests
{
    private const string Reason = "runs swarmnet 0.6.0, which gets no new work from this version: upgrade the node";

    [Test]
    public void A_backup_fails_before_it_stops_the_task([Values] BackupConsistency consistency)
    {
        var rig = new BackupRig("data");
        rig.SetPolicy("data", consistency: consistency);
        rig.Cluster.SetVersion("a", "0.6.0");
        var tasks = rig.State.Tasks;

        Assert.That(rig.BackUp("data").Error, Is.EqualTo($"node a {Reason}"));
        Assert.That(rig.State.Tasks, Is.SameAs(tasks));
        Assert.That(rig.Snapshots, Is.Empty);
    }

    [TestCase("a"), TestCase("b")]
    public void A_restore_from_a_to_b_fails_in_any_phase_before_the_cutover(string outdated)
    {
        foreach (var phase in (BackupPhase[])[BackupPhase.Preparing, BackupPhase.Restoring, BackupPhase.Stopping])
        {
            var rig = Saved();
            var task = rig.Cluster.Plane.Running(rig.Db).Single();
            rig.Observe = () =>
            {
                if (rig.Runs.Any(run => run.Phase == phase))
                    rig.Cluster.SetVersion(outdated, "0.6.0");
            };

            Assert.That(rig.Restore("data", run => run with { NodeId = new("b") }).Error, Is.EqualTo($"node {outdated} {Reason}"));
            Assert.That((rig.CopiesOf("data"), rig.Active.Single().Lock), Is.EqualTo(("today", (VolumeLock?)null)));
            Assert.That(rig.Cluster.Plane.Running(rig.Db).Single(), Is.EqualTo(task));
        }
    }

    [Test]
    public void A_volume_is_restored_elsewhere_only_once_its_node_is_down()
    {
        var rig = Saved();
        rig.Cluster.SetVersion("a", "0.6.0");
        var planner = new RestorePlanner(rig.State, "", "data", new(false, false, false, "b", name => rig.State.Nodes[name]));
        Assert.That(planner.RequireNoConflict, Throws.Exception.Message.EqualTo($"node a {Reason}"));

        rig.Cluster.Set(NodeState.Down, "a");
        Assert.That(rig.Restore("data").Error, Is.Empty);
        Assert.That(rig.Data, Is.EqualTo("yesterday"));
    }

    [TestCase("a"), TestCase("b")]
    public void A_move_from_a_to_b_neither_starts_nor_continues(string outdated)
    {
        var moving = new MovingCluster();
        var db = moving.Cluster.CreateOnA("db", Named("data"));
        var task = moving.Cluster.Plane.Running(db).Single();
        moving.Start("data", "b");
        moving.Cluster.SetVersion(outdated, "0.6.0");
        moving.Run();

        Assert.That((moving.Move.Phase, moving.Move.Message, moving.Move.Attempts), Is.EqualTo((VolumeMovePhase.Failed, $"node {outdated} {Reason}", 0)));
        Assert.That(moving.Cluster.Plane.Running(db).Single(), Is.EqualTo(task));
        Assert.That(() => moving.Start("data", "b"), Throws.Exception.Message.Contains($"node {outdated} {Reason}"));
    }

    [TestCase("volume rm data"), TestCase("volume reset data"), TestCase("volume reset --node a data")]
    public async Task A_removal_or_reset_changes_nothing(string command)
    {
        await using var shop = await CommandCluster.StartAsync();
        shop.Cluster.Remove(shop.Cluster.CreateOnA("db", Named("data")));
        shop.Cluster.SetVersion("a", "0.6.0");
        var volumes = shop.Cluster.State.Volumes;

        Assert.That((await shop.RunAsync(command)).Error, Does.Contain($"node a {Reason}"));
        Assert.That(shop.Cluster.State.Volumes, Is.SameAs(volumes));
    }

    [Test]
    public void A_volume_can_be_reset_once_its_node_is_down()
    {
        var cluster = new VolumeCluster();
        var db = cluster.CreateOnA("db", Named("data"));
        cluster.SetVersion("a", "0.6.0");
        cluster.Set(NodeState.Down, "a", "b");
        cluster.Write("data", writes => writes.Reset());
        Assert.That(cluster.NodesOf(db), Is.EqualTo("c"));
    }

    [Test]
    public void A_pending_removal_is_sent_after_the_upgrade()
    {
        var cluster = new VolumeCluster();
        cluster.Remove(cluster.CreateOnA("db", Named("data")));
        cluster.Write("data", writes => writes.Remove(node: null, onlyStale: false));
        var session = new SessionVolumes(new("a"));

        cluster.SetVersion("a", "0.6.0");
        Assert.That(session.Next(cluster.State, cluster.State.Nodes["a"].Description), Is.Null);
        cluster.SetVersion("a", "0.7.0");
        Assert.That(session.Next(cluster.State, cluster.State.Nodes["a"].Description)!.Removals, Has.Length.EqualTo(1));
    }

    [Test]
    public void A_node_that_lists_no_volumes_has_lost_none()
    {
        var cluster = new VolumeCluster();
        var db = cluster.CreateOnA("db", Named("data"));
        StopListingVolumes(cluster, "a");
        cluster.Run();

        Assert.That(new VolumeUsers(cluster.State).IsLost(cluster.State.Volumes.Values.Single()), Is.False);
        Assert.That(cluster.NodesOf(db), Is.EqualTo("a"));
    }

    private static void StopListingVolumes(VolumeCluster cluster, string name) => cluster.Plane.ChangeNode(name, node => node with
    {
        Description = node.Description with { DaemonVersion = "0.2.0", Capabilities = AgentCapabilities.None, Volumes = null },
    });

    private static BackupRig Saved()
    {
        var rig = new BackupRig("data");
        rig.SetPolicy("data");
        rig.Write("yesterday");
        rig.BackUp("data");
        rig.Write("today");
        return rig;
    }
}
