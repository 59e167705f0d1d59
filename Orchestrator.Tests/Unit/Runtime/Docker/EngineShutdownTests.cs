using Orchestrator.NodeAgent.Runtime;
using Orchestrator.NodeAgent.Runtime.Docker;
using Orchestrator.Tests.Support.Runtime.Docker;

namespace Orchestrator.Tests.Unit.Runtime.Docker;

internal sealed class EngineShutdownTests
{
    [TestCase(94, 1, false, ExpectedResult = false, TestName = "An_exit_under_the_present_engine_is_a_completion")]
    [TestCase(101, 1, false, ExpectedResult = true, TestName = "An_exit_before_the_oldest_event_is_an_interruption")]
    [TestCase(99, 1, false, ExpectedResult = true, TestName = "A_container_that_the_engine_stops_after_its_crash_is_interrupted")]
    [TestCase(101, 0, true, ExpectedResult = false, TestName = "An_engine_with_live_restore_interrupts_nothing")]
    [TestCase(101, 256, false, ExpectedResult = false, TestName = "A_full_event_buffer_proves_no_interruption")]
    [TestCase(101, 0, true, false, ExpectedResult = true, TestName = "The_restart_that_enables_live_restore_interrupts")]
    [TestCase(101, 0, true, null, ExpectedResult = true, TestName = "Live_restore_first_seen_after_the_exit_proves_nothing")]
    [TestCase(99, 1, true, null, ExpectedResult = false, TestName = "A_restart_of_the_daemon_alone_interrupts_nothing")]
    public Task<bool> An_exit_at_second_100(long eventSecond, int events, bool liveRestore, bool? before = true) =>
        HasEndedAsync(Events(eventSecond, events), liveRestore, before);

    [TestCase(94, ExpectedResult = false)]
    [TestCase(101, ExpectedResult = true)]
    [TestCase(5000, ExpectedResult = false)]
    public Task<bool> With_a_full_event_buffer_the_default_network_shows_the_start_of_the_engine(long created) =>
        HasEndedAsync(Events(102, 256), bridgeSecond: created);

    [Test]
    public async Task A_container_that_the_present_engine_has_started_is_not_interrupted() =>
        Assert.That(await HasEndedAsync(Events(96, 1, "start")), Is.False);

    private static DateTimeOffset At(long second) => new FakeTimeProvider().GetUtcNow().AddSeconds(second - 90);

    private static string Events(long second, int count, string action = "die") => string.Concat(Enumerable.Repeat(
        $$"""{"Action":"{{action}}","Actor":{"ID":"c"},"timeNano":{{At(second).ToUnixTimeSeconds()}}000000000}""", count));

    /// <summary>The container ran from second 95 to 100, and is checked at second 110.</summary>
    private static async Task<bool> HasEndedAsync(string events, bool liveRestore = false, bool? before = true, long bridgeSecond = 0)
    {
        var time = new FakeTimeProvider();
        await using var engine = await FakeEngine.StartAsync(context => context.Json(context.Request.Path.Value!.Split('/')[^1] switch
        {
            "info" => $$"""{"LiveRestoreEnabled":{{(liveRestore ? "true" : "false")}}}""",
            "bridge" => $$"""{"Created":"{{At(bridgeSecond).ToOffset(TimeSpan.FromHours(2)):O}}"}""",
            _ => events,
        }));
        using var client = engine.Client();
        var ended = new ContainerObservation("c", new TaskId("t"), ContainerState.Exited) { StartedAt = At(95), FinishedAt = At(100) };
        var shutdown = new EngineShutdown(client, time);
        if (before is { } wasEnabled)
            shutdown.SetLiveRestore(wasEnabled);
        time.Advance(TimeSpan.FromSeconds(20));
        shutdown.SetLiveRestore(liveRestore);
        return await shutdown.EndedWithEngineAsync(ended, CancellationToken.None);
    }
}
