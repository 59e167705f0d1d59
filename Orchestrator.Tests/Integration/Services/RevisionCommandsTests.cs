namespace Orchestrator.Tests.Integration.Services;

/// <summary>The CLI commands for service history, dry runs, canary updates, rollbacks and job runs.</summary>
internal sealed class RevisionCommandsTests
{
    private DaemonProcess _daemon = null!;

    [SetUp]
    public async Task StartAsync()
    {
        _daemon = await DaemonProcess.StartAsync();
        await _daemon.InitAsync();
        await ServiceAsync("create", "--quiet", "--name", "web", "--replicas", "3", "--update-monitor", "1s",
            "--rollback-monitor", "1s", "--env", "V=1", "sleep", "6000");
    }

    [TearDown]
    public async Task EndAsync()
    {
        if (_daemon is not null)
            await _daemon.DisposeAsync();
    }

    [Test]
    public async Task An_update_is_previewed_applied_rolled_back_and_listed_in_the_history()
    {
        Assert.That(await ServiceAsync("update", "--dry-run", "--show-values", "--env-add", "V=2", "web"),
            Does.Contain("3 tasks").And.Contain("V=2"));
        Assert.That(await VersionsAsync(), Is.EqualTo("V=1 V=1 V=1"), "nothing was changed");
        await ServiceAsync("update", "--quiet", "--env-add", "V=2", "web");
        Assert.That(await VersionsAsync(), Is.EqualTo("V=2 V=2 V=2"));
        await ServiceAsync("scale", "-d", "web=2");
        await _daemon.Api.WaitRunningAsync("web", 2);
        await ServiceAsync("rollback", "--quiet", "web");
        Assert.That(await VersionsAsync(), Is.EqualTo("V=1 V=1"), "past the other number of replicas, which stays");
        await ServiceAsync("rollback", "--quiet", "--to", "2", "web");
        Assert.That(await VersionsAsync(), Is.EqualTo("V=2 V=2 V=2"), "all that it was then");
        var history = await ServiceAsync("history", "web");
        Assert.That(history.Split('\n').Select(line => line.Split(' ')[0]).Where(first => first.Length > 0),
            Is.EqualTo(new[] { "REVISION", "5", "4", "3", "2", "1" }), history);
    }

    [TestCase("promote", "V=2 V=2 V=2", "completed")]
    [TestCase("abort", "V=1 V=1 V=1", "rollback_completed")]
    public async Task A_canary_update_pauses_until_it_is_promoted_or_aborted(string word, string versions, string end)
    {
        await ServiceAsync("update", "-d", "--update-canary", "1", "--env-add", "V=2", "web");
        await StateAsync("paused");
        Assert.That(await VersionsAsync(), Is.EqualTo("V=1 V=1 V=2"));
        await ServiceAsync(word, "web");
        await StateAsync(end);
        Assert.That(await VersionsAsync(), Is.EqualTo(versions));
    }

    [Test]
    public async Task A_job_reruns_on_request_and_reports_its_exit_code()
    {
        await ServiceAsync("create", "-d", "--name", "job", "--mode", "replicated-job", "--restart-condition", "none",
            "sh", "-c", $"echo x >>'{_daemon.Scratch}/runs'; exit $(($(wc -l <'{_daemon.Scratch}/runs') - 1))");
        Assert.That(await ServiceAsync("wait", "job"), Is.EqualTo("0"));
        await ServiceAsync("run", "-d", "job");
        var failed = await _daemon.SwarmnetAsync("service", "wait", "job");
        Assert.That((failed.ExitCode, failed.Output.Trim()), Is.EqualTo((1, "1")));
        await ServiceAsync("update", "-d", "--args", "nothing", "--entrypoint", "/no/such/program", "job");
        var never = await _daemon.SwarmnetAsync("service", "wait", "job");
        Assert.That((never.ExitCode, never.Output.Trim()), Is.EqualTo((1, "1")), "none of its tasks ever ran");
    }

    [Test]
    public async Task Services_that_would_wait_for_each_other_are_refused()
    {
        await ServiceAsync("create", "-d", "--name", "db", "--depends-on", "web", "sleep", "6000");
        var ring = await _daemon.SwarmnetAsync("service", "update", "-d", "--depends-on", "db:healthy", "web");
        Assert.That(ring.ExitCode, Is.Not.Zero);
        Assert.That(ring.Errors, Does.Contain("service web cannot wait for db, which depends on it itself: web → db → web"));
    }

    private async Task<string> ServiceAsync(params string[] words) =>
        (await _daemon.SwarmnetAsync(["service", .. words])).Succeeded();

    private Task<string?> StateAsync(string state) => Eventually.Get($"an update that is {state}",
        async () => (string?)(await _daemon.Api.ReadAsync("/services/web"))["UpdateStatus"]?["State"], now => now == state);

    private async Task<string> VersionsAsync() => string.Join(' ', (await _daemon.Api.RunningAsync("web"))
        .Select(task => (string?)task.Json["Spec"]!["ContainerSpec"]!["Env"]![0]).Order(StringComparer.Ordinal));
}
