using Orchestrator.Core.Transport;

namespace Orchestrator.Tests.Unit.Transport;

public sealed class PushContentTests
{
    [Test]
    public async Task An_unread_body_ends_normally_without_canceling_the_response()
    {
        using var reading = new CancellationTokenSource();
        using var unread = new CancellationTokenSource();
        using var call = new CancellationTokenSource();
        var writing = WriteAsync(reading, unread, call);
        Assert.That(writing.IsCompleted, Is.False);
        await unread.CancelAsync();
        await writing.WaitAsync(TimeSpan.FromSeconds(20));
        Assert.That(reading.IsCancellationRequested, Is.False);
    }

    [Test]
    public async Task A_canceled_call_ends_its_body_and_then_the_response_read()
    {
        using var reading = new CancellationTokenSource();
        using var unread = new CancellationTokenSource();
        using var call = new CancellationTokenSource();
        var ended = new TaskCompletionSource();
        var writing = WriteAsync(reading, unread, call);
        reading.Token.Register(() => ended.SetResult());
        await call.CancelAsync();
        await writing.WaitAsync(TimeSpan.FromSeconds(20));
        await ended.Task.WaitAsync(TimeSpan.FromSeconds(20));
    }

    [Test]
    public void A_writer_that_fails_ends_the_reading()
    {
        using var reading = new CancellationTokenSource();
        Assert.That(
            async () => await PushContent.WriteBodyAsync(_ => throw new IOException("cut"), reading, default, default),
            Throws.InstanceOf<IOException>());
        Assert.That(() => reading.IsCancellationRequested, Is.True.After(20).Seconds.PollEvery(5).MilliSeconds);
    }

    [Test]
    public async Task A_body_whose_writer_fails_ends_cleanly()
    {
        using var content = new PushContent(async (stream, ct) =>
        {
            await stream.WriteAsync(new byte[3], ct);
            throw new IOException("cut");
        });
        Assert.That(await content.ReadAsByteArrayAsync(), Has.Length.EqualTo(3));
    }

    private static Task WriteAsync(
        CancellationTokenSource reading, CancellationTokenSource unread, CancellationTokenSource call) =>
        PushContent.WriteBodyAsync(
            ct => new TaskCompletionSource().Task.WaitAsync(ct), reading, unread.Token, call.Token);
}
