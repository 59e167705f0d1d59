using DotNext.Net.Cluster;
using Microsoft.Extensions.Logging;
using Orchestrator.Raft.Algorithm;
using Orchestrator.Raft.Library;
using Orchestrator.Raft.Transport;
using Orchestrator.Tests.Support.Raft.Algorithm;
using Orchestrator.Tests.Unit.Builders;

namespace Orchestrator.Tests.Unit.Raft.Library;

/// <summary>Failures that the library would keep to itself.</summary>
public sealed class LibraryFailureTests
{
    private static readonly MemberId Self = new(1);

    [Test]
    public async Task A_sole_manager_whose_rounds_have_stopped_commits_in_its_next_term()
    {
        using var directory = new TemporaryDirectory();
        var (core, log) = (new CoreGroup(1)[1].Core, new KeptLog());
        var shared = new SharedCore(core, Self, new NoPeers(), () => { });
        await using var library = await LibraryCluster.StartAsync(shared, directory.Path, log);
        Assert.That(log.Text, Does.Contain("Node started"));
        await CommitAsync(index: 1);

        var startRound = shared.StartRound;
        shared.StartRound = () => { };
        shared.Read(core => core.Propose(new byte[1]));
        for (var ticks = 0; ticks < 1000 && shared.Read(core => core.Role == RaftRole.Leader); ticks++)
            Step(ticks: true);
        Assert.That(shared.Read(core => core.LastStepDown), Is.EqualTo(StepDownCause.StalledCommit));

        shared.StartRound = startRound;
        await CommitAsync(index: 3);

        async Task CommitAsync(ulong index)
        {
            await library.FollowCoreAsync();
            Step(ticks: true);
            await Eventually.TrueAsync(() => Step(ticks: false) >= index, $"the commit of entry {index}");
        }

        ulong Step(bool ticks)
        {
            lock (shared.Lock)
                if (ticks)
                    core.Tick();
            if (shared.TakeReady().Flush is { } flush)
                lock (shared.Lock)
                    core.Flushed(flush);
            return shared.Read(core => core.CommitIndex);
        }
    }

    [Test]
    public void A_failed_read_of_the_library_ends_the_loop()
    {
        var shared = new SharedCore(new CoreGroup(1)[1].Core, Self, new NoPeers(), () => { });
        Assert.Throws<InvariantException>(() => shared.Read<int>(_ => throw new InvariantException("broken")));
        Assert.Throws<InvariantException>(() => shared.TakeReady());
    }

    [Test]
    public void A_swallowed_exception_is_logged_once_and_a_peer_that_is_down_is_not()
    {
        var log = new WarningLog();
        var logger = new LibraryLogger(log);
        using var peer = new LibraryMember(new SharedCore(new CoreGroup(1)[1].Core, Self, new NoPeers(), () => { }), Self);
        var bug = new InvalidOperationException("a bug");
        foreach (var exception in (Exception?[])[null, new MemberUnavailableException(peer), bug, bug])
            logger.Log(LogLevel.Warning, default, "unavailable", exception, (text, _) => text);
        Assert.That(log.Entries, Is.EqualTo(["Error a bug"]));
    }

    private sealed class WarningLog : ILogger
    {
        public List<string> Entries { get; } = [];

        public IDisposable? BeginScope<TState>(TState state) where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => logLevel >= LogLevel.Information;

        public void Log<TState>(
            LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter) =>
            Entries.Add($"{logLevel} {exception?.Message}");
    }
}
