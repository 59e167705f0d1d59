using Orchestrator.Tests.Support.CommandLine;

namespace Orchestrator.Tests.Unit.Events;

public sealed class EventsTests
{
    private const string Failed = """
        {"Type":"task","Action":"failed","Actor":{"ID":"t1","Attributes":{"exitcode":"1","name":"web.1","node":"host2"}},"scope":"swarm","time":1700000000,"timeNano":1700000000000000000,"place":"7-1"}

        """;

    private const string Created = """
        {"Type":"service","Action":"create","Actor":{"ID":"s1","Attributes":{"name":"db"}},"scope":"swarm","time":1700000001,"timeNano":1700000001000000000,"place":"9-0"}

        """;

    [TestCase(null, "2023-11-14T22:13:20Z task failed web.1 (exitcode=1, node=host2)\n2023-11-14T22:13:21Z service create db\n")]
    [TestCase("json", Failed + Created)]
    [TestCase("{{.Type}}.{{.Action}} {{.Actor.ID}}", "task.failed t1\nservice.create s1\n")]
    public async Task Events_are_printed_until_a_time(string? format, string expected)
    {
        await using var daemon = (await FakeDaemon.StartAsync()).On("GET /events", Failed + Created);
        var outcome = await CliRun.RunAsync(daemon,
            ["events", "--since", "1700000000", "--until", "1700000100", "--filter", "type=task", .. format is null ? [] : (string[])["--format", format]]);
        Assert.That(outcome.Out, Is.EqualTo(expected));
        Assert.That(daemon.Seen.Single().Query, Is.EqualTo(
            "?since=1700000000&until=1700000100&filters=%7B%22type%22%3A%7B%22task%22%3Atrue%7D%7D&tasks=1&gaps=1"));
    }

    [Test]
    public async Task After_a_disconnect_the_stream_resumes_after_the_last_event()
    {
        using var enough = new CancellationTokenSource();
        await using var daemon = (await FakeDaemon.StartAsync())
            .On("GET /events", Failed).On("GET /events", """{"message":"no leader"}""", 503).On("GET /events", Created);
        daemon.OnRequest = _ =>
        {
            if (daemon.Seen.Count == 4)
                enough.Cancel();
        };
        var outcome = await CliRun.RunAsync(context => context, ["-H", daemon.Address, "events", "--since", "5-0"], [], enough.Token);
        Assert.That(daemon.Seen.Select(seen => seen.Query),
            Is.EqualTo(new[] { "?after=5-0&tasks=1&gaps=1", "?after=7-1&tasks=1&gaps=1", "?after=7-1&tasks=1&gaps=1", "?after=9-0&tasks=1&gaps=1" }));
        Assert.That(outcome.Out.Split('\n', StringSplitOptions.RemoveEmptyEntries), Has.Length.EqualTo(2));
        Assert.That(outcome.Error, Does.Contain($"Lost the connection to {daemon.Address}; reconnecting."));
    }

    [Test]
    public async Task A_rejected_first_request_is_not_retried()
    {
        await using var daemon = (await FakeDaemon.StartAsync()).On("GET /events", """{"message":"This node is not a swarm manager."}""", 503);
        Assert.That((await CliRun.RunAsync(daemon, "events")).ExitCode, Is.Not.Zero);
        Assert.That(daemon.Seen, Has.Count.EqualTo(1));
    }
}
