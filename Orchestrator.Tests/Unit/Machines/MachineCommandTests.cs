using Orchestrator.Client.CommandLine;

namespace Orchestrator.Tests.Unit.Machines;

/// <summary>The order of steps across hosts, and what a failure stops.</summary>
internal sealed class MachineCommandTests
{
    private SimulatedMachines _lab = null!;

    [SetUp]
    public void Begin() => _lab = new();

    [TearDown]
    public void End() => _lab.Dispose();

    [Test]
    public async Task The_first_host_creates_the_cluster_and_managers_join_one_at_a_time()
    {
        var outcome = await _lab.RunAsync("machine add BINARY --manager root@h1:2222 h2 h3");
        Assert.That(outcome.ExitCode, Is.Zero, outcome.Error);
        Assert.That(Changes("/swarm"), Is.EqualTo(["h1 /swarm/init", "h2 /swarm/join", "h3 /swarm/join"]));
        Assert.That(Changes("h2"), Is.EqualTo([
            "h2 receive", "h2 install_packages", "h2 start_docker", "h2 replace_binary", "h2 write_unit", "h2 enable_service",
            "h2 restart_service", "h2 /swarm/join"]));
        Assert.That(_lab.Hosts["h3"].Role, Is.EqualTo("manager"));
        Assert.That(_lab.SshArguments.First(), Does.EndWith("-l root -p 2222 -- h1 sh"));
        Assert.That(outcome.Out + outcome.Error + string.Concat(_lab.SshArguments), Does.Not.Contain("SWMTKN"));
        Assert.That(await _lab.Home.SucceedAsync("context", "show"), Is.EqualTo("h1"));
        Assert.That(await File.ReadAllTextAsync(_lab.Home.FileOf("h1")), Does.Contain("ssh://root@h1:2222"));

        _lab.Changes.Clear();
        var again = await _lab.RunAsync("--context default machine add BINARY --manager root@h1:2222 h2 h3");
        Assert.That((again.ExitCode, _lab.Changes.Count), Is.EqualTo((0, 0)), again.Error);
    }

    [Test]
    public async Task Each_host_with_a_firewall_gets_the_commands_for_its_role_and_peers()
    {
        _lab.Install("manager", "h1");
        _lab.Hosts["h1"].MoreFacts = _lab.Hosts["h2"].MoreFacts = "has=ufw";
        var outcome = await _lab.RunAsync("machine add BINARY --dry-run h1 h2 h3");
        const string warning = "warning: ufw lacks rules for the cluster. Run as root on this host:\n  ufw allow";
        Assert.That(outcome.Error, Does.Contain($"h1: {warning} 2377/tcp\n  ufw allow from 192.0.2.2 to any port 4789 proto udp")
            .And.Contain($"h2: {warning} from 192.0.2.3 to").And.Not.Contain("h3: warning"));
    }

    [Test]
    public async Task A_host_that_fails_does_not_stop_the_others()
    {
        _lab.Hosts["h2"].FailingFunction = "install_packages";
        _lab.Hosts["h3"].MoreFacts = "architecture=aarch64";
        var outcome = await _lab.RunAsync("machine add BINARY h1 h2 h3 absent h4");
        Assert.That(outcome.ExitCode, Is.EqualTo(ExitCode.Failed));
        Assert.That(outcome.Error, Does.Contain("h2: cannot install the packages\n  E: broken").And.Contain("needs its own binary")
            .And.Contain("Connection refused").And.Contain("3 of 5 hosts failed: h2, h3, absent"));
        Assert.That(Changes("/swarm"), Is.EqualTo(["h1 /swarm/init", "h4 /swarm/join"]));
        Assert.That(Changes("h3"), Is.Empty);
    }

    [Test]
    public async Task No_other_host_creates_a_cluster_when_the_first_is_unreachable()
    {
        var outcome = await _lab.RunAsync("machine add BINARY absent h2");
        Assert.That((outcome.ExitCode, _lab.Changes.Count), Is.EqualTo((ExitCode.Unreachable, 0)), outcome.Error);
    }

