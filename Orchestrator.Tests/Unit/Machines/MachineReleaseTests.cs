using Orchestrator.Client.CommandLine;

namespace Orchestrator.Tests.Unit.Machines;

internal sealed class MachineReleaseTests
{
    private SimulatedMachines _lab = null!;
    private ServedRelease _release = null!;

    [SetUp]
    public async Task BeginAsync()
    {
        _lab = new();
        _release = await ServedRelease.StartAsync(
            SimulatedMachines.Executable, SimulatedMachines.ExecutableFor(183, "2.34", 1 << 20));
    }

    [TearDown]
    public async Task EndAsync()
    {
        _lab.Dispose();
        await _release.DisposeAsync();
    }

    [Test]
    public async Task Only_the_archive_that_the_hosts_need_is_downloaded()
    {
        var outcome = await _lab.RunAsync($"machine add --release {_release.Url}/ h1 h2");
        Assert.That(outcome.ExitCode, Is.Zero, outcome.Error);
        Assert.That(_release.Downloads, Is.EqualTo(["SHA256SUMS", "swarmnet-1.0.0-linux-amd64.tar.gz"]));
    }

    [Test]
    public async Task A_folder_serves_hosts_of_both_architectures([Values("", "file://")] string scheme)
    {
        _lab.Hosts["h2"].MoreFacts = "architecture=aarch64";
        var outcome = await _lab.RunAsync($"machine add --dry-run --release {scheme}{_release.Folder} h1 h2");
        Assert.That(outcome.Out, Does.Contain("h1: copy the binary").And.Contain("h2: copy the binary"), outcome.Error);
    }

    [TestCaseSource(typeof(ServedRelease), nameof(ServedRelease.Faults))]
    public async Task A_damaged_release_changes_no_host(string fault, string message)
    {
        _release.Damage(fault);
        _lab.Install("manager", "h1");
        foreach (var command in new[] { $"add --release {_release.Url} h1 h2", $"upgrade --release {_release.Folder} h1" })
        {
            var outcome = await _lab.RunAsync($"machine {command}");
            Assert.That((outcome.ExitCode, _lab.Changes.Count), Is.EqualTo((ExitCode.Failed, 0)), outcome.Error);
            Assert.That(outcome.Error, Does.Match($"cannot use .*{message}"));
        }
    }

    [TestCase("--release . BINARY", "cannot be combined")]
    [TestCase("--release=", "--release")]
    [TestCase("--release https://me:secret@127.0.0.1/v1", "without a login")]
    public async Task Invalid_flags_are_refused_before_any_connection(string flags, string message)
    {
        var outcome = await _lab.RunAsync($"machine add {flags} h1");
        Assert.That((outcome.ExitCode, _lab.SshArguments.Count), Is.EqualTo((ExitCode.Usage, 0)));
        Assert.That(outcome.Error, Does.Contain(message).And.Not.Contain("secret"));
    }
}
