using Orchestrator.Client.CommandLine;
using Orchestrator.Client.Transport;
using Orchestrator.Client.Upgrades;
using Orchestrator.Tests.Support.CommandLine;

namespace Orchestrator.Tests.Unit.CommandLine;

/// <summary>No change reaches a cluster whose managers would ignore some of its settings.</summary>
internal sealed class WriteGateTests
{
    private const string Node = """{"ID":"n1","Version":{"Index":1},"Spec":{"Role":"manager","Availability":"active"}}""";

    private FakeDaemon _daemon = null!;

    private IEnumerable<string> Requests => _daemon.Seen.Select(request => $"{request.Method} {request.Path}");

    private IEnumerable<string> Writes => Requests.Where(request => !request.StartsWith("GET", StringComparison.Ordinal));

    [SetUp]
    public async Task StartAsync() => _daemon = (await FakeDaemon.StartAsync())
        .On("GET /nodes/n1", Node).On("GET /nodes", $"[{Node}]").On("GET /services", "[]").On("GET /networks", "[]")
        .On("DELETE /services/a", "").On("DELETE /services/b", "").On("POST /nodes/n1/update", "{}");

    [TearDown]
    public async Task StopAsync() => await _daemon.DisposeAsync();

    [Test]
    public async Task A_change_is_refused_before_it_is_sent(
        [Values("swarmnet/0.6.0 (linux)", "swarmnet/0.7.0 (linux)", "nginx")] string server,
        [Values("service rm a b", "node update --label-add a=b n1", "node promote n2", "namespace create blue", "network rm a", "service create -d --no-resolve-image nginx")] string line)
    {
        _daemon.On("GET /nodes/n2", Node.Replace("manager", "worker")).On("GET /networks/a", """{"Id":"a","Name":"a"}""")
            .On("GET /swarmnet/v1/images", "[]");
        var outcome = await RunAsync(server, 19, line);
        Assert.That(outcome.ExitCode, Is.EqualTo(ExitCode.Unreachable), outcome.Error);
        Assert.That(outcome.Error, Does.Contain("upgrade the managers first").And.Contain("(a) Upgrade host by host to 0.7"));
        Assert.That(Writes, Is.Empty);
        Assert.That(Requests.Count(request => request == FakeDaemon.Features), Is.AtMost(2), "a low format is confirmed once");
    }

    [TestCase("0.7.0"), TestCase("0.8.0")]
    public async Task A_manager_that_has_not_applied_its_log_yet_is_not_taken_for_an_old_one(string version)
    {
        _daemon.OnRequest = request =>
        {
            if (request.Path == "/nodes")
                _daemon.Set(FakeDaemon.Features, """{"ClusterFormat":20}""");
        };
        var outcome = await RunAsync($"swarmnet/{version} (linux)", 4, "service rm a");
        Assert.That(Writes, Is.EqualTo(["DELETE /services/a"]), outcome.Error);
    }

    [TestCase("swarmnet/0.7.0 (linux)")]
    [TestCase("swarmnet/0.8.0 (linux)")]
    [TestCase("nginx")]
    public async Task An_upgraded_cluster_is_checked_once(string server)
    {
        Assert.That((await RunAsync(server, 20, "service rm a b")).ExitCode, Is.Zero);
        Assert.That(Requests, Is.EqualTo([FakeDaemon.Features, "DELETE /services/a", "DELETE /services/b"]));
    }

    [TestCase("0.8.0", "node update --label-add a=b n1")]
    [TestCase("0.7.0", "node ls -q")]
    [TestCase("0.6.0", "service ls -q")]
    public async Task Reading_and_a_daemon_of_this_release_need_no_check(string version, string line)
    {
        var outcome = await RunAsync($"swarmnet/{version} (linux)", 19, line);
        Assert.That(outcome.ExitCode, Is.Zero, outcome.Error);
        Assert.That(Requests, Has.None.EqualTo(FakeDaemon.Features));
    }

    [TestCase("init --force-new-cluster", "POST /swarm/init")]
    [TestCase("swarm init --force-new-cluster", "POST /swarm/init")]
    [TestCase("join --token SWMTKN-1-a-b 192.0.2.1:2377", "POST /swarm/join")]
    [TestCase("leave --force", "POST /swarm/leave")]
    [TestCase("node demote n1", "POST /nodes/n1/update")]
    [TestCase("node rm n1", "DELETE /nodes/n1")]
    [TestCase("rebalance --dry-run", "POST /swarmnet/v1/rebalance")]
    public async Task A_rescue_or_a_dry_run_reaches_an_outdated_daemon(string line, string request)
    {
        var outcome = await RunAsync("swarmnet/0.6.0 (linux)", 19, line);
        Assert.That(Writes, Has.Member(request), outcome.Error);
    }

