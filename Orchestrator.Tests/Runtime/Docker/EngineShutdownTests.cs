using Orchestrator.Model;
using Orchestrator.Runtime;
using Orchestrator.Runtime.Docker;

namespace Orchestrator.Tests.Runtime.Docker;

internal sealed class EngineShutdownTests
{
    [TestCase(99, 1, false, ExpectedResult = false, TestName = "An_exit_under_the_present_engine_is_a_completion")]
    [TestCase(101, 1, false, ExpectedResult = true, TestName = "An_exit_before_the_oldest_event_is_an_interruption")]
    [TestCase(101, 0, true, ExpectedResult = false, TestName = "An_engine_with_live_restore_interrupts_nothing")]
    [TestCase(101, 256, false, ExpectedResult = false, TestName = "A_full_event_buffer_proves_no_interruption")]
    [TestCase(101, 0, true, true, ExpectedResult = true, TestName = "The_restart_that_enables_live_restore_interrupts")]
    public async Task<bool> An_exit_at_second_100(int eventSecond, int events, bool liveRestore, bool wasDisabled = false)
    {
        await using var engine = await FakeEngine.StartAsync(context => context.Json(
            context.Request.Path.Value!.EndsWith("/info", StringComparison.Ordinal)
                ? $$"""{"LiveRestoreEnabled":{{(liveRestore ? "true" : "false")}}}"""
                : string.Concat(Enumerable.Repeat($$"""{"timeNano":{{eventSecond}}000000000}""", events))));
        using var client = engine.Client();
        var finished = DateTimeOffset.FromUnixTimeSeconds(100);
        var ended = new ContainerObservation("c", new TaskId("t"), ContainerState.Exited) { FinishedAt = finished };
        var shutdown = new EngineShutdown(client, TimeProvider.System);
        shutdown.NoteLiveRestore(!wasDisabled);
        shutdown.NoteLiveRestore(liveRestore);
        return await shutdown.HasEndedAsync(ended, CancellationToken.None);
    }
}
