using Orchestrator.NodeAgent.Runtime;
using Orchestrator.NodeAgent.Runtime.Docker;
using Orchestrator.Tests.Support.Runtime.Docker;

namespace Orchestrator.Tests.Unit.Runtime.Docker;

public sealed class ImagePullerTests
{
    private static readonly TimeSpan StallTimeout = TimeSpan.FromMinutes(2);

    [Test]
    public async Task A_stalled_pull_is_aborted_although_the_engine_responds()
    {
        var (clock, never) = (new FakeTimeProvider(), new TaskCompletionSource());
        await using var engine = await FakeEngine.StartAsync(async context =>
        {
            if (context.Request.Path.Value!.EndsWith("/images/create", StringComparison.Ordinal))
                await never.Task.WaitAsync(context.RequestAborted);
            await context.Json("{}");
        });
        using var client = engine.Client(time: clock);
        await client.NegotiateAsync(default);
        var pull = new ImagePuller(client, clock).PullAsync("app", "", () => { }, default);
        for (var i = 0; i < 16; i++)
        {
            await clock.UntilTimerAsync(StallTimeout);
            clock.Advance(StallTimeout);
        }
        var failure = await Failing.Of(() => pull);
        Assert.That(failure.Failure, Is.EqualTo(RuntimeFailure.Unavailable));
        Assert.That(failure.Message, Is.EqualTo("the pull of app has stalled: no progress for 32 minutes"));
    }

    [TestCase(true, TestName = "An_engine_that_unpacks_a_layer_in_silence_is_waited_for_as_long_as_it_answers")]
    [TestCase(false, TestName = "A_pull_of_an_engine_that_does_not_answer_any_more_is_given_up")]
    public async Task Silent_pulls(bool answers)
    {
        var (clock, unpacked) = (new FakeTimeProvider(), new TaskCompletionSource());
        await using var engine = await FakeEngine.StartAsync(async context =>
        {
            if (context.Request.Path.Value!.EndsWith("/images/create", StringComparison.Ordinal))
                await unpacked.Task;
            else if (!answers)
                await context.Hang();
            await context.Json("{}");
        });
        using var client = engine.Client(time: clock);
        await client.NegotiateAsync(default);
        var pull = new ImagePuller(client, clock).PullAsync("app", "", () => { }, default);
        for (var i = 0; i < (answers ? 10 : 1); i++)
        {
            await clock.UntilTimerAsync(StallTimeout);
            clock.Advance(StallTimeout);
        }
        if (!answers)
        {
            await clock.UntilTimerAsync(client.ResponseTimeout);
            clock.Advance(client.ResponseTimeout);
            Assert.That((await Failing.Of(() => pull)).Failure, Is.EqualTo(RuntimeFailure.Unavailable));
            return;
        }
        await Eventually.True("a question after each silence",
            () => engine.Requests.Count(request => request.EndsWith("/_ping", StringComparison.Ordinal)) == 10);
        unpacked.SetResult();
        await pull.WaitAsync(TimeSpan.FromSeconds(20));
    }
}
