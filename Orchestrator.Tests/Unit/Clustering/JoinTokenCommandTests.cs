using Orchestrator.Core.Security;
using Orchestrator.Tests.Support.CommandLine;
using Orchestrator.Tests.Unit.Rules;

namespace Orchestrator.Tests.Unit.Clustering;

public sealed class JoinTokenCommandTests
{
    private static readonly string Ordinary = $"SWMTKN-1-{new string('a', 50)}-{new string('b', 25)}";

    [Test]
    public async Task A_token_expires_by_the_clock_of_the_manager()
    {
        await using var daemon = await StartAsync("0.8.0");
        var quiet = await CliRun.RunAsync(daemon, "join-token", "-q", "--for", "90m", "worker");
        Assert.That(JoinToken.TryParse(quiet.Out.Trim(), out var token, out _), quiet.Error);
        Assert.That(token!.ExpiresAt, Is.EqualTo(new DateTimeOffset(2040, 1, 1, 1, 30, 0, TimeSpan.Zero)));
        Assert.That(token.RoleIn(new Cluster { Id = new("cluster"), WorkerToken = Ordinary }), Is.EqualTo(NodeRole.Worker));

        var full = await CliRun.RunAsync(daemon, "join-token", "--for", "90m", "worker");
        Assert.That(full.Out, Is.EqualTo($"    swarmnet join --token {token.Reveal()} 10.0.0.1:2377\n"));
        Assert.That(full.Error, Does.Contain("The token expires at 2040-01-01 01:30:00Z."));
    }

    [Test]
    public async Task Without_a_lifetime_the_ordinary_token_is_printed_also_beside_an_older_manager()
    {
        await using var daemon = await StartAsync("0.7.0");
        Assert.That((await CliRun.RunAsync(daemon, "join-token", "-q", "worker")).Out, Is.EqualTo($"{Ordinary}\n"));
    }

    [TestCase("0.7.0", "1h", "do not accept join tokens that expire")]
    [TestCase("0.8.0", "0", "at least 1s")]
    [TestCase("0.8.0", "", "the duration is empty")]
    [TestCase("0.8.0", "soon", "--for")]
    public async Task A_refusal_prints_no_token_and_rotates_none(string otherManager, string lifetime, string reason)
    {
        await using var daemon = await StartAsync(otherManager);
        var outcome = await CliRun.RunAsync(daemon, "join-token", "--rotate", "--for", lifetime, "worker");
        Assert.That(outcome.Error, Does.Contain(reason));
        Assert.That(outcome.Out, Is.Empty);
        Assert.That(daemon.Seen.Select(request => request.Method), Has.None.EqualTo("POST"));
    }

    [Test]
    public void The_user_data_of_the_guide_has_a_token_that_expires() => Assert.That(
        File.ReadAllText(Path.Combine(SourceTree.RootDirectory, "docs/operate/cluster.md")),
        Does.Contain("join-token -q --for").And.Contain("content: SWMTKN-2-").And.Not.Contain("SWMTKN-1-"));

    private static async Task<FakeDaemon> StartAsync(string otherManager) => (await FakeDaemon.StartAsync())
        .On("GET /swarm", $$"""{"JoinTokens":{"Worker":"{{Ordinary}}"} }""")
        .On("GET /info", """{"SystemTime":"2040-01-01T00:00:00.0000000Z","Swarm":{"NodeID":"n1"}}""")
        .On("GET /nodes/n1", """{"ID":"n1","ManagerStatus":{"Addr":"10.0.0.1:2377"}}""")
        .On("GET /nodes", $"[{Node("n1", "manager", "0.8.0")},{Node("n2", "manager", otherManager)},{Node("n3", "worker", "0.7.0")}]");

    private static string Node(string id, string role, string version) => $$"""
        {"ID":"{{id}}","Spec":{"Role":"{{role}}"},"Description":{"Engine":{"Labels":{"swarmnet.version":"{{version}}"} } } }
        """;
}
