using Microsoft.Extensions.Logging;

namespace Orchestrator.Manager.LogArchive;

/// <summary>Copies the blocks that this manager lacks from each other manager. Nodes send to all managers, so it finds
/// something only after this manager has joined, was away for long, or has lost files.</summary>
/// <param name="managers">the <c>ip:port</c> of the others</param>
internal sealed partial class ArchiveRepair(
    ArchiveStore archive, Func<IEnumerable<string>> managers,
    Func<string, ArchiveInventory, CancellationToken, Task<ArchiveBatch>> copy, TimeProvider time, ILogger logger)
{
    /// <summary>Limits the copy to about 16 MiB/s, so that the disk stays responsive for the Raft log.</summary>
    private static readonly TimeSpan BatchInterval = TimeSpan.FromMilliseconds(250);

    private static readonly TimeSpan StartInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan Interval = TimeSpan.FromMinutes(5);

    private readonly MonotonicClock _clock = new(time);
    private readonly Dictionary<string, DateTimeOffset> _nextCopyAt = new(StringComparer.Ordinal);

    public async Task RunAsync(CancellationToken ct)
    {
        // Until the limits are known, this manager may not know the other managers either.
        while (archive.Limits is null)
            await Task.Delay(BatchInterval, time, ct);
        while (true)
        {
            var hasMore = await RoundAsync(ct);
            var idle = archive.IsCopied ? RetryInterval : StartInterval;
            await Task.Delay(hasMore ? BatchInterval : time.UntilNext(idle), time, ct);
        }
    }

    /// <summary>Copies one batch from each manager that is due.</summary>
    /// <returns>whether some manager has more</returns>
    internal async Task<bool> RoundAsync(CancellationToken ct)
    {
        var others = managers().Where(manager => manager.Length > 0).ToList();
        foreach (var former in _nextCopyAt.Keys.Except(others).ToList())
            _nextCopyAt.Remove(former);
        if (others.Count == 0)
            archive.IsOnlyCopy = true;
        var (hasMore, hasEnded) = (false, others.Count == 0);
        foreach (var manager in others.Where(manager => _nextCopyAt.GetValueOrDefault(manager) <= _clock.Now))
        {
            try
            {
                if (await CopyAsync(manager, ct))
                    hasMore = true;
                else
                    (_nextCopyAt[manager], hasEnded) = (_clock.Now + Interval, true);
            }
            catch (IOException e)
            {
                LogNotCopied(logger, manager, e.Message);
                _nextCopyAt[manager] = _clock.Now + RetryInterval;
            }
        }
        if (!archive.IsOnlyCopy || others.Count == 0) // otherwise it describes the copy that this manager serves
            archive.IsTransferring = hasMore;
        archive.IsCopied = !hasMore && (archive.IsCopied || hasEnded);
        return hasMore;
    }

    private async Task<bool> CopyAsync(string manager, CancellationToken ct)
    {
        var batch = await copy(manager, ArchiveCopy.InventoryOf(await archive.ReadIndexAsync(ct), archive.Cutoff), ct);
        await archive.AppendAsync(batch.Blocks, areCopies: true, ct);
        return batch.HasMore;
    }

    [LoggerMessage(LogLevel.Debug, "the log archive was not copied from the manager at {Manager}: {Why}")]
    private static partial void LogNotCopied(ILogger logger, string manager, string why);
}
