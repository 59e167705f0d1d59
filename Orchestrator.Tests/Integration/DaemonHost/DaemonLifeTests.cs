namespace Orchestrator.Tests.Integration.DaemonHost;

/// <summary>Tasks keep running when their daemon stops, crashes or restarts.</summary>
internal sealed class DaemonLifeTests
{
    private readonly ReusedDaemon _daemon = new();

    [TearDown]
    public Task ResetAsync() => _daemon.ResetAsync();

    [OneTimeTearDown]
    public async Task EndAsync() => await _daemon.DisposeAsync();

    [Test]
    public async Task A_killed_daemon_leaves_its_tasks_alone_and_adopts_each_of_them_once()
    {
        var daemon = await _daemon.GetAsync();
        await daemon.InitAsync();
        await daemon.Api.CreateAsync(ServiceSpecs.Web("web", 3));
        var before = await daemon.Api.WaitRunningAsync("web", 3);
        for (var round = 0; round < 3; round++)
        {
            await daemon.Kill9Async();
            Assert.That(before.Select(task => task.Pid), Is.EquivalentTo(daemon.TaskProcesses()), "the same run on");
            await daemon.StartAgainAsync();
            await NodeReadyAsync(daemon);
        }
        (await daemon.Api.UpdateAsync("web", spec => spec["Mode"]!["Replicated"]!["Replicas"] = 4)).Succeeded();
        var after = await daemon.Api.WaitRunningAsync("web", 4);
        Assert.That(before.Select(task => task.Id), Is.SubsetOf(after.Select(task => task.Id)));
        Assert.That(before.Select(task => task.Pid), Is.SubsetOf(after.Select(task => task.Pid)));
        Assert.That(daemon.TaskProcesses(), Is.EquivalentTo(after.Select(task => task.Pid)));
        Assert.That(await daemon.Api.TasksAsync("web"), Has.Length.EqualTo(4), "no task was made anew");
    }

    [TestCase(7, "failed")]
    [TestCase(0, "complete")]
    public async Task A_task_that_exits_while_the_daemon_is_down_reports_its_real_exit_code(int code, string state)
    {
        var daemon = await _daemon.GetAsync();
        await daemon.InitAsync();
        var marker = Path.Combine(daemon.Scratch, $"go-{code}");
        await daemon.Api.CreateAsync(
            ServiceSpecs.Script("s", $"while [ ! -e {marker} ]; do sleep 0.05; done; exit {code}"));
        var task = (await daemon.Api.WaitRunningAsync("s", 1))[0];
        await daemon.Kill9Async();
        await File.WriteAllTextAsync(marker, "");
        await Eventually.True("the end of the task", () => daemon.Shims().IsEmpty);
        await daemon.StartAgainAsync();
        var ended = (await Eventually.Get(
            $"a {state} task", () => daemon.Api.TasksAsync("s"), tasks => tasks is [var only] && only.State == state))[0];
        Assert.That(ended.Id, Is.EqualTo(task.Id));
        Assert.That(ended.ExitCode ?? 0, Is.EqualTo(code));
    }

    [Test]
    public async Task A_task_killed_while_the_daemon_is_down_is_replaced_after_the_restart()
    {
        var daemon = await _daemon.GetAsync();
        await daemon.InitAsync();
        await daemon.Api.CreateAsync(ServiceSpecs.Idle("web", 2));
        var before = await daemon.Api.WaitRunningAsync("web", 2);
        await daemon.Kill9Async();
        Programs.Kill(before[0].Pid);
        await Eventually.True("the end of the killed task", () => daemon.Shims().Length == 1);
        await daemon.StartAgainAsync();
        var after = await Eventually.Get("a task in the place of the killed one", () => daemon.Api.RunningAsync("web"),
            tasks => tasks.Length == 2 && tasks.All(task => task.Id != before[0].Id));
        Assert.That(after.Select(task => task.Pid), Does.Contain(before[1].Pid));
        var killed = (await daemon.Api.TasksAsync("web")).Single(task => task.Id == before[0].Id);
        Assert.That(killed.State, Is.EqualTo("failed"));
        Assert.That(killed.ExitCode, Is.EqualTo(137));
    }

    [Test]
    public async Task SIGTERM_stops_the_daemon_despite_open_streams_and_leaves_tasks_running()
    {
        var daemon = await _daemon.GetAsync();
        await daemon.InitAsync();
        await daemon.Api.CreateAsync(ServiceSpecs.Idle("web", 2));
        var before = await daemon.Api.WaitRunningAsync("web", 2);
        // The stream is open and has no end, so a daemon that waited for it would never exit.
        await using var log = await daemon.Api.FollowAsync("/services/web/logs?stdout=1&follow=1");
        Assert.That(await daemon.TerminateAsync(), Is.Zero, daemon.ReadLog());
        Assert.That(before.Select(task => task.Pid), Is.EquivalentTo(daemon.TaskProcesses()));
        Assert.That(File.Exists(daemon.Socket), Is.False, "the socket goes with the daemon");
        await daemon.StartAgainAsync();
        await NodeReadyAsync(daemon);
        var after = await daemon.Api.WaitRunningAsync("web", 2);
        Assert.That(after.Select(task => task.Id), Is.EquivalentTo(before.Select(task => task.Id)));
    }

    [Test]
    public async Task Leaving_with_force_leaves_no_process_and_no_file()
    {
        await using var daemon = await DaemonProcess.StartAsync();
        var fresh = daemon.StateFiles();
        await daemon.InitAsync();
        await daemon.Api.CreateAsync(ServiceSpecs.Idle("web", 3));
        await daemon.Api.WaitRunningAsync("web", 3);
        var refused = await daemon.Api.PostAsync("/swarm/leave", null);
        Assert.That(refused.Status, Is.EqualTo(503));
        Assert.That(refused.Message, Does.Contain("--force"));
        Assert.That(daemon.TaskProcesses(), Has.Length.EqualTo(3), "a refusal changes nothing");
        (await daemon.Api.PostAsync("/swarm/leave?force=true", null)).Succeeded();
        Assert.That(daemon.Shims(), Is.Empty);
        Assert.That(daemon.StateFiles(), Is.EqualTo(fresh));
        await daemon.InitAsync();
        Assert.That((await daemon.Api.ReadAsync("/services")).AsArray(), Is.Empty, "a new cluster is empty");
    }

    private static async Task NodeReadyAsync(DaemonProcess daemon) => await Eventually.Get("a ready node",
        () => daemon.Api.ReadAsync("/nodes"), nodes => (string?)nodes[0]!["Status"]!["State"] == "ready");
}
