using System.Collections.Concurrent;
using Orchestrator.Raft.Log;

namespace Orchestrator.Tests.Unit.Raft.Log;

public sealed class DiskQueueTests
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30);

    [Test]
    public async Task Work_runs_one_after_the_other_in_the_order_it_came()
    {
        await using var queue = new DiskQueue();
        var (running, most, order) = (0, 0, new ConcurrentQueue<int>());
        for (var round = 0; round < 100; round++)
        {
            var first = 3 * round;
            await Task.WhenAll(Enumerable.Range(first, 3).Select(number => queue.RunAsync(() =>
            {
                most = Math.Max(most, Interlocked.Increment(ref running));
                order.Enqueue(number);
                Interlocked.Decrement(ref running);
            }))).WaitAsync(Timeout);
        }
        Assert.That(order, Is.EqualTo(Enumerable.Range(0, 300)));
        Assert.That(most, Is.EqualTo(1));
    }

    [Test]
    public async Task An_exception_fails_only_its_own_work_item()
    {
        await using var queue = new DiskQueue();
        var failed = queue.RunAsync(() => throw new LogException(LogFailure.InputOutput, "broken"));
        var ran = false;
        await queue.RunAsync(() => ran = true).WaitAsync(Timeout);
        Assert.That(ran);
        Assert.That(async () => await failed, Throws.TypeOf<LogException>().With.Message.EqualTo("broken"));
    }

    [Test]
    public async Task Dispose_drains_the_queue_and_rejects_new_work()
    {
        var queue = new DiskQueue();
        using var disk = new ManualResetEventSlim();
        var work = new[] { queue.RunAsync(() => disk.Wait(Timeout)), queue.RunAsync(() => { }) };
        var end = queue.DisposeAsync();
        Assert.That(() => queue.RunAsync(() => { }), Throws.TypeOf<ObjectDisposedException>());
        Assert.That((end.IsCompleted, work[1].IsCompleted), Is.EqualTo((false, false)));
        disk.Set();
        await end.AsTask().WaitAsync(Timeout);
        Assert.That(work.All(each => each.IsCompletedSuccessfully));
        await queue.DisposeAsync().AsTask().WaitAsync(Timeout);
    }

    [Test]
    public async Task A_full_queue_blocks_the_producer()
    {
        await using var queue = new DiskQueue();
        using var disk = new ManualResetEventSlim();
        using var started = new ManualResetEventSlim();
        var first = queue.RunAsync(() =>
        {
            started.Set();
            disk.Wait(Timeout);
        });
        Assert.That(started.Wait(Timeout));
        var taken = 0;
        var producer = Task.Factory.StartNew(() =>
        {
            for (var i = 0; i < 20; i++)
            {
                queue.RunAsync(() => { });
                Interlocked.Increment(ref taken);
            }
        }, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
        await Eventually.True("a full queue", () => Volatile.Read(ref taken) == 8);
        Assert.That((producer.IsCompleted, first.IsCompleted), Is.EqualTo((false, false)));
        disk.Set();
        await producer.WaitAsync(Timeout);
    }
}
