namespace Orchestrator.NodeAgent.LogArchive;

/// <summary>Sends a node's batches to one manager, in order, and tracks which of them are on its disk. The manager
/// flushes only from time to time, so its restart makes the node send the others again.</summary>
internal sealed class SpoolDelivery(
    ArchiveSpool spool, Func<ArchiveBatch, CancellationToken, Task<ArchiveReceipt>> send)
{
    private const int RequestBytes = 1024 * 1024;

    private readonly Queue<(long Batch, long Written)> _unflushed = [];
    private string _instance = "";
    private long _sent;
    private long _durable;

    /// <summary>The last batch that the manager has received. Any thread may read it.</summary>
    public long Sent => Volatile.Read(ref _sent);

    /// <summary>The last batch on the manager's disk. Any thread may read it.</summary>
    public long Durable => Volatile.Read(ref _durable);

    /// <summary>Sends the next batches. Without any, it only fetches a receipt.</summary>
    /// <exception cref="IOException">they were not accepted</exception>
    public async Task StepAsync(CancellationToken ct)
    {
        var (blocks, last) = spool.ReadAfter(Sent, RequestBytes);
        var receipt = await send(new ArchiveBatch { Blocks = blocks }, ct);
        var hasLostBatches = receipt.Instance != _instance && Sent > Durable;
        _instance = receipt.Instance;
        if (hasLostBatches)
        {
            _unflushed.Clear();
            Volatile.Write(ref _sent, Durable);
            return;
        }
        if (last > Sent)
            _unflushed.Enqueue((last, receipt.Written));
        Volatile.Write(ref _sent, last);
        while (_unflushed.TryPeek(out var oldest) && oldest.Written <= receipt.Flushed)
            Volatile.Write(ref _durable, _unflushed.Dequeue().Batch);
    }
}
