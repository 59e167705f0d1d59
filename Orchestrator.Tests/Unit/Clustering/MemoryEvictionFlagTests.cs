using Orchestrator.Tests.Support.CommandLine;

namespace Orchestrator.Tests.Unit.Clustering;

public sealed class MemoryEvictionFlagTests
{
    [TestCase("init")]
    [TestCase("update")]
    public async Task An_older_daemon_is_refused_before_any_change(string command)
    {
        await using var daemon = await FakeDaemon.StartAsync();
        daemon.On("GET /swarmnet/v1/features", """{"Pods":true,"Format":14}""");
        var outcome = await CliRun.RunAsync(daemon, command, "--memory-eviction");
        Assert.That(outcome.Error, Does.Contain("does not support --memory-eviction"));
        Assert.That(daemon.Seen.Select(request => request.Method), Has.None.EqualTo("POST"));
    }
}
