using Orchestrator.Control.Backups;
using Orchestrator.Control.Store;
using Orchestrator.Control.StoredData;
using Orchestrator.Tests.Unit.Volumes;

namespace Orchestrator.Tests.Unit.Backups;

/// <summary>Service db writes to two volumes on node a, which finds no repository.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class VanishedRepositoryTests
{
    private readonly BackupRig _rig = new("data", "logs");

    private DateTimeOffset Now => _rig.Cluster.Plane.Now;

    [TestCase("/backups", "a", false, ExpectedResult = true)]
    [TestCase("/backups", "b", true, ExpectedResult = true)]
    [TestCase("/backups", "b", false, ExpectedResult = false)]
    [TestCase("/other", "a", true, ExpectedResult = false)]
    public bool A_backup_fails_only_if_its_node_could_see_the_repository_before(string location, string node, bool isShared)
    {
        Remember(location, node, isShared); // by another policy, which has left no runs
        _rig.SetPolicy("data");
        return _rig.BackUp("data").Phase == BackupPhase.Failed;
    }

    [Test]
    public void The_error_names_the_command_that_creates_the_repository_for_the_whole_set()
    {
        Remember("/backups", "a", isShared: false);
        _rig.SetPolicy("data");
        _rig.SetPolicy("logs");
        Assert.That(_rig.BackUp("data").Error, Does.Contain("no repository at /backups").And.EndWith("volume backup --accept data"));
        Assert.That(_rig.Snapshots, Is.Empty);
        Assert.That(_rig.BackUp("data", accepts: true).Error, Is.Empty);
        Assert.That(_rig.Snapshots, Has.Count.EqualTo(2));
    }

    [Test]
    public void A_repository_beneath_an_unmounted_share_takes_no_backup_until_it_is_accepted()
    {
        _rig.SetPolicy("data");
        var onShare = _rig.BackUp("data");
        _rig.Cluster.Plane.Apply(Change.Update(onShare with { IsOnNetworkStorage = true }));
        Remember("/backups", "a", isShared: true);
        _rig.HasRepository = true;
        _rig.Cluster.Plane.Advance(TimeSpan.FromDays(1));

        Assert.That(_rig.BackUp("data").Error, Does.Contain("no longer on a network file system").And.EndWith("--accept data"));
        Assert.That(_rig.BackUp("data", accepts: true).Error, Is.Empty);
        _rig.Cluster.Plane.Advance(TimeSpan.FromDays(1));
        Assert.That(_rig.BackUp("data").Error, Is.Empty);
    }

    [TestCase("a", ExpectedResult = true)]
    [TestCase("b", ExpectedResult = false)]
    public bool The_folder_of_the_cluster_state_is_required_only_on_a_leader_that_has_used_it(string leader)
    {
        Remember("/backups", "a", isShared: false);
        _rig.SetPolicy("");
        var run = BackupScheduler.NewRun(new BackupCatalog(_rig.State).Policies.Single(), "", "run", Now);
        var plan = new StepPlan(_rig.State, run with { Phase = BackupPhase.Preparing }) { Leader = new NodeId(leader) };
        return plan.Calls().First().Request.RequiresRepository;
    }

    [Test]
    public void The_backups_of_version_0_6_count_after_the_upgrade()
    {
        _rig.SetPolicy("data");
        var run = _rig.BackUp("data");
        var store = new StateStore();
        store.Apply(1, new Transaction
        {
            Format = OlderState.OfVersion06,
            Changes = [Change.Create(_rig.State.Cluster! with { Meta = new() }), Change.Create(run with { Meta = new() })],
        });

        store.Apply(2, FormatMigration.To(Transaction.CurrentFormat, store.Current, new NetworkId("n"), Now));
        Assert.That(store.Current.All(StoredKinds.Repositories).Values.Single().NodeId, Is.EqualTo(run.NodeId));
        Assert.That(KnownRepositories.MustExist(store.Current, "/backups", run.NodeId));
    }

    private void Remember(string location, string node, bool isShared)
    {
        var known = new KnownRepository
        {
            Location = location, Namespace = "team", PasswordSecret = "other", NodeId = new NodeId(node), IsShared = isShared,
        };
        _rig.Cluster.Plane.Propose(new Transaction { Format = Transaction.CurrentFormat });
        _rig.Cluster.Plane.Apply([.. KnownRepositories.Record(_rig.State, known, isNew: true, Now)]);
        _rig.HasRepository = false;
    }
}
