using System.Threading.Channels;
using Microsoft.Extensions.Logging.Abstractions;
using Orchestrator.Agents.Sinks;
using Orchestrator.Model;
using Orchestrator.Tests.Builders;
using Orchestrator.Tests.Runtime.Processes;

namespace Orchestrator.Tests.Agents.Sinks;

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
        var id = await runtime.PrepareAsync(ProcessHost.Shell("true"), stop.Token);
        await runtime.StartAsync(id, stop.Token);
        var queue = Channel.CreateBounded<SinkEntry>(0);
        var reading = new SinkReader(new() { Id = id }, runtime, new SinkProgress("", NullLogger.Instance), queue.Writer, clock)
            .RunAsync(stop.Token);

        await queue.Reader.WaitToReadAsync(stop.Token);
        clock.Advance(TimeSpan.FromMilliseconds(milliseconds));
        await queue.Reader.ReadAsync(stop.Token);
        if (readings > 1)
        {
            await clock.UntilTimerAsync(TimeSpan.FromSeconds(1));
            clock.Advance(TimeSpan.FromSeconds(1));
        }

        Assert.That(((await queue.Reader.ReadAsync(stop.Token)).Line!.Stream, runtime.CountOf("logs")), Is.EqualTo((next, readings)));
        await stop.CancelAsync();
        Assert.That(async () => await reading, Throws.InstanceOf<OperationCanceledException>());
    }
}
