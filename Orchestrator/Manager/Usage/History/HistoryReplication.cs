using System.Runtime.InteropServices;
using Microsoft.Extensions.Logging;
using Orchestrator.Control.Usage.History;

namespace Orchestrator.Manager.Usage.History;

/// <param name="Addresses">for the leader, all other managers; for a follower, the leader; empty if unknown</param>
internal sealed record HistorySources(bool IsLeader, ImmutableArray<string> Addresses);

/// <summary>
/// Fills the gaps in this manager's usage history by copying frames: all samples of a time bucket at one resolution.
/// A follower fetches from the leader. The leader fetches from all others before it downsamples, so gaps do not spread.
/// </summary>
internal sealed partial class HistoryReplication(
    HistoryStore history, Func<HistorySources> sources,
    Func<string, HistoryRequest, CancellationToken, Task<byte[]>> fetch, TimeProvider time, ILogger logger)
{
    /// <summary>Limits a round to 40 MiB from each manager, and a backfill to about 4 MiB/s.</summary>
    private const int MaxBatches = 20;

    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan LeaderInterval = TimeSpan.FromMinutes(5);

    private readonly MonotonicClock _clock = new(time);
    private readonly Dictionary<string, DateTimeOffset> _nextFetchAt = new(StringComparer.Ordinal);
    private readonly List<List<HistoryRow>> _finerFrames = []; // reused buffers: the finer frames of one coarse frame
    private readonly List<HistoryRow> _merged = [];
    private HistorySources _sources = new(false, []);

    private long Now => time.GetUtcNow().ToUnixTimeSeconds();

    public async Task RunAsync(CancellationToken ct)
    {
        while (true)
        {
            await RoundAsync(ct);
            await time.WaitForNextAsync(Interval, ct);
        }
    }

    internal async Task RoundAsync(CancellationToken ct)
    {
        var current = sources();
        if (current.IsLeader != _sources.IsLeader || !current.Addresses.SequenceEqual(_sources.Addresses))
            _nextFetchAt.Clear();
        _sources = current;
        var hasMore = false;
        foreach (var manager in current.Addresses)
            if (manager.Length > 0 && _nextFetchAt.GetValueOrDefault(manager) <= _clock.Now)
                hasMore |= await CopyAsync(manager, ct);
        if (current.IsLeader && !hasMore)
            foreach (var tier in HistoryTier.All)
                if (tier.Finer is { } finer)
                    Downsample(finer, tier);
    }

    /// <returns>whether the manager has more frames to copy</returns>
    private async Task<bool> CopyAsync(string manager, CancellationToken ct)
    {
        try
        {
            for (var batch = 0; batch < MaxBatches; batch++)
            {
                var request = HistoryExchange.RequestOf(history, Now);
                var hasMore = HistoryExchange.Store(history, request, await fetch(manager, request, ct));
                if (hasMore && history.IsWritable)
                    continue;
                var followerDelay = history.IsWritable ? TimeSpan.Zero : RetryInterval;
                _nextFetchAt[manager] = _clock.Now + (_sources.IsLeader ? LeaderInterval : followerDelay);
                return false;
            }
            return true;
        }
        catch (Exception e) when (e is IOException or InvalidDataException)
        {
            LogNotCopied(logger, manager, e.Message);
            _nextFetchAt[manager] = _clock.Now + RetryInterval;
            return false;
        }
    }

    private void Downsample(HistoryTier finer, HistoryTier coarser)
    {
        // A frame is stored up to one step late, so the data is complete only up to the newest stored frame.
        // If no frames arrive, anything older than one coarse step counts as complete too.
        var now = Now;
        var newest = history.FrameStarts(HistoryTier.Finest).Where(start => start <= now).DefaultIfEmpty().Max();
        var completeUntil = Math.Max(newest + HistoryTier.Finest.Step, now - coarser.Step);
        var missing = history.FrameStarts(finer).Select(start => HistoryTier.Floor(start, coarser.Step))
            .Where(start => start + coarser.Step <= completeUntil && start >= now - coarser.Retention)
            .Where(start => !history.Has(coarser, start)).Distinct().Order().ToArray();
        foreach (var start in missing)
        {
            var count = 0;
            for (var part = start; part < start + coarser.Step; part += finer.Step)
            {
                if (count == _finerFrames.Count)
                    _finerFrames.Add([]);
                history.ReadFrame(finer, part, _finerFrames[count]);
                count += _finerFrames[count].Count > 0 ? 1 : 0; // an empty frame's buffer is used for the next one
            }
            Downsampling.Merge(CollectionsMarshal.AsSpan(_finerFrames)[..count], _merged);
            history.Append(coarser, start, CollectionsMarshal.AsSpan(_merged));
            if (!history.IsWritable)
                return;
        }
    }

    [LoggerMessage(LogLevel.Debug, "the usage history was not copied from the manager at {Manager}: {Why}")]
    private static partial void LogNotCopied(ILogger logger, string manager, string why);
}
