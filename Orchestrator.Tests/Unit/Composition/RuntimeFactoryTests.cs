using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using Orchestrator.Executable.Composition;
using Orchestrator.Executable.Configuration;
using Orchestrator.Executable.DaemonHost;
using Orchestrator.Tests.Support.Runtime.Docker;

namespace Orchestrator.Tests.Unit.Composition;

public sealed class RuntimeFactoryTests
{
    [TestCase("""{"ApiVersion":"1.52","MinAPIVersion":"1.44"}""", "docker", "")]
    [TestCase("""{"ApiVersion":"1.60","MinAPIVersion":"1.55"}""", "process", "too new")]
    [TestCase("""{"ApiVersion":"1.40","MinAPIVersion":"1.12"}""", "process", "too old")]
    public async Task An_engine_that_cannot_be_used_is_not_picked_and_the_log_says_why(string version, string picked, string reason)
    {
        await using var engine = await FakeEngine.StartAsync(context => context.Json("{}"));
        engine.Version = version;
        var log = new HeardLog();
        var options = new DaemonOptions { DockerSocket = engine.Socket };
        Assert.That(await RuntimeFactory.ChooseAsync(new HostContext(options, TimeProvider.System, log), default), Is.EqualTo(picked));
        Assert.That(string.Join('\n', log.Lines), reason.Length == 0 ? Is.Empty : Does.Contain(reason));

        var forced = new HostContext(options with { Runtime = RuntimeChoice.Docker }, TimeProvider.System, log);
        if (reason.Length > 0)
            Assert.That((await Failing.Of(() => RuntimeFactory.ChooseAsync(forced, default))).Message, Does.Contain(reason));
    }

    private sealed class HeardLog : ILoggerFactory, ILogger
    {
        public ConcurrentQueue<string> Lines { get; } = new();

        public ILogger CreateLogger(string categoryName) => this;

        public void AddProvider(ILoggerProvider provider)
        {
        }

        public IDisposable? BeginScope<TState>(TState state) where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => true;

        public void Log<TState>(
            LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter) =>
            Lines.Enqueue(formatter(state, exception));

        public void Dispose()
        {
        }
    }
}
