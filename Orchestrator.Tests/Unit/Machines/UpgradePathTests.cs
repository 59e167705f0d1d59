using Orchestrator.Client.CommandLine;
using Orchestrator.Tests.Support.CommandLine;

namespace Orchestrator.Tests.Unit.Machines;

/// <summary><c>machine upgrade</c> does not skip a release. h1 to h3 are managers, and h4 is a worker.</summary>
internal sealed class UpgradePathTests
{
    private const string UpgradeAll = "machine upgrade BINARY h1 h2 h3 h4";

    private SimulatedMachines _lab = null!;

    [SetUp]
    public void Begin()
    {
        _lab = new();
        _lab.Install("manager", "h1", "h2", "h3");
        _lab.Install("worker", "h4");
    }

    [TearDown]
    public void End() => _lab.Dispose();

    [TestCase("0.6.0 0.6.0 0.6.0 0.6.0", 19, "manager h1 runs 0.6.0\n  manager h2 runs 0.6.0\n  manager h3 runs 0.6.0\n  node h4 runs 0.6.0")]
    [TestCase("0.7.0 0.7.0 0.6.1 0.7.0", 19, "upgraded\n  manager h3 runs 0.6.1\n  Choose")]
    [TestCase("0.7.0 0.7.0 0.7.0 0.6.0", 20, "upgraded\n  node h4 runs 0.6.0\n  Choose")]
    [TestCase("0.7.0 0.8.0 0.8.0 0.4.0", 20, "upgraded\n  node h4 runs 0.4.0\n  Choose")]
    [TestCase("0.7.0 0.7.0 0.7.0 0.7.0", 19, "have not converted the cluster state")]
    [TestCase("0.8.0 0.8.0 0.8.0 0.7.0", 19, "have not converted the cluster state")]
    public async Task An_upgrade_that_skips_a_release_touches_no_host(string versions, int format, string cause)
    {
        Run(versions, format);
        AssertRefused(await _lab.RunAsync(UpgradeAll), cause);
        AssertRefused(await _lab.RunAsync($"{UpgradeAll} --dry-run"), cause);
    }

    [TestCase("0.7.0 0.7.0 0.7.0 0.7.0")]
    [TestCase("0.7.2 0.8.0 0.7.0 0.8.0")]
    [TestCase("0.8.0 0.8.0 0.8.0 0.6.0")]
    public async Task An_upgrade_that_skips_nothing_for_the_cluster_succeeds(string versions)
    {
        Run(versions, 20);
        var outcome = await _lab.RunAsync(UpgradeAll);
        Assert.That(outcome.ExitCode, Is.Zero, outcome.Error);
        Assert.That(_lab.Hosts.Values.Take(4).Select(host => host.Version), Is.All.EqualTo("0.8.0"));
    }

    [TestCase("h3", "0.7.0", 19, "manager h3 is unreachable, and last ran 0.7.0")]
    [TestCase("h3", "", 19, "manager h3 is unreachable\n")]
    [TestCase("h4", "0.6.0", 20, "node h4 is unreachable, and last ran 0.6.0")]
    public async Task An_unreachable_node_that_blocks_the_upgrade_is_named(string name, string version, int format, string cause)
    {
        (_lab.Hosts[name].IsReady, _lab.Hosts[name].Version, _lab.ClusterFormat) = (false, version, format);
        var outcome = await _lab.RunAsync("machine upgrade BINARY h1 h2");
        AssertRefused(outcome, cause);
        Assert.That(outcome.Error, Does.Contain("node rm NODE"));
    }

    [TestCase("")]
    [TestCase("0.7.0")]
    public async Task A_down_worker_that_is_not_known_to_be_outdated_blocks_nothing(string version)
    {
        (_lab.Hosts["h4"].IsReady, _lab.Hosts["h4"].Version) = (false, version);
        var outcome = await _lab.RunAsync("machine upgrade BINARY h1 h2 h3");
        Assert.That(outcome.ExitCode, Is.Zero, outcome.Error);
    }

    [Test]
    public async Task A_host_outside_a_cluster_may_skip_a_release()
    {
        (_lab.Hosts["h5"].Digest, _lab.Hosts["h5"].Version) = ("old", "0.4.0");
        var outcome = await _lab.RunAsync("machine upgrade BINARY h5");
        Assert.That((outcome.ExitCode, _lab.Hosts["h5"].Version), Is.EqualTo((0, "0.8.0")), outcome.Error);
    }

    [TestCase("0.7.0", "0.7.0", "0.7.0")]
    [TestCase("0.8.0", "0.8.0", "0.6.0")]
    [TestCase("0.7.0", "0.8.0", "0.6.0")]
    public async Task Only_the_previous_release_can_be_installed_in_an_outdated_cluster(string named, string actual, string result)
    {
        Run("0.6.0 0.6.0 0.6.0 0.6.0", 19);
        _lab.StagedVersion = actual;
        await using var release = await ServedRelease.StartAsync(SimulatedMachines.Executable, [], named);
        var outcome = await _lab.RunAsync($"machine upgrade --release {release.Folder} h1 h2 h3 h4");
        Assert.That(outcome.ExitCode, Is.EqualTo(result == actual ? ExitCode.Ok : ExitCode.Unreachable), outcome.Error);
        Assert.That(_lab.Hosts.Values.Take(4).Select(host => host.Version), Is.All.EqualTo(result));
    }

    [TestCase("0.2.0", "install it on the host by hand")]
    [TestCase("0.7.0", "E: broken")]
    public async Task A_host_that_cannot_be_queried_gets_a_way_by_hand_only_if_it_is_outdated(string version, string text)
    {
        Run($"0.8.0 0.8.0 0.8.0 {version}", 20);
        _lab.Hosts["h4"].FailingFunction = "request";
        var outcome = await _lab.RunAsync(UpgradeAll);
        Assert.That(outcome.Error, Does.Contain(text).And.Contain("No host was upgraded"));
        Assert.That(_lab.Changes, Is.Empty);
    }

    [TestCase("0.6.0 0.6.0 0.6.0 0.6.0")]
    [TestCase("0.7.0 0.6.0 0.7.0 0.7.0")]
    public async Task No_host_is_added_to_an_outdated_cluster(string versions)
    {
        Run(versions, 19);
        AssertRefused(await _lab.RunAsync("machine add BINARY --no-context h1 h5"), "upgrade the managers first");
    }

    private void Run(string versions, int format)
    {
        _lab.ClusterFormat = format;
        foreach (var (host, version) in _lab.Hosts.Values.Zip(versions.Split(' ')))
            host.Version = version;
    }

    private void AssertRefused(CliOutcome outcome, string cause)
    {
        Assert.That(outcome.ExitCode, Is.EqualTo(ExitCode.Unreachable), outcome.Error);
        Assert.That(outcome.Error, Does.Contain(cause).And.Contain("(a) Upgrade host by host to 0.7").And.Contain("(b) Stop all managers"));
        Assert.That(_lab.Changes, Is.Empty);
    }
}
