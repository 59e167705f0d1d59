using Orchestrator.Client.CommandLine;
using Orchestrator.Tests.Support.CommandLine;

namespace Orchestrator.Tests.Unit.Nodes;

public sealed class DrainWaitTests
{
    [TestCase("drain", "the drain is not complete: task db.1 keeps running, because 1 replica is not ready")]
    [TestCase("active", "the drain was cancelled")]
    [TestCase("drain", "swarmnet node drain --move-volumes --deadline 0s n1", "true")]
    [TestCase("drain", "swarmnet node drain --deadline 0s n1")]
    public async Task A_drain_that_cannot_finish_fails_with_the_reason(string availability, string error, string moves = "false")
    {
        await using var daemon = await FakeDaemon.StartAsync();
        daemon.On("GET /nodes/n1", $$"""{"ID":"n1","Spec":{"Availability":"{{availability}}","Labels":{"swarmnet.move-volumes":"{{moves}}"} },"Status":{"State":"ready"} }""")
            .On("POST /nodes/n1/update", "").On("GET /nodes", "[]").On("GET /services", "[]")
            .On("GET /tasks", """
                [{"ID":"t1","ServiceID":"db","Slot":1,"DesiredState":"running",
                  "Status":{"State":"running","Drain":{"State":"blocked","BlockedBy":"1 replica is not ready"}}}]
                """);
        var outcome = await CliRun.RunAsync(daemon, "node", "drain", "n1");
        Assert.That(outcome.Error, Does.Contain(error));
        Assert.That(outcome.ExitCode, Is.EqualTo(ExitCode.Failed));
    }

    /// <summary>The managers report no drain of a task once its node is active again.</summary>
    [Test]
    public async Task A_drain_that_is_cancelled_between_two_requests_is_not_complete()
    {
        const string node = """{"ID":"n1","Spec":{"Availability":"drain"}}""";
        await using var daemon = await FakeDaemon.StartAsync();
        daemon.On("GET /nodes/n1", node).On("POST /nodes/n1/update", "").On("GET /nodes", "[]").On("GET /services", "[]")
            .On("GET /tasks", """[{"ID":"t1","ServiceID":"db","Slot":1,"DesiredState":"running","Status":{"State":"running"}}]""");
        daemon.OnRequest = request =>
        {
            if (request.Path == "/tasks")
                daemon.Set("GET /nodes/n1", node.Replace("drain", "active", StringComparison.Ordinal));
        };
        var outcome = await CliRun.RunAsync(daemon, "node", "drain", "n1");
        Assert.That(outcome.Error, Does.Contain("db.1 keeps running").And.Contain("the drain was cancelled"));
    }
}
