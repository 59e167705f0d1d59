using Orchestrator.Tests.Support.CommandLine;

namespace Orchestrator.Tests.Unit.Clustering;

public sealed class ClusterUpdateTests
{
    private const string Swarm =
        """{"ID":"c1","Version":{"Index":7},"Spec":{"Name":"default","Labels":{"a":"b"},"Orchestration":{"TaskHistoryRetentionLimit":9}}}""";

    [TestCase("--strategy binpack", "\"Labels\":{\"a\":\"b\",\"swarmnet.strategy\":\"binpack\"}")]
    [TestCase("--overcommit 0.1", "\"Labels\":{\"a\":\"b\",\"swarmnet.overcommit\":\"0.1\"}")]
    [TestCase("--suspect-after 5s --down-after 90s", "\"Labels\":{\"a\":\"b\",\"swarmnet.down-after\":\"1m30s\",\"swarmnet.suspect-after\":\"5s\"}")]
    [TestCase("--open-ports 81,80,53/udp", "\"swarmnet.open-ports\":\"80-81/tcp,53/udp\"")]
    [TestCase("--open-ports none", "\"swarmnet.open-ports\":\"\"")]
    [TestCase("--reschedule-after never", "\"Labels\":{\"a\":\"b\",\"swarmnet.reschedule-after\":\"never\"}")]
    public async Task Only_the_given_settings_change(string line, string labels)
    {
        await using var daemon = (await FakeDaemon.StartAsync()).On("GET /swarm", Swarm).On("POST /swarm/update", "");
        var outcome = await CliRun.RunAsync(daemon, ["update", .. line.Split(' ')]);
        Assert.That(outcome.ExitCode, Is.Zero, outcome.Error);
        var sent = daemon.Seen.Last();
        Assert.That(sent.Query, Is.EqualTo("?version=7"));
        Assert.That(sent.Body, Does.Contain(labels).And.Contains("\"TaskHistoryRetentionLimit\":9"));
    }

    [TestCase("", "nothing to change")]
    [TestCase("--strategy best", "best")]
    [TestCase("--open-ports http", "expected none, or ports such as")]
    [TestCase("--overcommit 10", "expected a number from 0 to 9")]
    [TestCase("--down-after soon", "invalid --down-after: \"soon\" is not a duration")]
    public async Task Invalid_flags_are_rejected_and_no_update_is_sent(string line, string message)
    {
        await using var daemon = (await FakeDaemon.StartAsync()).On("GET /swarm", Swarm);
        var outcome = await CliRun.RunAsync(daemon, ["update", .. line.Split(' ', StringSplitOptions.RemoveEmptyEntries)]);
        Assert.That(outcome.ExitCode, Is.EqualTo(2));
        Assert.That(outcome.Error, Does.Contain(message));
        Assert.That(daemon.Seen.Select(seen => seen.Method), Has.None.EqualTo("POST"));
    }
}
