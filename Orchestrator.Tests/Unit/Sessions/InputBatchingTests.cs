using System.IO.Pipelines;
using Orchestrator.Manager.Sessions;

namespace Orchestrator.Tests.Unit.Sessions;

[CancelAfter(60_000)]
public sealed class InputBatchingTests
{
    [TestCase(InputBatching.MinSessions, true, 1000, true)]
    [TestCase(InputBatching.MinSessions, true, 1, false)]
    [TestCase(InputBatching.MinSessions, false, 1000, false)]
    [TestCase(InputBatching.MinSessions - 2, true, 1000, false)]
    public async Task Only_an_idle_session_among_many_is_held(
        int others, bool hasSession, int idleMs, bool isHeld, CancellationToken ct)
    {
        var (time, pipe) = (new FakeTimeProvider(), new Pipe());
        var batching = new InputBatching(time);
        for (var other = 0; other < others; other++)
            new InputBatching.Reader(new Pipe().Reader, batching).BeginSession();
        var reader = new InputBatching.Reader(pipe.Reader, batching);
        if (hasSession)
            reader.BeginSession();

        var reading = reader.ReadAsync(ct).AsTask();
        time.Advance(TimeSpan.FromMilliseconds(idleMs));
        await pipe.Writer.WriteAsync(new byte[3], ct);
        if (isHeld)
        {
            await time.UntilTimerAsync(InputBatching.Interval);
            Assert.That(reading.IsCompleted, Is.False);
            time.Advance(InputBatching.Interval);
        }

        Assert.That((await reading.WaitAsync(ct)).Buffer.Length, Is.EqualTo(3));
    }
}
