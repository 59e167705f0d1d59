namespace Orchestrator.Tests.Integration.Harness;

/// <summary>
/// One daemon for the tests of a fixture, because a managed daemon compiles code for seconds after its start. Each test
/// gets it outside any cluster.
/// </summary>
internal sealed class ReusedDaemon(DaemonSetup? setup = null) : IAsyncDisposable
{
    private DaemonProcess? _daemon;

    public async Task<DaemonProcess> GetAsync() => _daemon ??= await DaemonProcess.StartAsync(setup);

    /// <summary>Call this after each test. After a failure, the next test gets a new daemon.</summary>
    public async Task ResetAsync()
    {
        var hasPassed = TestContext.CurrentContext.Result.Outcome.Status == NUnit.Framework.Interfaces.TestStatus.Passed;
        if (_daemon is null || !hasPassed)
            await DisposeAsync();
        else if ((string?)(await _daemon.Api.ReadAsync("/info"))["Swarm"]!["LocalNodeState"] != "inactive")
            (await _daemon.Api.PostAsync("/swarm/leave?force=true", null)).Succeeded();
    }

    public async ValueTask DisposeAsync()
    {
        if (Interlocked.Exchange(ref _daemon, null) is { } daemon)
            await daemon.DisposeAsync();
    }
}