    [TestCase("init")]
    [TestCase("init --force-new-cluster=false")]
    [TestCase("rebalance --dry-run=false")]
    public async Task A_command_that_only_resembles_those_is_refused(string line)
    {
        Assert.That((await RunAsync("swarmnet/0.6.0 (linux)", 19, line)).Error, Does.Contain("runs swarmnet 0.6.0"));
        Assert.That(Writes, Is.Empty);
    }

    [TestCase("/swarm/unlock", ExpectedResult = true)]
    [TestCase("/swarmnet/v1/backup?consistency=stale", ExpectedResult = true)]
    [TestCase("/swarmnet/v1/restore", ExpectedResult = true)]
    [TestCase("/swarmnet/v1/cluster-backup/runs", ExpectedResult = true)]
    [TestCase("/swarmnet/v1/volume-backups/data/snapshots", ExpectedResult = true)]
    [TestCase("/swarmnet/v1/cluster-backup", ExpectedResult = false)]
    [TestCase("/swarmnet/v1/volume-backups/runs", ExpectedResult = false)]
    [TestCase("/swarmnet/v1/volume-backups/data/restore", ExpectedResult = false)]
    [TestCase("/swarm/update?version=1", ExpectedResult = false)]
    public bool Backups_are_exempt_but_not_their_policies(string path) => WriteGate.IsExempt(path);

    [Test]
    public async Task A_host_outside_a_cluster_has_no_format_to_check()
    {
        await RunAsync("swarmnet/0.7.0 (linux)", 0, "init");
        Assert.That(Writes, Is.EqualTo(["POST /swarm/init"]));
    }

    [Test]
    public async Task A_manager_that_was_starting_is_checked_again()
    {
        _daemon.On(FakeDaemon.Features, "{}");
        var outcome = await RunAsync("swarmnet/0.7.0 (linux)", 19, "service rm a b");
        Assert.That(outcome.Error, Does.Contain("upgrade the managers first"));
        Assert.That(Writes, Has.None.EqualTo("DELETE /services/b"));
    }

    [Test]
    public async Task A_failed_check_lets_no_change_pass()
    {
        _daemon.On(FakeDaemon.Features, """{"message":"broken"}""", 500);
        Assert.That((await CliRun.RunAsync(_daemon, "service", "rm", "a")).Error, Does.Contain("broken"));
        Assert.That(Writes, Is.Empty);
    }

    [TestCase("0.2.0", ExitCode.Unreachable, "upgrade the managers first")]
    [TestCase("0.7.0", ExitCode.NotFound, "page not found")]
    public async Task An_unknown_route_needs_an_upgrade_only_on_an_outdated_daemon(string version, int exitCode, string text)
    {
        var outcome = await RunAsync($"swarmnet/{version} (linux)", 0, "queue ls");
        Assert.That(outcome.ExitCode, Is.EqualTo(exitCode));
        Assert.That(outcome.Error, Does.Contain(text));
    }

    [Test]
    public async Task A_daemon_without_the_route_of_the_check_is_refused()
    {
        _daemon.Server = "swarmnet/0.2.0 (linux)";
        _daemon.On(FakeDaemon.Features, """{"message":"page not found"}""", 404);
        Assert.That((await CliRun.RunAsync(_daemon, "service", "rm", "a")).Error, Does.Contain("runs swarmnet 0.2.0"));
        Assert.That(Writes, Is.Empty);
    }

    [Test]
    public async Task A_Docker_engine_is_not_checked()
    {
        _daemon.Server = "Docker/28.2.2 (linux)";
        _daemon.On(FakeDaemon.Features, "", 500);
        using var api = new ApiClient(ApiAddress.Parse(_daemon.Address), TimeProvider.System);
        await api.DeleteAsync("/services/a", CancellationToken.None);
        Assert.That(Requests, Is.EqualTo(["DELETE /services/a"]));
    }

    private Task<CliOutcome> RunAsync(string server, int format, string line)
    {
        _daemon.Server = server;
        return CliRun.RunAsync(_daemon.On(FakeDaemon.Features, $$"""{"ClusterFormat":{{format}}}"""), line.Split(' '));
    }
}
