using Orchestrator.Core.Serialization;

namespace Orchestrator.Manager.Leader.Backups;

/// <summary>The manager's end of a restic stream: receives reports while it sends heartbeats and input.</summary>
internal sealed class ResticExchange(INodeStreams streams, TimeProvider time)
{
    /// <summary>Longer than the agent's heartbeat timeout, so that restic stops before the manager gives up.</summary>
    private static readonly TimeSpan IdleTimeout = ResticStreamRequest.HeartbeatTimeout * 1.5;

    public delegate Task Sink(ReadOnlyMemory<byte> data, CancellationToken ct);

    /// <summary>Produces the data to back up. If it throws, no snapshot is saved.</summary>
    public Func<Sink, CancellationToken, Task>? Input { get; init; }

    /// <summary>Receives the restored data.</summary>
    public Sink? Output { get; init; }

    public Action<ResticReport>? Progress { get; init; }

    /// <exception cref="NodeStreamException">the node is unavailable</exception>
    /// <exception cref="IOException">the connection was lost</exception>
    public async Task<ResticResult> RunAsync(NodeId node, ResticStreamRequest request, CancellationToken ct)
    {
        await using var stream = await streams.OpenAsync(node, request, ct);
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(ct);
        using var writeLock = new SemaphoreSlim(1);
        var (result, heartbeats, input) = (ReceiveAsync(stream, stop.Token), SendHeartbeatsAsync(), SendInputAsync());
        try
        {
            var inputEndedFirst = await Task.WhenAny(result, input) == input;
            // If sending failed with an IOException, keep receiving: restic's own error may still arrive.
            if (inputEndedFirst && input.Exception?.InnerException is not IOException)
            {
                var isLargeEnough = await input; // rethrows any other failure of the input
                if (!isLargeEnough) // the data appears to have been wiped
                    return new() { Error = "the dump is less than half as large as the last one", IsEmptied = true };
            }
            return await result;
        }
        finally
        {
            await stop.CancelAndWaitAsync(result, heartbeats, input);
        }

        async Task SendAsync(ResticInput frame)
        {
            using var permit = await writeLock.AcquireAsync(stop.Token);
            await FrameStream.WriteFrameAsync(stream, frame, stop.Token);
        }

        async Task SendHeartbeatsAsync()
        {
            while (true)
            {
                await Task.Delay(ResticStreamRequest.HeartbeatInterval, time, stop.Token);
                await SendAsync(new ResticInput());
            }
        }

        // Returns false if the input is too small. No end frame is sent then, so the node saves no snapshot.
        async Task<bool> SendInputAsync()
        {
            if (Input is null)
                return true;
            var bytes = 0L;
            await Input((data, _) =>
            {
                bytes += data.Length;
                return SendAsync(new ResticInput { Data = data });
            }, stop.Token);
            if (bytes < request.MinDumpBytes)
                return false;
            await SendAsync(new ResticInput { IsEnd = true });
            return true;
        }
    }

    /// <summary>Runs the request, and returns a connection failure as the result's error instead of throwing.</summary>
    public async Task<ResticResult> TryAsync(NodeId node, ResticStreamRequest request, CancellationToken ct)
    {
        try
        {
            return await RunAsync(node, request, ct);
        }
        catch (Exception e) when (e is NodeStreamException or IOException)
        {
            return new ResticResult { Error = $"cannot run restic: {e.Message}" };
        }
    }

    public ResticSender Sender(NodeId node) => (request, ct) => RunAsync(node, request, ct);

    /// <inheritdoc cref="TryAsync"/>
    public ResticSender TrySender(NodeId node) => (request, ct) => TryAsync(node, request, ct);

    private async Task<ResticResult> ReceiveAsync(NodeStream stream, CancellationToken ct)
    {
        while (true)
        {
            var report = await ReadAsync(stream, ct);
            if (report.Result is { } result)
                return result;
            Progress?.Invoke(report);
            if (!report.Data.IsEmpty && Output is { } output)
                await output(report.Data, ct);
        }
    }

    private async Task<ResticReport> ReadAsync(NodeStream stream, CancellationToken ct)
    {
        using var deadline = new Deadline(IdleTimeout, time, ct);
        try
        {
            return await FrameStream.ReadFrameAsync<ResticReport>(
                stream, ResticStreamRequest.MaxFrameBytes, deadline.Token)
                ?? throw new IOException("the node closed the connection");
        }
        catch (Exception e) when (e is InvalidDataException
            || (e is OperationCanceledException && !ct.IsCancellationRequested))
        {
            throw new IOException(e is InvalidDataException ? e.Message : "the node stopped responding", e);
        }
    }
}
