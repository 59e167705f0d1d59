using Orchestrator.Client.CommandLine;
using Orchestrator.Client.Commands.Machines;

namespace Orchestrator.Tests.Unit.Machines;

/// <summary>Three managers, of which h1 leads. The service db runs only while h2 is not drained.</summary>
internal sealed class MachineRebootTests
{
    private const string Reboot = "machine reboot --run patch h1 h2 h3";

    private SimulatedMachines _lab = null!;

    [SetUp]
    public void Begin()
    {
        _lab = new();
        _lab.Install("manager", "h1", "h2", "h3");
    }

    [TearDown]
    public void End() => _lab.Dispose();

    [Test]
    public async Task Workers_come_first_and_the_leader_hands_over_before_its_drain()
    {
        _lab.Install("worker", "h4");
        _lab.Autolock = true;
        var outcome = await _lab.RunAsync($"{Reboot} h4");
        Assert.That(outcome.ExitCode, Is.Zero, outcome.Error);
        Assert.That(Steps(), Is.EqualTo([
            "h4 drain", "h4 run_logged", "h4 reboot_host", "h4 active",
            "h2 drain", "h2 run_logged", "h2 reboot_host", "h2 /swarm/unlock", "h2 active",
            "h3 drain", "h3 run_logged", "h3 reboot_host", "h3 /swarm/unlock", "h3 active",
            "h1 /swarmnet/v1/transfer-leadership", "h1 drain", "h1 run_logged", "h1 reboot_host", "h1 /swarm/unlock", "h1 active"]));
        Assert.That(_lab.Hosts.Values.Select(host => host.RebootRecord), Is.All.Empty, "the next run starts from the beginning");
    }

    [Test]
    public async Task A_dry_run_lists_the_outages_and_changes_nothing()
    {
        var outcome = await _lab.RunAsync($"{Reboot} --dry-run");
        Assert.That(outcome.Error, Does.Contain("h2: warning: service db is down").And.Not.Contain("fewer than 3"));
        Assert.That(outcome.Out, Does.StartWith("h2: drain the node\nh2: run the command\nh2: reboot"));
        Assert.That((outcome.ExitCode, _lab.Changes.Count), Is.EqualTo((0, 0)));
    }

    [TestCase("h1")]
    [TestCase("h1 h2")]
    public async Task One_or_two_managers_announce_the_pause_instead_of_handing_over(string hosts)
    {
        foreach (var host in _lab.Hosts.Values.Where(host => !hosts.Contains(host.Name, StringComparison.Ordinal)))
            host.Role = null;
        var outcome = await _lab.RunAsync($"machine reboot {hosts}");
        Assert.That(outcome.ExitCode, Is.Zero, outcome.Error);
        Assert.That(outcome.Error.Split("draining")[0], Does.Contain("h1: warning: with fewer than 3 managers"));
        Assert.That(Steps(), Has.None.Contain("leadership").And.Member("h1 reboot_host"));
    }

    [TestCase("pause")]
    [TestCase("drain")]
    public async Task A_node_gets_the_availability_that_it_had(string availability)
    {
        _lab.Hosts["h2"].Availability = availability;
        var outcome = await _lab.RunAsync(Reboot);
        Assert.That((outcome.ExitCode, _lab.Hosts["h2"].Availability), Is.EqualTo((0, availability)), outcome.Error);
    }

    [TestCase("run_logged")]
    [TestCase("reboot_host")]
    public async Task A_failure_before_the_reboot_restores_the_availability_and_a_repetition_resumes(string function)
    {
        _lab.Hosts["h3"].FailingFunction = function;
        var outcome = await _lab.RunAsync(Reboot);
        Assert.That((outcome.ExitCode, _lab.Hosts["h3"].Availability), Is.EqualTo((ExitCode.Failed, "active")));
        Assert.That(outcome.Error, Does.Contain("E: broken").And.Contain("h3: waiting for the services").And.Contain("stopped before these hosts: h1"));
        _lab.Hosts["h3"].FailingFunction = null;
        Assert.That((await _lab.RunAsync(Reboot)).ExitCode, Is.Zero);
        Assert.That(Rebooted(), Is.EqualTo("h2 h3 h1"));
    }

    [Test]
    public async Task Another_command_runs_on_the_finished_hosts_too()
    {
        _lab.Hosts["h3"].FailingFunction = "run_logged";
        await _lab.RunAsync(Reboot);
        _lab.Hosts["h3"].FailingFunction = null;
        Assert.That((await _lab.RunAsync("machine reboot --run other h1 h2 h3")).ExitCode, Is.Zero);
        Assert.That(Rebooted(), Is.EqualTo("h2 h2 h3 h1"));
    }

