using Orchestrator.Control.Backups;
using Orchestrator.Control.Jobs;
using Orchestrator.Control.Store;
using Orchestrator.Manager.Problems;
using Orchestrator.Tests.Unit.Volumes;

namespace Orchestrator.Tests.Unit.Recovery;

/// <summary>The job report and the backup of volume data are due every hour.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class ScheduleHoldTests
{
    private CommandCluster _shop = null!;

    private ControlPlane Plane => _shop.Cluster.Plane;

    private ImmutableArray<JobRun> JobRuns => Plane.State.ServiceNamed("report")!.Job!.Runs;

    private BackupRun[] Backups => [.. Plane.State.All(StoredKinds.BackupRuns).Values];

    [SetUp]
    public async Task StartAsync()
    {
        _shop = await CommandCluster.StartAsync();
        await _shop.SucceedAsync("service create -d --no-resolve-image --name db --mount src=data,dst=/d app");
        await _shop.SucceedAsync("service create -d --no-resolve-image --name report --mode replicated-job --schedule @hourly app");
        Plane.Apply(Change.Create(new BackupPolicy
        {
            Volume = "data", Schedule = "@hourly", ScheduleSetAt = Plane.Now, ScheduledUntil = Plane.Now,
            Settings = new() { Repository = new() { Location = "/backups", PasswordSecret = "restic" } },
        }));
    }

    [TearDown]
    public async Task StopAsync() => await _shop.DisposeAsync();

    [Test]
    public async Task A_restored_cluster_starts_only_manual_runs_and_reports_no_overdue_backup()
    {
        Restore();
        Pass(hours: 30);
        Assert.That((JobRuns.Length, Backups.Length), Is.EqualTo((0, 0)));
        Assert.That(BackupProblems.Of(Plane.State, Plane.Now), Is.Empty);

        await _shop.SucceedAsync("service run -d report");
        await _shop.SucceedAsync("volume backup -d data");
        Assert.That((JobRuns.Single().Outcome, Backups.Length), Is.EqualTo((JobOutcome.Complete, 1)));
    }

    [Test]
    public async Task Resuming_makes_one_backup_and_skips_the_held_runs_of_jobs()
    {
        Restore();
        Plane.Advance(TimeSpan.FromHours(30));

        Assert.That(await _shop.SucceedAsync("update --resume-schedules"), Does.StartWith("Schedules resumed"));
        Pass(hours: 0);
        Pass(hours: 0);
        Assert.That((JobRuns.Length, Backups.Length), Is.EqualTo((0, 1)));
        Assert.That(BackupProblems.Of(Plane.State, Plane.Now).Concat(ScheduleProblems.Of(Plane.State)), Is.Empty);

        Pass(hours: 1);
        Assert.That(JobRuns, Has.Length.EqualTo(1));
        Assert.That(await _shop.SucceedAsync("update --resume-schedules"), Is.EqualTo("The schedules were not held.\n"));
    }

    [Test]
    public async Task Other_settings_leave_the_hold()
    {
        Restore();
        await _shop.SucceedAsync("update --task-history-limit 3");
        Assert.That((bool?)(await _shop.Host.GetAsync("/swarm")).Json["SchedulesHeld"], Is.True);
    }

    [Test]
    public void A_scheduled_run_in_the_restored_state_is_stopped()
    {
        Pass(hours: 1);
        Assert.That(JobRuns.Single().IsActive);

        Restore();
        Plane.Settle();

        Assert.That(JobRuns.Single().Outcome, Is.EqualTo(JobOutcome.Stopped));
        Assert.That(Plane.Wanted(Plane.State.ServiceNamed("report")!.Id), Is.Empty);
    }

    [Test]
    public void A_cluster_that_an_earlier_release_restored_is_not_held()
    {
        Plane.ChangeCluster(cluster => cluster with { Restores = [new() { Id = "restored-1", At = Plane.Now }] });
        Pass(hours: 1);
        Assert.That((JobRuns.Length, Backups.Length), Is.EqualTo((1, 1)));
        Assert.That(ScheduleProblems.Of(Plane.State), Is.Empty);
    }

    [Test]
    public void The_hold_is_announced_at_once_and_then_daily_also_by_a_new_leader()
    {
        Restore();
        var announced = new List<int>();
        for (var hour = 0; hour <= 50; hour++, Plane.Advance(TimeSpan.FromHours(1)))
        {
            var (changes, _) = new ProblemDebouncer().Decide(Plane.State, [.. ScheduleProblems.Of(Plane.State)], Plane.Now);
            if (changes is not [{ Value: OpenProblem problem }])
                continue;
            Assert.That(problem.Attributes["fix"], Does.EndWith(ScheduleHold.ResumeCommand));
            Plane.Apply([.. changes]);
            announced.Add(hour);
        }
        Assert.That(announced, Is.EqualTo([0, 24, 48]));
    }

    private void Restore() => Plane.Apply([.. BackupScheduler.AfterClusterRestore(Plane.State, Plane.Now, "1")]);

    private void Pass(int hours)
    {
        Plane.Advance(TimeSpan.FromHours(hours));
        Plane.Settle();
        foreach (var changes in BackupScheduler.Decide(Plane.State, Plane.Now, Plane.Ids.Next).ToList())
            Plane.Apply([.. changes]);
    }
}
