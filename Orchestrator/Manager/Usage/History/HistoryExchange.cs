using System.Runtime.InteropServices;
using MessagePack;
using Orchestrator.Control.Usage.History;

namespace Orchestrator.Manager.Usage.History;

/// <summary>Requests the parts of the usage history that a manager lacks.</summary>
[MessagePackObject]
public sealed record HistoryRequest
{
    [Key(0)] public ImmutableArray<HistoryGap> Gaps { get; init; } = [];
}

/// <summary>The missing samples of one resolution, in a half-open range of Unix seconds.</summary>
[MessagePackObject]
public sealed record HistoryGap
{
    [Key(0)] public int Step { get; init; }

    [Key(1)] public long From { get; init; }

    [Key(2)] public long Until { get; init; }
}

/// <summary>Fills gaps in a manager's usage history from another manager. A response is a sequence of frames in the
/// history's file format. Each frame holds the samples of all time series for one time bucket.</summary>
internal static class HistoryExchange
{
    /// <summary>POST, managers only: <see cref="HistoryRequest"/> → frames.</summary>
    public const string Route = "/swarmnet/v1/manager/history";

    public const int MaxRequestBytes = 256 * 1024;

    /// <summary>A response ends with the frame that reaches this size.</summary>
    public const int BatchBytes = 2 * 1024 * 1024;

    public const int MaxResponseBytes =
        BatchBytes + HistoryFrameHeader.Size + (UsageRecorder.MaxRows * HistoryRow.Size);

    /// <summary>How far the other manager's clock may be ahead, in seconds.</summary>
    private const int MaxSkew = 600;

    public static HistoryRequest RequestOf(HistoryStore history, long now)
    {
        var gaps = ImmutableArray.CreateBuilder<HistoryGap>();
        foreach (var tier in HistoryTier.All)
        {
            var (from, until) = (HistoryTier.Floor(now - tier.Retention, tier.Step), now + MaxSkew);
            for (var start = from; start < until; start += tier.Step)
                if (history.Has(tier, start))
                {
                    AddUntil(start);
                    from = start + tier.Step;
                }
            AddUntil(until);

            void AddUntil(long end)
            {
                if (end > from)
                    gaps.Add(new HistoryGap { Step = tier.Step, From = from, Until = end });
            }
        }
        return new HistoryRequest { Gaps = gaps.DrainToImmutable() };
    }

    /// <summary>Writes the finest resolution first, and within it the newest frames first.</summary>
    public static async Task RespondAsync(
        HistoryStore history, HistoryRequest request, Stream output, CancellationToken ct)
    {
        var (rows, written) = (new List<HistoryRow>(), 0);
        foreach (var tier in HistoryTier.All)
        {
            foreach (var start in Requested(history, tier, request).OrderDescending())
            {
                if (written >= BatchBytes)
                    return;
                history.ReadFrame(tier, start, rows);
                if (rows.Count == 0)
                    continue;
                var header = HistoryFrameHeader.Of(tier, start, rows.Count);
                await output.WriteAsync(header.ToBytes(), ct);
                // Written in chunks, to stay off the large object heap.
                foreach (var piece in rows.Chunk(1024))
                    await output.WriteAsync(MemoryMarshal.AsBytes(piece.AsSpan()).ToArray(), ct);
                written += header.FrameSize;
            }
        }
    }

    /// <returns>whether the other manager may have more</returns>
    /// <exception cref="InvalidDataException">a frame is damaged or unrequested; earlier ones are stored</exception>
    public static bool Store(HistoryStore history, HistoryRequest request, Span<byte> response)
    {
        for (var rest = response; !rest.IsEmpty;)
        {
            if (HistoryFrameHeader.Read(rest) is not { } header || header.FrameSize > rest.Length
                || !request.Gaps.Any(gap =>
                    gap.Step == header.Step && header.Start >= gap.From && header.Start < gap.Until))
                throw new InvalidDataException("the response has a frame that is damaged or was not requested");
            var rows = MemoryMarshal.Cast<byte, HistoryRow>(rest[HistoryFrameHeader.Size..header.FrameSize]);
            foreach (var row in rows)
                if (!row.IsIntact(header.Start))
                    throw new InvalidDataException("the response has a damaged row");
            history.Append(HistoryTier.WithStep(header.Step)!, header.Start, rows);
            rest = rest[header.FrameSize..];
        }
        return response.Length >= BatchBytes;
    }

    private static IEnumerable<long> Requested(HistoryStore history, HistoryTier tier, HistoryRequest request)
    {
        var gaps = request.Gaps.Where(gap => gap.Step == tier.Step).OrderBy(gap => gap.From).ToArray();
        var gapStarts = Array.ConvertAll(gaps, gap => gap.From);
        return history.FrameStarts(tier).Where(start =>
        {
            var found = Array.BinarySearch(gapStarts, start);
            var gapIndex = found >= 0 ? found : ~found - 1; // the last gap that begins at or before the frame
            return gapIndex >= 0 && start < gaps[gapIndex].Until;
        });
    }
}