    [Test]
    public async Task A_host_that_does_not_return_stops_the_run_until_it_is_back()
    {
        (_lab.Autolock, _lab.Hosts["h2"].BreaksAtRestart) = (true, true);
        var outcome = await _lab.RunAsync(Reboot);
        Assert.That((outcome.ExitCode, _lab.Hosts["h2"].Availability), Is.EqualTo((ExitCode.NotConverged, "drain")));
        Assert.That(outcome.Error, Does.Contain("did not return within 10m").And.Contain("node update --availability active h2"));
        Assert.That((await _lab.RunAsync(Reboot)).ExitCode, Is.EqualTo(ExitCode.Unreachable));
        Assert.That((await _lab.RunAsync("machine reboot h1 h3")).Error, Does.Contain("would lose the quorum"));

        (_lab.Hosts["h2"].IsOff, _lab.Hosts["h2"].IsReady) = (false, true);
        outcome = await _lab.RunAsync(Reboot);
        Assert.That((outcome.ExitCode, _lab.Hosts["h2"].Availability), Is.EqualTo((0, "active")), outcome.Error);
        Assert.That(Rebooted(), Is.EqualTo("h2 h3 h1"));
    }

    [Test]
    public async Task A_service_that_does_not_recover_stops_the_run_and_its_repetition()
    {
        _lab.DatabaseBreaksAtReboot = true;
        for (var run = 0; run < 2; run++)
        {
            var outcome = await _lab.RunAsync($"{Reboot} --timeout 1m");
            Assert.That(outcome.ExitCode, Is.EqualTo(ExitCode.NotConverged));
            Assert.That(outcome.Error, Does.Contain("db is not ready, and runs 0 of 1 tasks"));
        }
        Assert.That(Rebooted(), Is.EqualTo("h2"));
    }

    [TestCase(0, "h3 h1")]
    [TestCase(25, "h2 h3 h1")]
    public async Task An_abandoned_run_is_forgotten_after_a_day(int hours, string rebooted)
    {
        _lab.Hosts["h2"].RebootRecord = Record("h2", RebootStep.Done, hours);
        Assert.That((await _lab.RunAsync(Reboot)).ExitCode, Is.Zero);
        Assert.That(Rebooted(), Is.EqualTo(rebooted));
    }

    [Test]
    public async Task A_host_that_was_left_drained_before_its_reboot_comes_first(
        [Values(RebootStep.Started, RebootStep.Rebooting)] RebootStep step, [Values(0, 25)] int hours)
    {
        (_lab.Hosts["h3"].RebootRecord, _lab.Hosts["h3"].Availability) = (Record("h3", step, hours), "drain");
        Assert.That((await _lab.RunAsync(Reboot)).ExitCode, Is.Zero);
        Assert.That((Rebooted(), _lab.Hosts["h3"].Availability), Is.EqualTo(("h3 h2 h1", "active")));
    }

    [Test]
    public async Task The_computer_that_runs_the_command_is_refused()
    {
        _lab.Hosts["h3"].MoreFacts = $"boot={await File.ReadAllTextAsync("/proc/sys/kernel/random/boot_id")}";
        var outcome = await _lab.RunAsync(Reboot);
        Assert.That((outcome.ExitCode, _lab.Changes.Count), Is.EqualTo((ExitCode.Conflict, 0)));
        Assert.That(outcome.Error, Does.Contain("This command runs on that host"));
    }

    [TestCase("--timeout 0s h1", ExitCode.Usage)]
    [TestCase("--run \t h1", ExitCode.Usage)]
    [TestCase("h1 h5", ExitCode.Conflict)]
    public async Task Bad_arguments_change_nothing(string arguments, int exitCode)
    {
        var outcome = await _lab.RunAsync($"machine reboot {arguments}");
        Assert.That((outcome.ExitCode, _lab.Changes.Count), Is.EqualTo((exitCode, 0)), outcome.Error);
    }

    [TestCase(2UL, true)]
    [TestCase(1UL, false)]
    public void A_service_that_was_not_ready_before_must_get_its_tasks_back(ulong running, bool hasRecovered)
    {
        var record = RebootRecord.Parse($"{Record("h1", RebootStep.Rebooting, 0)} web:2")!;
        Assert.That(RebootPlanner.ServicesProblem(record, [new("web", "web", false, running, 3)]) is null, Is.EqualTo(hasRecovered));
    }

    private string Record(string host, RebootStep step, int hoursAgo) => new RebootRecord(
        $"id{host}", step, "active", $"{host}-0", RebootRecord.DigestOf("patch"), _lab.GetUtcNow().AddHours(-hoursAgo)).Format();

    private string[] Steps() => [.. _lab.Changes.Where(change => !change.EndsWith("_reboot", StringComparison.Ordinal))];

    private string Rebooted() => string.Join(
        ' ', _lab.Changes.Where(change => change.EndsWith("reboot_host", StringComparison.Ordinal)).Select(change => change[..2]));
}
