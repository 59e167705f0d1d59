using System.Threading.Channels;
using Microsoft.Extensions.Logging.Abstractions;
using Orchestrator.NodeAgent.Plugins;
using Orchestrator.Tests.Support.Runtime.Processes;
using Orchestrator.Tests.Unit.Builders;

namespace Orchestrator.Tests.Unit.Plugins;

public sealed class SinkReaderTests
{
    /// <summary>Each reading of the fake log starts at the current time, as after a rotation.</summary>
    [TestCase(500, LogStream.Stdout, 1)]
    [TestCase(5000, LogStream.System, 2)]
    public async Task Only_a_long_pause_makes_the_reader_check_for_rotation(int milliseconds, LogStream next, int readings)
    {
        var clock = new FakeTimeProvider();
        await using var runtime = new FakeRuntime(clock) { LogLines = 2 };
        using var stop = new CancellationTokenSource(Eventually.Patience);
        var (_, queue, reading) = await PauseAsync(runtime, clock, stop.Token, milliseconds);

        await queue.ReadAsync(stop.Token);
        if (readings > 1)
        {
            await clock.UntilTimerAsync(TimeSpan.FromSeconds(1));
            clock.Advance(TimeSpan.FromSeconds(1));
        }

        Assert.That(((await queue.ReadAsync(stop.Token)).Line!.Stream, runtime.CountOf("logs")), Is.EqualTo((next, readings)));
        await stop.CancelAsync();
        Assert.That(async () => await reading, Throws.InstanceOf<OperationCanceledException>());
    }

    [Test]
    public async Task A_late_reader_finishes_the_open_log_of_a_removed_container()
    {
        var clock = new FakeTimeProvider();
        await using var runtime = new FakeRuntime(clock) { LogLines = 2 };
        using var stop = new CancellationTokenSource(Eventually.Patience);
        var (id, queue, reading) = await PauseAsync(runtime, clock, stop.Token);

        await runtime.RemoveAsync(id, stop.Token);
        await queue.ReadAsync(stop.Token);

        Assert.That((await queue.ReadAsync(stop.Token)).Line!.Text.ToArray(), Is.EqualTo("line 2\n"u8.ToArray()));
        await stop.CancelAsync();
        Assert.That(async () => await reading, Throws.InstanceOf<OperationCanceledException>());
    }

    [Test]
    public async Task A_late_reader_reopens_an_idle_log_before_the_next_line()
    {
        var clock = new FakeTimeProvider();
        await using var runtime = new FakeRuntime(clock) { LogLines = 1 };
        using var stop = new CancellationTokenSource(Eventually.Patience);
        var (_, queue, reading) = await PauseAsync(runtime, clock, stop.Token);

        await queue.ReadAsync(stop.Token);
        TimeSpan[] waits = [TimeSpan.FromMilliseconds(500), TimeSpan.FromSeconds(1)];
        foreach (var wait in waits)
        {
            await clock.UntilTimerAsync(wait);
            clock.Advance(wait);
        }
        await queue.ReadAsync(stop.Token);

        Assert.That(runtime.CountOf("logs"), Is.EqualTo(2));
        await stop.CancelAsync();
        Assert.That(async () => await reading, Throws.InstanceOf<OperationCanceledException>());
    }

    /// <summary>Starts a reader, and keeps its first line waiting for the queue.</summary>
    private static async Task<(string Id, ChannelReader<SinkEntry> Queue, Task Reading)> PauseAsync(
        FakeRuntime runtime, FakeTimeProvider clock, CancellationToken ct, int milliseconds = 5000)
    {
        var id = await runtime.PrepareAsync(ProcessHost.Shell("true"), ct);
        await runtime.StartAsync(id, ct);
        var queue = Channel.CreateBounded<SinkEntry>(0);
        var reading = new SinkReader(new() { Id = id }, runtime, new SinkProgress("", NullLogger.Instance), queue.Writer, clock)
            .RunAsync(ct);
        await queue.Reader.WaitToReadAsync(ct);
        clock.Advance(TimeSpan.FromMilliseconds(milliseconds));
        return (id, queue.Reader, reading);
    }
}
