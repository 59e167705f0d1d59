using Orchestrator.NodeAgent.Runtime;
using Orchestrator.NodeAgent.Runtime.Docker;
using Orchestrator.Tests.Support.Runtime.Docker;

namespace Orchestrator.Tests.Unit.Runtime.Docker;

internal sealed class EngineShutdownTests
{
    [TestCase(99, 1, false, ExpectedResult = false, TestName = "An_exit_under_the_present_engine_is_a_completion")]
    [TestCase(101, 1, false, ExpectedResult = true, TestName = "An_exit_before_the_oldest_event_is_an_interruption")]
    [TestCase(101, 0, true, ExpectedResult = false, TestName = "An_engine_with_live_restore_interrupts_nothing")]
    [TestCase(101, 256, false, ExpectedResult = false, TestName = "A_full_event_buffer_proves_no_interruption")]
    [TestCase(101, 0, true, false, ExpectedResult = true, TestName = "The_restart_that_enables_live_restore_interrupts")]
    [TestCase(101, 0, true, null, ExpectedResult = true, TestName = "Live_restore_first_seen_after_the_exit_proves_nothing")]
    [TestCase(99, 1, true, null, ExpectedResult = false, TestName = "A_restart_of_the_daemon_alone_interrupts_nothing")]
    public async Task<bool> An_exit_at_second_100(long eventSecond, int events, bool liveRestore, bool? before = true)
    {
        var time = new FakeTimeProvider();
        eventSecond += time.GetUtcNow().ToUnixTimeSeconds() - 90;
        await using var engine = await FakeEngine.StartAsync(context => context.Json(
            context.Request.Path.Value!.EndsWith("/info", StringComparison.Ordinal)
                ? $$"""{"LiveRestoreEnabled":{{(liveRestore ? "true" : "false")}}}"""
                : string.Concat(Enumerable.Repeat($$"""{"timeNano":{{eventSecond}}000000000}""", events))));
        using var client = engine.Client();
        var finished = time.GetUtcNow().AddSeconds(10);
        var ended = new ContainerObservation("c", new TaskId("t"), ContainerState.Exited) { FinishedAt = finished };
        var shutdown = new EngineShutdown(client, time);
        if (before is { } wasEnabled)
            shutdown.NoteLiveRestore(wasEnabled);
        time.Advance(TimeSpan.FromSeconds(20));
        shutdown.NoteLiveRestore(liveRestore);
        return await shutdown.HasEndedAsync(ended, CancellationToken.None);
    }
}
