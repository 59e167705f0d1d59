using Orchestrator.Client.CommandLine;
using Orchestrator.Control;
using Orchestrator.Control.Services;
using Orchestrator.Control.Stacks;
using Orchestrator.Control.Store;
using Orchestrator.Control.Volumes;

namespace Orchestrator.Tests.Unit.Deployments;

/// <summary>Which releases run a one-shot, as an ordinary service that is not restarted and as a job.</summary>
[TestFixture("replicated"), TestFixture("replicated-job")]
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class OneShotRunTests(string mode)
{
    private const string Rotate = "secret update key /srv/shop/compose.yaml";
    private const string RollBack = "stack rollback -d shop";
    private const string Diff = "stack diff --resolve-image never shop";

    private OneShotRig _rig = null!;

    [SetUp]
    public async Task StartAsync()
    {
        _rig = await OneShotRig.StartAsync();
        await _rig.SucceedAsync("secret create key /srv/shop/compose.yaml", "one");
    }

    [TearDown]
    public async Task StopAsync() => await _rig.DisposeAsync();

    [Test]
    public async Task An_unchanged_one_shot_is_named_as_skipped_and_shown_as_completed()
    {
        Assert.That(await DeployAsync(1), Does.Contain("One-shot shop_migrate runs: it has not run yet"));
        Assert.That(await DeployAsync(1, variable: "new"), Does.Contain("shop_migrate is skipped: its inputs have not changed"));
        var diff = await _rig.RunAsync(Diff, File(1, "new"));
        Assert.That((diff.ExitCode, diff.Out), Is.EqualTo((0, "Nothing would change.\n")));
        Assert.That(diff.Error, Does.Contain("shop_migrate would be skipped"));
        Assert.That(await _rig.SucceedAsync("service ls"), Does.Match("shop_migrate .* completed\n"));
        Assert.That(await _rig.SucceedAsync("service ls --filter name=shop_migrate --format {{.Replicas}}"), Does.Match(@"^0/1( \(1/1 completed\))?\n$"));
        await _rig.SucceedAsync("service run -d shop_migrate");
        Assert.That((_rig.Runs, _rig.Migration.OneShot!.Runs.Length), Is.EqualTo(("1 1", 2)));
    }

    [Test]
    public async Task Every_release_runs_it_in_each_deployment_but_in_no_rollback()
    {
        foreach (var version in (int[])[1, 2, 2])
            await DeployAsync(version, labels: "swarmnet.run: every-release");
        Assert.That(await _rig.SucceedAsync(RollBack), Does.Contain("to revision 1").And.Contain("a rollback runs no one-shot"));
        Assert.That((_rig.Runs, _rig.Site), Is.EqualTo(("1 2 2", "1")));
    }

    [Test]
    public async Task A_migration_that_has_not_completed_yet_is_a_difference([Values] bool hasCompletedBefore)
    {
        var shop = File(1, "old", "swarmnet.run: every-release");
        if (hasCompletedBefore)
            await _rig.DeployAsync(shop);
        _rig.Slow.Add("1");
        await _rig.DeployAsync(shop);
        var diff = await _rig.RunAsync(Diff, shop);
        Assert.That(diff.ExitCode, Is.EqualTo(hasCompletedBefore ? ExitCode.Ok : ExitCode.Changes), diff.Out + diff.Error);
        Assert.That(hasCompletedBefore ? diff.Error : diff.Out, Does.Contain("shop_migrate would continue"));
    }

    [Test]
    public async Task A_run_in_every_release_is_no_difference_unless_one_is_due(
        [Values("completed", "failed", "missing", "restored", "changed")] string state, [Values] bool mayOnlyPlan)
    {
        const string onlyDatabase = "volumes: {data: {} }\nservices: {db: {image: db, volumes: ['data:/data']} }";
        await _rig.DeployAsync(state == "missing" ? onlyDatabase : Shop());
        _rig.Backups.SetPolicy("shop_data");
        _rig.Backups.BackUp("shop_data");
        if (state == "failed")
            _rig.Failing.Add("1");
        if (state != "missing")
            await _rig.DeployAsync(Shop());
        if (state == "restored")
            _rig.Backups.Restore("shop_data");
        _rig.Run();
        if (mayOnlyPlan)
            await _rig.SignInAsync("plan:service");

        var diff = await _rig.RunAsync(Diff, Shop(state == "changed" ? "new" : "old"));
        Assert.That(diff.ExitCode, Is.EqualTo(state == "completed" ? ExitCode.Ok : ExitCode.Changes), diff.Out + diff.Error);
        Assert.That(diff.Out == "Nothing would change.\n", Is.EqualTo(state == "completed"));
        if (!mayOnlyPlan || state == "completed") // a refused write leaves only the comparison of the specs
            Assert.That(diff.Out + diff.Error, Does.Contain("shop_migrate would run"));

        string Shop(string variable = "old") => File(1, variable, "swarmnet.run: every-release");
    }

    [Test]
    public async Task Identical_deployments_share_a_run_that_is_under_way()
    {
        _rig.Slow.Add("1");
        await DeployAsync(1, labels: "swarmnet.run: every-release");
        Assert.That(await DeployAsync(1, labels: "swarmnet.run: every-release"), Does.Contain("shop_migrate continues"));
        _rig.Slow.Clear();
        _rig.Run();
        Assert.That((_rig.Runs, _rig.Outcomes), Is.EqualTo(("1", "Succeeded")));
    }

    [Test]
    public async Task The_label_makes_a_one_shot_of_a_service_that_nothing_awaits()
    {
        _rig.Failing.Add("1");
        await _rig.DeployAsync(File(1, labels: "swarmnet.run: on-change").Replace("service_completed_successfully", "service_started", StringComparison.Ordinal));
        Assert.That((_rig.Runs, _rig.Outcomes), Is.EqualTo(("1", "Failed")));
    }

    [Test]
    public async Task A_failed_run_is_repeated_by_the_next_deployment()
    {
        await DeployAsync(1);
        _rig.Failing.Add("2");
        await DeployAsync(2);
        _rig.Failing.Clear();
        Assert.That(await DeployAsync(2), Does.Contain("its last run did not complete"));
        Assert.That((_rig.Runs, _rig.Site, _rig.Outcomes), Is.EqualTo(("1 2 2", "2", "Succeeded Succeeded")));
    }

    [Test]
    public async Task A_rollback_abandons_a_failed_run_and_ends_its_problem([Values("none", "on-failure")] string restart)
    {
        await _rig.DeployAsync(File(1, restart: restart));
        _rig.Failing.Add("2");
        await _rig.DeployAsync(File(2, restart: restart));
        var attempts = _rig.Runs;
        await _rig.SucceedAsync(RollBack);
        Assert.That(await _rig.SucceedAsync(Rotate, "two"), Does.Contain("one-shot shop_migrate is skipped"));
        Assert.That((_rig.Runs, _rig.Site), Is.EqualTo((attempts, "1")));
        Assert.That(_rig.Outcomes, Does.EndWith("Succeeded"));
        Assert.That(_rig.Problems, Is.Empty);
        Assert.That(_rig.State.ServiceNamed("shop_web")!.UpdateStatus!.State, Is.EqualTo(UpdateState.Completed), "the site has the secret");
    }

    [Test]
    public async Task A_rollback_lets_a_running_task_finish_and_cancels_a_waiting_one()
    {
        await DeployAsync(1);
        _rig.Slow.Add("2");
        await DeployAsync(2);
        await DeployAsync(3);
        await _rig.SucceedAsync(RollBack);
        Assert.That(_rig.Outcomes, Does.EndWith("Running"));
        _rig.Slow.Clear();
        _rig.Run();
        Assert.That((_rig.Runs, _rig.Site), Is.EqualTo(("1 2", "1")));
        Assert.That(_rig.Migration.OneShot!.Runs.Select(run => (run.Outcome, run.IsAbandoned)),
            Is.EqualTo([(JobOutcome.Complete, false), (JobOutcome.Complete, true)]));
    }

    [Test]
    public async Task An_image_that_is_only_kept_does_not_run_after_a_newer_one([Values] bool isRolledBack)
    {
        await _rig.DeployAsync(Built(1));
        if (!isRolledBack)
            _rig.Failing.Add("2");
        await _rig.DeployAsync(Built(2));
        if (isRolledBack)
            await _rig.SucceedAsync(RollBack);
        foreach (var variable in (string[])["new", "newer"])
            Assert.That(await _rig.DeployAsync(Kept(variable)), Does.Contain("is skipped: the stack keeps an older image"));
        Assert.That((_rig.Runs, _rig.Site), Is.EqualTo(("1 2", "1")));
        Assert.That(_rig.Outcomes, Does.EndWith("Succeeded Succeeded"));
        await _rig.SucceedAsync("service run -d shop_migrate");
        Assert.That(_rig.Runs, Is.EqualTo("1 2 1"));
    }

    [Test]
    public async Task An_older_image_is_only_kept_also_if_no_deployment_has_succeeded()
    {
        _rig.Slow.Add("1");
        await _rig.DeployAsync(Built(1));
        _rig.Failing.Add("2");
        await _rig.DeployAsync(Built(2));
        _rig.Slow.Clear();
        _rig.Run();
        _rig.Slow.Add("3");
        await _rig.DeployAsync(Built(3));
        await _rig.SucceedAsync(RollBack);
        await _rig.DeployAsync(Kept("new"));
        _rig.Slow.Clear();
        _rig.Run();
        Assert.That((_rig.Runs, _rig.Site), Is.EqualTo(("1 2 3", "1")));
    }

    [Test]
    public async Task A_pruned_one_shot_that_a_rollback_creates_again_does_not_run_its_older_image()
    {
        await _rig.DeployAsync(Built(1));
        await _rig.DeployAsync(Built(2));
        await _rig.DeployAsync("services: {web: {image: 'app:3'}}");
        await _rig.SucceedAsync("stack rollback -d --to 1 shop");
        await _rig.DeployAsync(Kept("new"));
        await _rig.DeployAsync(Kept("newer"));
        Assert.That((_rig.Runs, _rig.Site), Is.EqualTo(("1 2", "1")));
    }

    [TestCase(1), TestCase(2)]
    public async Task Files_that_name_a_version_run_it_after_a_rollback(int version)
    {
        await DeployAsync(1);
        await DeployAsync(2);
        await _rig.SucceedAsync(RollBack);
        await DeployAsync(version);
        Assert.That((_rig.Runs, _rig.Site), Is.EqualTo(($"1 2 {version}", $"{version}")));
    }

    [Test]
    public async Task A_rollback_to_a_failed_revision_runs_the_one_shot_that_it_lacks()
    {
        await DeployAsync(1);
        _rig.Failing.Add("2");
        await DeployAsync(2);
        await _rig.SucceedAsync(RollBack);
        _rig.Failing.Clear();
        await _rig.SucceedAsync("stack rollback -d --to 2 shop");
        Assert.That((_rig.Runs, _rig.Site), Is.EqualTo(("1 2 2", "2")));
    }

    [Test]
    public async Task A_rollback_to_a_failed_revision_starts_no_dependent_without_its_one_shot()
    {
        await DeployAsync(1);
        _rig.Failing.Add("2");
        await DeployAsync(2);
        await _rig.SucceedAsync(RollBack);
        await _rig.SucceedAsync("stack rollback -d --to 2 shop");
        Assert.That((_rig.Runs, _rig.Site), Is.EqualTo(("1 2 2", "1")));
        Assert.That(_rig.Outcomes, Is.EqualTo("Succeeded Failed Succeeded Failed"));
    }

    [Test]
    public async Task A_rollback_to_a_superseded_revision_starts_no_dependent_without_its_one_shot()
    {
        await DeployAsync(1);
        _rig.Slow.Add("2");
        await DeployAsync(2);
        await _rig.SucceedAsync(RollBack);
        _rig.Failing.Add("2");
        _rig.Slow.Clear();
        await _rig.SucceedAsync("stack history shop");
        await _rig.SucceedAsync("stack rollback -d --to 2 shop");
        Assert.That((_rig.Runs, _rig.Site), Is.EqualTo(("1 2 2", "1")));
    }

    [Test]
    public async Task A_rotation_runs_it_also_after_the_rollback_of_another_change()
    {
        await DeployAsync(1);
        Assert.That(await _rig.SucceedAsync(Rotate, "two"), Does.Contain("One-shot shop_migrate runs with version 2"));
        await _rig.DeployAsync(File(1).Replace("web: {image: 'app:1'", "web: {image: 'web:2'", StringComparison.Ordinal));
        await _rig.SucceedAsync(RollBack);
        await _rig.SucceedAsync(Rotate, "three");
        Assert.That(_rig.Runs, Is.EqualTo("1 1 1"));
    }

    [Test]
    public async Task A_rotation_does_not_interrupt_a_run()
    {
        _rig.Slow.Add("1");
        await DeployAsync(1);
        await _rig.SucceedAsync(Rotate, "two");
        Assert.That(_rig.Runs, Is.EqualTo("1"));
        _rig.Slow.Clear();
        _rig.Run();
        Assert.That(_rig.Migration.OneShot!.Runs.Select(run => run.Outcome), Is.EqualTo([JobOutcome.Complete, JobOutcome.Complete]));
    }

    [Test]
    public async Task A_rotation_does_not_repeat_a_failed_run_whose_dependent_was_rolled_back()
    {
        await DeployAsync(1);
        _rig.Failing.Add("2");
        await DeployAsync(2);
        await _rig.SucceedAsync("service rollback -d shop_web");
        await _rig.SucceedAsync(Rotate, "two");
        Assert.That((_rig.Runs, _rig.Site), Is.EqualTo(("1 2", "1")));
    }

    [Test]
    public async Task A_rotation_repeats_a_failed_run_that_is_newer_than_the_rollback_of_its_dependent()
    {
        await DeployAsync(1);
        await _rig.SucceedAsync("service update -d --env-add B=1 shop_web");
        await _rig.SucceedAsync("service rollback -d shop_web");
        _rig.Failing.Add("1");
        await _rig.SucceedAsync("service run -d shop_migrate");
        _rig.Failing.Clear();
        await _rig.SucceedAsync(Rotate, "two");
        Assert.That(_rig.Runs, Is.EqualTo("1 1 1"));
    }

    [Test]
    public async Task A_rotation_repeats_a_run_that_was_deployed_alone_after_the_rollback_of_its_dependent()
    {
        await DeployAsync(1);
        await DeployAsync(2);
        await _rig.SucceedAsync(RollBack);
        await _rig.SucceedAsync("stack deploy -d --resolve-image never shop migrate", File(3));
        await _rig.SucceedAsync(Rotate, "two");
        Assert.That(_rig.Runs, Is.EqualTo("1 2 3 3"));
    }

    [Test]
    public async Task A_rotation_does_not_repeat_a_run_whose_dependent_with_another_image_was_rolled_back()
    {
        await DeployAsync(1);
        await _rig.DeployAsync(File(2).Replace("web: {image: 'app:2'", "web: {image: 'web:2'", StringComparison.Ordinal));
        await _rig.SucceedAsync("service rollback -d shop_web");
        await _rig.SucceedAsync(Rotate, "two");
        Assert.That((_rig.Runs, _rig.Site), Is.EqualTo(("1 2", "1")));
    }

    [Test]
    public async Task A_held_run_stays_active_until_its_task_can_no_longer_start()
    {
        _rig.Slow.Add("1");
        await DeployAsync(1);
        var task = _rig.State.TasksOf(_rig.Migration.Id).Values.Single();
        _rig.Plane.Apply(
        [
            Change.Update(task with { Status = new() { State = TaskState.Preparing, Error = "the pull is retried" }, RunningSince = null }),
            Change.Update(_rig.Migration with { OneShot = _rig.Migration.OneShot! with { IsHeld = true } }),
        ]);
        var decision = new ServiceController().Decide(new(_rig.Plane.State, _rig.Plane.Now, _rig.Plane.Ids), task.ServiceId.Value);
        var written = decision.Parts.SelectMany(part => part.Changes).Select(change => change.Value).ToList();
        Assert.That(written.OfType<Service>(), Is.Empty, "the stop may lose against the task's start");
        Assert.That(written.OfType<ServiceTask>().Single().Desired, Is.EqualTo(TaskState.Shutdown));
    }

    [Test]
    public async Task A_run_that_is_stuck_before_its_start_does_not_start_after_the_next_one()
    {
        _rig.Slow.Add("1");
        await DeployAsync(1);
        await DeployAsync(2);
        var task = _rig.Plane.Running(_rig.Migration.Id).Single();
        _rig.Plane.Apply(Change.Update(task with { Status = new() { State = TaskState.Preparing, Error = "the pull is retried" }, RunningSince = null }));
        _rig.Plane.Advance(OneShots.PollInterval);
        _rig.Plane.Settle();
        Assert.That(_rig.State.Task(task.Id)!.Desired, Is.GreaterThanOrEqualTo(TaskState.Shutdown));
    }

    [Test]
    public async Task A_rollback_waits_for_an_abandoned_task_although_the_clocks_differ()
    {
        await DeployAsync(1);
        _rig.Slow.Add("2");
        await DeployAsync(2);
        var task = _rig.Plane.Running(_rig.Migration.Id).Single();
        _rig.Plane.Apply(Change.Update(task with { Meta = task.Meta with { CreatedAt = _rig.Plane.Now.AddSeconds(2) } }));
        await _rig.SucceedAsync(RollBack);
        Assert.That(_rig.Outcomes, Does.EndWith("Running"));
    }

    [Test]
    public async Task A_paused_rollback_of_the_dependent_abandons_a_failed_run_too()
    {
        await DeployAsync(1);
        _rig.Failing.Add("2");
        await DeployAsync(2);
        await _rig.SucceedAsync("service rollback -d shop_web");
        var site = _rig.State.ServiceNamed("shop_web")!;
        _rig.Plane.Apply(Change.Update(site with { UpdateStatus = site.UpdateStatus! with { State = UpdateState.RollbackPaused } }));
        await _rig.SucceedAsync(Rotate, "two");
        Assert.That(_rig.Runs, Is.EqualTo("1 2"));
    }

    [Test]
    public async Task A_rotation_does_not_run_a_held_version_whose_successor_has_lost_its_mark()
    {
        await DeployAsync(1);
        await DeployAsync(2);
        await _rig.SucceedAsync(RollBack);
        var status = _rig.Migration.OneShot!;
        var unmarked = status with { Runs = [.. status.Runs.Select(run => run with { IsAbandoned = false })] };
        _rig.Plane.Apply(Change.Update(_rig.Migration with { OneShot = unmarked }));
        await _rig.SucceedAsync(Rotate, "two");
        Assert.That(_rig.Runs, Is.EqualTo("1 2"));
    }

    [Test]
    public async Task A_restore_to_before_the_last_run_makes_the_next_deployment_repeat_it([Values] bool isOlder)
    {
        await DeployAsync(1);
        _rig.Backups.SetPolicy("shop_data");
        if (isOlder)
            _rig.Backups.BackUp("shop_data");
        await DeployAsync(2);
        if (!isOlder)
            _rig.Backups.BackUp("shop_data");
        var restore = _rig.Backups.Restore("shop_data");
        _rig.Run();
        Assert.That((restore.Error, _rig.Runs), Is.EqualTo(("", "1 2")));
        Assert.That(restore.Note.Contains("lacks the last run of one-shot shop_migrate", StringComparison.Ordinal), Is.EqualTo(isOlder));
        Assert.That((await _rig.RunAsync(Diff, File(2))).ExitCode, Is.EqualTo(isOlder ? ExitCode.Changes : ExitCode.Ok));
        await DeployAsync(2);
        await DeployAsync(2);
        Assert.That(_rig.Runs, Is.EqualTo(isOlder ? "1 2 2" : "1 2"));
    }

    [Test]
    public async Task A_problem_is_open_while_restored_data_lacks_the_last_run([Values] bool isOlder, [Values] bool deploys)
    {
        await DeployAsync(1);
        _rig.Backups.SetPolicy("shop_data");
        _rig.Backups.BackUp("shop_data");
        await DeployAsync(2);
        if (!isOlder)
            _rig.Backups.BackUp("shop_data");
        Assert.That(_rig.Problems, Is.Empty);
        _rig.Backups.Restore("shop_data");
        _rig.Run();
        Assert.That(string.Concat(_rig.Problems), Is.EqualTo(isOlder ? "migration/shop_migrate" : ""));
        await (deploys ? DeployAsync(2) : _rig.SucceedAsync("service run -d shop_migrate"));
        Assert.That(_rig.Problems, Is.Empty);
    }

    [Test]
    public async Task A_restore_that_undoes_the_run_of_an_abandoned_release_opens_no_problem()
    {
        await DeployAsync(1);
        _rig.Backups.SetPolicy("shop_data");
        _rig.Backups.BackUp("shop_data");
        await DeployAsync(2);
        await _rig.SucceedAsync(RollBack);
        _rig.Backups.Restore("shop_data");
        _rig.Run();
        Assert.That(_rig.Problems, Is.Empty);
    }

    [TestCase(1, "1 2 3 2"), TestCase(2, "1 2 3")]
    public async Task A_kept_image_runs_only_if_the_restore_has_undone_its_own_run(int backupAfter, string runs)
    {
        for (var version = 1; version <= 3; version++)
        {
            await _rig.DeployAsync(Built(version));
            if (version != backupAfter)
                continue;
            _rig.Backups.SetPolicy("shop_data");
            _rig.Backups.BackUp("shop_data");
        }
        await _rig.SucceedAsync(RollBack);
        _rig.Backups.Restore("shop_data");
        await _rig.DeployAsync(Kept());
        Assert.That(_rig.Runs, Is.EqualTo(runs));
    }

    [Test]
    public async Task A_kept_image_does_not_run_on_restored_data_that_a_newer_one_has_migrated()
    {
        await _rig.DeployAsync(Built(1));
        _rig.Backups.SetPolicy("shop_data");
        _rig.Backups.BackUp("shop_data");
        await _rig.DeployAsync(Built(2));
        _rig.Backups.Restore("shop_data");
        await _rig.DeployAsync(Built(3));
        await _rig.SucceedAsync(RollBack);
        await _rig.DeployAsync(Kept());
        Assert.That((_rig.Runs, _rig.Site), Is.EqualTo(("1 2 3", "2")));
    }

    [Test]
    public async Task The_revisions_of_completed_runs_outlast_the_history_of_the_service()
    {
        for (var version = 1; version <= 8; version++)
            await _rig.DeployAsync(Built(version));
        for (var label = 0; label < 12; label++)
            await _rig.SucceedAsync($"service update -d --label-add n={label} shop_migrate");
        await _rig.DeployAsync(Built(9));
        var history = new OneShotHistory(_rig.State, _rig.Migration);
        Assert.That(history.Runs.Select(history.SpecOf), Has.Exactly(9).Items.And.None.Null);
    }

    [Test]
    public async Task Files_that_name_a_version_run_it_after_a_failed_deploy_webhook()
    {
        await DeployAsync(1);
        _rig.Failing.Add("2");
        await _rig.CallWebhookAsync("web", "2");
        await DeployAsync(1);
        Assert.That((_rig.Runs, _rig.Site), Is.EqualTo(("1 2 1", "1")));
    }

    [Test]
    public async Task The_image_of_a_deploy_webhook_is_only_kept_by_a_deployment_without_a_build()
    {
        await _rig.DeployAsync(Built(1));
        await _rig.CallWebhookAsync("migrate", "2");
        _rig.Failing.Add("3");
        await _rig.DeployAsync(Built(3));
        await _rig.DeployAsync(Kept());
        Assert.That(_rig.Runs, Is.EqualTo("1 2 3"));
    }

    [Test]
    public async Task A_reset_before_the_end_of_a_run_is_reported_makes_the_next_deployment_repeat_it()
    {
        _rig.Slow.Add("1");
        await DeployAsync(1);
        _rig.Plane.Apply([Change.Update(_rig.State.CopiesOf("shop_data").Single() with { IsStale = true })]);
        _rig.Slow.Clear();
        _rig.Run();
        Assert.That(await DeployAsync(1), Does.Contain("volume shop_data was reset"));
    }

    [Test]
    public async Task A_run_that_fails_on_unchanged_files_is_a_failed_revision()
    {
        await DeployAsync(1);
        await _rig.SucceedAsync("service scale -d shop_db=0");
        await _rig.SucceedAsync("volume reset shop_data");
        await _rig.SucceedAsync("service scale -d shop_db=1");
        _rig.Failing.Add("1");
        Assert.That(await DeployAsync(1), Does.Contain("volume shop_data was reset"));
        Assert.That(_rig.Outcomes, Is.EqualTo("Succeeded Failed"));
        Assert.That(await _rig.SucceedAsync("stack history shop"), Does.Match("failed +run of one-shot shop_migrate"));
    }

    [Test]
    public async Task A_run_does_not_join_the_revision_of_another_command()
    {
        await DeployAsync(1, labels: "swarmnet.run: every-release");
        _rig.Slow.Add("2");
        await _rig.SucceedAsync("service update -d --no-resolve-image --image app:2 shop_migrate");
        await _rig.SucceedAsync("service update -d --no-resolve-image --image app:2 shop_web");
        var context = new ReconcileContext(_rig.State, _rig.Plane.Now, _rig.Plane.Ids);
        _rig.Plane.Apply([.. StackHistorySync.Sync(context, "shop")]);
        var newest = new StackRevisions(_rig.State, "shop").Newest!;
        var incoming = new StackRevision { Stack = "shop", Deployment = new() { Services = ["shop_migrate"] } };
        Assert.That((newest.IsExternal, newest.HasSucceeded), Is.EqualTo((true, false)));
        Assert.That(DeploymentLifecycle.Start(context with { State = _rig.State }, incoming, changesRuns: true).Number, Is.EqualTo(newest.Number + 1));
    }

    [Test]
    public async Task The_end_of_a_run_wakes_a_service_that_awaits_it_through_another()
    {
        _rig.Slow.Add("1");
        await _rig.DeployAsync($"{File(1)}\n  worker: {{image: worker, depends_on: [web]}}");
        var (controller, before) = (new ServiceController(), _rig.Plane.State);
        _ = controller.KeysOf(new(before, null), before).ToList();
        _rig.Plane.Report(_rig.Plane.Running(_rig.Migration.Id).Single(), TaskState.Complete);
        var woken = controller.KeysOf(new(_rig.Plane.State, StateDifference.Between(before, _rig.Plane.State)), before);
        Assert.That(woken, Has.Member(_rig.State.ServiceNamed("shop_worker")!.Key));
    }

    [Test]
    public async Task A_deploy_webhook_runs_the_one_shot_with_the_new_image_first([Values] bool fails)
    {
        await DeployAsync(1);
        if (fails)
            _rig.Failing.Add("2");
        var response = await _rig.CallWebhookAsync("web", "2");
        Assert.That(response.OneShots!.Select(verdict => (verdict.Service, verdict.Action)), Is.EqualTo([("shop_migrate", "run")]));
        Assert.That((_rig.Runs, _rig.Site, response.Warning), Is.EqualTo(("1 2", fails ? "1" : "2", (string?)null)));
    }

    [Test]
    public async Task A_pipeline_that_calls_both_webhooks_gets_one_run([Values("migrate web", "web migrate")] string order)
    {
        await DeployAsync(1);
        foreach (var service in order.Split(' '))
            await _rig.CallWebhookAsync(service, "2");
        Assert.That((_rig.Runs, _rig.Site), Is.EqualTo(("1 2", "2")));
    }

    [Test]
    public async Task A_run_from_before_the_upgrade_counts_and_its_rollback_too([Values] bool isRolledBack)
    {
        await _rig.DeployAsync(Built(1));
        await _rig.DeployAsync(Built(2));
        if (isRolledBack)
            await _rig.RollBackOnlySiteAsync(1);
        _rig.Plane.Apply(Change.Update(_rig.Migration with { OneShot = null })); // version 0.5 stored no runs
        await (isRolledBack ? _rig.SucceedAsync(Rotate, "two") : _rig.DeployAsync(Built(2)));
        await _rig.DeployAsync(Kept());
        Assert.That(_rig.Runs, Is.EqualTo("1 2"));
    }

    [TestCase("sha256:a", -1, false, ExpectedResult = null)]
    [TestCase("sha256:b", -1, false, ExpectedResult = "the project files in ./sql have changed")]
    [TestCase("sha256:b", -1, true, ExpectedResult = null, Description = "the one-shot has written them")]
    [TestCase("sha256:b", 1, true, ExpectedResult = "the project files in ./sql have changed")]
    [TestCase("git:b", null, true, ExpectedResult = null, Description = "another method")]
    [TestCase("", null, false, ExpectedResult = null)]
    public async Task<string?> Project_files_are_an_input(string digest, int? secondsAfterRun, bool isWritable)
    {
        await _rig.DeployAsync(File(1).Replace("volumes: []", $"volumes: ['/srv/sql:/sql:{(isWritable ? "rw" : "ro")}']", StringComparison.Ordinal));
        var first = PlanWith(new("/srv/sql", "./sql", "sha256:a"));
        _rig.Plane.Apply([.. first.ChangesFor(first.Verdicts.Single(), _rig.Plane.Now)]);
        var changedAt = _rig.Migration.OneShot!.Runs.Single().EndedAt + secondsAfterRun * TimeSpan.FromSeconds(1);
        var verdict = PlanWith(new("/srv/sql", "./sql", digest) { ChangedAt = changedAt }).Verdicts.Single();
        return verdict.Action == OneShotAction.Run ? verdict.Reason : null;

        OneShotPlan PlanWith(ProjectFiles files) => new(_rig.State, _rig.State, new(ReleaseKind.Deployment) { Services = ["shop_migrate"], Files = [files] });
    }

    [Test]
    public async Task A_rotation_keeps_the_digests_of_the_waiting_run_that_it_replaces()
    {
        await _rig.DeployAsync(File(1).Replace("volumes: []", "volumes: ['/srv/sql:/sql:ro']", StringComparison.Ordinal)
            .Replace("db: {image: db,", "db: {image: db, deploy: {replicas: 0},", StringComparison.Ordinal));
        var waiting = _rig.Migration.OneShot!.Runs.Single() with { Files = StringMap.Empty.Add("/srv/sql", "git:a") };
        _rig.Plane.Apply(Change.Update(_rig.Migration with { OneShot = new() { Runs = [waiting] } }));
        await _rig.SucceedAsync(Rotate, "two");
        Assert.That(_rig.Migration.OneShot!.Runs.Single().Files, Is.EqualTo(waiting.Files));
    }

    private Task<string> DeployAsync(int version, string variable = "old", string labels = "") => _rig.DeployAsync(File(version, variable, labels));

    /// <summary>As a deployment with --build sends it: the same name in each version, and another digest.</summary>
    private string Built(int version) => File(version)
        .Replace($"migrate: {{image: 'app:{version}'", $"migrate: {{image: 'shop_migrate:latest@sha256:{version:x64}'", StringComparison.Ordinal)
        .Replace($"web: {{image: 'app:{version}'", $"web: {{image: 'shop_web:latest@sha256:{version:x64}'", StringComparison.Ordinal);

    /// <summary>Without --build. The variable also reaches the migration.</summary>
    private string Kept(string variable = "old") => File(0, variable).Replace("image: 'app:0'", "build: .", StringComparison.Ordinal)
        .Replace("&shared {A: old}", $"&shared {{A: {variable}}}", StringComparison.Ordinal);

    private string File(int version, string variable = "old", string labels = "", string restart = "none") => $$"""
        x-shared: &shared {A: old}
        secrets: {key: {external: true} }
        volumes: {data: {} }
        services:
          db: {image: db, volumes: ['data:/data']}
          migrate: {image: 'app:{{version}}', pull_policy: never, secrets: [key], environment: *shared, depends_on: [db], volumes: [],
            deploy: {mode: {{mode}}, restart_policy: {condition: {{restart}} }, labels: { {{labels}} } } }
          web: {image: 'app:{{version}}', pull_policy: never, secrets: [key], environment: {A: {{variable}} },
            depends_on: {migrate: {condition: service_completed_successfully} } }
        """;
}
