using System.Collections.Concurrent;
using Orchestrator.Control.Store;
using Orchestrator.Manager.Sessions;
using Orchestrator.Tests.Support.CommandLine;
using Orchestrator.Tests.Unit.Deployments;
using Orchestrator.Tests.Unit.Kubernetes;

namespace Orchestrator.Tests.Unit.Gateway;

/// <summary>A command that narrows access waits for the connected nodes, and names the others.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class AccessRuleWaitTests
{
    private const string Deploy = "stack deploy -q --resolve-image never -c - shop";
    private const string Narrow = "service update -q --domain-allow-ip-add 10.1.0.0/16 shop_web";
    private const string Passwords = "ann:$apr1$Zz2rCqKF$0h1uWmvXyD3y6Yt0cVq3r/\n";

    private const string Site = """
        services:
          web: {image: web, deploy: {replicas: 0, labels: {swarmnet.domain: shop.test, swarmnet.domain.basic-auth: users} } }
          db: {image: db, deploy: {replicas: 0} }
        """;

    private ManifestCluster _cluster = null!;
    private SlowLeader _leader = null!;

    private static IEnumerable<string[]> Commands =>
    [
        [Narrow, ""],
        ["service update -q --domain-rm shop.test --label-rm swarmnet.domain.basic-auth --label-rm swarmnet.domain.compress shop_web", ""],
        ["service update -q --allow-from-add shop_web shop_db", ""],
        ["service create -q --no-resolve-image --replicas 0 --name wiki --domain wiki.test --domain-basic-auth users wiki", ""],
        ["service rollback -q shop_web", ""],
        [Deploy, Site.Replace("users", "admins", StringComparison.Ordinal)],
        ["stack rollback -q --to 1 shop", ""],
        ["secret update users -", Passwords.Replace("ann", "bob", StringComparison.Ordinal)],
        ["gateway update --trusted-proxy-rm 10.9.0.0/16", ""],
        ["apply --resolve-image never -f -", ManifestCluster.Deployment("app")
            + ManifestCluster.Object("NetworkPolicy", "deny", "spec: { podSelector: {} }", "networking.k8s.io/v1")],
    ];

    [SetUp]
    public async Task StartAsync()
    {
        _cluster = await ManifestCluster.StartAsync();
        var host = _cluster.Host;
        await host.Proposer.ProposeAsync(new Transaction { Format = Transaction.CurrentFormat }, default);
        await host.ApplyAsync(
            Change.Create(ApiHost.SampleNode("slow", "slow")),
            Change.Create(ApiHost.SampleNode("away", "away") with { Status = new() { State = NodeState.Unknown } }));
        foreach (var name in (string[])["users", "admins", "other"])
            await _cluster.OkAsync($"secret create {name} -", Passwords);
        await _cluster.OkAsync("gateway update --trusted-proxy-add 10.9.0.0/16");
        await _cluster.OkAsync($"{Deploy} -d", Site);
        await host.CompleteDeploymentsAsync();
        await _cluster.OkAsync("service update -d --domain-compress shop_web");
        await host.CompleteDeploymentsAsync();
        host.Context.Manager = host.Context.Manager! with { Leader = _leader = new(host) };
    }

    [TearDown]
    public async Task StopAsync() => await _cluster.DisposeAsync();

    [TestCaseSource(nameof(Commands))]
    public async Task A_command_waits_for_the_connected_nodes_and_names_the_others(string command, string input)
    {
        var before = _cluster.State.Index;
        var outcome = await _cluster.RunAsync(command, input);
        Assert.That(outcome.ExitCode, Is.Zero, outcome.Error);
        Assert.That(outcome.Error, Does.Contain("until they are back: away\n"));
        Assert.That(_leader.Indexes, Has.Count.EqualTo(_leader.PollsUntilApplied));
        Assert.That(_leader.Indexes.Distinct().Single(), Is.GreaterThan(before), "later changes are not awaited");
    }

    [TestCase($"{Narrow} --detach", "")]
    [TestCase($"{Deploy} --detach", Site)]
    [TestCase("stack rollback --detach --to 1 shop", "")]
    [TestCase("service update -q --label-add team=a shop_db", "")]
    [TestCase("secret update other -", "new")]
    public async Task A_detached_command_and_one_without_rules_await_no_node(string command, string input)
    {
        await _cluster.OkAsync(command, input);
        Assert.That(_leader.Indexes, Is.Empty);
    }

    [Test]
    public async Task An_unchanged_deployment_awaits_a_rule_that_only_the_manager_knows()
    {
        const string Plain = "services: {db: {image: db, deploy: {replicas: 0} } }";
        const string DeployPlain = "stack deploy -q --resolve-image never -c - data";
        await _cluster.OkAsync(DeployPlain, Plain);
        await _cluster.OkAsync("service update -d --allow-from-add shop_web data_db");
        Assert.That(_leader.Indexes, Is.Empty);
        await _cluster.OkAsync(DeployPlain, Plain);
        Assert.That(_leader.Indexes, Has.Count.EqualTo(_leader.PollsUntilApplied));
    }

    [Test]
    public async Task A_connected_node_that_does_not_confirm_fails_the_command()
    {
        _leader.PollsUntilApplied = int.MaxValue;
        var outcome = await CliRun.RunAsync(
            context => context with { Clock = new SkippingClock() },
            ["-H", _cluster.Host.Address.Replace("http:", "tcp:", StringComparison.Ordinal), .. Narrow.Split(' ')]);
        Assert.That(outcome.ExitCode, Is.EqualTo(6), outcome.Error);
        Assert.That(outcome.Error, Does.Contain("may still apply earlier rules: slow\n"));
    }

    [TestCase(Narrow, false)]
    [TestCase("service update -q --allow-from-add shop_web shop_db", true)]
    public async Task A_node_without_a_gateway_counts_only_for_a_list_of_callers(string command, bool counts)
    {
        await _cluster.OkAsync("gateway update --constraint-add node.hostname==manager1");
        var outcome = await _cluster.RunAsync(command);
        Assert.That((outcome.ExitCode, outcome.Error.Contains("back: away", StringComparison.Ordinal)), Is.EqualTo((0, counts)));
        Assert.That(_leader.Indexes, Has.Count.EqualTo(counts ? _leader.PollsUntilApplied : 1));
    }

    /// <summary>Completes every rollout at once. The node "slow" applies the routes late, and "away" never does.</summary>
    private sealed class SlowLeader(ApiHost host) : ILeaderViewSource
    {
        public int PollsUntilApplied { get; set; } = 3;

        public ConcurrentQueue<ulong> Indexes { get; } = [];

        public async Task<LeaderView?> ReadAsync(ImmutableArray<NodeId> nodes, CancellationToken ct)
        {
            await host.CompleteDeploymentsAsync();
            return new(TimeProvider.System.GetUtcNow(), 0, ImmutableDictionary<string, DateTimeOffset>.Empty);
        }

        public async Task<IReadOnlyList<NodeId>?> NodesBehindAsync(ulong index, CancellationToken ct)
        {
            Indexes.Enqueue(index);
            await host.ApplyAsync(Change.Update(host.State.Cluster!)); // the cluster is busy
            return Indexes.Count < PollsUntilApplied ? [new("away"), new("slow")] : [new("away")];
        }
    }
}
