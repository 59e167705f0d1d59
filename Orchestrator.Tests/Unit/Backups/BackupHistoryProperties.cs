using Orchestrator.Control.Backups;
using Orchestrator.Control.Store;
using Orchestrator.Manager.Problems;

namespace Orchestrator.Tests.Unit.Backups;

/// <summary>Weeks of schedules, manual backups, accidents, rehearsals, recoveries and restores in one repository.</summary>
internal sealed class BackupHistoryProperties
{
    private static readonly TimeSpan Step = TimeSpan.FromHours(8);
    private static readonly TimeSpan Duration = TimeSpan.FromDays(28);

    [Test]
    public void No_good_snapshot_is_lost_and_no_guess_chooses_data([Values] BackupConsistency consistency)
    {
        var seen = new HashSet<string>();
        foreach (var seed in Enumerable.Range(1, TestScale.Choose(sample: 1, all: 10, longRun: 100)))
            Assert.DoesNotThrow(() => new History(new Random(seed), consistency, seen).Run(), $"seed {seed}");
        Assert.That(seen, Is.EquivalentTo(["deleted", "restored", "refused", "rehearsed", "recovered", "suspected"]));
    }

    private sealed class History(Random random, BackupConsistency consistency, HashSet<string> seen)
    {
        private readonly List<BackupRig.StoredSnapshot> _repository = [];
        private readonly Dictionary<string, BackupRig> _authors = [];
        private BackupRig _production = null!;
        private BackupRig? _rehearsal;
        private string _newest = "";
        private bool _hadAccident;
        private int _writes;

        public void Run()
        {
            _production = NewCluster(original: null);
            Work(_production);
            for (var passed = TimeSpan.Zero; passed < Duration; passed += Step)
            {
                _production.Cluster.Plane.Advance(Step);
                Act();
                Work(_production);
                if (_rehearsal is not null)
                    Work(_rehearsal);
            }
        }

        private void Act()
        {
            switch (random.Next(14))
            {
                case 0 or 1:
                    BackUp(_production);
                    break;
                case 2:
                    HaveAccident();
                    break;
                case 3 or 4:
                    RestoreProduction();
                    break;
                case 5:
                    _rehearsal = _rehearsal is null ? Recover() : null;
                    seen.Add("rehearsed");
                    break;
                case 6 when _rehearsal is null && !_hadAccident:
                    _production = Recover();
                    Assert.That(_production.Data, Is.EqualTo(_newest));
                    seen.Add("recovered");
                    break;
            }
        }

        /// <summary>The operator takes a precautionary backup, and then looks for the last good one.</summary>
        private void HaveAccident()
        {
            var good = _repository.FindLast(one => one.Data == _newest)!;
            var isNoticed = random.Next(2) == 0;
            if (isNoticed)
                _production.Reset("data");
            _production.Write(isNoticed ? "x" : "orders-damaged");
            _hadAccident |= isNoticed;
            BackUp(_production);
            Assert.That(_repository, Does.Contain(good));
            if (!isNoticed)
                return;
            Assert.That(BackupProblems.Of(_production.State, _production.Cluster.Plane.Now), Is.Not.Empty);
            seen.Add("suspected");
        }

        private void RestoreProduction()
        {
            var before = _production.Data;
            var run = Restore(_production, snapshot: "");
            seen.Add(run.Error.Length == 0 ? "restored" : "refused");
            if (run.Error.Length == 0)
            {
                Assert.That(_production.Data, Is.EqualTo(_newest), "the default is production's newest snapshot");
                return;
            }
            Assert.That((_hadAccident, _production.Data), Is.EqualTo((true, before)), run.Error);
            Assert.That(Restore(_production, LastChoiceIn(run.Error)).Error, Is.Empty);
            Work(_production);
            _hadAccident = false;
        }

        private BackupRig Recover()
        {
            var cluster = NewCluster(_production);
            if (Restore(cluster, snapshot: "").Error is { Length: > 0 } error)
            {
                Assert.That(_hadAccident, Is.True, error);
                Assert.That(Restore(cluster, LastChoiceIn(error)).Error, Is.Empty);
            }
            return cluster;
        }

        private static string LastChoiceIn(string error) => error.Split("--snapshot ")[^1][..8];

        private static BackupRun Restore(BackupRig cluster, string snapshot) => cluster.Restore("data", run => run with
        {
            Snapshot = snapshot, LoadsIntoNewVolume = !run.Settings.Command.IsEmpty, CopiesFiles = !run.Settings.Command.IsEmpty,
        });

        private BackupRig NewCluster(BackupRig? original)
        {
            var cluster = new BackupRig("data") { Snapshots = _repository };
            cluster.SetPolicy("data", consistency: consistency);
            cluster.ChangeSettings(settings => settings with { Retention = new() { Daily = 3, Weekly = 2 } });
            cluster.Write("unrestored");
            if (original is null)
                return cluster;
            var plane = cluster.Cluster.Plane;
            Synchronize(cluster, original);
            plane.Apply(Change.Update(cluster.State.Cluster! with { Restores = original.State.Cluster!.Restores }));
            plane.Apply([.. BackupScheduler.AfterClusterRestore(cluster.State, plane.Now, $"fork{random.Next()}")]);
            return cluster;
        }

        private static void Synchronize(BackupRig one, BackupRig other)
        {
            var (behind, ahead) = one.Cluster.Plane.Now < other.Cluster.Plane.Now ? (one, other) : (other, one);
            behind.Cluster.Plane.Advance(ahead.Cluster.Plane.Now - behind.Cluster.Plane.Now);
        }

        private void Work(BackupRig cluster)
        {
            if (_rehearsal is not null)
                Synchronize(_rehearsal, _production);
            cluster.Write($"orders-{++_writes:d7}");
            BackUp(cluster);
        }

        private void BackUp(BackupRig cluster)
        {
            var before = _repository.ToList();
            var run = cluster.BackUp("data");
            Assert.That(run.Phase, Is.EqualTo(BackupPhase.Succeeded), run.Error);
            _authors[_repository[^1].Snapshot.Id] = cluster;
            if (cluster == _production)
                _newest = cluster.Data;
            var deleted = before.Except(_repository).Select(one => one.Snapshot).ToList();
            Assert.That(run.Removed.Select(one => one.Id), Is.EquivalentTo(deleted.Select(one => one.Id[..8])));
            foreach (var snapshot in deleted)
            {
                Assert.That(cluster.Cluster.Plane.Now - snapshot.Time, Is.GreaterThanOrEqualTo(TimeSpan.FromHours(48)));
                Assert.That(_authors[snapshot.Id], Is.SameAs(cluster));
                seen.Add("deleted");
            }
            cluster.Cluster.Plane.Apply([.. BackupScheduler.Decide(cluster.State, cluster.Cluster.Plane.Now, () => "").SelectMany(all => all)]);
        }
    }
}
