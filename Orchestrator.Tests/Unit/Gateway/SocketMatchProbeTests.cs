using Microsoft.Extensions.Logging;
using Orchestrator.NodeAgent.Gateway;
using Orchestrator.NodeAgent.Networks;

namespace Orchestrator.Tests.Unit.Gateway;

public sealed class SocketMatchProbeTests
{
    [Test]
    public async Task A_failure_is_logged_once_and_retried_every_minute_until_it_succeeds()
    {
        var (time, log, runs) = (new FakeTimeProvider(), new ProbeLog(), 0);
        var probe = new SocketMatchProbe(_ => ++runs < 3 ? throw new NetworkException("nft: out of memory") : Task.CompletedTask, time, log);
        foreach (var (seconds, isSupported, count) in new[] { (0, false, 1), (59, false, 1), (1, false, 2), (60, true, 3), (600, true, 3) })
        {
            time.Advance(TimeSpan.FromSeconds(seconds));
            Assert.That((await probe.IsSupportedAsync(CancellationToken.None), runs), Is.EqualTo((isSupported, count)));
        }
        Assert.That(log.Lines.Single(), Does.EndWith("nft: out of memory"));
    }

    private sealed class ProbeLog : ILogger
    {
        public List<string> Lines { get; } = [];

        public IDisposable? BeginScope<TState>(TState state) where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => true;

        public void Log<TState>(
            LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter) =>
            Lines.Add(formatter(state, exception));
    }
}