    [Test]
    public async Task No_cluster_is_created_when_the_selected_one_is_unreachable()
    {
        var outcome = await _lab.RunAsync($"-H unix://{_lab.Home.Root}/none.sock machine add BINARY h1");
        Assert.That((outcome.ExitCode, _lab.SshArguments.Count), Is.EqualTo((ExitCode.Unreachable, 0)), outcome.Error);
    }

    [TestCase("worker")]
    [TestCase("manager")]
    public async Task No_second_cluster_is_created_beside_a_named_worker_or_locked_manager(string role)
    {
        _lab.Install(role, "h2");
        _lab.Hosts["h2"].IsLocked = role == "manager";
        var outcome = await _lab.RunAsync("machine add BINARY h1 h2");
        Assert.That((outcome.ExitCode, _lab.Changes.Count), Is.EqualTo((ExitCode.Conflict, 0)), outcome.Error);
    }

    [Test]
    public async Task A_new_cluster_can_be_repeated_but_does_not_adopt_an_existing_one()
    {
        Assert.That((await _lab.RunAsync("machine add BINARY --new-cluster prod h1 h2")).ExitCode, Is.Zero);
        _lab.Changes.Clear();
        var outcome = await _lab.RunAsync("machine add BINARY --new-cluster staging h1 h3");
        Assert.That((outcome.ExitCode, _lab.Changes.Count), Is.EqualTo((ExitCode.Conflict, 0)), outcome.Error);
        Assert.That((await _lab.RunAsync("machine add BINARY --new-cluster prod h1 h2")).ExitCode, Is.Zero);
    }

    [Test]
    public async Task A_running_daemon_restarts_before_it_joins_so_that_its_settings_apply()
    {
        _lab.Hosts["h1"].Digest = SimulatedMachines.Digest;
        _lab.Hosts["h1"].MoreFacts = "has=dockerd\nhas=nft\nhas=ip\nhas=conntrack\nhas=wg\nhas=restic\nhas=update-ca-certificates";
        await _lab.RunAsync("machine add BINARY h1");
        Assert.That(Changes("packages", "restart", "/swarm"), Is.EqualTo(["h1 restart_service", "h1 /swarm/init"]));
    }

    [Test]
    public async Task A_context_of_another_cluster_is_not_replaced()
    {
        await _lab.Home.SucceedAsync("context", "create", "prod", "--host", "ssh://other.test");
        var outcome = await _lab.RunAsync("machine add BINARY --new-cluster prod h1");
        Assert.That((outcome.ExitCode, _lab.Changes.Count), Is.EqualTo((ExitCode.Conflict, 0)), outcome.Error);
    }

    [Test]
    public async Task An_account_with_sudo_gets_the_same_changes_as_root_and_so_no_rights_of_its_own()
    {
        _lab.Hosts["h1"].MoreFacts = _lab.Hosts["h2"].MoreFacts = "uid=1000";
        var outcome = await _lab.RunAsync("machine add BINARY --manager admin@h1 admin@h2 root@h3");
        Assert.That(outcome.ExitCode, Is.Zero, outcome.Error);
        Assert.That(Changes("h2").Select(change => change[3..]), Is.EqualTo(Changes("h3").Select(change => change[3..])));
        Assert.That(Changes("h1").Last(), Is.EqualTo("h1 /swarm/init"));
        Assert.That(await File.ReadAllTextAsync(_lab.Home.FileOf("h1")), Does.Contain("ssh://admin@h1"));
    }

    [Test]
    public async Task An_upgrade_names_an_account_that_owns_the_socket()
    {
        _lab.Install("manager", "h1");
        _lab.Hosts["h1"].MoreFacts = "access=1000";
        var outcome = await _lab.RunAsync("machine upgrade BINARY --dry-run h1");
        Assert.That(outcome.Error, Does.Contain("user ID 1000 owns the daemon's socket").And.Contain("50-machine-access.conf"));
    }

