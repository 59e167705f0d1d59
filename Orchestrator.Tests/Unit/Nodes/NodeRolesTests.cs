using Orchestrator.Tests.Support.CommandLine;

namespace Orchestrator.Tests.Unit.Nodes;

/// <summary>node promote and node demote, with docker's messages.</summary>
[TestFixture]
public sealed class NodeRolesTests
{
    private const string Manager = """{"ID":"m1","Version":{"Index":7},"Spec":{"Role":"manager","Availability":"drain","Labels":{"a":"b"}}}""";
    private const string Worker = """{"ID":"w1","Version":{"Index":8},"Spec":{"Role":"worker","Availability":"active"}}""";

    [TestCase("active", 0, 2)]
    [TestCase("pause", 4, 1)]
    public async Task A_version_conflict_is_retried_only_if_the_spec_is_unchanged(string availability, int exitCode, int posts)
    {
        static string Node(int version, string availability) =>
            $$"""{"ID":"w1","Version":{"Index":{{version}}},"Spec":{"Role":"worker","Availability":"{{availability}}"} }""";
        await using var daemon = (await FakeDaemon.StartAsync())
            .On("GET /nodes/node2", Node(8, "active")).On("GET /nodes/w1", Node(9, availability))
            .On("POST /nodes/w1/update", """{"message":"update out of sequence"}""", 500).On("POST /nodes/w1/update", "");
        var outcome = await CliRun.RunAsync(daemon, "node", "update", "--label-add", "a=b", "node2");
        Assert.That(outcome.ExitCode, Is.EqualTo(exitCode), outcome.Error);
        Assert.That(daemon.Seen.Where(request => request.Body.Contains("\"a\":\"b\"")).Select(request => request.Query),
            Is.EqualTo(Enumerable.Range(8, posts).Select(version => $"?version={version}")));
    }

    [TestCase("promote node2", "POST /nodes/w1/update?version=8", """{"Labels":null,"Role":"manager","Availability":"active"}""",
        "Node node2 promoted to a manager in the swarm.\n")]
    [TestCase("demote node1", "POST /nodes/m1/update?version=7", """{"Labels":{"a":"b"},"Role":"worker","Availability":"drain"}""",
        "Manager node1 demoted in the swarm.\n")]
    [TestCase("demote --force node1", "POST /nodes/m1/update?version=7&force=1",
        """{"Labels":{"a":"b"},"Role":"worker","Availability":"drain"}""", "Manager node1 demoted in the swarm.\n")]
    [TestCase("update --role manager node2", "POST /nodes/w1/update?version=8",
        """{"Labels":null,"Role":"manager","Availability":"active"}""", "node2\n")]
    public async Task Only_the_role_changes(string line, string request, string body, string output)
    {
        await using var daemon = await DaemonAsync();
        var outcome = await CliRun.RunAsync(daemon, ["node", .. line.Split(' ')]);
        Assert.That(outcome.Error, Is.Empty);
        Assert.That(outcome.Out, Is.EqualTo(output));
        var sent = daemon.Seen.Last();
        Assert.That($"{sent.Method} {sent.Path}{sent.Query}", Is.EqualTo(request));
        Assert.That(sent.Body, Is.EqualTo(body));
    }

    [TestCase("promote node1", "Node m1 is already a manager.\n")]
    [TestCase("demote node2", "Node w1 is already a worker.\n")]
    public async Task An_unchanged_role_is_reported_and_no_update_is_sent(string line, string output)
    {
        await using var daemon = await DaemonAsync();
        var outcome = await CliRun.RunAsync(daemon, ["node", .. line.Split(' ')]);
        Assert.That(outcome, Is.EqualTo(new CliOutcome(0, output, "")));
        Assert.That(daemon.Seen.Select(seen => seen.Method), Has.All.EqualTo("GET"));
    }

    [Test]
    public async Task A_refusal_is_shown_as_it_is_and_the_others_are_tried()
    {
        const string why = "attempting to demote the last manager of the swarm";
        await using var daemon = (await DaemonAsync()).On("POST /nodes/m0/update", $$"""{"message":"{{why}}"}""", 400)
            .On("GET /nodes/node0", Manager.Replace("m1", "m0", StringComparison.Ordinal));
        var outcome = await CliRun.RunAsync(daemon, "node", "demote", "node0", "node1");
        Assert.That(outcome.Error, Does.StartWith("Error: " + why));
        Assert.That(outcome.Out, Is.EqualTo("Manager node1 demoted in the swarm.\n"));
        Assert.That(outcome.ExitCode, Is.EqualTo(1));
    }

    private static async Task<FakeDaemon> DaemonAsync() => (await FakeDaemon.StartAsync())
        .On("GET /nodes/node1", Manager).On("GET /nodes/node2", Worker)
        .On("POST /nodes/m1/update", "").On("POST /nodes/w1/update", "");
}
