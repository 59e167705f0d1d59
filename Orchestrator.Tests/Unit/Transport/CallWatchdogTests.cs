using Orchestrator.Core.Transport;

namespace Orchestrator.Tests.Unit.Transport;

[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class CallWatchdogTests
{
    private readonly FakeTimeProvider _time = new();
    private readonly TaskCompletionSource _call = new();
    private readonly TaskCompletionSource _body = new();

    [Test]
    public async Task An_active_call_has_no_timeout()
    {
        var waiting = new CallWatchdog(_time).RunAsync(_ => _call.Task, CancellationToken.None);

        _time.Advance(TimeSpan.FromDays(1));
        Assert.That(waiting.IsCompleted, Is.False);

        _call.SetResult();
        await waiting.WaitAsync(Eventually.Patience);
    }

    [Test]
    public async Task A_call_that_hangs_after_its_body_ends_is_abandoned()
    {
        var end = new CallWatchdog(_time);
        var waiting = end.RunAsync(_ => _call.Task, CancellationToken.None);
        var body = end.WatchBodyAsync(_body.Task);
        _body.SetException(new IOException("cut"));

        await Eventually.True("the end of the body", () => body.IsFaulted);
        await AssertAbandonedAsync(waiting);
    }

    [Test]
    public async Task A_call_that_ignores_cancellation_is_abandoned()
    {
        using var cancellation = new CancellationTokenSource();
        var canceled = new TaskCompletionSource();
        var waiting = new CallWatchdog(_time).RunAsync(
            ct =>
            {
                ct.Register(canceled.SetResult);
                return _call.Task;
            },
            cancellation.Token);
        await cancellation.CancelAsync();

        await AssertAbandonedAsync(waiting);
        await canceled.Task.WaitAsync(Eventually.Patience);
    }

    [Test]
    public async Task A_call_that_fails_after_its_body_throws_its_own_exception()
    {
        var end = new CallWatchdog(_time);
        var waiting = end.RunAsync(_ => _call.Task, CancellationToken.None);
        _body.SetResult();
        await end.WatchBodyAsync(_body.Task);
        _call.SetException(new TimeoutException("the call's own"));

        Assert.That(async () => await waiting.WaitAsync(Eventually.Patience), Throws.TypeOf<TimeoutException>());
    }

    private async Task AssertAbandonedAsync(Task waiting)
    {
        await Eventually.True("an end", () =>
        {
            _time.Advance(CallWatchdog.Limit);
            return waiting.IsCompleted;
        });
        Assert.That(async () => await waiting, Throws.InstanceOf<IOException>());
    }
}