    [Test]
    public async Task A_dry_run_prints_the_steps_and_changes_nothing()
    {
        var outcome = await _lab.RunAsync("machine add BINARY --dry-run h1 h2");
        Assert.That(outcome.Out, Does.Contain("h1: create a cluster at 192.0.2.1\nh1: create the context h1")
            .And.Contain("h2: install the packages docker.io, nftables").And.EndWith("h2: join as a worker\n"));
        Assert.That(_lab.Changes, Is.Empty);
        Assert.That(Path.Combine(_lab.Home.Root, ".config"), Does.Not.Exist);
    }

    [TestCase("-- -oProxyCommand=x")]
    [TestCase("root@-h1")]
    [TestCase("root:secret@h1")]
    [TestCase("h1;id")]
    [TestCase("--advertise-addr 10.0.0.0/99 h1")]
    [TestCase("--new-cluster a --no-context h1")]
    public async Task Bad_arguments_are_refused_before_ssh_runs(string arguments)
    {
        var outcome = await _lab.RunAsync($"machine add BINARY {arguments}");
        Assert.That((outcome.ExitCode, _lab.SshArguments.Count), Is.EqualTo((ExitCode.Usage, 0)), outcome.Error);
        Assert.That(outcome.Error, Does.Not.Contain("secret"));
    }

    [Test]
    public async Task An_upgrade_copies_first_then_restarts_workers_followers_and_the_leader_and_unlocks_them()
    {
        _lab.Install("manager", "h1", "h2", "h3");
        _lab.Install("worker", "h4");
        _lab.Autolock = true;
        var outcome = await _lab.RunAsync("machine upgrade BINARY h1 h2 h3 h4");
        Assert.That(outcome.ExitCode, Is.Zero, outcome.Error);
        Assert.That(_lab.Changes.Take(4), Is.All.EndsWith("receive"));
        Assert.That(Changes("restart", "unlock"), Is.EqualTo([
            "h4 restart_service", "h2 restart_service", "h2 /swarm/unlock", "h3 restart_service", "h3 /swarm/unlock",
            "h1 restart_service", "h1 /swarm/unlock"]));
        Assert.That(outcome.Error, Does.Not.Contain(SimulatedMachines.UnlockKey));
    }

    [Test]
    public async Task An_upgrade_stops_at_a_host_that_does_not_come_back_and_does_not_skip_it_later()
    {
        _lab.Install("manager", "h1", "h2", "h3");
        _lab.Hosts["h2"].BreaksAtRestart = true;
        var outcome = await _lab.RunAsync("machine upgrade BINARY --timeout 10s h1 h2 h3");
        Assert.That(outcome.ExitCode, Is.EqualTo(ExitCode.NotConverged));
        Assert.That(outcome.Error, Does.Contain("mv -f /usr/local/bin/swarmnet.previous").And.Contain("stopped before these hosts: h3, h1"));
        Assert.That((await _lab.RunAsync("machine upgrade BINARY h1 h2 h3")).Error, Does.Contain("The node is not healthy"));
        Assert.That((await _lab.RunAsync("machine upgrade BINARY h1 h3")).Error, Does.Contain("would lose the quorum"));
        Assert.That(Changes("restart"), Is.EqualTo(["h2 restart_service"]));
    }

    [Test]
    public async Task An_older_binary_restarts_no_host()
    {
        _lab.Install("manager", "h1");
        _lab.Install("worker", "h2");
        _lab.Hosts["h1"].Version = "0.10.0";
        Assert.That((await _lab.RunAsync("machine upgrade BINARY h1 h2")).Error, Does.Contain("which is newer"));
        Assert.That(_lab.Changes, Is.All.EndsWith("receive"));
    }

    private string[] Changes(params string[] parts) =>
        [.. _lab.Changes.Where(change => parts.Any(part => change.Contains(part, StringComparison.Ordinal)))];
}
