using System.IO.Pipelines;
using Microsoft.AspNetCore.Connections;

namespace Orchestrator.Manager.Sessions;

/// <summary>
/// Holds the input of many sessions briefly, so that it is processed in batches. A packet that is processed alone wakes
/// several threads, and finds none of the code of TLS and HTTP/2 in the processor's caches.
/// </summary>
internal sealed class InputBatching(TimeProvider time)
{
    /// <summary>Fewer sessions would not fill a batch.</summary>
    public const int MinSessions = 250;

    public static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(20);

    private readonly Lock _gate = new();
    private Task _batch = Task.CompletedTask;
    private int _sessions;

    /// <summary>Connection middleware, before TLS. It adds the feature <see cref="Reader"/>.</summary>
    public ConnectionDelegate Wrap(ConnectionDelegate next) => async connection =>
    {
        var transport = connection.Transport;
        var reader = new Reader(transport.Input, this);
        connection.Features.Set(reader);
        connection.Transport = new Pipes(reader, transport.Output);
        try
        {
            await next(connection);
        }
        finally
        {
            connection.Transport = transport;
        }
    };

    private async ValueTask<ReadResult> HoldAsync(PipeReader input, ValueTask<ReadResult> reading, CancellationToken ct)
    {
        var start = time.GetTimestamp();
        var result = await reading;
        // A busy connection is not held, because flow control would turn the delay into a limit of its throughput.
        if (time.GetElapsedTime(start) < Interval || result.IsCanceled || result.IsCompleted)
            return result;
        // The buffer is read again afterwards, since the connection may end and release it meanwhile.
        input.AdvanceTo(result.Buffer.Start);
        await NextBatchAsync();
        return await input.ReadAsync(ct);
    }

    private Task NextBatchAsync()
    {
        lock (_gate)
        {
            if (_batch.IsCompleted)
                _batch = Task.Delay(Interval, time, CancellationToken.None);
            return _batch;
        }
    }

    /// <summary>The input of one connection. Without a session, as for Raft, it is never held.</summary>
    internal sealed class Reader(PipeReader input, InputBatching batching) : PipeReader
    {
        private volatile bool _hasSession;

        public void BeginSession()
        {
            _hasSession = true;
            Interlocked.Increment(ref batching._sessions);
        }

        public void EndSession()
        {
            _hasSession = false;
            Interlocked.Decrement(ref batching._sessions);
        }

        public override ValueTask<ReadResult> ReadAsync(CancellationToken cancellationToken = default)
        {
            var reading = input.ReadAsync(cancellationToken);
            if (reading.IsCompleted || !_hasSession || Volatile.Read(ref batching._sessions) < MinSessions)
                return reading;
            return batching.HoldAsync(input, reading, cancellationToken);
        }

        public override bool TryRead(out ReadResult result) => input.TryRead(out result);

        public override void AdvanceTo(SequencePosition consumed) => input.AdvanceTo(consumed);

        public override void AdvanceTo(SequencePosition consumed, SequencePosition examined) =>
            input.AdvanceTo(consumed, examined);

        public override void CancelPendingRead() => input.CancelPendingRead();

        public override void Complete(Exception? exception = null) => input.Complete(exception);
    }

    private sealed record Pipes(PipeReader Input, PipeWriter Output) : IDuplexPipe;
}
