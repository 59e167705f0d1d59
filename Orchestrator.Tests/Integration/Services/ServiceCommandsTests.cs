namespace Orchestrator.Tests.Integration.Services;

/// <summary>Guarantees for scripts: commands that wait terminate, and their output is accurate.</summary>
internal sealed class ServiceCommandsTests
{
    private DaemonProcess _daemon = null!;

    [SetUp]
    public async Task StartAsync()
    {
        _daemon = await DaemonProcess.StartAsync();
        await _daemon.InitAsync();
    }

    [TearDown]
    public async Task EndAsync()
    {
        if (_daemon is not null)
            await _daemon.DisposeAsync();
    }

    [Test]
    public async Task Waiting_ends_with_the_last_task_and_reports_its_outcome()
    {
        var done = await _daemon.SwarmnetAsync(
            "service", "create", "--name", "ok", "--restart-condition", "none", "sh", "-c", "exit 0");
        done.Succeeded();
        Assert.That(done.Errors, Does.Contain("service ok completed"));
        var failed = await _daemon.SwarmnetAsync("service", "create", "--quiet", "--name", "bad",
            "--restart-max-attempts", "1", "--restart-delay", "100ms", "sh", "-c", "exit 3");
        Assert.That(failed.ExitCode, Is.EqualTo(6), failed.ToString());
        Assert.That(failed.Errors, Does.Contain("will not be restarted").And.Contain("non-zero exit (3)"));
        var wanted = await _daemon.SwarmnetAsync("service", "ps", "-q", "--filter", "desired-state=running", "ok", "bad");
        Assert.That(wanted.Succeeded(), Is.Empty, "what has ended for good is not wanted to run");
    }

    [Test]
    public async Task A_service_is_scaled_down_when_its_programs_have_ended()
    {
        const string Slow = "trap 'sleep 1; exit 0' TERM; echo up; while :; do sleep 0.05; done";
        (await _daemon.SwarmnetAsync("service", "create", "--quiet", "--name", "db", "sh", "-c", Slow)).Succeeded();
        await UntilLoggedAsync("db", "up", 1);
        (await _daemon.SwarmnetAsync("service", "scale", "db=0")).Succeeded();
        Assert.That(_daemon.TaskProcesses(), Is.Empty);
    }

    [Test]
    public async Task An_update_command_returns_once_the_update_is_completed()
    {
        (await _daemon.SwarmnetAsync("service", "create", "--quiet", "--name", "u", "sleep", "6000")).Succeeded();
        (await _daemon.SwarmnetAsync("service", "update", "--quiet", "--env-add", "A=1", "u")).Succeeded();
        var status = (await _daemon.Api.ReadAsync("/services/u"))["UpdateStatus"];
        Assert.That((string?)status?["State"], Is.EqualTo("completed"), status?.ToJsonString());
    }

    [Test]
    public async Task A_constraint_is_removed_however_it_was_written()
    {
        (await _daemon.SwarmnetAsync(
            "service", "create", "-d", "--name", "c", "--constraint", "node.role == worker", "sleep", "6000")).Succeeded();
        (await _daemon.SwarmnetAsync(
            "service", "update", "--quiet", "--update-monitor", "1s", "--constraint-rm", "node.role==worker", "c"))
            .Succeeded();
        Assert.That(await _daemon.Api.RunningAsync("c"), Has.Length.EqualTo(1), "it fits this manager now");
    }

    [Test]
    public async Task A_longer_stop_grace_period_applies_to_the_tasks_that_its_update_stops()
    {
        const string Slow = "trap 'sleep 2; echo saved all; exit 0' TERM; echo up; while :; do sleep 0.05; done";
        (await _daemon.SwarmnetAsync(
            "service", "create", "--quiet", "--name", "slow", "--stop-grace-period", "100ms", "sh", "-c", Slow)).Succeeded();
        await UntilLoggedAsync("slow", "up", 1);
        (await _daemon.SwarmnetAsync(
            "service", "update", "--quiet", "--update-monitor", "1s", "--stop-grace-period", "50s", "slow"))
            .Succeeded();
        await UntilLoggedAsync("slow", "up", 2);
        await UntilLoggedAsync("slow", "saved all", 1);
    }

    [Test]
    public async Task A_log_shows_what_was_written_whole_byte_by_byte_and_in_its_order()
    {
        var file = Path.Combine(_daemon.Scratch, "lines");
        byte[] written = [.. "x"u8, .. Enumerable.Repeat("é"u8.ToArray(), 70_000).SelectMany(c => c), (byte)'\n', 0xE9, (byte)'\n'];
        await File.WriteAllBytesAsync(file, written);
        await _daemon.Api.CreateAsync(ServiceSpecs.Script("log", $"cat {file}; echo end"));
        await UntilLoggedAsync("log", "end", 1);
        var copy = Path.Combine(_daemon.Scratch, "copy");
        (await Programs.RunAsync("/bin/sh", "-c",
            $"'{_daemon.Program}' -H 'unix://{_daemon.Socket}' service logs --raw log >'{copy}'")).Succeeded();
        Assert.That(await File.ReadAllBytesAsync(copy), Is.EqualTo((byte[])[.. written, .. "end\n"u8]));
    }

    [Test]
    public async Task Logs_of_earlier_and_present_tasks_come_in_the_order_of_time()
    {
        var ended = await _daemon.SwarmnetAsync("service", "create", "--quiet", "--name", "n", "--restart-delay", "0s",
            "--restart-max-attempts", "4", "sh", "-c", "date +%s%N; date +%s%N; exit 1");
        Assert.That(ended.ExitCode, Is.EqualTo(6), ended.ToString());
        var log = (await _daemon.SwarmnetAsync("service", "logs", "--raw", "n")).Succeeded().Split('\n');
        Assert.That(log, Has.Length.EqualTo(10).And.Ordered);
    }

    private Task<string> UntilLoggedAsync(string service, string line, int times) => Eventually.Get(
        $"{times} times '{line}' in the log of {service}",
        async () => (await _daemon.SwarmnetAsync("service", "logs", "--raw", service)).Output,
        log => log.Split('\n').Count(each => each == line) == times);
}
