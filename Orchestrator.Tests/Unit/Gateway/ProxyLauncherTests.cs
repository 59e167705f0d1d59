using Orchestrator.NodeAgent.Gateway;
using Orchestrator.Tests.Support.Harness;

namespace Orchestrator.Tests.Unit.Gateway;

/// <summary>Starting, replacing and stopping, with a shell script as the proxy.</summary>
internal sealed class ProxyLauncherTests
{
    private const string Serves = """
        directory=${2#--directory=}
        echo $$ >>"$directory/started"
        : >"$directory/$$.sock"
        exec >&- 2>&-
        while [ -d "$directory" ]; do sleep 0.05; done
        """;

    private string _directory = "";

    private string[] Started => File.ReadAllLines(Path.Combine(_directory, "started"));

    [SetUp]
    public void SetUp() => _directory = Directory.CreateTempSubdirectory("swarmnet-proxy").FullName;

    [TearDown]
    public Task TearDown() => Launcher().StopAsync(kills: true, CancellationToken.None);

    [Test]
    public async Task The_daemon_and_the_helper_together_restart_one_proxy()
    {
        var launch = LaunchOf(Serves);
        var first = await Launcher().EnsureAsync(launch, CancellationToken.None);
        Programs.Kill(first.Pid);
        await Eventually.True("its exit", () => !Programs.Runs(first.Pid));
        await Task.WhenAll(Enumerable.Range(0, 6).Select(at => Task.Run(() => at % 2 == 0
            ? Launcher().RestartAsync(CancellationToken.None)
            : Launcher().EnsureAsync(launch, CancellationToken.None))));
        Assert.That(Started, Has.Length.EqualTo(2));
        Assert.That(ProxyProcesses.In(_directory).Select(pid => $"{pid}"), Is.EqualTo(Started[1..]));
    }

    [Test]
    public async Task The_old_proxy_is_terminated_only_after_a_new_one_has_started()
    {
        var old = await Launcher().EnsureAsync(LaunchOf(Serves), CancellationToken.None);
        var failed = await Launcher().EnsureAsync(LaunchOf("echo broken >&2"), CancellationToken.None);
        Assert.That((failed.Pid, failed.Error), Is.EqualTo((old.Pid, "the proxy failed to start: broken")));
        Assert.That(Programs.Runs(old.Pid));

        var next = await Launcher().EnsureAsync(LaunchOf(Serves + "\n"), CancellationToken.None);
        await Eventually.True("the old one's exit", () => !Programs.Runs(old.Pid));
        Assert.That(Programs.Runs(next.Pid));
        Assert.That(next.Error, Is.Empty);
    }

    [Test]
    public async Task The_helper_does_not_restart_a_proxy_that_the_daemon_has_stopped()
    {
        var proxy = await Launcher().EnsureAsync(LaunchOf(Serves), CancellationToken.None);
        await Launcher().StopAsync(kills: false, CancellationToken.None);
        await Eventually.True("its exit", () => !Programs.Runs(proxy.Pid));
        await Launcher().RestartAsync(CancellationToken.None);
        Assert.That(Started, Has.Length.EqualTo(1));
        await Launcher().StopAsync(kills: false, CancellationToken.None);
        Assert.That(Directory.Exists(_directory), Is.False);
    }

    [Test]
    public async Task A_crash_loop_is_delayed_and_reported_until_a_proxy_has_run_for_10_seconds()
    {
        var (time, launch) = (new FakeTimeProvider(), LaunchOf(Serves));
        var launcher = new ProxyLauncher(_directory, time);
        for (var crash = 0; crash < 3; crash++)
        {
            var proxy = await launcher.EnsureAsync(launch, CancellationToken.None);
            Assert.That(proxy, Has.Property("Pid").Positive.And.Property("Error").Empty);
            Programs.Kill(proxy.Pid);
            await Eventually.True("its exit", () => !Programs.Runs(proxy.Pid));
        }
        Assert.That(await launcher.EnsureAsync(launch, CancellationToken.None),
            Has.Property("Pid").Zero.And.Property("Error").EqualTo("the proxy keeps exiting within 10 s of its start"));
        time.Advance(TimeSpan.FromSeconds(1));
        Assert.That(await launcher.EnsureAsync(launch, CancellationToken.None), Has.Property("Pid").Positive.And.Property("Error").Not.Empty);
        time.Advance(TimeSpan.FromSeconds(10));
        Assert.That((await launcher.EnsureAsync(launch, CancellationToken.None)).Error, Is.Empty);
    }

    [Test]
    public void A_proxy_that_cannot_be_recorded_is_not_started()
    {
        var obstacle = Directory.CreateDirectory(Path.Combine(_directory, "current"));
        Assert.That(() => Launcher().EnsureAsync(LaunchOf(Serves), CancellationToken.None), Throws.TypeOf<UnauthorizedAccessException>());
        obstacle.Delete();
        Assert.That(ProxyProcesses.In(_directory), Is.Empty);
    }

    [Test]
    [Category("Lab")]
    public async Task The_helper_restarts_exactly_one_proxy_on_a_full_file_system()
    {
        if (!Environment.IsPrivilegedProcess)
            Assert.Ignore("needs root");
        var mount = _directory;
        (await Programs.RunAsync("mount", "-t", "tmpfs", "-o", "size=256k", "tmpfs", mount)).Succeeded();
        try
        {
            _directory = Directory.CreateDirectory(Path.Combine(mount, "proxy")).FullName;
            var first = await Launcher().EnsureAsync(LaunchOf(Serves), CancellationToken.None);
            Assert.That((await Programs.RunAsync("sh", "-c", "cat /dev/zero >\"$0/filler\"", mount)).ExitCode, Is.Not.Zero);
            Programs.Kill(first.Pid);
            await Eventually.True("its exit", () => !Programs.Runs(first.Pid));
            for (var check = 0; check < 3; check++)
                await Launcher().RestartAsync(CancellationToken.None);
            Assert.That(Started, Has.Length.EqualTo(2));
        }
        finally
        {
            await TearDown();
            _directory = mount;
            (await Programs.RunAsync("umount", "--lazy", mount)).Succeeded();
        }
    }

    private ProxyLauncher Launcher() => new(_directory, TimeProvider.System);

    private ProxyLaunch LaunchOf(string script) =>
        new("/bin/sh", "", ["-c", script, "sh", "proxy", ProxyLaunch.DirectoryArgument(_directory)]);
}
