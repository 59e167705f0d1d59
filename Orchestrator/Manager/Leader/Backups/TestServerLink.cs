using Orchestrator.Core.Serialization;

namespace Orchestrator.Manager.Leader.Backups;

/// <summary>The manager's end of a <see cref="TestServerStreamRequest"/>. Its polls keep the server running.</summary>
internal sealed class TestServerLink : IAsyncDisposable
{
    /// <summary>For the removal of the server, which may have written many files.</summary>
    private static readonly TimeSpan CloseTimeout = TimeSpan.FromMinutes(2);

    private readonly NodeStream _stream;
    private readonly TimeProvider _time;
    private readonly CancellationTokenSource _stop = new();
    private readonly CancellationTokenSource _ended = new();
    private readonly Task _polling;
    private volatile TestServerReport _report = new();

    /// <param name="stream">disposed with the link</param>
    public TestServerLink(NodeStream stream, IEnumerable<SecretOrConfigContent> files, TimeProvider time)
    {
        (_stream, _time) = (stream, time);
        _polling = PollAsync(files);
    }

    public TestServerReport Report => _report;

    /// <summary>Cancelled when <see cref="Report"/> has become final.</summary>
    public CancellationToken Ended => _ended.Token;

    /// <summary>Waits until the node has removed the server, so that the next test does not overlap it.</summary>
    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAndDisposeAsync(_polling);
        _ended.Dispose();
        await _stream.DisposeAsync();
    }

    private async Task PollAsync(IEnumerable<SecretOrConfigContent> files)
    {
        try
        {
            foreach (var file in files)
                using (var deadline = new Deadline(TestServerStreamRequest.PollTimeout, _time, _stop.Token))
                    await FrameStream.WriteFrameAsync(_stream, new TestServerInput { File = file }, deadline.Token);
            while (!_stop.IsCancellationRequested && !(_report = await RequestReportAsync()).HasEnded)
                await Task.Delay(TestServerStreamRequest.PollInterval, _time, _stop.Token)
                    .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await _ended.CancelAsync();
            using var closing = new Deadline(CloseTimeout, _time, CancellationToken.None);
            await _stream.CompleteWritesAsync(closing.Token);
            await _stream.CopyToAsync(Stream.Null, closing.Token);
        }
        catch (Exception e) when (e is IOException or InvalidDataException or OperationCanceledException)
        {
            if (!_report.HasEnded)
                _report = new() { State = TestServerState.Interrupted, Message = "the connection was lost" };
            await _ended.CancelAsync();
        }
    }

    /// <summary>Not cancelled by the disposal, because a cancelled read leaves the stream unusable.</summary>
    private async Task<TestServerReport> RequestReportAsync()
    {
        using var deadline = new Deadline(TestServerStreamRequest.PollTimeout, _time, CancellationToken.None);
        await FrameStream.WriteFrameAsync(_stream, new TestServerInput(), deadline.Token);
        return await FrameStream.ReadFrameAsync<TestServerReport>(
            _stream, TestServerStreamRequest.MaxFrameBytes, deadline.Token) ?? throw new EndOfStreamException();
    }
}
